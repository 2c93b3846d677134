/*
 * The files of this process's manifests directory that cannot be applied, for the health checks. Threads:
 * any.
 */
#ifndef KATENA_MANIFEST_MANIFEST_FAILURES_H
#define KATENA_MANIFEST_MANIFEST_FAILURES_H

#include <jansson.h>

/* Takes an object with {"message", "since": of clock_mono_us} for the name of each file. NULL: there are
 * none. */
void manifest_failures_set(json_t *failures);
/* A copy of that, the caller's; or NULL. */
json_t *manifest_failures(void);

#endif
