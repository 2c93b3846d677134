/*
 * What volume plugins need from the kubelet that runs them. The kubelet owns the struct and all that it
 * points to, and keeps them until csi_free and volume_records_free have returned.
 *
 * Threads: callbacks run on any thread, without a lock of the volume code held.
 */
#ifndef KATENA_VOLUME_VOLUME_HOST_H
#define KATENA_VOLUME_VOLUME_HOST_H

#include <jansson.h>
#include <stdatomic.h>

struct volume_host_ops {
    /* From volume_records_new, for each record on disk: the pod may have volumes to release. */
    void (*pod_found)(void *arg, const char *uid, const char *namespace, const char *name);
    /* A PersistentVolumeClaim has changed: the pods that use it should set up their volumes again. */
    void (*claim_changed)(void *arg, const json_t *claim);
    /* A driver has registered or a volume is attached: pods that wait should try again. */
    void (*wake_pods)(void *arg);

    /* Device drivers register in the same directory as CSI drivers, with this plugin type. */
    const char *device_driver_type;
    /* Why a driver with that Info (cri/plugin.proto) is refused, a static text; NULL: it is accepted. */
    const char *(*refuse_device_driver)(const json_t *driver);
    /* All accepted ones, by the paths of their sockets; borrowed. */
    void (*set_device_drivers)(void *arg, const json_t *drivers);
};

struct volume_host {
    struct client *client; /* acts as the node */
    struct event_recorder *events;
    struct pool *pool;
    struct plugin_calls *plugin_calls;
    struct wakeups *wakeups; /* may be NULL until csi_start */
    const char *node_name, *data_dir, *plugin_dir;
    const atomic_bool *stopping;
    const struct volume_host_ops *ops;
    void *arg; /* of ops */
};

#endif
