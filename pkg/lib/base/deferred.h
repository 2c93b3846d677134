/*
 * Shared libraries that are loaded when one of their functions is first called: one that is merely loaded
 * takes memory, and most processes never use most of them. Code calls them like any other, on any thread.
 *
 * katena_defer (cmake/KatenaDefer.cmake) links a program with a stub for each function (deferred_stubs.S),
 * and with the table of them. A call whose library cannot be loaded ends the process, so one that lives long
 * asks deferred_check first.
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
