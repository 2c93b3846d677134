/* The interface through which the API server calls its node's kubelet, on threads that may block. */
#ifndef KATENA_CLIENT_KUBELET_OPS_H
#define KATENA_CLIENT_KUBELET_OPS_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* What the node's kubelet offers to the API: logs and streams of the pods that run here. NULL members (or
 * no table at all): the node has no kubelet. `pod` is the pod object. */
struct api_pod_log_options {
    const char *container;
    bool follow;
    bool previous;
    bool timestamps;
    int64_t tail_lines;    /* -1: all */
    int64_t limit_bytes;   /* -1: all */
    int64_t since_time_us; /* 0: all */
};
enum api_kubelet_metrics {
    API_KUBELET_METRICS,
    API_KUBELET_CADVISOR,
    API_KUBELET_PROBES,
    API_KUBELET_VOLUMES
};
struct api_kubelet_ops {
    /* A file descriptor from which the log can be read until end of file, or until an error where it was
     * cut short; the caller closes it, which ends a follow. */
    int (*logs)(void *kubelet, const json_t *pod, const struct api_pod_log_options *options, int *fd,
                struct err *err);
    /* URLs of the container runtime's streaming server (http://127.0.0.1:…); the caller frees *url. */
    int (*exec)(void *kubelet, const json_t *pod, const char *container, const char *const *command,
                bool stdin_, bool stdout_, bool stderr_, bool tty, char **url, struct err *err);
    int (*attach)(void *kubelet, const json_t *pod, const char *container, bool stdin_, bool stdout_,
                  bool stderr_, bool tty, char **url, struct err *err);
    int (*port_forward)(void *kubelet, const json_t *pod, const int *ports, size_t port_count, char **url,
                        struct err *err);
    /* {"nodes": [NodeMetrics], "pods": [PodMetrics, …]} of this node, the caller's. Takes a second. */
    int (*usage)(void *kubelet, json_t **out, struct err *err);
    /* A kubelet's Summary, the caller's. With volumes it may wait for drivers. */
    int (*summary)(void *kubelet, bool volumes, json_t **out, struct err *err);
    /* A PodList of what runs according to the runtime, the caller's: only names, uids and images. */
    int (*running)(void *kubelet, json_t **out, struct err *err);
    /* A PodList of the objects that the kubelet has, the caller's. */
    int (*pods)(void *kubelet, json_t **out, struct err *err);
    /* Appends metrics in Prometheus' text format. Only API_KUBELET_VOLUMES waits long for drivers. */
    void (*metrics)(void *kubelet, enum api_kubelet_metrics which, struct buf *out);
};

#endif
