/* See fatal_signal.h. */
#include "base/fatal_signal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define THREAD_NAME_SIZE 16
#define RETRY_MS 100

static const int signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
#define SIGNALS (sizeof(signals) / sizeof(*signals))

static struct sigaction before[SIGNALS]; /* the default, or a sanitizer's handler */
static char marker[PATH_MAX];
static _Atomic uintptr_t retried_start;
static _Atomic size_t retried_size;

void fatal_signal_retry_in(const void *start, size_t size)
{
    retried_size = 0;
    retried_start = (uintptr_t)start;
    retried_size = size;
}

bool fatal_signal_retries(const siginfo_t *info)
{
    if (info->si_signo != SIGBUS || info->si_code != BUS_ADRERR ||
        (uintptr_t)info->si_addr - retried_start >= retried_size)
        return false;
    int interrupted = errno;
    poll(NULL, 0, RETRY_MS);
    errno = interrupted;
    return true;
}

/* It calls only what is async-signal-safe. A fault comes again by itself. */
static void on_fatal(int number, siginfo_t *info, void *context)
{
    char line[80], thread[THREAD_NAME_SIZE] = "";
    (void)context;
    if (fatal_signal_retries(info))
        return;
    prctl(PR_GET_NAME, thread);
    char *end = stpcpy(stpcpy(line, "katena: fatal signal SIG"), sigabbrev_np(number));
    end = stpcpy(stpcpy(stpcpy(end, " in thread "), thread), "\n");
    (void)!write(STDERR_FILENO, line, (size_t)(end - line));
    if (*marker)
        close(open(marker, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    for (size_t i = 0; i < SIGNALS; i++)
        sigaction(signals[i], &before[i], NULL);
    if (info->si_code <= 0)
        raise(number);
}

void fatal_signal_log(void)
{
    const struct sigaction action = {.sa_sigaction = on_fatal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    for (size_t i = 0; i < SIGNALS; i++)
        sigaction(signals[i], &action, &before[i]);
}

void fatal_signal_create(const char *path)
{
    if (strcmp(marker, path) != 0)
        snprintf(marker, sizeof(marker), "%s", path);
}
