/* What the files of links.h share. A json_t that is returned without const is the caller's; NULL comes with
 * err. */
#ifndef KATENA_LINKS_LINKS_INTERNAL_H
#define KATENA_LINKS_LINKS_INTERNAL_H

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread_pool.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/condition.h"
#include "links/anchor_plan.h"
#include "links/links.h"
#include "links/statement.h"
#include "reconcile/reconciler.h"

#define LINKS_GROUP "katena.io"
#define LINKS_SECOND_US INT64_C(1000000)
#define LINKS_SIGN_SERVICE "link-sign"
#define LINKS_CONTACT_SERVICE "link-contact"

extern const struct client_resource links_cluster_links, links_subscriptions;

/* What this node remembers of a ClusterLink or a LinkSubscription. */
struct link_entry {
    struct links *links;
    const struct client_resource *resource;
    char *namespace, *name;

    /* Under links->lock. */
    struct link_entry *next;
    int references;
    bool removed, released;  /* by the watch; and its reference by the sync */
    struct link_hex version; /* of its UID and spec */
    struct link_hex key;     /* of the other cluster */
    char *holdings;          /* JSON, as the other cluster last sent them */
    struct link_hex holdings_digest;
    int64_t hello_us, export_us, report_us; /* when each token bucket is full again */

    /* Times are monotonic; 0: never. */
    atomic_bool changed;
    atomic_int serving, fetching;
    _Atomic int64_t contact_us, holdings_us, offer_us;
    _Atomic int64_t clock_offset_us; /* from the monotonic clock to the other cluster's wall clock */

    /* The sync's own. */
    int64_t assigned_us, backoff_us, reapply_us, retry_us;
    json_t *pending; /* the verified objects, while some of them cannot be applied */
    char *empty;     /* the source in the export that has no objects, so nothing is pruned; NULL: none */
    int failures;
    struct link_hex applied; /* the digest of the export */
};

struct links {
    struct api_server *server;
    struct link_keys keys;
    struct link_hex chain;
    struct client *writer;         /* of statuses */
    struct reconciler *reconciler; /* of the entries */
    atomic_bool ready, stopping;
    atomic_int serving;

    pthread_mutex_t lock; /* never held while waiting */
    struct link_entry *entries;
    json_t *digests; /* of exports at digests_height */
    uint64_t digests_height;

    pthread_mutex_t log_lock; /* held while a validator set is recorded */
    struct reconciler *log;
};

/* ---- links.c ---- */

/* A ClusterLink, for the duration of one exchange on one thread. */
struct link_peer {
    struct links *links;
    struct link_entry *entry;
    json_t *object;
    struct link_identity identity;
    struct link_hex key;
    char series[96]; /* the name of the record with its anchors */
    const char *url; /* NULL: it connects to this cluster */
    int64_t anchor_us, poll_us;
    struct https_client *https;
};
/* By its name, or with name NULL by its key. ERR_NOT_FOUND: there is none. */
int link_peer_open(struct link_peer *peer, struct links *links, const char *name, const char *key,
                   struct err *err);
void link_peer_close(struct link_peer *peer); /* also after a failure */
#define link_peer_auto __attribute__((cleanup(link_peer_close)))

/* Takes a token from one of the entry's buckets, which gains one in each period. */
bool link_take_token(struct link_peer *peer, int64_t *full_us, int burst, int64_t period_us);
/* Whether the task's pass may go on: the spec is unchanged, and this node is in charge and has a quorum. */
bool link_entry_is_current(struct link_entry *entry);
int links_require_quorum(struct links *links, struct err *err);

json_t *links_names(struct links *links);
bool links_sleep(struct links *links, int64_t us); /* false: the node is stopping */

/* ---- records.c: objects in the chain that the API does not serve ---- */

#define LINKS_ANCHORS "linkanchors"
#define LINKS_RECEIPTS "linkreceipts"
#define LINKS_VALIDATORS "linkvalidators"

struct link_record {
    struct resource_key key; /* borrows the name */
    json_t *value;           /* NULL: there is none */
    uint8_t tx_id[TX_ID_SIZE];
};
struct link_record link_record_read(struct blockstore *store, const char *resource, const char *name);
void link_record_free(struct link_record *record);
#define link_record_auto __attribute__((cleanup(link_record_free)))
/* Fails if the record has changed since it was read. Returns when the write is final. */
int link_record_write(struct links *links, const struct link_record *record, const json_t *value,
                      struct err *err);
json_t *link_records_list(struct blockstore *store, const char *resource, const char *prefix); /* by name */

/* An API object at the head; NULL: there is none. */
json_t *links_object(struct links *links, const struct client_resource *resource, const char *namespace,
                     const char *name);
struct blockstore *links_store(const struct links *links);
uint64_t links_final_height(const struct links *links);
json_t *links_block(struct links *links, uint64_t height, struct err *err); /* {"height", "hash", "time"} */

/* ---- validators.c: the log of this cluster's validator sets ---- */

/* The newest set, after recording the current one if it differs. */
json_t *links_current_set(struct links *links, struct err *err);
/* A page of the log, from one number up to a set. *complete: it ends with that set. */
json_t *links_log_page(struct links *links, int64_t from, const json_t *set, bool *complete);
int links_check_set(struct links *links, const json_t *statement, struct err *err);
bool links_log_has_begun(struct links *links);
int64_t links_log_run(void *links);

/* ---- signing.c ---- */

/* A proof of a statement by so many members of a set. */
json_t *links_prove(struct links *links, json_t *statement, const json_t *set, size_t needed,
                    struct err *err);
int links_sign_serve(void *links, const json_t *statement, struct sink answer, struct err *err);

/* ---- offer.c: this cluster's history, as another one is to record it ---- */

json_t *links_receipts(struct blockstore *store, const char *holder);
enum anchor_verdict links_judge(struct blockstore *store, const json_t *receipts, const json_t *anchor);
/* Whether the chain contains the blocks "anchor" and "accepted" of a view or a statement. */
bool links_extends(struct links *links, const char *holder, const json_t *view);
/* For the other cluster's view: {"chain", "validators", "proof"}, where the proof is of a statement with the
 * members of claims. It is missing if claims is NULL, or the other cluster could not verify it yet. */
json_t *link_offer(struct link_peer *peer, const json_t *view, json_t *claims, struct err *err);
/* The same for the next anchor, or with "error". NULL without an error: there is nothing new. */
json_t *link_offer_anchor(struct link_peer *peer, const json_t *view);

/* ---- accept.c: the other cluster's history ---- */

/* What this cluster knows of the other: {"chain", "trusted", "anchor", "due", "state"}. */
json_t *link_view(struct link_peer *peer);
/* Returns the statement of an offer, if it has the members of expected. Otherwise NULL, and links_reason
 * names the error. */
const json_t *link_verify_offer(struct link_peer *peer, const json_t *offer, json_t *expected,
                                struct err *err);
const char *links_reason(int code);
/* Records the anchor in an offer, or sets the condition that says why not. */
void link_accept_anchor(struct link_peer *peer, const json_t *offer);
/* Reports it if anchors have stopped without an error. Only for the link's task. */
void link_check_anchor_age(struct link_peer *peer);
json_t *link_holdings(struct link_peer *peer);

/* ---- status.c ---- */

/* Sets a condition, whose message may come from another cluster. Unless exact, a new message alone changes
 * nothing. */
void links_condition_set(json_t *object, struct condition condition, bool exact);
/* Writes a condition and other fields (NULL: none) of the link's status, if they differ. */
void link_report(struct link_peer *peer, struct condition condition, json_t *fields);
void link_report_contact(struct link_peer *peer, const json_t *view, json_t *fields);
char *links_printable(const char *text);

/* ---- dial.c, contact.c, export.c, subscription.c, apply.c ---- */

/* Sends a request to the link's URL. */
json_t *link_call(struct link_peer *peer, const char *operation, json_t *request, struct err *err);
int link_exchange(struct link_peer *peer, struct err *err);

/* The passes of the tasks. They return the delay until the next one. */
int64_t links_link_pass(struct link_entry *entry);
int64_t links_subscription_pass(struct link_entry *entry);

int64_t link_contact_period_us(const struct link_peer *peer);
/* Asks the nodes until one has had contact since that time, and returns its answer, with "holdings" if those
 * are wanted. NULL: none has. */
json_t *link_find_contact(struct link_peer *peer, int64_t since_us, bool holdings);
int links_contact_serve(void *links, const json_t *question, struct sink answer, struct err *err);

json_t *link_serve_export(struct link_peer *peer, const json_t *request, struct err *err);
int links_check_export(struct links *links, const json_t *statement, struct err *err);

/* Adds the objects to status.objects. */
int links_inventory_add(struct links *links, json_t *subscription, const json_t *objects, struct err *err);
/* Applies the objects and prunes, as the subscription's account, and updates status.objects. It goes on after
 * an error, but then prunes nothing, and returns the first. */
int links_apply(struct link_entry *entry, json_t *subscription, const json_t *objects, struct err *err);

#endif
