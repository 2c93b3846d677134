/*
 * Replays one rolled-back transaction (orphan): each of its outputs against the current object, all in one
 * new transaction that names the original. If the state changes meanwhile, all of it is decided again.
 */
#include "merge/replayer_internal.h"

#include "admission/allocate.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "kind/custom/custom.h"
#include "merge/replayer_batch.h"
#include "merge/replayer_branch.h"
#include "merge/replayer_custom.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_eviction.h"
#include "merge/replayer_finalizer.h"
#include "merge/replayer_generation.h"
#include "merge/replayer_grant.h"
#include "merge/replayer_kinds.h"
#include "merge/replayer_lease.h"
#include "merge/replayer_lock.h"
#include "merge/replayer_owner.h"
#include "request/verbs_lock.h"

#include <assert.h>
#include <stdio.h>
#include <unistd.h>

#define TRIES_MAX 12
#define PAUSE_US 5000 /* after the first try; a little more after each */

static const char unreadable[] = "its content cannot be read on this node";

/* What came of one part. */
struct outcome {
    struct orphan_part part;
    struct replay_decision decision;
    json_t *current; /* NULL: gone */
    bool tell;
    const char *goes; /* why it will be deleted as soon as it is in; NULL: it will not */
    char *reason;     /* why nothing was kept; NULL: something was, or there was nothing to do */
};

struct orphan_attempt {
    struct api_server *server;
    const struct kind_set *kinds; /* a reference */
    struct orphan_aliases *aliases;
    struct orphan_conflicts *conflicts;
    const struct tx *original;
    struct orphan_writer writer;
    json_t *steps;       /* see orphan_history */
    uint64_t fork_rv;    /* see ledger_orphan_fork */
    json_t *intent;      /* of the original */
    const char *revoked; /* see orphan_revoked */
    struct tx *tx;       /* what takes its place; NULL until there is something to put in */
    struct api_call call;
    struct api_request request;
    bool dry;                 /* nothing is to be written */
    const char *note;         /* for what is told; NULL: none */
    struct outcome *outcomes; /* one for each output of the original */
    size_t count;
};

static void lost(struct outcome *o, const char *reason)
{
    free(o->reason);
    o->reason = mem_strdup(reason);
}

static void outcome_clear(struct outcome *o)
{
    orphan_part_close(&o->part);
    replay_decision_free(&o->decision);
    json_decref(o->current);
    free(o->reason);
    *o = (struct outcome){0};
}

/* ---- who the change is made for ---- */

static void attempt_begin(struct orphan_attempt *a, struct orphan_conflicts *conflicts)
{
    const struct tx *tx = a->original;
    a->conflicts = conflicts;
    a->intent = orphan_intent(tx);
    a->revoked = orphan_revoked(a->server, conflicts, tx, a->intent, a->fork_rv);
    a->request = (struct api_request){
        /* With its credentials: what is rebased may meet their revocation in a later merge. */
        .user = {.name = tx->user,
                 .uid = json_str_or_empty(a->intent, "accountUID"),
                 .groups = tx->groups,
                 .group_count = tx->group_count,
                 .token = json_at(a->intent, "token")},
        .verb = API_UPDATE,
        .subresource = orphan_subresource(tx),
        .namespace = "",
        .name = "",
        .grace_period_s = -1,
        .session = json_str(a->intent, "session"),
        .commit_final = ledger_tx_wants_final(tx),
    };
    a->kinds = kinds_now(a->server->kinds);
    a->call = (struct api_call){
        .server = a->server, .request = &a->request, .kinds = a->kinds, .now_us = clock_wall_us()};
    a->steps = orphan_conflicts_steps(conflicts);
    orphan_writer_of(&a->writer, tx);
    snprintf(a->call.manager, sizeof(a->call.manager), "%s",
             *a->writer.manager ? a->writer.manager : "unknown");
    a->outcomes = mem_calloc(tx->output_count + 1, sizeof(*a->outcomes));
    a->count = tx->output_count;
}

static void attempt_end(struct orphan_attempt *a)
{
    tx_free(a->tx);
    json_decref(a->intent);
    call_clear(&a->call);
    for (size_t i = 0; i < a->count; i++)
        outcome_clear(&a->outcomes[i]);
    free(a->outcomes);
    kind_set_release(a->kinds);
}

/* ---- an object that was made twice ---- */

static void follow_alias(const struct orphan_attempt *a, struct orphan_part *part)
{
    const char *to = orphan_alias_of(a->aliases, part->output->uid);
    if (!to || part->verb != REPLAY_CHANGE)
        return;
    if (part->base)
        json_set_str(json_object_get(part->base, "metadata"), "uid", to);
    json_set_str(json_object_get(part->orphan, "metadata"), "uid", to);
}

/* ---- deciding ---- */

static void read_current(struct orphan_attempt *a, struct outcome *o)
{
    struct api_call *call = &a->call;
    call->kind = o->part.kind;
    json_decref(call->live);
    call->live = NULL;
    call->has_live = false;
    const struct resource_key *key = &o->part.output->key;
    if (!orphan_state(a->server, call_snapshot(call), key, &call->live_state))
        return;
    call->live = object_parse(a->server, &call->live_state, &call->err);
    call->has_live = call->live != NULL;
    o->current = json_incref(call->live);
}

static json_t *scheduled_condition(const json_t *pod)
{
    size_t i;
    json_t *condition;
    json_array_foreach(json_at(pod, "status", "conditions"), i, condition)
    {
        if (!strcmp(json_str_or_empty(condition, "type"), "PodScheduled"))
            return condition;
    }
    return NULL;
}

/* The pod that the binding was made for still waits for a node: it gets that node. */
static void decide_binding(struct outcome *o)
{
    const json_t *orphan = o->part.orphan, *current = o->current;
    if (!current || json_at(current, "metadata", "deletionTimestamp") ||
        *json_str_or_empty(current, "spec", "nodeName") ||
        strcmp(json_str_or_empty(current, "metadata", "uid"), o->part.output->uid) != 0)
        return;
    json_t *pod = json_deep_copy(current);
    json_set_str(json_object_ensure(pod, "spec"), "nodeName", json_str_or_empty(orphan, "spec", "nodeName"));
    json_t *conditions = json_array_ensure(json_object_ensure(pod, "status"), "conditions");
    for (size_t i = json_array_size(conditions); i-- > 0;)
        if (!strcmp(json_str_or_empty(json_array_get(conditions, i), "type"), "PodScheduled"))
            json_array_remove(conditions, i);
    json_t *scheduled = scheduled_condition(orphan);
    if (scheduled)
        json_array_append_new(conditions, json_deep_copy(scheduled));
    o->decision = (struct replay_decision){.outcome = REPLAY_PUT, .merged = pod};
}

/* Both sides have bound the pod, and the status is that of the copy which is stopped. A success counts. */
static bool is_status_of_other_copy(const struct outcome *o)
{
    const json_t *orphan = o->part.orphan, *node = json_at(o->current, "spec", "nodeName");
    return orphan_is_pod(&o->part.output->key) && !strcmp(o->part.tx->subresource, "status") && node &&
           json_at(orphan, "spec", "nodeName") && !json_equal(node, json_at(orphan, "spec", "nodeName")) &&
           strcmp(json_str_or_empty(orphan, "status", "phase"), "Succeeded") != 0;
}

static struct replay_case case_of(const struct outcome *o)
{
    return (struct replay_case){.kind = o->part.kind,
                                .verb = o->part.verb,
                                .strict = o->part.tx->strict,
                                .exact = orphan_is_exact(o->part.tx),
                                .base = o->part.base,
                                .orphan = o->part.orphan,
                                .current = o->current,
                                .applies = !strcmp(o->part.tx->verb, "apply")};
}

/* newest: the transaction that made o->current. */
static void decide_against(struct orphan_attempt *a, struct outcome *o, const uint8_t newest[TX_ID_SIZE],
                           bool with_conditions)
{
    struct orphan_history history = {
        .server = a->server, .part = &o->part, .writer = &a->writer, .steps = a->steps};
    struct replay_case c = case_of(o);
    memcpy(history.newest, newest, TX_ID_SIZE);
    c.strict &= with_conditions;
    c.exact &= with_conditions;
    c.authors = (struct replay_authors){orphan_history_author, &history};
    replay_decide(&o->decision, &c);
}

/* Whatever was decided, it cannot be put. */
static void lose(struct outcome *o, const char *reason)
{
    struct replay_case c = case_of(o);
    replay_decision_free(&o->decision);
    if (c.orphan)
        replay_lose(&o->decision, &c, NULL);
    lost(o, reason);
}

/* Fields of versions that only a webhook can convert cannot be compared, and no webhook is asked again. */
static bool is_of_other_version(const struct outcome *o)
{
    const struct crd_version *custom = o->part.kind->custom;
    return custom && custom->crd->webhook && o->current && o->part.verb != REPLAY_DELETE &&
           !json_equal(json_object_get(o->part.orphan, "apiVersion"),
                       json_object_get(o->current, "apiVersion"));
}

static void decide(struct orphan_attempt *a, struct outcome *o)
{
    if (o->part.policy == ORPHAN_BIND) {
        decide_binding(o);
        return;
    }
    if (is_status_of_other_copy(o))
        return;
    if (orphan_is_batch_status(&o->part)) {
        orphan_batch_decide(&o->decision, a->server, a->aliases, &o->part, o->current,
                            a->call.live_state.tx_id, a->fork_rv);
        return;
    }
    if (kind_rules(o->part.kind)->renewal && o->part.verb == REPLAY_CHANGE) {
        orphan_lease_decide(&o->part, o->current, &o->decision);
        return;
    }
    /* Taking away the last finalizer of what is gone by now. */
    if (!o->current && o->part.output->op == TX_OUTPUT_DELETE)
        return;
    if (orphan_decide_evicted(&o->decision, &o->part, o->current, a->call.now_us))
        return;
    if (is_of_other_version(o)) {
        lose(o, "the other side has stored the object in another version");
        return;
    }
    if (o->part.verb == REPLAY_CREATE && kube_deleting(o->current) &&
        strcmp(kube_uid(o->current), o->part.output->uid) != 0 &&
        orphan_keeps_name(a->server, &o->part.output->key, a->fork_rv)) {
        lose(o,
             "the previous object of this name waits for a finalizer or a pod that the other side has added");
        return;
    }
    decide_against(a, o, a->call.live_state.tx_id, true);
    if (o->decision.outcome == REPLAY_LOST)
        lost(o, o->decision.reason);
    if (o->part.verb == REPLAY_CREATE && o->current && !orphan_is_exact(o->part.tx))
        orphan_alias_add(a->aliases, &o->part.output->key, o->part.output->uid,
                         json_str_or_empty(o->current, "metadata", "uid"));
}

/* ---- the API's own rules ---- */

static bool is_valid(struct orphan_attempt *a, struct outcome *o, const json_t *object)
{
    const char *subresource = a->request.subresource;
    struct field_errors errors = {0};
    if (o->part.verb == REPLAY_DELETE || o->part.policy == ORPHAN_BIND)
        return true;
    if (o->part.kind->custom)
        orphan_custom_validate(&errors, &o->part, object, o->current);
    else if (!strcmp(subresource, "status") || kind_part(o->part.kind, subresource))
        validate_subresource(o->part.kind, subresource, object, o->current, &errors);
    else
        validate_object(o->part.kind, object, o->current, &errors);
    if (errors.count > 0) {
        const struct schema_kind *kind = o->part.kind;
        mem_auto char *message =
            field_errors_message(&errors, kind->group, kind->kind, o->part.output->key.name);
        lose(o, message);
    }
    bool valid = errors.count == 0;
    field_errors_free(&errors);
    return valid;
}

/* The verb must permit what is done: a create that finds its object becomes an apply. */
static const char *verb_of(const struct orphan_attempt *a, const struct outcome *o)
{
    bool creates = !strcmp(a->original->verb, "create") && !*a->request.subresource;
    return creates && o->current ? "apply" : a->original->verb;
}

/* At most one form of an original comes into the chain, however often it was rebased. */
static struct tx *rebased_begin(struct orphan_attempt *a, const struct call_write *write)
{
    static const uint8_t none[TX_ID_SIZE];
    const struct tx *from = a->original;
    bool again = memcmp(from->original, none, TX_ID_SIZE) != 0;
    struct tx *tx = commit_begin(&a->call, write);
    memcpy(tx->original, again ? from->original : from->id, TX_ID_SIZE);
    return tx;
}

/* The namespace of a new object may be in the draft only. */
static int add_output(struct orphan_attempt *a, const struct outcome *o, const struct call_write *write,
                      struct tx *tx)
{
    struct resource_key key;
    struct api_call *call = &a->call;
    if (!call->has_live && key_parent(&key, &o->part.output->key) &&
        orphan_state(a->server, call_snapshot(call), &key, &call->parent_state)) {
        call->parent = &call->parent_state;
        a->request.namespace = key.name;
    }
    int rc = commit_add(call, write, tx);
    call->parent = NULL;
    a->request.namespace = "";
    return rc;
}

static void add_write(struct orphan_attempt *a, struct outcome *o, json_t *object, bool remove)
{
    struct call_write write = {
        .verb = verb_of(a, o), .subresource = a->request.subresource, .remove = remove, .object = object};
    struct tx *tx = a->tx ? a->tx : rebased_begin(a, &write);
    if (add_output(a, o, &write, tx)) {
        lose(o, a->call.err.message);
        if (!a->tx)
            tx_free(tx);
        return;
    }
    a->tx = tx;
}

static void put(struct orphan_attempt *a, struct outcome *o)
{
    const struct schema_kind *kind = o->part.kind;
    json_auto_t *object = json_incref(o->decision.merged);
    if (o->current)
        meta_update_generation(kind, a->request.subresource, object, o->current);
    orphan_generation_raise(&o->part, object);
    if (o->part.verb != REPLAY_DELETE && orphan_terms_renew(&a->call, object, &o->decision)) {
        lose(o, a->call.err.message);
        return;
    }
    if (is_valid(a, o, object))
        add_write(a, o, object, deletion_due(kind, object));
}

/* On the other side it was gone: whatever time it had is over, and nothing held it for its dependents' sake.
 * Without a policy a Job would leave its pods. One that the prevailing side chose stays. */
static void remove_current(struct orphan_attempt *a, struct outcome *o)
{
    bool chosen =
        kube_has_finalizer(o->current, "orphan") || kube_has_finalizer(o->current, "foregroundDeletion");
    const struct deletion_wish now = {.grace_s = 0, .policy = chosen ? "" : "Background"};
    json_auto_t *marked = NULL;
    enum deletion outcome = deletion_decide(o->part.kind, o->current, &now, a->call.now_us, &marked);
    if (outcome != DELETION_NOTHING)
        add_write(a, o, outcome == DELETION_MARK ? marked : NULL, outcome == DELETION_NOW);
}

static void decide_and_write(struct orphan_attempt *a, struct outcome *o)
{
    buf_auto struct buf authorization = BUF_INIT;
    if (orphan_lock_parameter(&authorization, &o->part)) {
        const char *why =
            orphan_lock_decide(a->server, &o->decision, &o->part, o->current, &a->call.live_state);
        if (why)
            lose(o, why);
    } else {
        decide(a, o);
    }
    if (a->dry)
        return;
    a->request.lock = authorization.data;
    if (o->decision.outcome == REPLAY_PUT)
        put(a, o);
    else if (o->decision.outcome == REPLAY_REMOVE)
        remove_current(a, o);
    a->request.lock = NULL;
}

static void replay_part(struct orphan_attempt *a, size_t index)
{
    struct outcome *o = &a->outcomes[index];
    orphan_part_open(a->server, &o->part, a->original, index);
    orphan_redirect_owners(a->server, a->aliases, &o->part);
    o->tell = o->part.policy == ORPHAN_MERGE;
    if (o->part.policy == ORPHAN_DROP || o->part.policy == ORPHAN_AS_IS)
        return;
    if (!o->part.orphan && o->part.verb != REPLAY_DELETE) {
        lost(o, unreadable);
        return;
    }
    orphan_kind_refresh(a->server, &a->aliases->kinds, &o->part.kinds, &o->part.kind);
    follow_alias(a, &o->part);
    o->goes = orphan_lost_namespace(a->server, &o->part, a->fork_rv)
                  ?: orphan_lost_definition(a->server, a->aliases, a->conflicts, &o->part, a->fork_rv);
    if (o->goes)
        return;
    read_current(a, o);
    const char *refusal = a->revoked ?: orphan_grants_more(a->server, a->aliases->branch, &o->part);
    if (refusal) {
        lose(o, refusal);
        return;
    }
    o->goes = orphan_goes_along(a->server, &o->part, a->fork_rv);
    if (o->goes && !o->current)
        return;
    if (o->current && a->call.live_state.lock_len && !call_is_locked(&a->call)) {
        lose(o, "the object is locked, and only the holder of its key can change it");
        return;
    }
    decide_and_write(a, o);
}

/* ---- what came of it ---- */

/* Nothing of it was kept. Whoever waits for it to be irreversible is answered with the reason, and needs no
 * Conflict. */
static bool submitter_hears(const struct orphan_attempt *a, const struct outcome *o)
{
    const char *why = o->reason;
    if (!why && o->decision.outcome == REPLAY_NOTHING && o->decision.loss_count > 0)
        why = "others had changed the same fields, and their values were kept";
    return why && (a->count == 1 || orphan_takes_quota(a->original)) &&
           ledger_orphan_lost(a->server->ledger, a->original->id, why);
}

/* applied: it is in the chain, and goes with its namespace. */
static void add_conflict(const struct orphan_attempt *a, const struct outcome *o, bool applied,
                         struct orphan_conflicts *conflicts)
{
    /* The losses of a removal that is applied are those of the other side. */
    if (applied || (!o->reason && o->decision.outcome == REPLAY_REMOVE)) {
        orphan_tell_doomed(a->server, conflicts, &o->part, &o->decision, o->current, o->reason);
        return;
    }
    mem_auto char *reactions = branch_reactions(a->aliases->branch, &o->part);
    orphan_conflict_tell(conflicts, &o->part, &o->decision, o->current, o->reason, a->note ?: reactions);
}

static void tell(struct orphan_attempt *a, struct orphan_conflicts *conflicts)
{
    for (size_t i = 0; i < a->count; i++) {
        struct outcome *o = &a->outcomes[i];
        const struct resource_key *key = &a->original->outputs[i].key;
        bool applied = o->goes && o->decision.outcome == REPLAY_PUT && !o->decision.loss_count;
        if (o->goes)
            lose(o, o->goes);
        if (orphan_is_conflict(&o->part))
            orphan_conflict_again(conflicts, o->part.orphan);
        else if (o->tell && submitter_hears(a, o))
            continue;
        else if (o->tell && (o->reason || o->decision.loss_count > 0))
            add_conflict(a, o, applied, conflicts);
        else if (o->reason || (o->part.policy != ORPHAN_MERGE && o->decision.outcome == REPLAY_NOTHING))
            log_write(o->reason || o->part.policy == ORPHAN_BIND ? LOG_LEVEL_INFO : LOG_LEVEL_DEBUG, "replay",
                      "%s of %s%s%s %s/%s by %s was dropped%s%.*s", a->original->verb, key->resource,
                      *a->request.subresource ? "/" : "", a->request.subresource, key->namespace, key->name,
                      a->original->user, o->reason ? ": " : "", orphan_reason_summary_len(o->reason ?: ""),
                      o->reason ?: "");
    }
}

bool orphan_is_race(int code)
{
    return code == ERR_STALE || code == ERR_EXISTS || code == ERR_NOT_FOUND;
}

struct orphan_attempt *orphan_attempt_decide(struct api_server *server, struct orphan_aliases *aliases,
                                             struct orphan_conflicts *conflicts, const struct tx *tx,
                                             uint64_t fork_rv, struct tx **rebased)
{
    struct orphan_attempt *a = mem_alloc(sizeof(*a));
    *a = (struct orphan_attempt){
        .server = server, .aliases = aliases, .original = tx, .fork_rv = fork_rv, .dry = !rebased};
    attempt_begin(a, conflicts);
    for (size_t i = 0; i < tx->output_count; i++)
        replay_part(a, i);
    call_snapshot_end(&a->call);
    buf_free(&a->call.text);
    if (a->tx)
        orphan_writer_pass_on(&a->writer, a->tx);
    if (rebased)
        *rebased = a->tx;
    a->tx = NULL;
    return a;
}

void orphan_attempt_refuse(struct orphan_attempt *a, const char *why)
{
    for (size_t i = 0; i < a->count; i++)
        if (a->outcomes[i].decision.outcome == REPLAY_PUT || a->outcomes[i].decision.outcome == REPLAY_REMOVE)
            lose(&a->outcomes[i], why);
}

void orphan_attempt_tell(struct orphan_attempt *a, struct orphan_conflicts *conflicts)
{
    tell(a, conflicts);
}

void orphan_attempt_free(struct orphan_attempt *a)
{
    if (a)
        attempt_end(a);
    free(a);
}

int orphan_replay(struct api_server *server, struct orphan_aliases *aliases,
                  struct orphan_conflicts *conflicts, const struct tx *tx, uint64_t fork_rv, struct err *err)
{
    for (int i = 0; i < TRIES_MAX; i++) {
        struct tx *rebased;
        struct orphan_attempt *a = orphan_attempt_decide(server, aliases, conflicts, tx, fork_rv, &rebased);
        int rc = rebased ? orphan_submit(server, rebased, err) : 0;
        bool decided = !orphan_is_race(rc) && !orphan_is_temporary(rc) && rc != ERR_INCLUDED;
        if (decided && rc)
            orphan_attempt_refuse(a, err->message);
        if (decided)
            tell(a, conflicts);
        orphan_attempt_free(a);
        if (!orphan_is_race(rc))
            return decided ? 0 : rc;
        usleep((useconds_t)(i + 1) * PAUSE_US); /* whoever makes the blocks may be ahead of this node */
    }
    return err_set(err, ERR_UNAVAILABLE, "the object keeps changing");
}

/* ---- what is in the chain already ---- */

/* What a deletion took along is in the version that it removed. */
static void look_back_at_deleted(struct orphan_attempt *a, struct outcome *o, const struct tx *rebased,
                                 const struct tx_output *made)
{
    struct orphan_part removal;
    if (o->part.orphan)
        return;
    orphan_part_open(a->server, &removal, rebased, (size_t)(made - rebased->outputs));
    if (json_at(removal.base, "metadata", "name")) { /* of what is pruned only the uid is known */
        o->current = json_incref(removal.base);
        decide_against(a, o, rebased->id, false);
    }
    orphan_part_close(&removal);
}

/* What the rebased form has is the winner's wherever the orphan lost, and the orphan's everywhere else; so
 * deciding against it finds again what was lost when it was made. */
static void look_back_at(struct orphan_attempt *a, struct outcome *o, const struct tx *rebased,
                         const struct tx_output *made)
{
    if (o->part.verb == REPLAY_DELETE) {
        look_back_at_deleted(a, o, rebased, made);
        return;
    }
    o->current = orphan_content(a->server, made);
    if (!o->current) {
        lost(o, "the result of its replay cannot be read on this node");
        return;
    }
    decide_against(a, o, rebased->id, false); /* had it failed as strict, it would not be in the chain */
    if (kind_rules(o->part.kind)->exclusive && !strcmp(made->uid, o->part.output->uid) &&
        o->part.verb == REPLAY_CREATE)
        orphan_terms_differences(o->part.orphan, o->current, &o->decision);
}

/* There is nothing to look back at but what stands there now. */
static void look_at_now(struct orphan_attempt *a, struct outcome *o, const struct orphan_past *past)
{
    read_current(a, o);
    decide(a, o);
    bool marked = o->part.verb == REPLAY_DELETE && json_at(o->current, "metadata", "deletionTimestamp");
    bool missing = o->decision.outcome == REPLAY_PUT || o->decision.outcome == REPLAY_REMOVE;
    if (!missing || marked)
        return;
    lose(o, "it was no longer valid when the partition was merged");
    if (!past->tx && o->part.verb != REPLAY_DELETE) {
        free(o->reason); /* nobody knows how much of it was kept */
        o->reason = NULL;
    }
}

void orphan_tell_past(struct api_server *server, struct orphan_aliases *aliases,
                      struct orphan_conflicts *conflicts, const struct tx *tx, const struct orphan_past *past)
{
    struct orphan_attempt a = {.server = server, .aliases = aliases, .original = tx};
    attempt_begin(&a, conflicts);
    if (!past->tx)
        a.note = "the result of its merge is no longer known, so it is compared with a later version of the "
                 "object";
    for (size_t i = 0; i < a.count; i++) {
        struct outcome *o = &a.outcomes[i];
        const struct tx_output *made = orphan_past_output(past, &tx->outputs[i].key);
        orphan_part_open(server, &o->part, tx, i);
        o->tell = o->part.policy == ORPHAN_MERGE;
        if (!o->tell)
            continue;
        orphan_kind_refresh(server, &aliases->kinds, &o->part.kinds, &o->part.kind);
        follow_alias(&a, &o->part);
        orphan_redirect_owners(server, aliases, &o->part);
        if (!o->part.orphan && o->part.verb != REPLAY_DELETE)
            lost(o, unreadable);
        else if (past->tx && made)
            look_back_at(&a, o, past->tx, made);
        else
            look_at_now(&a, o, past);
    }
    tell(&a, conflicts);
    attempt_end(&a);
}
