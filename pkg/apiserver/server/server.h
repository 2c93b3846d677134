/* The API server of a node: the state that all requests share, and the entry points. */
#ifndef KATENA_SERVER_H
#define KATENA_SERVER_H

#include "admission/tolerations.h"
#include "audit/audit.h"
#include "http/http.h"
#include "request/authn_options.h"
#include "request/handle.h"
#include "request/local.h"

struct api_options {
    struct ledger *ledger;
    struct pki *pki;
    const char *data_dir;
    const char *node_name;
    const char *bind_address;                     /* "0.0.0.0" */
    int port;                                     /* 6443; 0: no HTTP (tests of the verbs) */
    const char *service_cidr;                     /* "10.43.0.0/16" */
    const char *cluster_cidr;                     /* "10.42.0.0/16": told to nodes that join */
    const char *cluster_domain, *node_port_range; /* sent to them too; NULL or "": the default */
    const char *dns_address; /* of the Service kube-dns, which is made when it is missing; NULL: it is not */
    const char *advertise_address;
    int listen_fd; /* what api_server_hand_over gave, which becomes the server's; 0: none */
    const struct api_extension *const *extensions; /* http/extension.h; up to NULL. May be NULL. */
    struct authn_options authn;
    struct audit_options audit;
    struct toleration_options tolerations; /* valid ones */
    /* An in-process watch has begun anew, and its user may never hear of some deletions: whatever has come
     * from such watches is to be dropped. Any thread; it must only wake somebody. May be NULL. */
    void (*watch_lost)(void *arg);
    /* A new object with whether each component of the node runs, by name, for /readyz. Any thread. May be
     * NULL. */
    struct json_t *(*components)(void *arg);
    void *arg;            /* of both */
    bool aggregates;      /* APIServices are kept and followed, which writes in the background */
    bool has_release_key; /* the node takes signed updates */
    bool kubelet_comes;   /* requests for it wait for api_server_set_kubelet */
};

/* Makes the server; writes bootstrap objects (namespaces, built-in RBAC roles, the kubernetes Service) into
 * an empty ledger. With a port it listens before it returns. */
int api_server_start(struct api_server **out, const struct api_options *options, struct err *err);
void api_server_stop(struct api_server *server); /* ends connections, frees */
/* Serves on until no user waits for a webhook, at most for as long as one may take. */
void api_server_await_lull(struct api_server *server);
/* From now on no in-process client waits for a webhook, or for the end of a chain switch: it gets 503. Before
 * they are stopped, which would take as long as their slowest webhook. */
void api_server_end_waits(struct api_server *server);

/* Before the stop of a server that another one follows on, perhaps in another process: answers what has come,
 * and leaves who comes from now on waiting for that one. Returns the socket that listens, the caller's; 0:
 * there is none. */
int api_server_hand_over(struct api_server *server);
/* Its first part, which takes as long as slow requests do, a minute at most: for who has to stop something in
 * between that they may need. api_server_hand_over has to follow. */
void api_server_drain(struct api_server *server);

/* Serves the kubelet API at a port of its own, too; 0: at none. inherited_fd, which is taken in any case, is
 * what api_server_take_kubelet_port gave, or 0. After a failure the server works without that port. */
int api_server_open_kubelet_port(struct api_server *server, int port, int inherited_fd, struct err *err);
/* After api_server_hand_over: the socket of that port, the caller's; 0: there is none. */
int api_server_take_kubelet_port(struct api_server *server);

/* Joins the kubelet to the API, any time after the start. NULL before it is freed, which waits for the calls
 * that are in it; or when it will not come. */
void api_server_set_kubelet(struct api_server *server, const struct api_kubelet_ops *ops, void *kubelet);

/* Sets who adds the series of the node's other components to a scrape. NULL ends that, and waits for a call
 * that is under way. */
void api_server_on_metrics(struct api_server *server, api_metrics_fn fn, void *arg);

/* Joins the peer manager to the API (node list, metrics), any time after the start; NULL before it stops. */
struct peers;
void api_server_set_peers(struct api_server *server, struct peers *peers);

struct agents *api_server_agents(struct api_server *server); /* agents/agents.h */
/* How another process reaches these nodes: see http_peer_rpc_directions. */
struct json_t *api_server_directions(struct api_server *server, const struct json_t *names);

/* The kinds that are served: whoever makes others publishes a set here (kinds_publish). */
struct kinds *api_server_kinds(struct api_server *server);

/* What asks the members for GATE_DESTROY (client/merge_gate.h); anew: for GATE_ALL. It is set before the
 * first component starts, and outlives the last. */
void api_server_on_merge_gate(struct api_server *server, bool (*fn)(void *arg, bool anew), void *arg);

/* What begins a change of this node's key: katena node rotate-keys. It returns when the change has begun. */
void api_server_on_rotate(struct api_server *server, int (*fn)(void *arg, struct err *err), void *arg);

#endif
