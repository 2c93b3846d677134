/*
 * The child processes that read and write volumes (pack/process_internal.h). They are forked, because the
 * private file system has no program to execute. Their work takes no virtual time: the simulator blocks in
 * the kernel until a child has answered, so the kernel's scheduling cannot change a run. See system.h.
 */
#include "system.h"

#include "pack/pack_internal.h"
#include "pack/process_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

WRAP(int, child_start_detached, pid_t *out, const char *const argv[], int input, int output)
{
    if (strcmp(argv[0], PROCESS_NAME) != 0)
        return ENOENT;
    system_block_on_other_end(input);
    *out = fork();
    if (*out)
        return *out < 0 ? errno : 0;
    fibers_after_fork();
    int descriptors = openat(system_host_proc(), "self/fd", O_PATH | O_CLOEXEC);
    if (fchdir(descriptors) != 0 || dup2(input, STDIN_FILENO) < 0 || dup2(output, STDOUT_FILENO) < 0)
        _exit(1);
    pack__descriptors = "";
    closefrom(STDERR_FILENO + 1);
    process_main(argv[1]);
}

/* A fork of the simulator is already above the child's memory limit. */
WRAP(int, process_confine, int dir, const struct process_job *job, struct err *err)
{
    (void)dir, (void)job, (void)err;
    return 0;
}

WRAP(int, kill, pid_t pid, int number)
{
    int rc = __real_kill(pid, number);
    if (!rc && number == SIGKILL)
        waitid(P_PID, (id_t)pid, &(siginfo_t){0}, WEXITED | WNOWAIT);
    return rc;
}
