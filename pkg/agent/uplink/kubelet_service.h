/* Serves logs, exec, attach, port-forward and resource usage of an agent to its server. Any thread; blocks.
 */
#ifndef KATENA_UPLINK_KUBELET_SERVICE_H
#define KATENA_UPLINK_KUBELET_SERVICE_H

#include "client/kubelet_ops.h"

#include <stdatomic.h>

struct kubelet_service {
    const struct api_kubelet_ops *ops;
    void *kubelet;
    const atomic_bool *stopping;
};

/* Replies on the stream fd, and serves it to its end. An unknown operation gets ERR_METHOD. */
void kubelet_service_serve(const struct kubelet_service *service, const json_t *request, int fd);

#endif
