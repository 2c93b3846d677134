/*
 * Evaluates the replay policies of one rolled-back transaction (orphan), and replays it individually. See
 * replayer_thread.h.
 */
#include "merge/replayer_thread.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "merge/replayer_batch.h"
#include "merge/replayer_cause.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_grant.h"
#include "merge/replayer_generation.h"
#include "merge/replayer_owner.h"
#include "validator/registry.h"

#define JOIN_US 60000000 /* tried for so long */

static void let_go(struct trial *trial)
{
    tx_free(trial->tx);
    trial->tx = NULL;
}

void replayer_sort_out(struct api_orphans *o, struct trial *trial)
{
    trial->dropped = trial->lets_go = true;
    trial->skip_as_is = trial->goes = trial->term_in_draft = trial->takes = false;
    orphan_writer_of(&trial->writer, trial->tx);
    trial->rights = rights_use_of(trial->tx);
    trial->fork_rv = ledger_orphan_fork(o->server->ledger, trial->number, trial->tx->time_us);
    for (size_t i = 0; i < trial->tx->output_count; i++) {
        struct orphan_part part;
        orphan_part_open(o->server, &part, trial->tx, i);
        trial->skip_as_is |= orphan_batch_sort(o->server, &o->aliases, &part, trial->fork_rv);
        trial->skip_as_is |= orphan_redirect_owners(o->server, &o->aliases, &part);
        trial->skip_as_is |= orphan_grants_more(o->server, o->aliases.branch, &part) != NULL;
        trial->joins |= registry_is_key(&part.output->key) && !strcmp(trial->tx->verb, "create");
        trial->dropped &= part.policy == ORPHAN_DROP;
        trial->tells |= part.policy == ORPHAN_MERGE;
        trial->lets_go &=
            part.policy == ORPHAN_DROP || (part.policy == ORPHAN_AS_IS && !orphan_is_conflict(&part));
        trial->unknown |= !part.kind;
        if (part.kind && part.verb != REPLAY_DELETE) {
            trial->skip_as_is |= orphan_terms_taken(o->server, part.kind, part.orphan);
            trial->term_in_draft |= orphan_terms_leaving(o->server, part.kind, part.orphan);
        }
        trial->deletes |= part.policy == ORPHAN_MERGE && part.verb == REPLAY_DELETE;
        trial->takes |= orphan_takes_along(o->server, &part);
        trial->goes |= orphan_goes_along(o->server, &part, trial->fork_rv) ||
                       orphan_lost_namespace(o->server, &part, trial->fork_rv) ||
                       orphan_lost_definition(o->server, &o->aliases, o->conflicts, &part, trial->fork_rv);
        orphan_misfits_note(&o->customs, &part, trial->fork_rv);
        orphan_part_close(&part);
    }
    /* A block that brings it as it is ends it as an orphan, and nobody would tell after a crash. */
    trial->skip_as_is |= trial->takes || trial->goes;
    /* In the middle of a switch the revocation may be yet to come. */
    json_auto_t *intent = orphan_intent(trial->tx);
    if (orphan_is_revocable(trial->tx, intent))
        trial->skip_as_is |= orphan_revoked(o->server, o->conflicts, trial->tx, intent, trial->fork_rv) ||
                             replayer_has_switched(o);
}

void replayer_drop(struct api_orphans *o, struct trial *trial)
{
    log_debug("replay", "%s of %s by %s is out of date", trial->tx->verb, trial->tx->outputs[0].key.resource,
              trial->tx->user);
    orphan_generations_commit(o->server, trial->tx);
    replayer_finish(o, trial->number);
    let_go(trial);
}

void replayer_note_pod(struct api_orphans *o, uint64_t number)
{
    struct tx *tx = replayer_read(o, number);
    for (size_t i = 0; tx && orphan_is_by_controller(tx) && i < tx->output_count; i++) {
        struct orphan_part part;
        orphan_part_open(o->server, &part, tx, i);
        orphan_batch_sort(o->server, &o->aliases, &part, 0);
        orphan_part_close(&part);
    }
    tx_free(tx);
}

void replayer_leave_awaited(struct api_orphans *o, struct trial *trials, size_t count)
{
    mem_auto struct tx **txs = mem_calloc(count + 1, sizeof(struct tx *));
    mem_auto bool *awaited = mem_calloc(count + 1, sizeof(*awaited));
    struct blockstore *store = ledger_store(o->server->ledger);
    for (size_t i = 0; i < count; i++)
        txs[i] = trials[i].tx;
    ledger_orphans_awaited(o->server->ledger, txs, awaited, count);
    for (size_t i = 0; i < count; i++) {
        trials[i].awaited = awaited[i];
        if (txs[i] && !awaited[i] && !blockstore_orphan_number(store, txs[i]->id) &&
            !replayer_is_included(o, txs[i]->id))
            let_go(&trials[i]);
    }
}

/* ---- replayed ---- */

/* Validators come one at a time. */
static bool waits_to_join(const struct trial *trial, int64_t since_us)
{
    return trial->joins && trial->code != ERR_EXISTS && clock_mono_us() - since_us < JOIN_US;
}

/* It is in the chain. Whoever put a rebased form there may have crashed before it told what was lost, and
 * what is told already is not told again; so each node tells what it did itself, and what falls to one that
 * is away. True: done. */
static bool settle(struct api_orphans *o, struct trial *trial, const struct orphan_past *past,
                   int64_t since_us, struct err *err)
{
    orphan_past_learn(past, trial->tx, &o->aliases);
    bool cascade = past->as_is ? trial->takes : trial->deletes;
    if ((!cascade && (past->as_is || !trial->tells)) || (past->tx && orphan_ends_transient(past->tx)))
        return true;
    trial->merged = true;
    if (replayer_depends(o, trial))
        return false;
    const uint8_t *key = past->tx ? past->tx->node_key : trial->tx->node_key;
    enum turn turn = replayer_turn(o, key, clock_mono_us() - since_us);
    if (turn == TURN_NOW && !past->as_is)
        orphan_tell_past(o->server, &o->aliases, o->conflicts, trial->tx, past);
    if (turn == TURN_NOW && cascade)
        return !orphan_tell_cascade(o->server, o->conflicts, trial->tx, trial->fork_rv, err);
    return turn != TURN_LATER;
}

/* The chain has it, and this node cannot find it there: it is behind, or its chain began with a snapshot. */
static bool is_out_of_sight(const struct trial *trial, int64_t since_us)
{
    return trial->code == ERR_INCLUDED && !trial->indexed && clock_mono_us() - since_us >= JOIN_US;
}

/* Ends an object that is being deleted and has the name of the one that it creates. Returns whether to try
 * the orphan again. */
static bool frees_name(struct api_orphans *o, const struct trial *trial)
{
    if (trial->goes || orphan_is_pod(&trial->tx->outputs[0].key) ||
        !orphan_name_is_held(o->server, trial->tx))
        return false;
    return orphan_free_name(o->server, o->conflicts, o->draft, trial->tx, trial->fork_rv) != ERR_CONFLICT;
}

/* True: done, but for what orphan_conflicts_untold has. takes: this node replays it now; not so at the first
 * look, in which all that holds as it is comes back. */
static bool take_care(struct api_orphans *o, struct trial *trial, int64_t since_us, bool takes,
                      struct err *err)
{
    if (trial->awaited)
        return false;
    if (trial->code == 0 && !trial->tells)
        return true;
    if (trial->code == ERR_UNAVAILABLE || trial->code == ERR_TIMEOUT)
        return false;
    struct orphan_past past;
    int rc = orphan_past_find(o->server, trial->tx, &past, err);
    if (!rc || (rc == ERR_NOT_FOUND && is_out_of_sight(trial, since_us))) {
        err_clear(err);
        bool done = settle(o, trial, &past, since_us, err);
        orphan_past_close(&past);
        return done;
    }
    if (rc != ERR_NOT_FOUND)
        return false;
    err_clear(err);
    /* It was there when it was submitted: abandoned by now, or this node is behind. */
    if (trial->code == 0 || trial->code == ERR_INCLUDED)
        return false;
    if (replayer_depends(o, trial) || waits_to_join(trial, since_us))
        return false;
    if (!takes)
        return trial->lets_go && !replayer_is_own(o, trial);
    if (replayer_overtakes(o, trial) || replayer_has_switched(o) || frees_name(o, trial))
        return false;
    rc = orphan_replay(o->server, &o->aliases, o->conflicts, trial->tx, trial->fork_rv, err);
    if (rc == ERR_INCLUDED) { /* another node was faster */
        trial->code = rc;
        err_clear(err);
    }
    if (!rc)
        orphan_generations_commit(o->server, trial->tx);
    if (!rc && trial->takes)
        rc = orphan_tell_cascade(o->server, o->conflicts, trial->tx, trial->fork_rv, err);
    return rc == 0 && !replayer_has_switched(o);
}

void replayer_resolve(struct api_orphans *o, struct trial *trial, int64_t since_us, bool takes)
{
    struct err err = {0};
    size_t untold = orphan_conflicts_untold(o->conflicts);
    bool done = take_care(o, trial, since_us, takes, &err);
    if (done || orphan_conflicts_untold(o->conflicts) > untold)
        replayer_conclude(o, trial->number, untold);
    else
        replayer_put_off(o, trial, since_us);
    if (!done && *err.message)
        log_warn("replay", "the replay of a rolled-back transaction is retried later: %s", err.message);
}

void replayer_put_off_unseen(struct api_orphans *o, uint64_t number, int64_t since_us)
{
    struct trial trial = {.number = number, .tx = replayer_read(o, number), .code = ERR_STALE};
    if (trial.tx)
        replayer_sort_out(o, &trial);
    if (trial.dropped)
        replayer_drop(o, &trial);
    replayer_leave_awaited(o, &trial, 1);
    if (trial.tx)
        replayer_put_off(o, &trial, since_us);
    tx_free(trial.tx);
}

static int submit_as_is(struct api_orphans *o, const struct trial *trial)
{
    if (trial->awaited || trial->skip_as_is || trial->tx->pruned)
        return ERR_STALE;
    struct draft *draft = o->draft;
    uint32_t entry = draft_add_as_is(draft, trial->tx, false);
    draft_commit(draft);
    int code = entry == DRAFT_NONE ? ERR_STALE : draft_result(draft, entry)->code;
    draft_reset(draft);
    return code;
}

/* Returns whether it lacks its cause. It is then dropped, or deferred again if the cause may still come. */
static bool settle_without_cause(struct api_orphans *o, struct trial *trial, int64_t since_us)
{
    const struct cause_search search = {
        .server = o->server, .branch = o->aliases.branch, .fork_rv = trial->fork_rv};
    if (trial->indexed || trial->awaited || !orphan_lacks_cause(&search, trial->tx))
        return false;
    if (replayer_depends(o, trial) || replayer_has_switched(o))
        replayer_put_off(o, trial, since_us);
    else
        replayer_drop(o, trial);
    let_go(trial);
    return true;
}

void replayer_try_again(struct api_orphans *o, const struct waiting *item)
{
    struct trial trial = {.number = item->number, .tx = replayer_read(o, item->number)};
    if (trial.tx)
        replayer_sort_out(o, &trial);
    if (trial.dropped)
        replayer_drop(o, &trial);
    if (item->awaited)
        replayer_leave_awaited(o, &trial, 1);
    if (!trial.tx)
        return;
    trial.indexed = replayer_is_included(o, item->id);
    if (settle_without_cause(o, &trial, item->since_us))
        return;
    if (trial.indexed)
        trial.code = ERR_INCLUDED;
    else if (item->refused) /* to be refused once more takes as long as a block */
        trial.code = orphan_check_inputs(o->server, trial.tx);
    if (!trial.code)
        trial.code = submit_as_is(o, &trial);
    replayer_resolve(o, &trial, item->since_us, true);
    tx_free(trial.tx);
}
