/*
 * Tells whether the file system of a path answers. A system call on a mount whose server or disk is gone may
 * never return, so another process makes it. Any thread that may block.
 */
#ifndef KATENA_BASE_PATH_PROBE_H
#define KATENA_BASE_PATH_PROBE_H

#include <stdbool.h>

/* Waits five seconds at most. An error is an answer too, so the path need not exist. */
bool path_responds(const char *path);

#endif
