/* The kernel's parameters, in a directory that stands for /proc/sys. The real one is for
 * e2e/lib/box_kernel.sh.
 */
#include "unit.h"
#include "scratch.h"

#include "base/file.h"
#include "kubelet/host_tuning.h"

#include <sched.h>
#include <sys/wait.h>

static void expect_sysctl(const struct scratch *dir, const char *name, const char *value)
{
    buf_auto struct buf text = BUF_INIT;
    assert_int_equal(file_read(&text, scratch_file(dir, name), NULL), 0);
    assert_string_equal(buf_str(&text), value);
}

static void test_values_are_set_unless_protected(void **state)
{
    (void)state;
    static const char *const names[] = {"kernel/panic", "kernel/panic_on_oops", "vm/overcommit_memory"};
    static const char *const wanted[] = {"10", "1", "1"};
    struct scratch dir;
    scratch_make(&dir);
    assert_int_equal(mkdir(scratch_file(&dir, "kernel"), 0700) | mkdir(scratch_file(&dir, "vm"), 0700), 0);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(file_replace(scratch_file(&dir, names[i]), "0\n", 2, NULL), 0);
    host_tuning_set_sysctls(dir.path, true);
    for (size_t i = 0; i < 3; i++)
        expect_sysctl(&dir, names[i], "0\n");
    host_tuning_set_sysctls(dir.path, false);
    for (size_t i = 0; i < 3; i++)
        expect_sysctl(&dir, names[i], wanted[i]);
    scratch_remove(&dir);
}

/* The exit status of a new process in a new namespace: whether it owns the kernel; 2: there is none. */
static int owns_kernel_in(int namespace)
{
    int status = 0;
    pid_t pid = fork();
    if (pid == 0) {
        if (unshare(namespace) != 0)
            _exit(2);
        if (fork() == 0)
            _exit(host_tuning_owns_kernel());
        wait(&status);
        _exit(WEXITSTATUS(status));
    }
    waitpid(pid, &status, 0);
    return WEXITSTATUS(status);
}

static void test_a_node_in_a_namespace_does_not_own_the_kernel(void **state)
{
    (void)state;
    int in_network = owns_kernel_in(CLONE_NEWNET);
    if (in_network == 2)
        skip();
    assert_int_equal(in_network, false);
    assert_int_equal(owns_kernel_in(CLONE_NEWPID), false);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_values_are_set_unless_protected),
    cmocka_unit_test(test_a_node_in_a_namespace_does_not_own_the_kernel),
};
UNIT_MAIN(tests)
