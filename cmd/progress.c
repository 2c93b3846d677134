/* See progress.h. */
#include "progress.h"

#include "output.h"

#include "base/clock.h"
#include "base/worker.h"

#include <assert.h>
#include <ctype.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define DELAY_US 500000
#define REDRAW_US 200000
#define TEXT_MAX 200
#define DEFAULT_COLUMNS 80
#define SECONDS_COLUMNS 12 /* " (12345 s)", and the last column stays free */
#define ERASE "\r\033[K"

static struct worker drawer;
static bool running;
static int64_t begin_us;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for the terminal, and what follows */
static char text[TEXT_MAX];
static bool drawn;

/* A line that wraps could not be erased. */
static int text_columns(void)
{
    struct winsize size = {0};
    int columns = !ioctl(STDERR_FILENO, TIOCGWINSZ, &size) && size.ws_col ? size.ws_col : DEFAULT_COLUMNS;
    return columns > SECONDS_COLUMNS ? columns - SECONDS_COLUMNS : 0;
}

static int64_t draw(void *unused)
{
    int64_t elapsed_us = clock_mono_us() - begin_us;
    (void)unused;
    if (elapsed_us < DELAY_US)
        return DELAY_US - elapsed_us;
    pid_t foreground = tcgetpgrp(STDERR_FILENO);
    if (foreground > 0 && foreground != getpgrp()) /* it would overwrite the shell's prompt */
        return REDRAW_US;
    pthread_mutex_lock(&lock);
    fprintf(stderr, ERASE "%.*s (%lld s)", text_columns(), text, (long long)(elapsed_us / 1000000));
    drawn = true;
    pthread_mutex_unlock(&lock);
    return REDRAW_US;
}

static void erase(void)
{
    if (drawn)
        fputs(ERASE, stderr);
    drawn = false;
}

bool progress_show(const char *format, ...)
{
    va_list args;
    if (!running && !output_is_terminal(stderr))
        return false;
    pthread_mutex_lock(&lock);
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    for (char *p = text; *p; p++) /* names come from the server */
        *p = isprint((unsigned char)*p) ? *p : '?';
    pthread_mutex_unlock(&lock);
    if (!running) {
        running = true;
        begin_us = clock_mono_us();
        worker_init(&drawer, draw, NULL);
        worker_start(&drawer, "progress");
    }
    return true;
}

void progress_end(void)
{
    if (!running)
        return;
    worker_stop(&drawer);
    worker_free(&drawer);
    running = false;
    erase();
}

static ssize_t write_lines(void *target, const char *bytes, size_t len)
{
    pthread_mutex_lock(&lock);
    erase();
    size_t written = fwrite(bytes, 1, len, target);
    fflush(target);
    pthread_mutex_unlock(&lock);
    return (ssize_t)written;
}

FILE *progress_stream(FILE *target)
{
    FILE *stream = fopencookie(target, "w", (cookie_io_functions_t){.write = write_lines});
    assert(stream);
    setvbuf(stream, NULL, _IOLBF, 0);
    return stream;
}
