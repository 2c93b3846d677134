/*
 * The controller manager of a node: its controllers watch objects and reconcile the cluster to their desired
 * state.
 *
 * One watch per kind feeds all controllers. Their callbacks turn changes into keys for their reconcilers
 * (reconcile/reconciler.h), which share a few threads. Only keys are
 * stored, not objects: a reconciler reads what it needs through the client. Nothing runs while nothing
 * changes: there is no polling, and a timer exists only while something is due.
 *
 * Controllers fail independently. A thread that waits for a webhook is replaced, and
 * a kind that cannot be read stops only the controllers that need it.
 *
 * The managers of several nodes shard the keys among themselves (client_owns). Each manager sees all events
 * and records what it needs from them, but skips keys that another node owns. When a node joins or leaves,
 * each manager rescans all objects for the keys that it has gained.
 *
 * A reconciler writes only when the result differs from what it read. Client calls return once the change is
 * readable, so a reconciler always sees its own earlier writes and needs no expectations cache
 * (docs/internals/controllers.md).
 */
#ifndef KATENA_CONTROLLER_MANAGER_H
#define KATENA_CONTROLLER_MANAGER_H

#include "base/buf.h"
#include "base/err.h"
#include "client/client.h"
#include "client/other_servers.h"
#include "controller/autoscaling/metrics_client.h"

struct manager;

/* The cluster's CA, for CertificateSigningRequests; read and issue are those of pki/csr.h. All NULL: nothing
 * is signed. */
struct certificate_signer {
    json_t *(*read)(const char *request, struct err *err);
    int (*issue)(void *arg, const char *request, int64_t lifetime_s, struct buf *out, struct err *err);
    bool (*confines_kubelets)(void *arg); /* whether every node keeps a kubelet to what is its own */
    void *arg;
};

struct manager_options {
    struct client *client; /* borrowed; outlives the manager */
    /* How tokens of the current key begin; others in Secrets are replaced. Outlives the manager. May be NULL.
     */
    const char *token_prefix;
    const char *ca_pem;    /* for the ConfigMap kube-root-ca.crt of each namespace; NULL: none is published */
    const char *node_name; /* this node: alive as long as the process; NULL: none */
    int workers;           /* 0: four */
    int64_t node_grace_us; /* how long another node may be away before it counts as lost; 0: 10 s */
    size_t ended_pods_max; /* beyond so many, the oldest are deleted; 0: 12,500 */
    struct metrics_source metrics; /* for autoscalers */
    struct certificate_signer signer;
    struct other_servers *other_servers; /* borrowed; NULL: there are none */
};

/* Starts watches and workers; a controller begins when the kinds that it needs have been read. */
struct manager *manager_start(const struct manager_options *options);

/* Ends the watches and the workers after the work at hand, and frees. */
void manager_stop(struct manager *manager);

/* For tests: waits until nothing is queued for now or being worked on; false after timeout_ms. Delayed keys
 * do not count. */
bool manager_settle(struct manager *manager, int timeout_ms);

#endif
