/*
 * The progress line of a command that takes long: what it is doing and for how many seconds, on standard
 * error. It appears after half a second, and only on a terminal, so scripts see none of it. Main thread only;
 * a thread of its own redraws the line.
 */
#ifndef KATENA_CMD_PROGRESS_H
#define KATENA_CMD_PROGRESS_H

#include <stdbool.h>
#include <stdio.h>

/* Starts the line, or changes its text. Returns false if there is no terminal to show it on. */
__attribute__((format(printf, 1, 2))) bool progress_show(const char *format, ...);

/* Erases the line, if there is one. Call it before printing anything else, and before exiting. */
void progress_end(void);

/* A stream for whole lines that are printed to target while the progress line is shown. The caller closes it,
 * which leaves target open. */
FILE *progress_stream(FILE *target);

#endif
