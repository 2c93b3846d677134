/*
 * When a stand-in ends: at a signal, or with the process that started it. A test that panics, times out or is
 * interrupted never stops its environment, and its children are in process groups of their own. Main thread.
 */
#ifndef KATENA_ENVTEST_LIFETIME_H
#define KATENA_ENVTEST_LIFETIME_H

#include "base/err.h"

#include <stdbool.h>

struct lifetime {
    int signal_fd;
    int parent_fd; /* -1: the parent cannot be watched */
};

/* Before there are other threads. Blocks SIGTERM, SIGINT and SIGHUP, and ignores SIGPIPE. */
int lifetime_begin(struct lifetime *out, struct err *err);
/* Waits for the end, and closes the descriptors; a further signal then ends the process at once. True: the
 * parent has ended, so nobody else cleans up. */
bool lifetime_await(struct lifetime *lifetime);

/* Removes a directory if its name shows that envtest made it as a temporary one. path may be NULL. A failure
 * is logged. */
void lifetime_remove_temporary(const char *path);

#endif
