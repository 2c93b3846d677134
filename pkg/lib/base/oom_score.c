/* See oom_score.h. */
#include "base/oom_score.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define OWN_SCORE "/proc/self/oom_score_adj"
#define PROTECTED "-999"

bool oom_score_protect(void)
{
    int fd = open(OWN_SCORE, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool written = write(fd, PROTECTED, strlen(PROTECTED)) > 0;
    close(fd);
    return written;
}

static void unprotect(const char *path)
{
    char sign;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return;
    if (read(fd, &sign, 1) == 1 && sign == '-')
        (void)!pwrite(fd, "0", 1, 0);
    close(fd);
}

void oom_score_unprotect(pid_t child)
{
    char path[48];
    snprintf(path, sizeof(path), "/proc/%d/oom_score_adj", (int)child);
    unprotect(path);
}

void oom_score_unprotect_self(void)
{
    unprotect(OWN_SCORE);
}
