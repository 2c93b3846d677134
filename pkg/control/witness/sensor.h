/*
 * Reads the pod of an Oracle on this node. An agent has no chain and takes no part in a round, so the servers
 * ask it for a signed reading (docs/internals/observations.md). Any thread; the calls block.
 */
#ifndef KATENA_WITNESS_SENSOR_H
#define KATENA_WITNESS_SENSOR_H

#include "blob/peer_rpc.h"
#include "client/client.h"
#include "client/kubelet_ops.h"

/* Of an agent. The question is {"oracle": its metadata, "pod", "container", "freshSeconds", "statement"}, and
 * the response a signature (validator/observation.h). */
#define SENSOR_SERVICE "oracle-reading"

/* All is borrowed. The last three are only for sensor_serve. */
struct sensor {
    const struct api_kubelet_ops *kubelet_ops;
    void *kubelet; /* NULL: this node runs no pods */
    struct client *client;
    const char *node_name, *key_file;
};

/* *values is the caller's: the newest number that the container has printed in the last fresh_s. */
int sensor_read(const struct sensor *sensor, const json_t *pod, const char *container, int64_t fresh_s,
                json_t **values, struct err *err);

int sensor_serve(void *sensor, const json_t *question, struct sink answer, struct err *err);

#endif
