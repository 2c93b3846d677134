/* See fatal_signal.h. */
#include "base/fatal_signal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define THREAD_NAME_SIZE 16
#define RETRY_MS 100
#define RETRIES_PER_LINE 600

static const int signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
#define SIGNALS (sizeof(signals) / sizeof(*signals))

static struct sigaction before[SIGNALS]; /* the default, or a sanitizer's handler */
static char marker[PATH_MAX];
static const char *_Atomic explanation;

/* The kernel reads it, which raises no signal. */
static bool is_readable(const void *address)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return false;
    bool readable = syscall(SYS_write, ends[1], address, 1) == 1;
    close(ends[0]);
    close(ends[1]);
    return readable;
}

bool fatal_signal_retries(const siginfo_t *info)
{
    static const char line[] =
        "katena: the disk is full or refuses writes; waiting to write to a mapped file\n";
    static _Atomic unsigned retries;
    int interrupted = errno;
    bool is_refused = info->si_signo == SIGBUS && info->si_code == BUS_ADRERR && is_readable(info->si_addr);
    if (is_refused) {
        if (retries++ % RETRIES_PER_LINE == 0)
            (void)!write(STDERR_FILENO, line, sizeof(line) - 1);
        poll(NULL, 0, RETRY_MS);
    }
    errno = interrupted;
    return is_refused;
}

static void create_marker(void)
{
    const char *text = explanation;
    int fd = *marker ? open(marker, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (fd < 0)
        return;
    if (text)
        (void)!write(fd, text, strlen(text));
    close(fd);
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
    create_marker();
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

void fatal_signal_explain(const char *text)
{
    explanation = text;
}
