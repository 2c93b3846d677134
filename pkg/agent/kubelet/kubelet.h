/*
 * The kubelet: runs the pods that are bound to this node in a container runtime, and reports their status to
 * the API.
 *
 * Work is driven by events (a watch of the node's pods, the runtime's exit events, probe results, timers);
 * nothing polls, and an idle node makes no calls and writes nothing. See docs/internals/kubelet.md.
 */
#ifndef KATENA_KUBELET_KUBELET_H
#define KATENA_KUBELET_KUBELET_H

#include "base/err.h"
#include "client/client.h"
#include "kubelet/container/own_ports.h"
#include "kubelet/node/registration.h"
#include "kubelet/settings.h"

#include <stdint.h>

struct kubelet;
struct api_kubelet_ops;
struct cri_runtime;

/* Asked before a container starts in a pod that has a network of its own, with the pod's addresses; may wait.
 * After an error the start is tried again later. ERR_UNAVAILABLE, for a guard that is away, allows restarts.
 */
struct kubelet_guard {
    int (*ask)(void *arg, const json_t *pod, const char *addresses, struct err *err); /* NULL: nobody is */
    void *arg;
};

struct kubelet_options {
    struct client *client;     /* acts as system:node:<name>; outlives the kubelet */
    const char *endpoint;      /* the CRI socket */
    const char *data_dir;      /* absolute; pods and pods-logs lie below it */
    const char *plugin_dir;    /* absolute; where plug-ins meet the kubelet. NULL: the usual place */
    const char *host_log_dir;  /* see host_logs.h; absolute, or "none". NULL: the usual place */
    const char *sandbox_image; /* static; NULL: not known */
    const char *node_name;
    bool agent;             /* the node is one: it may start without a server, and fences only if told to */
    bool own_containerd;    /* not an external runtime */
    const json_t *features; /* an array of further ones that the Node is to declare; may be NULL */
    const struct images_sharing *sharing; /* image/images.h; NULL: no images from and to other nodes */
    const json_t *registries;             /* cri/registries.h; outlives the kubelet; may be NULL */
    bool imports_archives;                /* those in <data-dir>/images */
    /* Each one, or one of each family with a comma, the primary one first. */
    const char *node_address;     /* the node's InternalIP */
    const char *external_address; /* NULL: none */
    const char *pod_cidr;
    const json_t *annotations; /* further ones for the Node, null for those to remove; may be NULL */
    struct registration registration;
    struct kubelet_settings settings;
    struct kubelet_guard guard;
    /* Live migration, which needs the node's own containerd (NULL: pods do not migrate); and for it, a client
     * of MOVE_USER and the way to other nodes. */
    const struct migrator *migrator;
    struct client *move_client;
    struct peer_rpc *neighbours;
    const char *api_endpoint; /* "HOST:PORT" by which other nodes reach this one's API; NULL: not told */
    int daemon_port;          /* at which scrapers find the kubelet API; 0: none */
    struct own_ports own_ports;
    const char
        *unsafe_sysctls;     /* that pods may set, as NEEDS_SYSCTLS of helpers/node_features.h; NULL: none */
    bool selinux;            /* the runtime gives labels to containers */
    const char *eviction;    /* thresholds, as pressure_parse reads them; NULL: the usual */
    const char *cluster_dns; /* addresses of the cluster's DNS service, with commas; NULL: none */
    /* ENCRYPTED_ENV_KEY_SIZE bytes, copied: the runtime knows OCI_RUNTIME_HANDLER, and variables of
     * containers that take some from Secrets are handed to it sealed (cri/encrypted_env.h). NULL: it does
     * not. */
    const uint8_t *seal_key;
};

/* Takes over the pods that run already, registers the node, and starts to work. */
int kubelet_start(struct kubelet **out, const struct kubelet_options *options, struct err *err);

/* For a host that is switched off: ends all containers, and starts none any more. Waits for that, but only
 * some seconds longer than grace_us. on_released is called once the pods with claims have exited or had their
 * time, and must not block. */
void kubelet_halt_pods(struct kubelet *kubelet, int64_t grace_us, void (*on_released)(void *arg), void *arg);

/* Two steps of kubelet_stop, for who has something to do in between. After the first it works on no pod any
 * more, but kubelet_api_ops still answer; the second ends what those wait for. NULL is fine, and so is twice.
 */
void kubelet_retire(struct kubelet *kubelet);
void kubelet_interrupt(struct kubelet *kubelet);

/* Stops working and frees; containers go on running. NULL is fine. */
void kubelet_stop(struct kubelet *kubelet);

/* What the API needs of a kubelet: logs and streams; the context is the struct kubelet. Static. */
const struct api_kubelet_ops *kubelet_api_ops(void);

#endif
