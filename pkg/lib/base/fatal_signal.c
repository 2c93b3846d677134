/* See fatal_signal.h. */
#include "base/fatal_signal.h"

#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define THREAD_NAME_SIZE 16

static const int signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
#define SIGNALS (sizeof(signals) / sizeof(*signals))

static struct sigaction before[SIGNALS]; /* the default, or a sanitizer's handler */

/* It calls only what is async-signal-safe. A fault comes again by itself. */
static void on_fatal(int number, siginfo_t *info, void *context)
{
    char line[80], thread[THREAD_NAME_SIZE] = "";
    (void)context;
    prctl(PR_GET_NAME, thread);
    char *end = stpcpy(stpcpy(line, "katena: fatal signal SIG"), sigabbrev_np(number));
    end = stpcpy(stpcpy(stpcpy(end, " in thread "), thread), "\n");
    (void)!write(STDERR_FILENO, line, (size_t)(end - line));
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
