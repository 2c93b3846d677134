/*
 * Declarations shared by the files device_*.c.
 *
 * A *grant* is the allocation of one resource to one container: pod, sandbox, container, resource, ids,
 * allocation, pre_start. The grants and the resource names persist across restarts in
 * <data-dir>/devices.json.
 */
#ifndef KATENA_KUBELET_DEVICES_INTERNAL_H
#define KATENA_KUBELET_DEVICES_INTERNAL_H

#include "cri/grpc_server.h"
#include "cri/plugin.h"
#include "kubelet/device/devices.h"
#include "kubelet/kubelet_internal.h"

#define DEVICES__PLUGIN "/v1beta1.DevicePlugin/"
#define DEVICES__TIMEOUT_S 30

struct device_plugin {
    struct task task; /* listens to it */
    struct devices *devices;
    struct device_plugin *next;
    char *resource;
    int failures;         /* task */
    atomic_bool replaced; /* it has registered again since the task began */
    /* under lock: */
    char *socket;   /* NULL: it has not since the start */
    json_t *health; /* by id: whether the device is healthy; NULL: the plugin is away */
};

/* A socket at which the kubelet answers. */
struct device_listener {
    struct task task;
    struct devices *devices;
    const struct grpc_server_method *methods;
    int fd;
};

struct devices {
    struct kubelet *kubelet;
    struct device_listener registration, reports;
    pthread_mutex_t choosing; /* from the choice of devices until they are granted; before lock */
    pthread_mutex_t lock;
    struct device_plugin *plugins; /* under lock; they stay */
    json_t *grants;                /* under lock */
};

/* All under lock. devices__plugin is NULL for a resource that never had one. */
struct device_plugin *devices__plugin(const struct devices *d, const char *resource);
int devices__save(const struct devices *d, struct err *err);

extern const struct grpc_server_method devices__reports[];

#endif
