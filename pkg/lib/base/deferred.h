/*
 * Lazy loading of shared libraries, on the first call of one of their functions: a loaded library takes
 * memory even when unused, and most processes never use most of them. Code calls them like any other, on any
 * thread.
 *
 * katena_defer (cmake/KatenaDefer.cmake) links a binary with a stub for each function (deferred_stubs.S), and
 * with the table of the stubs. A call whose library cannot be loaded ends the process, so a long-running
 * process calls deferred_check first.
 */
#ifndef KATENA_BASE_DEFERRED_H
#define KATENA_BASE_DEFERRED_H

#include "base/err.h"

struct deferred_function {
    void *_Atomic address; /* where its stub jumps */
    const char *library;   /* the soname */
    const char *name;
    const char *version; /* that it was built with; "": its library has none */
};

/* Up to one without a name. */
extern struct deferred_function deferred_functions[];

/* Whether all of them can be had. A child process tries it, so nothing is loaded here. Before there are other
 * threads. */
int deferred_check(const struct deferred_function *functions, struct err *err);

/* For the stubs: finds the function, notes its address and returns it. errno stays as it is. */
void *deferred__bind(struct deferred_function *function);

#endif
