/* Counts and times the calls of this process to the container runtime, as the kubelet's metrics. Any thread.
 */
#ifndef KATENA_CRI_RUNTIME_METRICS_H
#define KATENA_CRI_RUNTIME_METRICS_H

#include "base/buf.h"

/* A call that began at began_us (monotonic) has returned rc. method: "/package.Service/Method". Methods that
 * are not part of the CRI are not counted. */
void cri_metrics_record(const char *method, int64_t began_us, int rc);
void cri_metrics_put(struct buf *out);

#endif
