/* Which SIGBUS is a crash. */
#include "unit.h"

#include "base/fatal_signal.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define SIZE 4096

static int file;

static bool set_immutable(bool immutable)
{
    int flags;
    if (ioctl(file, FS_IOC_GETFLAGS, &flags) != 0)
        return false;
    flags = immutable ? flags | FS_IMMUTABLE_FL : flags & ~FS_IMMUTABLE_FL;
    return ioctl(file, FS_IOC_SETFLAGS, &flags) == 0;
}

enum outcome { WRITTEN_AT_ONCE, RETRIED, CRASHED };
static volatile sig_atomic_t outcome;

static void on_bus(int number, siginfo_t *info, void *context)
{
    (void)number, (void)context;
    if (!fatal_signal_retries(info))
        _exit(CRASHED);
    outcome = RETRIED;
    set_immutable(false);
}

/* A child maps a file of that size, and writes to its first byte. */
static enum outcome write_to_file(off_t size, bool immutable)
{
    int status;
    file = open("/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(file, size), 0);
    pid_t child = fork();
    if (!child) {
        volatile char *map = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
        sigaction(SIGBUS, &(struct sigaction){.sa_sigaction = on_bus, .sa_flags = SA_SIGINFO}, NULL);
        set_immutable(immutable);
        map[0] = 1;
        _exit(outcome);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    set_immutable(false);
    close(file);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void test_a_refused_write_is_retried(void **state)
{
    (void)state;
    enum outcome result = write_to_file(SIZE, true);
    if (result == WRITTEN_AT_ONCE) /* it takes root and ext4 */
        skip();
    assert_int_equal(result, RETRIED);
}

static void test_a_truncated_file_is_a_crash(void **state)
{
    (void)state;
    assert_int_equal(write_to_file(0, false), CRASHED);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_refused_write_is_retried),
    cmocka_unit_test(test_a_truncated_file_is_a_crash),
};

UNIT_MAIN(tests)
