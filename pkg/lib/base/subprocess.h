/* Runs external commands as subprocesses: haproxy, Helm, kubectl. Does I/O; any thread. */
#ifndef KATENA_BASE_SUBPROCESS_H
#define KATENA_BASE_SUBPROCESS_H

#include "base/buf.h"
#include "base/err.h"

#include <sys/types.h>

/* Where a program is: among those that come with katena (../libexec/katena, seen from this program), on the
 * PATH, or in /usr/sbin. The caller frees it; NULL: nowhere. */
char *subprocess_find(const char *name);
/* The same for a file that comes with katena, in ../share/katena. */
char *subprocess_find_data(const char *name);

struct subprocess_call {
    const char *const *argv; /* its path first, NULL-terminated */
    const char *const *env;  /* all that it gets, NULL-terminated; NULL: ours */
    const char *dir;         /* where it runs; NULL: where we do */
    int64_t timeout_us;
    int input_fd;  /* what it reads; 0: nothing */
    int cancel_fd; /* it is ended when this can be read; 0: none */
};

/* Runs it to its end, and appends what it printed to out, which may be NULL. ERR_INVALID: it failed, and the
 * message is the end of what it complained of. ERR_TIMEOUT: it was ended. It does not outlive the caller. */
int subprocess_run(const struct subprocess_call *call, struct buf *out, struct err *err);

/* Starts it with both of its outputs at a descriptor, which stays the caller's. Returns its id, or -1 with
 * errno. The caller ends it and waits for it. It does not outlive the calling thread. */
pid_t subprocess_start(const struct subprocess_call *call, int output);

#endif
