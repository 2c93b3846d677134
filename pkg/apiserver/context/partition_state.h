/*
 * The partition state behind the views of context/partition.h, for the parts of the API server that start,
 * update and report them. Callbacks of the ledger keep it current; it has no thread and no timer. Any thread,
 * unless noted.
 */
#ifndef KATENA_CONTEXT_PARTITION_STATE_H
#define KATENA_CONTEXT_PARTITION_STATE_H

#include "context/partition.h"
#include "context/partition_config.h"

/* After api_events_start. Stop is before api_events_stop, free after it. Not from a callback of the ledger.
 */
int api_partition_start(struct api_server *server, struct err *err);
void api_partition_stop(struct api_server *server);
void api_partition_free(struct api_server *server);

/* What the peer manager knows of a member. */
struct partition_link {
    void *arg;
    int64_t (*heard_us)(void *arg, const uint8_t key[TX_KEY_SIZE]);        /* clock_mono_us; 0: never */
    bool (*runs_first_release)(void *arg, const uint8_t key[TX_KEY_SIZE]); /* and is connected */
    bool (*probe_idle)(void *arg, int64_t idle_us); /* as in peer/meter.h; may be NULL */
    void (*require_proof)(void *arg);               /* as in peer/overlay.h; may be NULL */
};
/* Without a link (NULL), a peer counts as heard until it is down. Not from a callback of the ledger. */
void api_partition_attach(struct api_server *server, const struct partition_link *link);

/* Called now and after each change of the state below, in a cluster of several members or while this node is
 * tainted as out of service. It must only wake somebody. NULL: no call is under way when this returns. */
void api_partition_on_change(struct api_server *server, void (*fn)(void *arg), void *arg);

struct partition_member {
    char name[254];
    uint8_t key[TX_KEY_SIZE];
    bool self, voting, reachable;
    bool returning;      /* it is reachable, but has yet to catch up with this node */
    bool out_of_service; /* known of this node, and of unreachable and returning ones */
    bool outdated;       /* its binary does not know policies, so none is in force */
};

struct partition_state {
    struct partition_member *members; /* the caller frees them */
    size_t count;
    struct partition_view view; /* as under Strict: without the witness */
    bool catching_up;           /* until api_partition_caught_up; never without an on_change */
    uint64_t missing_height;    /* see api_partition_set_missing */
    bool resumes;               /* the previous process was the majority by the witness, in this boot */
    int64_t shared_us;          /* clock_mono_us of the last api_partition_peer_has_witness */
    bool half;                  /* exactly half are reachable, and some namespace is under Safe */
    char witness[PARTITION_WITNESS_MAX]; /* the address; "": there is none */
};
struct partition_state api_partition_state(struct api_server *server);

/* Whether this half reaches the witness, and when it last did. Ignored unless the side is a half. */
void api_partition_set_witness(struct api_server *server, bool reached, int64_t last_us);

/* A peer says that it has just reached the witness. */
void api_partition_peer_has_witness(struct api_server *server);

/* This node has the chain of the others that it has reached again, so it may be the majority with them. */
void api_partition_caught_up(struct api_server *server);

/* For the node's record: the height of a block that a peer had, and this node has not got; 0: none. It
 * is unknown after this node has stopped while enough others ran to go on without it. */
#define PARTITION_HEIGHT_UNKNOWN INT64_MAX
void api_partition_set_missing(struct api_server *server, uint64_t height);

/* ---- for programs.h and consistency.h ---- */

/* Whether the cluster has other servers, and the setting and the feature level for consistency.h, and this
 * server is neither autonomous nor metered. Takes no lock. */
bool api_partition_awaits_quorum(struct api_server *server);

enum partition_consistency api_partition_consistency(struct api_server *server);
bool api_partition_account_is_available(struct api_server *server, const char *user);
void api_partition_note_refused(struct api_server *server, const char *user);
/* The first users that were refused since this side ceased to be the majority: a new array of names. */
json_t *api_partition_refused(struct api_server *server);

/* Writes the node's record (partition_record.h) if it has changed. Waits for the disk. One thread. */
int api_partition_save(struct api_server *server, struct err *err);

#endif
