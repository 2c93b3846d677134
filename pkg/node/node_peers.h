/*
 * A node's part in the peer network: connects the peer manager to the ledger, and to the list of members in
 * the chain.
 *
 * Frames go to the attached ledger or, while this node has no chain, to the client that fetches one
 * (ledger/sync.h). A dedicated thread, which sleeps until something changes, passes new addresses to the peer
 * manager, keeps the record on disk current, and detects that this node was removed from the cluster, or that
 * it can catch up only from a snapshot.
 */
#ifndef KATENA_NODE_PEERS_H
#define KATENA_NODE_PEERS_H

#include "base/err.h"
#include "ledger/ledger.h"
#include "node/node_record.h"
#include "peer/peer.h"
#include "pki/pki.h"

struct ledger_sync_range;
struct node_clock;
struct node_peers;

/* Why a node cannot go on as it is. */
enum node_end {
    NODE_END_REMOVED,
    NODE_END_CLONED,   /* another machine has its key, and stays */
    NODE_END_ACCEPTED, /* its record says that it was refused, but a peer has accepted it */
    NODE_END_NEEDS_SNAPSHOT,
    NODE_END_ROTATES,
    NODE_END_DAMAGED,
    NODE_END_DISK_BACK, /* a write has failed, and the disk works again */
    NODE_END_OUTGROWN,  /* the cluster's level is beyond this program: its next start says so */
};

struct node_peers_options {
    const char *data_dir;
    const char *bind_address;
    int port;
    const char *const *advertise;           /* HOST:PORT, NULL-terminated */
    bool searches;                          /* as in struct peers_options, … */
    const char *node_address, *api_address; /* … and needed only for the start */
    const struct pki *pki;
    struct node_clock *clock;                    /* may be NULL */
    const char *labels;                          /* of --node-label; may be NULL */
    const uint8_t *secret_key;                   /* of the node: 64 bytes */
    struct node_record *record;                  /* kept current by the thread; has_chain is set */
    void (*ended)(void *arg, enum node_end why); /* on the thread: asks for the node's end */
    void (*suspicious)(
        void *arg); /* any thread: a peer's block was found invalid, which damage here would cause too */
    void *arg;
};

/* Listens and begins to connect to the nodes of the record. Strings and record outlive it. */
int node_peers_start(struct node_peers **out, const struct node_peers_options *options, struct err *err);
void node_peers_stop(struct node_peers *peers); /* takes NULL; the ledger is detached */

/* Whether the process was asked to end: SIGINT or SIGTERM, which are blocked, wait. */
bool node_is_interrupted(void);

struct peers *node_peers_handle(struct node_peers *peers);

/* Fetches a chain into the folder "chain" of a directory, where there is none, telling of its progress in the
 * log. Ends early with an error on SIGINT and SIGTERM (which are blocked), when the others do not know this
 * node any more, and, unless patience_us is 0, when nothing has come for so long (ERR_TIMEOUT). */
int node_peers_fetch(struct node_peers *peers, const char *into, const struct ledger_sync_range *range,
                     int64_t patience_us, struct err *err);

/* Joins the ledger to the network. */
void node_peers_attach(struct node_peers *peers, struct ledger *ledger);
void node_peers_detach(struct node_peers *peers);

/* The state on the disk is damaged: the node ends, and is to be started again to replace it. */
void node_peers_end_damaged(struct node_peers *peers);

/* Waits until this node has what the others have, as far as they can be reached, or gets nothing new for
 * timeout_us, or half a minute is over. A node that is far behind, or was stopped in a merge, waits a few
 * seconds more, for what it has may be of no use. ERR_GONE: it was removed. ERR_EXPIRED: nobody has what it
 * lacks any more. */
int node_peers_catch_up(struct node_peers *peers, int64_t timeout_us, struct err *err);

/* Whether the cluster has other members. */
bool node_peers_have_others(struct node_peers *p);

/* Whether this node may be about to end: peers refuse it as a clone, or its removal is being confirmed. */
bool node_peers_in_doubt(struct node_peers *peers);

/* "https://HOST:PORT" with commas, for the APIs of the other nodes; the caller's. */
char *node_peers_servers(struct node_peers *peers, int own_api_port);

/* Notes, durably, that this node is about to leave and to join again with another key: by this token, at any
 * other node's API, which has one of these ports. ERR_CONFLICT: nobody is there who could admit it. */
int node_peers_rotate(struct node_peers *peers, const struct join_token *token, const int *api_ports,
                      size_t port_count, struct err *err);

#define NODE_REMOVED_TEXT "this node was removed from the cluster"

/* What to do about it, with the directory's name. */
int node_removed_err(struct err *err, const char *data_dir);
int node_peers_cloned_err(struct node_peers *peers, struct err *err);

#endif
