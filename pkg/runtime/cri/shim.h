/* Checks a containerd shim, about which CRI says nothing. Any thread. */
#ifndef KATENA_CRI_SHIM_H
#define KATENA_CRI_SHIM_H

#include <stdbool.h>

/* Whether the shim of a sandbox or container reports its state. It waits up to a few seconds. */
bool shim_answers(const char *endpoint, const char *id);

#endif
