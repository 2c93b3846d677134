/* gRPC probes: a client of the gRPC health checking protocol (grpc.health.v1.Health/Check). */
#ifndef KATENA_KUBELET_GRPC_HEALTH_H
#define KATENA_KUBELET_GRPC_HEALTH_H

#include "kubelet/container/http_get.h"

#include <jansson.h>
#include <stdint.h>

/* action is a GRPCAction of the container spec. 0: the service is healthy; else why not, in the words of
 * Kubernetes' probes. */
int grpc_health(const json_t *action, const json_t *spec, const char *host, struct probe_limit limit,
                struct err *err);

#endif
