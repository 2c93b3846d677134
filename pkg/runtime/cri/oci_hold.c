/* See oci_hold.h. */
#include "cri/oci_hold.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static void wait_for_end(int pidfd)
{
    struct pollfd ended = {.fd = pidfd, .events = POLLIN};
    while (poll(&ended, 1, -1) < 0 && errno == EINTR)
        ;
}

/* 0: there is none, since runc could not start the program. */
static pid_t read_pid(const char *path)
{
    char text[24];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);
    if (fd >= 0)
        close(fd);
    text[len > 0 ? len : 0] = '\0';
    return (pid_t)strtol(text, NULL, 10);
}

/* Takes what still comes, until nobody can send any more. */
static void drain(int fd)
{
    char bytes[65536];
    ssize_t n;
    do
        n = read(fd, bytes, sizeof(bytes));
    while (n > 0 || (n < 0 && errno == EINTR));
}

static void hold(int runc, const char *pid_file)
{
    setsid();
    wait_for_end(runc);
    pid_t pid = read_pid(pid_file);
    int program = pid > 0 ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
    if (program >= 0)
        wait_for_end(program);
    close(STDOUT_FILENO);
    close(STDERR_FILENO);
    drain(STDIN_FILENO);
}

int oci_hold_streams(const char *pid_file, struct err *err)
{
    struct stat input;
    if (fstat(STDIN_FILENO, &input) != 0 || !S_ISFIFO(input.st_mode))
        return 0;
    int self = (int)syscall(SYS_pidfd_open, getpid(), 0);
    if (self < 0)
        return err_set_errno(err, "pidfd_open");
    /* Forked twice, so that runc has no child that it does not know of. */
    pid_t pid = fork();
    if (pid == 0) {
        if (fork() == 0)
            hold(self, pid_file);
        _exit(0);
    }
    close(self);
    if (pid < 0)
        return err_set_errno(err, "fork");
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        ;
    return 0;
}
