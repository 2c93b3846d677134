/* What a confined process can and cannot do. Each case runs in a child. */
#include "unit.h"

#include "sandbox/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

static void assert_confined(bool (*holds)(void))
{
    int status;
    pid_t pid = fork();
    if (!pid)
        _exit(sandbox_enter(&(struct err){0}) ? 2 : !holds());
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static bool refused(long result)
{
    return result == -1 && errno == EPERM;
}

static bool reaches_nothing(void)
{
    return refused(open("/etc/passwd", O_RDONLY)) && refused(socket(AF_UNIX, SOCK_STREAM, 0)) &&
           refused(socket(AF_INET, SOCK_RAW, 1)) && refused(kill(1, 0)) &&
           refused(execl("/bin/false", "false", NULL)) &&
           refused((long)mmap(NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
}

static bool has_sockets_and_memory(void)
{
    return socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0) >= 0 &&
           mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) != MAP_FAILED;
}

static void files_programs_and_other_processes_are_out_of_reach(void **state)
{
    (void)state;
    assert_confined(reaches_nothing);
}

static void ip_sockets_and_memory_work(void **state)
{
    (void)state;
    assert_confined(has_sockets_and_memory);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(files_programs_and_other_processes_are_out_of_reach),
    cmocka_unit_test(ip_sockets_and_memory_work),
};
UNIT_MAIN(tests)
