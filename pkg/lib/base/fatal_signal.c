/* See fatal_signal.h. */
#include "base/fatal_signal.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define THREAD_NAME_SIZE 16

static const int signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
#define SIGNALS (sizeof(signals) / sizeof(*signals))

static struct sigaction before[SIGNALS]; /* the default, or a sanitizer's handler */
static char marker[PATH_MAX];

/* It calls only what is async-signal-safe. A fault comes again by itself. */
static void on_fatal(int number, siginfo_t *info, void *context)
{
    char line[80], thread[THREAD_NAME_SIZE] = "";
    (void)context;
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
