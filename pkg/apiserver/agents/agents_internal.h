/* What the files of agents share. Lock order: agents->lock, session->lock, the mux's. */
#ifndef KATENA_AGENTS_INTERNAL_H
#define KATENA_AGENTS_INTERNAL_H

#include "agents/agents.h"
#include "mux/mux.h"
#include "reconcile/reconciler.h"

#include <semaphore.h>

struct agent_session {
    struct agent_session *next;
    struct agents *agents;
    char *name, *address;
    struct api_identity who;
    struct client *client; /* has the agent's rights */
    struct mux *mux;

    /* Of the session's thread. */
    struct served_feed *feeds;
    size_t feed_count;
    int64_t round_trip_us;
    int64_t hello_due_us;
    int64_t recheck_us, rechecked_us; /* of the next recheck (0: none), and of the last */
    int64_t lists_us, objects_us;     /* when the token buckets for starting feeds are full again */

    atomic_bool began; /* its hello was accepted */
    atomic_bool has_paused_feeds;
    sem_t downloads; /* how many more it may have */

    /* Under agents->lock. */
    bool greeted;
    char site[96];      /* "": it is not behind NAT */
    char clock[24];     /* the value of AGENT_CLOCK; "": none */
    bool claims;        /* its Node is to name this server */
    int64_t claimed_us; /* when that was last written */

    pthread_mutex_t lock; /* for the rest, and what the feeds have sent */
    json_t *cluster;      /* see struct agents; NULL before the hello */
    json_t *namespaces;   /* in which it has had pods or replicated volumes, as members */
    json_t *state;        /* the last one that was sent */
    bool metered;
};

struct agents {
    struct api_server *server;
    peer_rpc_dial_fn dial;
    agents_kubelet_fn serve_kubelet;
    struct agents_options options;
    struct rate_limit *requests, *renewals;
    struct client_watch *watch;
    struct client *client; /* has all rights. It and the reconciler exist from the first agent on */
    struct reconciler *reconciler;
    atomic_bool members_changed;

    pthread_mutex_t lock;
    pthread_cond_t ended; /* a session has */
    bool accepts;
    json_t *nodes;    /* the metadata of the agents' Nodes, by name */
    json_t *own_node; /* likewise of this server's; NULL: it has none */
    json_t *absent;   /* since when a Node that names this server has had no session, by name */
    json_t *cluster;  /* what all agents are sent about it; replaced, never changed */
    struct agent_session *sessions;
    unsigned threads; /* of sessions, also of those that are ending */

    pthread_rwlock_t listener_lock;
    struct agents_listener listener;
};

/* ---- agents.c; with agents->lock ---- */

/* The greeted session of an agent; NULL: none. */
struct agent_session *agents__find(const struct agents *agents, const char *name);
/* An annotation of an agent's Node; "": none. */
const char *agents__annotation(const struct agents *agents, const char *name, const char *annotation);

/* ---- request_limits.c and request_audit.c ---- */

void agents__init_limits(struct agents *agents);
void agents__audit(const struct agent_session *session, const char *verb,
                   const struct client_request *request, int rc);
/* Of the objects that feeds send, only Secrets are recorded. */
void agents__audit_sent(const struct agent_session *session, const struct agent_feed *feed,
                        const json_t *object);

/* ---- presence.c ---- */

int64_t agents__reconcile(void *agents);
/* The agent has just been heard. With agents->lock. */
void agents__confirm(struct agent_session *session);

/* ---- session.c ---- */

/* Sends the state if it has changed. The first with agents->lock, the second with session->lock. */
void agents__update_session(struct agent_session *session);
void agents__send_state(struct agent_session *session);

/* ---- feed.c; on the session's thread ---- */

void agents__subscribe(struct agent_session *session, const char *id, json_t *have);
void agents__unsubscribe(struct agent_session *session, const char *id); /* NULL: all */
/* Takes back, within a second, what the agent may no longer read. */
void agents__recheck(struct agent_session *session);
/* Does that, and starts new and paused feeds. Returns when it is due again. */
int64_t agents__tend_feeds(struct agent_session *session);

/* ---- services.c and delegated.c; on the thread of a stream ---- */

/* Begins a node-to-node request, if the agent may make it. *fd is the caller's. */
int agents__open_service(const struct agent_session *session, const json_t *request, int *fd,
                         struct err *err);
bool agents__is_download(const json_t *request);

/* As client_do. */
typedef int agents_delegate_fn(const struct agent_session *session, const struct client_request *request,
                               json_t **out, struct err *err);
/* NULL: the request runs with the agent's own rights. */
agents_delegate_fn *agents__delegate_for(const struct client_request *request);

/* ---- requests.c and packets.c: callbacks of the mux ---- */

void agents__serve(void *session, const json_t *request, int fd);
void agents__packet(void *session, const void *bytes, size_t len);

#endif
