/* A write to a mapping without a page behind it raises SIGBUS, as one that the file system refuses does. */
#include "unit.h"

#include "base/fatal_signal.h"

#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define SIZE 4096

static int file;

static void on_bus(int number, siginfo_t *info, void *context)
{
    (void)number, (void)context;
    if (!fatal_signal_retries(info))
        _exit(SIGBUS);
    (void)!ftruncate(file, SIZE);
}

/* The exit status of a child that writes to the first byte, while the range begins at this offset. */
static int write_with_range_at(size_t offset)
{
    int status;
    pid_t child = fork();
    if (!child) {
        file = memfd_create("empty", 0);
        volatile char *map = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
        sigaction(SIGBUS, &(struct sigaction){.sa_sigaction = on_bus, .sa_flags = SA_SIGINFO}, NULL);
        fatal_signal_retry_in((const char *)map + offset, SIZE - offset);
        map[0] = 1;
        _exit(map[0] == 1 ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void test_only_a_write_in_the_range_is_retried(void **state)
{
    (void)state;
    assert_int_equal(write_with_range_at(0), 0);
    assert_int_equal(write_with_range_at(1), SIGBUS);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_a_write_in_the_range_is_retried),
};

UNIT_MAIN(tests)
