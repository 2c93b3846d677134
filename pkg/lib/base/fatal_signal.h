/* Leaves a line on standard error when the process crashes, since not every service manager logs why it
 * ended. */
#ifndef KATENA_BASE_FATAL_SIGNAL_H
#define KATENA_BASE_FATAL_SIGNAL_H

#include <signal.h>
#include <stdbool.h>

/* From now on a crash prints "katena: fatal signal SIGSEGV in thread NAME", and then takes its usual course.
 * A stack overflow prints nothing. Before other threads are started. */
void fatal_signal_log(void);
/* It also creates this file, if that does not exist. The path is copied. */
void fatal_signal_create(const char *path);
/* What the file is to contain: a static text, or NULL. Any thread. */
void fatal_signal_explain(const char *text);

/* For handlers of fatal signals. A write to a mapped file raises SIGBUS while its file system is full or
 * refuses writes. Unlike after damage, the page can be read. Then this pauses and returns true, and the
 * handler has to return, so that the thread tries again as if the disk had stalled. */
bool fatal_signal_retries(const siginfo_t *info);

#endif
