/* See exec_lock.h. */
#include "cgroup/exec_lock.h"

#include "base/clock.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define POLL_US 5000
#define COMMAND_WAIT_US INT64_C(120000000)

/* An ID is random hexadecimal digits, so its first 60 bits are a unique offset. */
static void set_lock(int fd, const char *container_id, short type, int64_t until_us)
{
    char digits[16];
    snprintf(digits, sizeof(digits), "%s", container_id);
    struct flock range = {.l_type = type, .l_start = strtoll(digits, NULL, 16), .l_len = 1};
    while (fd >= 0 && fcntl(fd, F_SETLK, &range) != 0 && (errno == EAGAIN || errno == EACCES) &&
           clock_mono_us() < until_us)
        usleep(POLL_US);
}

void exec_lock_for_command(const char *path, const char *container_id)
{
    set_lock(open(path, O_RDONLY | O_CREAT, 0600), container_id, F_RDLCK, clock_mono_us() + COMMAND_WAIT_US);
}

int exec_lock_open(const char *data_dir)
{
    mem_auto char *path = mem_printf("%s/containerd/" EXEC_LOCK_FILE, data_dir);
    return open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

void exec_lock_acquire(int fd, const char *container_id, int64_t until_us)
{
    set_lock(fd, container_id, F_WRLCK, until_us);
}

void exec_lock_release(int fd, const char *container_id)
{
    set_lock(fd, container_id, F_UNLCK, 0);
}
