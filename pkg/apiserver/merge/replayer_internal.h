/* What the files of replayer.h share. All of it belongs to the one thread of replayer.c. */
#ifndef KATENA_MERGE_REPLAYER_INTERNAL_H
#define KATENA_MERGE_REPLAYER_INTERNAL_H

#include "merge/replayer.h"
#include "replay/replay.h"
#include "request/verbs.h"

#define ORPHAN_API_SERVER "system:apiserver"
#define ORPHAN_LOST_DEFINITION "its definition was deleted"

struct branch;
struct client;
struct draft;

/* What is to become of an output of an orphan (replayer_policy.c). */
enum orphan_policy {
    ORPHAN_DROP,  /* not even tried: it says how things looked from the wrong side */
    ORPHAN_AS_IS, /* tried, and let go when it does not hold: who made it will look again */
    ORPHAN_BIND,  /* a pod's binding: done again when the pod still has no node */
    ORPHAN_QUIET, /* merged; what is lost is not told */
    ORPHAN_MERGE, /* merged; what is lost is told */
};

/* One output of an orphan, opened. */
struct orphan_part {
    const struct tx *tx;
    const struct tx_output *output;
    const struct kind_set *kinds;   /* a reference, for kind */
    const struct schema_kind *kind; /* NULL: none that the API serves */
    enum orphan_policy policy;
    enum replay_verb verb;
    json_t *base;   /* NULL for a create, and where it is lost */
    json_t *orphan; /* NULL for a removal */
};

/* An object that was made twice under one name: later changes of the one that lost go to the other. */
struct orphan_alias {
    char *from, *to; /* UIDs */
};

struct orphan_attempt;   /* replayer_replay.c */
struct orphan_conflicts; /* replayer_conflict.c */

struct orphan_aliases {
    struct orphan_alias *items;
    size_t count;
    json_t *created;       /* a set: the UIDs of the objects that the orphans so far create; NULL: none */
    json_t *batch;         /* what replayer_batch.c keeps for as long; NULL: nothing */
    struct buf kinds;      /* the cache of replayer_kinds.h */
    struct branch *branch; /* borrowed, and not cleared with the rest; NULL: none */
};

/* ---- replayer_part.c ---- */

/* Whether it is a quota that was written along with something that takes of it (quotas.c). */
bool orphan_is_quota(const struct tx *tx, const struct tx_output *output);
/* Whether a transaction has such outputs. They stand behind its own one. */
bool orphan_takes_quota(const struct tx *tx);
/* Which part of its object a transaction is about, as its client said it. */
const char *orphan_subresource(const struct tx *tx);
/* The content of a transaction's output, a new reference; NULL when it has none, or its body is pruned. */
json_t *orphan_content(struct api_server *server, const struct tx_output *output);
void orphan_part_open(struct api_server *server, struct orphan_part *part, const struct tx *tx, size_t index);
void orphan_part_close(struct orphan_part *part);
/* Opens what the transaction with this id wrote to an object. The caller closes the part, and then frees the
 * transaction that is returned. NULL: it cannot be read, and the part is not open. */
struct tx *orphan_part_read(struct api_server *server, struct orphan_part *part, const uint8_t id[TX_ID_SIZE],
                            const struct resource_key *key);
/* The caller's; NULL: it has none. */
json_t *orphan_intent(const struct tx *tx);

/* NULL: it makes that object. */
const struct tx_input *orphan_direct_input(const struct tx *tx, const struct resource_key *key);
/* ERR_STALE or ERR_EXISTS where this node can tell that a transaction does not hold as it is; else 0. */
int orphan_check_inputs(struct api_server *server, const struct tx *tx);

/* Whether it removes a finalizer from a terminating object. */
bool orphan_finalizes(const struct orphan_part *part);
bool orphan_is_pod(const struct resource_key *key);
/* Whether a write that failed so may succeed a little later. */
bool orphan_is_temporary(int code);

/* ---- replayer_form.c ---- */

/* Its own id, or that of what it is a rebased form of: the chain takes one transaction for each. */
const uint8_t *orphan_root(const struct tx *tx);
/* Whether a transaction of the chain is, or stands for, one that this node had as an orphan. */
bool orphan_came_back(struct api_server *server, const struct tx *tx);

/* These two make transactions that are not encoded yet, on what stands there now (orphan_state). copy: a
 * rebased form with the same outputs, but for quotas. removal: on behalf of the user of by; NULL: of the API
 * server. */
bool orphan_can_be_copied(const struct tx *tx);
struct tx *orphan_copy(struct api_server *server, const struct tx *from);
struct tx *orphan_removal(struct api_server *server, const struct resource_key *key, const char *uid,
                          const struct tx *by);
/* A transaction, not encoded yet, by which the API server replaces live, the content of state, with object.
 * verb is API_UPDATE or API_DELETE. NULL: that write is not possible. */
struct tx *orphan_server_write(struct api_server *server, enum api_verb verb,
                               const struct state_object *state, json_t *live, json_t *object);
/* Takes one that is not encoded yet, and waits until it is in a block or refused. */
int orphan_submit(struct api_server *server, struct tx *tx, struct err *err);

/* Facts in the intent. in_order: the earlier orphans of its object were decided before it. transient: it
 * removes what its own branch had created. cause: of what is no rebased form, the orphan for which it was
 * made. exact: it is a program's conditional write. */
bool orphan_is_exact(const struct tx *tx);
void orphan_set_in_order(struct tx *form);
bool orphan_is_in_order(const struct tx *tx);
void orphan_set_transient(struct tx *form);
bool orphan_ends_transient(const struct tx *tx);
void orphan_set_cause(struct tx *tx, const uint8_t id[TX_ID_SIZE]);

/* ---- replayer_replace.c ---- */

/* Whether it creates an object whose name another one has, which is being deleted. */
bool orphan_name_is_held(struct api_server *server, const struct tx *tx);
/* Adds the removal of the object that has the name of the one that a transaction creates. If that was
 * deleted without its dependents, their releases come first, and become the draft's cause. */
void orphan_draft_removal(struct api_server *server, struct draft *draft, const struct tx *creation);
/* Removes it now, through an empty draft; a namespace or a definition after all that is in it.
 * ERR_UNAVAILABLE: try again later. ERR_CONFLICT: it cannot be removed. */
int orphan_free_name(struct api_server *server, struct orphan_conflicts *conflicts, struct draft *draft,
                     const struct tx *creation, uint64_t fork_rv);

/* ---- replayer_writer.c ---- */

/* Where and when a client's change was accepted. */
struct orphan_writer {
    uint8_t node[TX_KEY_SIZE];
    int64_t time_us;
    char manager[VERBS_MANAGER_MAX + 1];
    bool known; /* false: a rebased form that does not say; the rest is of its replay */
};

void orphan_writer_of(struct orphan_writer *out, const struct tx *tx);
/* Whether the time of a write comes from a clock that was ahead. */
bool orphan_time_is_ahead(const struct api_server *server, int64_t time_us);
/* Adds it to the intent of a rebased form that is not encoded yet. */
void orphan_writer_pass_on(const struct orphan_writer *writer, struct tx *rebased);

/* The versions of an object that a part is replayed against. All is borrowed. */
struct orphan_history {
    struct api_server *server;
    const struct orphan_part *part;
    const struct orphan_writer *writer;
    uint8_t newest[TX_ID_SIZE];
    json_t *steps; /* an object, in which what was read is kept for other orphans */
};

/* For replay_authors, with a struct orphan_history. */
enum replay_author orphan_history_author(void *arg, const char *path);

/* ---- replayer_policy.c ---- */

/* The rest of part is filled. */
enum orphan_policy orphan_policy_of(const struct orphan_part *part);
bool orphan_is_by_controller(const struct tx *tx);
/* By the built-in controller with this service account. */
bool orphan_is_by(const struct tx *tx, const char *account);
bool orphan_is_by_scheduler(const struct tx *tx);
/* By a controller, the scheduler, a kubelet or the API server. */
bool orphan_is_by_component(const struct tx *tx);
/* Whether its user has only the rights that somebody has given him: no administrator, and no component. */
bool orphan_is_restricted(const struct tx *tx);

/* ---- replayer_account.c ---- */

/* Whether it is a service account's, other than those of the built-in controllers, or came with the token of
 * one. */
bool orphan_is_revocable(const struct tx *tx, const json_t *intent);
/* Why it is refused (static), if the prevailing branch has deleted that account or the token's Secret since
 * fork_rv (see ledger_orphan_fork), even if there is a new one of its name. Otherwise NULL. */
const char *orphan_revoked(struct api_server *server, struct orphan_conflicts *conflicts, const struct tx *tx,
                           const json_t *intent, uint64_t fork_rv);

/* ---- replayer_past.c ---- */

/* In what form an orphan is in the chain. */
struct orphan_past {
    bool as_is;    /* as it is, or as what it is a rebased form of: nothing of it was lost */
    struct tx *tx; /* the rebased form; NULL when its body is pruned */
};

/* Whether the chain had a transaction at fork_rv. */
bool orphan_precedes_fork(struct api_server *server, const uint8_t id[TX_ID_SIZE], uint64_t fork_rv);
/* ERR_NOT_FOUND: in none. */
int orphan_past_find(struct api_server *server, const struct tx *tx, struct orphan_past *out,
                     struct err *err);
void orphan_past_close(struct orphan_past *past);
/* What the rebased form made of an object; NULL: nothing. */
const struct tx_output *orphan_past_output(const struct orphan_past *past, const struct resource_key *key);
/* Notes which objects were changed in place of others of the same name. */
void orphan_past_learn(const struct orphan_past *past, const struct tx *tx, struct orphan_aliases *aliases);

/* ---- replayer_alias.c ---- */

const char *orphan_alias_of(const struct orphan_aliases *aliases, const char *uid); /* NULL: none */
void orphan_alias_add(struct orphan_aliases *aliases, const struct resource_key *key, const char *from,
                      const char *to);
void orphan_aliases_clear(struct orphan_aliases *aliases);

/* ---- replayer_replay.c ---- */

/* Replays an orphan that does not hold as it is. 0 when it is done: replayed, lost and told, or let go.
 * ERR_UNAVAILABLE: it has to be tried again later. ERR_INCLUDED: a rebased form is in the chain already. */
int orphan_replay(struct api_server *server, struct orphan_aliases *aliases,
                  struct orphan_conflicts *conflicts, const struct tx *tx, uint64_t fork_rv, struct err *err);

/* Whether the chain refused a rebased form because the state had changed under it. */
bool orphan_is_race(int code);

/* The same in parts, for a draft. decide gives the rebased form, which is the caller's and not encoded yet,
 * or NULL; where rebased is NULL, only the losses are found. refuse: the chain did not take that form. tx has
 * to outlive the attempt. */
struct orphan_attempt *orphan_attempt_decide(struct api_server *server, struct orphan_aliases *aliases,
                                             struct orphan_conflicts *conflicts, const struct tx *tx,
                                             uint64_t fork_rv, struct tx **rebased);
void orphan_attempt_refuse(struct orphan_attempt *attempt, const char *why);
void orphan_attempt_tell(struct orphan_attempt *attempt, struct orphan_conflicts *conflicts);
void orphan_attempt_free(struct orphan_attempt *attempt); /* takes NULL */

/* Tells what was lost with one whose rebased form is in the chain: the same as orphan_replay told when it put
 * it there, or would have if the node had not crashed. Where the body of that is pruned, what the orphan made
 * is compared with what stands there now. */
void orphan_tell_past(struct api_server *server, struct orphan_aliases *aliases,
                      struct orphan_conflicts *conflicts, const struct tx *tx,
                      const struct orphan_past *past);

/* ---- replayer_cascade.c ---- */

/* fork_rv: see ledger_orphan_fork. Why a write of a user would be deleted as soon as it came in; NULL: it
 * would not, as far as its maker did not know. */
const char *orphan_goes_along(struct api_server *server, const struct orphan_part *part, uint64_t fork_rv);

/* Not NULL, and the reason, if it creates something in a namespace that was deleted, and another one has its
 * name. */
const char *orphan_lost_namespace(struct api_server *server, const struct orphan_part *part,
                                  uint64_t fork_rv);
/* Whether the object has owners, and none of them stays. */
bool orphan_loses_owners(struct api_server *server, const struct tx_output *output);
/* In the chain, without the draft. */
bool orphan_has_dependents(struct api_server *server, const char *uid);
/* Reports changes that are in the chain and go with their object: the losses of a decision. reason NULL: the
 * part is the deletion itself. current: as for orphan_conflict_tell. */
void orphan_tell_doomed(struct api_server *server, struct orphan_conflicts *conflicts,
                        const struct orphan_part *part, const struct replay_decision *decision,
                        const json_t *current, const char *reason);

/* Whether it is a deletion with which others go. */
bool orphan_takes_along(struct api_server *server, const struct orphan_part *part);
/* Tells what goes with a deletion that is in the chain, and was not known to who deleted. */
int orphan_tell_cascade(struct api_server *server, struct orphan_conflicts *conflicts, const struct tx *tx,
                        uint64_t fork_rv, struct err *err);

/* ---- replayer_definition.c ---- */

/* As orphan_lost_namespace, for the CustomResourceDefinition of what it creates. */
const char *orphan_lost_definition(struct api_server *server, const struct orphan_aliases *aliases,
                                   struct orphan_conflicts *conflicts, const struct orphan_part *part,
                                   uint64_t fork_rv);

/* ---- replayer_again.c ---- */

/* Writes what ledger_backward names. True: there was something, and there may be more; or, where the clock of
 * who makes the blocks is behind, it is still too old. */
bool replayer_write_again(struct api_server *server);

/* ---- replayer_ready.c ---- */

extern const struct resource_key replayer_reviewed_kind; /* for ledger_review_reorgs */
/* Does the review, if one is due. running_since_us: when this process started, by the wall clock. */
void replayer_keep_ready(struct api_server *server, int64_t running_since_us);

/* ---- replayer_terms.c ---- */

/* Whether another object has what only one may have, such as a Service's address. */
bool orphan_terms_taken(struct api_server *server, const struct schema_kind *kind, const json_t *object);
/* Whether such an object has it in the chain, and the open draft changes that object. */
bool orphan_terms_leaving(struct api_server *server, const struct schema_kind *kind, const json_t *object);
/* Gives call->live's new version something else instead, and tells that as losses. */
int orphan_terms_renew(struct api_call *call, json_t *object, struct replay_decision *decision);
/* Adds what differs of it in two versions to what is lost. */
void orphan_terms_differences(const json_t *before, const json_t *after, struct replay_decision *decision);

/* ---- replayer_event.c ---- */

/* The length of what Events and logs may show of a reason. The details after its first colon come from
 * validation or policies, and may quote values. */
int orphan_reason_summary_len(const char *reason);

/* A new Event on the object of a Conflict. */
json_t *orphan_event(const json_t *conflict, const json_t *object, const struct schema_kind *kind,
                     const char *node);

/* ---- replayer_conflict.c ---- */

struct orphan_conflicts *orphan_conflicts_new(struct api_server *server);
void orphan_conflicts_free(struct orphan_conflicts *conflicts); /* writes what is untold; takes NULL */

/* A Conflict and an Event to come. current is the object as it stands (NULL: gone); reason why nothing was
 * kept, or NULL; note, or NULL, what else is to be known. */
void orphan_conflict_tell(struct orphan_conflicts *conflicts, const struct orphan_part *part,
                          const struct replay_decision *decision, const json_t *current, const char *reason,
                          const char *note);

char *orphan_conflict_name(const struct orphan_part *part); /* of that Conflict; the caller's */

/* Whether it is a Conflict that was made on the side that lost; that is told again where it does not hold. */
bool orphan_is_conflict(const struct orphan_part *part);
void orphan_conflict_again(struct orphan_conflicts *conflicts, const json_t *conflict);

/* Writes them, and removes the oldest Conflicts when there are too many. False: that is not possible at the
 * moment, and all of them stay untold. */
bool orphan_conflicts_write(struct orphan_conflicts *conflicts);
size_t orphan_conflicts_untold(const struct orphan_conflicts *conflicts);
/* For orphan_history and orphan_revoked; emptied when they are written. */
json_t *orphan_conflicts_steps(struct orphan_conflicts *conflicts);

/* ---- replayer_misfit.c ---- */

/* Notes in *noted, which begins as NULL, the custom resource that a part defines or has an object of. */
void orphan_misfits_note(json_t **noted, const struct orphan_part *part, uint64_t fork_rv);
/* Tells of their objects that were written since the fork and do not fit, and frees *noted. */
void orphan_misfits_tell(struct api_server *server, struct orphan_conflicts *conflicts, json_t **noted);

#endif
