/*
 * Image pulls with a progress deadline instead of a fixed timeout, since a pull may take hours on a slow
 * link. CRI reports no progress; containerd reports the combined progress of all downloads. With another
 * runtime, a pull appears stalled from its start.
 *
 * Threads: any.
 */
#ifndef KATENA_CRI_PULL_H
#define KATENA_CRI_PULL_H

#include "cri/grpc.h"

#include <stdint.h>

/* Sends a PullImageRequest. ERR_TIMEOUT when nothing has arrived for patience_us. */
int cri_pull(struct grpc_channel *channel, const ProtobufCMessage *request, int64_t patience_us,
             struct err *err);

/* A number that changes as downloads go on; 0 when the runtime does not tell. */
uint64_t cri_pull_progress(struct grpc_channel *channel);

#endif
