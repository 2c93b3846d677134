/* Leaves a line on standard error when the process crashes, since not every service manager logs why it
 * ended. */
#ifndef KATENA_BASE_FATAL_SIGNAL_H
#define KATENA_BASE_FATAL_SIGNAL_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

/* From now on a crash prints "katena: fatal signal SIGSEGV in thread NAME", and then takes its usual course.
 * A stack overflow prints nothing. Before other threads are started. */
void fatal_signal_log(void);
/* It also creates this file, if that does not exist. The path is copied. */
void fatal_signal_create(const char *path);

/* A write to a shared mapping raises SIGBUS while the file system is full or refuses writes. In this range it
 * is no crash: the thread tries again, as if the disk had stalled. There is one such range; size 0: none. */
void fatal_signal_retry_in(const void *start, size_t size);
/* For handlers of fatal signals. After a fault in that range it pauses, and the handler has to return. */
bool fatal_signal_retries(const siginfo_t *info);

#endif
