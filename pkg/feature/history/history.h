/*
 * A reader of the cluster's past: the transactions of the chain, and the objects before and after each.
 *
 * Open one for a request, and close it afterwards. It belongs to one thread at a time. Its calls read the
 * disk, and on a node that joined later they ask the peers for older blocks, so never use it on an HTTP
 * thread. It holds no lock and no snapshot between calls. It checks no permissions: see history_may_read.
 *
 * Times are by this node's present wall clock. Where the chain's time runs ahead of that, because clocks were
 * set back (ledger_clock_us), the reader converts in both directions. Times increase along the chain.
 *
 * Errors, with messages for users:
 *   ERR_EXPIRED      the kept history does not reach back so far
 *   ERR_UNAVAILABLE  only peers could have it and one did not answer, or a reorg came between: try again
 */
#ifndef KATENA_HISTORY_HISTORY_H
#define KATENA_HISTORY_HISTORY_H

#include "context/shared.h"

struct history;

struct history *history_open(struct api_server *server);
void history_close(struct history *history); /* NULL is fine */
void history_cleanup(struct history **history);
#define history_auto __attribute__((cleanup(history_cleanup)))

/* ---- transactions ---- */

struct history_entry {
    const struct tx *tx; /* whole: with intent, original and the unparsed contents */
    int64_t time_us;     /* of its block */
    uint64_t height;
    uint32_t index; /* in its block */
    uint64_t rv;    /* of its first output; output i has rv + i. Orders all entries */
    /* Only from an archive, and optional: for each output what it replaced (content NULL: unknown). */
    const struct state_object *replaced;
};

/* The entry is borrowed for the call, which may use the reader. Returns whether to go on. */
typedef bool (*history_visit_fn)(void *arg, const struct history_entry *entry);

/* Visits the transactions later than since_us, newest first, from the present head on. It parses no content.
 * To walk back to an entry, pass its time_us - 1 and stop at its rv. If the history ends before since_us is
 * reached, the error comes after all that is kept was visited; the creation of the cluster is no such end. */
#define HISTORY_ALL INT64_MIN
int history_walk(struct history *history, int64_t since_us, history_visit_fn visit, void *arg,
                 struct err *err);

/* These give an entry that is the caller's, and may outlive the reader.
 * find: by an id or its first digits. For one that a merge has replayed it gives the replay (tx->original).
 * ERR_NOT_FOUND: unknown; ERR_BAD_REQUEST: malformed or ambiguous. */
int history_find(struct history *history, const char *digits, struct history_entry **out, struct err *err);
/* By the id that an input or a stored object names. */
int history_get(struct history *history, const uint8_t id[TX_ID_SIZE], struct history_entry **out,
                struct err *err);
struct history_entry *history_entry_copy(const struct history_entry *entry); /* without `replaced` */
void history_entry_free(struct history_entry *entry);                        /* NULL is fine */
void history_entry_cleanup(struct history_entry **entry);
#define history_entry_auto __attribute__((cleanup(history_entry_cleanup)))

/* The input that names the version which an output replaces; NULL: the output creates the object. */
const struct tx_input *history_input_of(const struct tx *tx, size_t output);

/* Visits the changes of one object, newest first, from the transaction id back to the object's creation. This
 * follows inputs and scans nothing. */
typedef bool (*history_version_fn)(void *arg, const struct history_entry *entry, size_t output);
int history_versions(struct history *history, const struct resource_key *key, const uint8_t id[TX_ID_SIZE],
                     history_version_fn visit, void *arg, struct err *err);

/* ---- objects ----
 * As stored (a custom resource in its storage version of that time), decrypted with whichever key was in use
 * then, with their resourceVersion. *out is the caller's, and NULL where the object did not exist. */

int history_after(struct history *history, const struct history_entry *entry, size_t output, json_t **out,
                  struct err *err);
/* Also if that version was written long before the kept history, or came with a snapshot or a restore. */
int history_before(struct history *history, const struct history_entry *entry, size_t output, json_t **out,
                   struct err *err);
/* Unless the object is unchanged since then, this walks back to time_us: for many objects, walk once. */
int history_object_at(struct history *history, const struct resource_key *key, int64_t time_us, json_t **out,
                      struct err *err);

/* ---- where the history begins ---- */

enum history_cause {
    HISTORY_CREATED,  /* the cluster was created then: nothing is missing */
    HISTORY_RESTORED, /* it was restored from a backup, or reset */
    HISTORY_PRUNED,
    HISTORY_JOINED, /* this node got a snapshot, and no peer that answers has more */
};
struct history_start {
    enum history_cause cause;
    int64_t time_us; /* all later changes are kept */
    uint64_t height; /* of the newest block that is missing; 0: none */
};
int history_start(struct history *history, struct history_start *out, struct err *err);
/* Appends "the history begins at TIME, when ...". */
void history_start_describe(struct buf *out, const struct history_start *start);

/* ERR_BAD_REQUEST for a time that is further in the future than clocks may differ. */
int history_check_time(int64_t time_us, struct err *err);

/* The position of a moment: the changes up to it have this resourceVersion or a smaller one. */
uint64_t history_rv_at(const struct history *history, int64_t time_us);

/* ---- who ---- */

enum history_actor {
    HISTORY_PERSON,     /* a user, or a ServiceAccount other than those of katena's controllers */
    HISTORY_DEPLOYER,   /* katena, applying the manifests directory or a HelmChart */
    HISTORY_CONTROLLER, /* any other part of the cluster; also whoever writes a status, an Event or a Lease */
};
enum history_actor history_actor_of(const struct tx *tx);
bool history_is_report(const struct resource_key *key); /* an Event or a Lease */

/* The name of the node with this key (tx->node_key), valid until the reader is closed; NULL: unknown. */
const char *history_node_name(struct history *history, const uint8_t key[TX_KEY_SIZE]);

/* ---- permissions; user NULL is the node itself ---- */

/* The namespace that an object belongs to, which for a Namespace is itself; "": none. */
const char *history_namespace_of(const struct resource_key *key);

/* Whether a user may see an object as it was at position rv, or the change at rv with what it replaced. That
 * takes the present right to get it, and to list or watch it, which give old versions in Kubernetes too. If
 * its namespace was deleted since, it takes these rights in all namespaces. */
bool history_may_read(struct history *history, const struct api_user *user, const struct resource_key *key,
                      uint64_t rv);
/* Whether a user may learn who else made a change: the right to `katena chain log`. */
bool history_may_see_users(struct history *history, const struct api_user *user);

/* ---- differences; pure ---- */

/* Removes what changes without anybody meaning it: resourceVersion, generation, managedFields, kubectl's
 * last-applied-configuration, and the status unless with_status. NULL is fine. */
void history_strip(json_t *object, bool with_status);

/* Appends one short line such as `spec.replicas: 2 -> 3, +metadata.labels.tier: "web", and 2 more`, which is
 * safe for a terminal. It leaves out what history_strip removes, the status unless nothing else differs, and
 * the values of a Secret. Appends nothing if either is NULL. */
void history_summarize(struct buf *out, const json_t *before, const json_t *after);

/* ---- a further source of older transactions, such as a backup ----
 * history_walk goes on in the archive where the chain ends, and history_find searches it. `katena chain log`
 * and `show` get their reader from chain_history_open (cmd/chain/chain_history.c): set the archive there.
 * An archive may have only some transactions, so it does not move history_start, and a walk still ends with
 * ERR_EXPIRED. */
struct history_archive {
    /* Visits its entries with after_rv < rv < before_rv, newest first; the reader sets their time_us. Having
     * none is no error. */
    int (*walk)(void *arg, uint64_t after_rv, uint64_t before_rv, history_visit_fn visit, void *visit_arg,
                struct err *err);
    void (*close)(void *arg); /* with the reader; may be NULL */
    void *arg;
};
void history_set_archive(struct history *history, const struct history_archive *archive);

#endif
