/* The lock of a data directory, between two processes. */
#include "unit.h"
#include "scratch.h"

#include "blockstore/dir.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>

#define SLOW_EXIT_S 2 /* longer than the wait for a holder that runs */

/* Its child inherits the lock and outlives it, in place of a thread that is blocked in fsync. */
static _Noreturn void hold_lock(int dir_fd, const char *path)
{
    int lock_fd, alive[2];
    char byte;
    if (dir_lock(dir_fd, path, &lock_fd, NULL) || pipe(alive))
        _exit(1);
    if (fork())
        raise(SIGSTOP);
    close(alive[1]);
    if (read(alive[0], &byte, 1) == 0)
        sleep(SLOW_EXIT_S);
    _exit(0);
}

static void test_waits_only_for_a_killed_holder(void **state)
{
    (void)state;
    struct scratch dir;
    scratch_make(&dir);
    int dir_fd = open(dir.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), lock_fd, status;
    pid_t holder = fork();
    assert_true(holder >= 0);
    if (!holder)
        hold_lock(dir_fd, dir.path);
    assert_int_equal(waitpid(holder, &status, WUNTRACED), holder);
    assert_true(WIFSTOPPED(status));

    const int while_alive = dir_lock(dir_fd, dir.path, &lock_fd, NULL);
    close(lock_fd);
    kill(holder, SIGKILL);
    assert_int_equal(while_alive, ERR_CONFLICT);
    assert_int_equal(dir_lock(dir_fd, dir.path, &lock_fd, NULL), 0);

    waitpid(holder, NULL, 0);
    close(lock_fd);
    close(dir_fd);
    scratch_remove(&dir);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_waits_only_for_a_killed_holder),
};

UNIT_MAIN(tests)
