/*
 * One round of a replay batch: each open step is decided against the draft, the draft is submitted, and the
 * steps that were included are finished. A step that lost a race stays open, with all that was built on it.
 *
 * Several nodes may do this concurrently with the same rolled-back transactions (orphans). They reach the
 * same decisions, and the chain accepts one form of each.
 */
#include "merge/replayer_pass.h"

#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "client/kube.h"
#include "ledger/merging.h"
#include "merge/replayer_batch.h"
#include "merge/replayer_cause.h"
#include "merge/replayer_claims.h"
#include "merge/replayer_finalizer.h"
#include "merge/replayer_generation.h"

#include <assert.h>
#include <unistd.h>

#define POLL_US 50000
#define TRIES_MAX 5
#define INTERRUPTIONS_MAX 1 /* after more, a part of a batch is better than none */
#define REFUSALS_MAX 2
#define LOOK_AHEAD_MAX 64 /* steps of an object beyond its batch */

enum action {
    ACTION_NONE,       /* the round did not get to it */
    ACTION_AGAIN,      /* another form of it is in the draft */
    ACTION_FINISHED,   /* it is no orphan any more */
    ACTION_DROPPED,    /* it is not tried, and nothing is reported */
    ACTION_SUPERSEDED, /* its branch has undone it */
    ACTION_TRANSIENT,
    ACTION_AS_IS,
    ACTION_COPY,
    ACTION_DECIDED,
    ACTION_INCLUDED, /* it was in the chain before */
    ACTION_PUT_OFF
};

#define TO(fate) (1u << (fate))

/* The state machine of docs/internals/replay.md: whether an action may add the step to the draft, and the
 * states that the step may have after the round. */
static const struct {
    bool may_write;
    unsigned fates;
} transitions[] = {
    [ACTION_NONE] = {false, TO(FATE_OPEN)},
    [ACTION_AGAIN] = {false, TO(FATE_OPEN)},
    [ACTION_FINISHED] = {false, TO(FATE_DONE)},
    [ACTION_DROPPED] = {false, TO(FATE_DONE)},
    [ACTION_SUPERSEDED] = {false, TO(FATE_DONE) | TO(FATE_OPEN) | TO(FATE_PUT_OFF)},
    [ACTION_TRANSIENT] = {true, TO(FATE_DONE) | TO(FATE_OPEN)},
    [ACTION_AS_IS] = {true, TO(FATE_DONE) | TO(FATE_OPEN) | TO(FATE_PUT_OFF)},
    [ACTION_COPY] = {true, TO(FATE_DONE) | TO(FATE_OPEN) | TO(FATE_PUT_OFF)},
    [ACTION_DECIDED] = {true, TO(FATE_DONE) | TO(FATE_OPEN) | TO(FATE_PUT_OFF)},
    [ACTION_INCLUDED] = {false, TO(FATE_DONE) | TO(FATE_PUT_OFF)},
    [ACTION_PUT_OFF] = {false, TO(FATE_PUT_OFF)},
};

/* A step in this round. */
struct move {
    uint32_t index;
    const struct merge_step *step;
    struct step_progress *progress;
    struct trial *trial; /* NULL for MERGE_SUPERSEDED */
    enum action action;
    uint32_t entry;                 /* its own in the draft; else the last of its object; DRAFT_NONE: none */
    bool writes;                    /* entry is its own */
    struct orphan_attempt *attempt; /* of ACTION_DECIDED; NULL: there is nothing to be reported */
    uint8_t seen[TX_ID_SIZE];       /* the version that it was decided against */
};

struct round {
    struct pass *pass;
    struct api_orphans *o;
    struct api_server *server;
    struct move *moves;
    struct trial *trials;
    size_t count, trial_count;
    bool needs_self;           /* it has a step that only this node may decide */
    const struct tx *of_other; /* one that only another node may, which is expected to; NULL: none */
    bool interrupted;          /* by a switch, before all steps were decided */
    bool raced;                /* something was refused for what others wrote meanwhile */
};

/* ---- what is in the chain already ---- */

static uint32_t included_beyond(struct pass *pass, uint32_t next)
{
    for (int i = 0; next != MERGE_NONE && i < LOOK_AHEAD_MAX; i++, next = pass->plan.steps[next].next)
        if (replayer_is_included(pass->o, pass->plan.steps[next].id))
            return next;
    return MERGE_NONE;
}

/* Returns how many steps are, or are followed by one that is. */
static size_t find_included(struct round *r)
{
    struct pass *pass = r->pass;
    size_t count = 0;
    for (struct move *m = r->moves + r->count; m-- > r->moves;) {
        uint32_t next = m->step->next;
        const struct step_progress *after = next == MERGE_NONE ? NULL : &pass->steps[next];
        if (m->step->role != MERGE_REPLAY)
            continue;
        m->progress->included = m->step->included || replayer_is_included(r->o, m->step->id);
        if (after && after->in_round)
            m->progress->later = after->included ? next : after->later;
        else
            m->progress->later = included_beyond(pass, next);
        m->progress->in_round = true;
        count += m->progress->included || m->progress->later != MERGE_NONE;
    }
    for (struct move *m = r->moves; m < r->moves + r->count; m++)
        m->progress->in_round = false;
    return count;
}

/* Whether a pass has decided it, and found nothing to write: a later step came in by that pass. Deciding
 * again now could undo that one. *reports: its Conflict may be missing, and no other node will write it. */
static bool was_decided(struct round *r, const struct move *m, bool *reports)
{
    struct blockstore *store = ledger_store(r->server->ledger);
    struct tx *form;
    uint64_t height;
    uint32_t index;
    if (m->progress->later == MERGE_NONE ||
        blockstore_height_of_rebased(store, r->pass->plan.steps[m->progress->later].id, &height, &index,
                                     NULL) ||
        orphan_tx_at(r->server, height, index, &form, NULL))
        return false;
    bool decided = orphan_is_in_order(form);
    *reports = decided && m->trial->tells && !replayer_is_live_peer(r->o, form->node_key);
    tx_free(form);
    return decided;
}

/* ---- what has to wait ---- */

static bool begins_or_ends(const struct merge_step *step)
{
    return !step->outputs[0].input || step->marks || step->outputs[0].removes;
}

static void put_off(struct round *r, struct move *m, const uint8_t *after)
{
    struct pass *pass = r->pass;
    m->action = ACTION_PUT_OFF;
    if (after)
        memcpy(m->trial->after, after, TX_ID_SIZE);
    if (!pass->blockers)
        pass->blockers = mem_calloc(pass->plan.object_count, sizeof(*pass->blockers));
    for (uint32_t k = 0; k < m->step->output_count; k++) {
        uint32_t *blocker = &pass->blockers[m->step->outputs[k].object];
        if (!*blocker || begins_or_ends(m->step))
            *blocker = m->index + 1;
    }
}

static const struct merge_step *blocker_of(const struct pass *pass, uint32_t object)
{
    uint32_t blocker = object == MERGE_NONE ? 0 : pass->blockers[object];
    return blocker ? &pass->plan.steps[blocker - 1] : NULL;
}

/* The id of a step that was put off: of its object, or one that creates or deletes what that is in. NULL:
 * none.
 */
static const uint8_t *find_blocker(const struct pass *pass, const struct merge_step *step)
{
    static const enum merge_class containers[] = {MERGE_NAMESPACE, MERGE_DEFINITION};
    for (uint32_t k = 0; pass->blockers && k < step->output_count; k++) {
        const struct resource_key *key = &pass->plan.objects[step->outputs[k].object].key;
        const struct merge_step *blocker = blocker_of(pass, step->outputs[k].object);
        if (blocker)
            return blocker->id;
        for (size_t i = 0; i < sizeof(containers) / sizeof(*containers); i++) {
            blocker = blocker_of(pass, merge_plan_container(&pass->plan, key, containers[i]));
            if (blocker && begins_or_ends(blocker))
                return blocker->id;
        }
    }
    return NULL;
}

/* The id of an orphan that is not decided, and that its direct inputs name, or else that of its namespace.
 * NULL: none. */
static const uint8_t *find_awaited_input(struct round *r, const struct tx *tx, bool direct)
{
    for (const struct tx_input *input = tx->inputs; input < tx->inputs + tx->input_count; input++) {
        struct resource_key parent;
        if (direct ? input->kind != TX_INPUT_DIRECT
                   : !key_parent(&parent, &tx->outputs[0].key) || key_compare(&parent, &input->key) != 0)
            continue;
        uint32_t index = merge_plan_step(&r->pass->plan, input->tx_id);
        const struct merge_step *step = index == MERGE_NONE ? NULL : &r->pass->plan.steps[index];
        if (step && (step->role != MERGE_REPLAY || r->pass->steps[index].fate == FATE_DRAFTED ||
                     r->pass->steps[index].fate == FATE_DONE || (!direct && !begins_or_ends(step))))
            continue;
        if (replayer_is_to_come(r->o, input->tx_id))
            return input->tx_id;
    }
    return NULL;
}

/* Whether it may revoke a permission that a deferred step needs, or lacks one that such a step may grant. */
static bool awaits_rights(struct round *r, const struct move *m)
{
    const struct trial *trial = m->trial;
    bool follows = replayer_awaits_rights(r->o, trial);
    for (const struct move *earlier = r->moves; !follows && r->pass->blockers && earlier < m; earlier++)
        follows =
            earlier->action == ACTION_PUT_OFF && rights_must_follow(&trial->rights, &earlier->trial->rights);
    return follows && (trial->rights.revokes || !draft_permits(r->pass->draft, trial->tx));
}

/* ---- transient objects ---- */

static const struct merge_life *life_of(const struct round *r, const struct move *m)
{
    return &r->pass->plan.lives[m->step->outputs[0].life];
}

static const struct resource_key *key_of(const struct round *r, const struct move *m)
{
    return &r->pass->plan.objects[m->step->outputs[0].object].key;
}

static bool is_alive(const struct round *r, const struct move *m)
{
    return orphan_exists(r->server, key_of(r, m), life_of(r, m)->uid);
}

static void draft_creation(struct round *r, const struct tx *tx, bool in_sequence)
{
    struct draft *draft = r->pass->draft;
    const struct resource_key *key = &tx->outputs[0].key;
    struct resource_key parent;
    if (replayer_is_included(r->o, orphan_root(tx)) || !orphan_can_be_copied(tx) || tx->outputs[0].lock_len ||
        orphan_exists(r->server, key, NULL))
        return;
    if (tx->output_count == 1 && draft_fit(draft, tx, in_sequence) == DRAFT_HOLDS)
        draft_add_as_is(draft, tx, in_sequence);
    else if (!key_parent(&parent, key) || orphan_exists(r->server, &parent, NULL))
        draft_add(draft, orphan_copy(r->server, tx), in_sequence, NULL);
}

/* On behalf of who removed it on its branch, unless the chain has refused that or is going to. */
static void draft_removal(struct round *r, struct move *m)
{
    const struct merge_step *step = &r->pass->plan.steps[life_of(r, m)->removal];
    struct tx *by = NULL;
    if (m->progress->tries || orphan_tx_read(r->server, step->id, &by))
        by = NULL;
    if (by && step->restricted && !draft_permits(r->pass->draft, by)) {
        tx_free(by);
        by = NULL;
    }
    bool in_sequence = by && step->in_sequence;
    struct tx *tx = orphan_removal(r->server, key_of(r, m), life_of(r, m)->uid, by);
    orphan_set_transient(tx);
    orphan_record_claims(r->server, &r->pass->plan, life_of(r, m), tx);
    if (by && step->output_count == 1 && !replayer_is_included(r->o, orphan_root(by)))
        memcpy(tx->original, orphan_root(by), TX_ID_SIZE);
    else
        orphan_set_cause(tx, step->id);
    tx_free(by);
    m->entry = draft_add(r->pass->draft, tx, in_sequence, NULL);
    m->writes = m->entry != DRAFT_NONE;
}

/* Its creation and its removal share a block, so nobody sees it. Leaving both out would not do: a node that
 * has only the beginning of the branch may bring the creation later, and the chain takes it only once. Such a
 * node may also have brought it just now. */
static void draft_transient(struct round *r, struct move *m)
{
    m->action = ACTION_TRANSIENT;
    if (m->trial->tx && !m->progress->tries)
        draft_creation(r, m->trial->tx, m->step->in_sequence);
    if (is_alive(r, m))
        draft_removal(r, m);
}

/* ---- objects that take the place of others ---- */

static bool may_free_name(struct round *r, const struct move *m)
{
    const struct trial *trial = m->trial;
    json_auto_t *intent = orphan_intent(trial->tx);
    return !orphan_revoked(r->server, r->o->conflicts, trial->tx, intent, trial->fork_rv) &&
           !orphan_keeps_name(r->server, key_of(r, m), trial->fork_rv);
}

/* The cause of a dropped step may have come since: a claim that waits for a pod is removed only when a new
 * one takes its name, which is after the deletion of its volume. */
static bool has_cause_by_now(const struct cause_search *search, const struct merge_step *step)
{
    struct tx *tx = NULL;
    bool has_cause = !orphan_tx_read(search->server, step->id, &tx) && !orphan_lacks_cause(search, tx);
    tx_free(tx);
    return has_cause;
}

/* Whether the branch had removed what stands in its way. A pod that was evicted or removed for being
 * unreachable may run well, and a controller's deletion counts only while its reason does. */
static bool takes_name(struct round *r, const struct move *m, const struct cause_search *search)
{
    const struct tx *tx = m->trial->tx;
    const struct resource_key *key = &tx->outputs[0].key;
    if (m->step->outputs[0].input || merge_is_container(merge_class_of(key)) || m->trial->goes)
        return false;
    const struct step_progress *removal =
        m->step->replaces == MERGE_NONE ? NULL : &r->pass->steps[m->step->replaces];
    if (orphan_name_is_held(r->server, tx))
        return !orphan_is_pod(key) || (removal && !removal->dropped);
    if (!removal || !removal->let_go)
        return false;
    const struct merge_step *step = &r->pass->plan.steps[m->step->replaces];
    if (removal->dropped && !has_cause_by_now(search, step))
        return false;
    for (uint32_t k = 0; k < step->output_count; k++)
        if (step->outputs[k].object == m->step->outputs[0].object)
            return orphan_exists(r->server, key, r->pass->plan.lives[step->outputs[k].life].uid) &&
                   !orphan_loses_owners(r->server, tx->outputs);
    return false;
}

/* The object is gone, as its branch left it: then nothing is lost with a change. The end of a namespace or a
 * definition that is created again comes after what is left in it (orphan_free_name). */
static bool is_superseded(struct round *r, const struct move *m)
{
    const struct merge_output *output = m->step->outputs;
    const struct merge_object *object = &r->pass->plan.objects[output->object];
    if (m->step->output_count > 1 || !output->undone || !output->input)
        return false;
    if (!is_alive(r, m))
        return !output->removes;
    if (!m->step->replaced || !merge_is_container(object->class))
        return false;
    json_auto_t *current = orphan_read_object(r->server, &object->key);
    return kube_deleting(current);
}

/* ---- deciding ---- */

static void decide(struct round *r, struct move *m, bool applies)
{
    struct trial *trial = m->trial;
    struct tx *tx = NULL;
    struct err err;
    m->action = ACTION_DECIDED;
    orphan_version(r->server, key_of(r, m), m->seen);
    m->attempt = orphan_attempt_decide(r->server, &r->o->aliases, r->o->conflicts, trial->tx, trial->fork_rv,
                                       applies ? &tx : NULL);
    m->progress->let_go = trial->lets_go;
    if (!tx)
        return;
    orphan_set_in_order(tx);
    m->entry = draft_add(r->pass->draft, tx, m->step->in_sequence, &err);
    m->writes = m->entry != DRAFT_NONE;
    if (!m->writes)
        orphan_attempt_refuse(m->attempt, err.message);
}

/* False: it does not hold with its own content. */
static bool draft_unchanged(struct round *r, struct move *m)
{
    struct draft *draft = r->pass->draft;
    const struct tx *tx = m->trial->tx;
    if (m->trial->skip_as_is || tx->pruned || m->progress->refusals >= REFUSALS_MAX)
        return false;
    enum draft_fit fit = draft_fit(draft, tx, m->step->in_sequence);
    bool copies = fit == DRAFT_SAME && orphan_can_be_copied(tx) && !orphan_takes_quota(tx) &&
                  merge_class_of(&tx->outputs[0].key) != MERGE_MEMBER;
    if (fit == DRAFT_HOLDS)
        m->entry = draft_add_as_is(draft, tx, m->step->in_sequence);
    else if (copies)
        m->entry = draft_add(draft, orphan_copy(r->server, tx), m->step->in_sequence, NULL);
    m->writes = m->entry != DRAFT_NONE;
    if (m->writes)
        m->action = copies ? ACTION_COPY : ACTION_AS_IS;
    return m->writes;
}

static void note_included(struct round *r, struct move *m)
{
    struct orphan_past past;
    m->action = ACTION_INCLUDED;
    if (orphan_past_find(r->server, m->trial->tx, &past, NULL))
        return;
    orphan_past_learn(&past, m->trial->tx, &r->o->aliases);
    orphan_past_close(&past);
}

/* After a further switch the state may be that of half a branch. The chain checks what a rebased form builds
 * on, but neither a decision that writes nothing, nor what ruled out that it comes back as it is. */
static bool decide_unless_switched(struct round *r, struct move *m)
{
    r->interrupted = m->trial->skip_as_is && replayer_has_switched(r->o);
    if (r->interrupted)
        return false;
    decide(r, m, true);
    r->interrupted = !m->writes && replayer_has_switched(r->o);
    return !r->interrupted;
}

/* It does not hold with its own content. False: it needs the draft to be in the chain first. */
static bool draft_stale(struct round *r, struct move *m)
{
    struct trial *trial = m->trial;
    const uint8_t *after = find_awaited_input(r, trial->tx, true);
    bool anyone = trial->lets_go || pass_anyone_decides(r->pass, trial->tx);
    bool in_turn = anyone || replayer_is_own(r->o, trial);
    r->needs_self |= in_turn && !anyone;
    if (!in_turn && !r->of_other && pass_expects_signer(r->pass, trial->tx))
        r->of_other = trial->tx;
    /* A kind may be known only once its definition is in the chain, and members join one at a time. */
    if (after || !in_turn || trial->unknown || trial->joins || replayer_overtakes(r->o, trial))
        put_off(r, m, after);
    else if (trial->term_in_draft)
        return false;
    else
        return decide_unless_switched(r, m);
    return true;
}

/* Where the cause of a step stands in this round. */
struct cause {
    const struct pass *pass;
    uint32_t entry; /* that provides it: a forbidden one, else the last; DRAFT_NONE: none */
    const struct merge_step *deferred; /* one that may still provide it; NULL: none */
};

static void note_cause(void *arg, const struct resource_key *key, bool found)
{
    struct cause *cause = arg;
    const struct pass *pass = cause->pass;
    uint32_t entry = found ? draft_last(pass->draft, key) : DRAFT_NONE;
    if (entry != DRAFT_NONE && !draft_is_forbidden(pass->draft, cause->entry) &&
        (cause->entry == DRAFT_NONE || entry > cause->entry || draft_is_forbidden(pass->draft, entry)))
        cause->entry = entry;
    if (!found && !cause->deferred && pass->blockers)
        cause->deferred = blocker_of(pass, merge_plan_object(&pass->plan, key));
}

static void drop(struct move *m)
{
    m->action = ACTION_DROPPED;
    m->progress->dropped = true;
}

/* Drafts a step if the merged state has its cause. False: the round ends before it. */
static bool draft_with_cause(struct round *r, struct move *m)
{
    struct draft *draft = r->pass->draft;
    struct trial *trial = m->trial;
    struct cause cause = {.pass = r->pass, .entry = DRAFT_NONE};
    const struct cause_search search = {r->server, r->o->aliases.branch, trial->fork_rv, note_cause, &cause};
    if (orphan_lacks_cause(&search, trial->tx)) {
        const uint8_t *after = cause.deferred ? cause.deferred->id : find_awaited_input(r, trial->tx, true);
        if (after)
            put_off(r, m, after);
        else
            drop(m);
        m->progress->let_go = !after && trial->lets_go;
        return true;
    }
    /* A plain creation destroys nothing, so it keeps its transaction unless its cause is going to fail. */
    bool replaces = takes_name(r, m, &search) && may_free_name(r, m);
    if (m->step->outputs[0].input || replaces || draft_is_forbidden(draft, cause.entry))
        draft_set_cause(draft, cause.entry);
    if (replaces) {
        orphan_draft_removal(r->server, draft, trial->tx);
        replayer_sort_out(r->o, trial); /* the old one may have had its address */
    }
    bool drafted = draft_unchanged(r, m) || draft_stale(r, m);
    draft_set_cause(draft, DRAFT_NONE);
    return drafted;
}

/* False: the round ends before it. */
static bool draft_step(struct round *r, struct move *m)
{
    struct trial *trial = m->trial;
    bool reports = false;
    replayer_sort_out(r->o, trial);
    m->progress->dropped = m->progress->let_go = false;
    if (trial->dropped) {
        drop(m);
        return true;
    }
    const uint8_t *after = find_blocker(r->pass, m->step) ?: find_awaited_input(r, trial->tx, false);
    if (m->progress->included && !trial->awaited) {
        note_included(r, m);
    } else if (after || trial->awaited || m->progress->tries >= TRIES_MAX || awaits_rights(r, m)) {
        put_off(r, m, after);
    } else if (is_superseded(r, m)) {
        m->action = ACTION_SUPERSEDED;
    } else if (was_decided(r, m, &reports)) {
        m->action = ACTION_DECIDED;
        if (reports)
            decide(r, m, false);
    } else {
        return draft_with_cause(r, m);
    }
    return true;
}

/* A block would have it before the writes in its namespace that it has to follow. */
static bool needs_next_block(const struct round *r, const struct move *m)
{
    const struct resource_key *key = key_of(r, m);
    return m->step->in_sequence && merge_class_of(key) == MERGE_NAMESPACE && !m->step->outputs[0].removes &&
           draft_writes_in(r->pass->draft, key->name);
}

static bool draft_move(struct round *r, struct move *m)
{
    struct draft *draft = r->pass->draft;
    if (m->step->role == MERGE_SUPERSEDED && orphan_is_pod(key_of(r, m)))
        replayer_note_pod(r->o, m->step->number);
    if (m->step->role == MERGE_SUPERSEDED)
        m->action = ACTION_SUPERSEDED;
    else if (!m->trial->tx && m->step->role == MERGE_REPLAY)
        m->action = ACTION_FINISHED;
    else if (!draft_has_room(draft, m->step->weight, m->step->bytes) || needs_next_block(r, m))
        return false;
    else if (m->trial->tx && draft_has(draft, orphan_root(m->trial->tx)))
        m->action = ACTION_AGAIN;
    else if (m->step->role == MERGE_REPLAY)
        return draft_step(r, m);
    else if (m->trial->awaited || m->progress->tries >= TRIES_MAX)
        put_off(r, m, NULL);
    else
        draft_transient(r, m);
    return true;
}

static void draft_moves(struct round *r)
{
    for (struct move *m = r->moves; m < r->moves + r->count && draft_move(r, m); m++) {
        assert(m->progress->fate == FATE_OPEN && m->action != ACTION_NONE);
        assert(!m->writes || transitions[m->action].may_write);
        m->progress->fate = m->action == ACTION_PUT_OFF ? FATE_PUT_OFF : FATE_DRAFTED;
        ledger_merge_progress(r->server->ledger);
    }
    /* A decision that writes nothing stands or falls with what the draft has for its object. */
    for (struct move *m = r->moves; m < r->moves + r->count; m++)
        if (!m->writes && m->step->role == MERGE_REPLAY)
            m->entry = draft_last(r->pass->draft, key_of(r, m));
}

/* The newest step comes first, so that each object is written once. */
static void draft_generations(struct round *r)
{
    for (struct move *m = r->moves + r->count; m-- > r->moves;)
        if (m->action == ACTION_DROPPED || (m->action == ACTION_DECIDED && !m->writes))
            orphan_generations_draft(r->server, r->pass->draft, m->trial->tx);
}

/* With the producer's answer this node has the chain against which all is to be decided. So if nothing else
 * is to be submitted, one that cannot hold is. */
static void draft_probe(struct round *r)
{
    for (struct move *m = r->moves; m < r->moves + r->count && !draft_count(r->pass->draft); m++)
        if (m->attempt && !m->trial->tx->pruned && !m->trial->skip_as_is &&
            orphan_check_inputs(r->server, m->trial->tx))
            draft_add_as_is(r->pass->draft, m->trial->tx, false);
}

/* ---- concluding ---- */

static void try_again(struct move *m)
{
    m->progress->tries++;
    m->progress->fate = FATE_OPEN;
}

/* Leaves it to those who take care of orphans one at a time. */
static void hand_over(struct round *r, struct move *m, int code)
{
    m->trial->code = code;
    replayer_resolve(r->o, m->trial, r->pass->since_us, false);
    if (code == ERR_INCLUDED && !replayer_is_included(r->o, orphan_root(m->trial->tx)))
        m->progress->fate = FATE_PUT_OFF;
}

static void supersede(struct round *r, struct move *m)
{
    enum fate fate = FATE_DONE;
    for (uint32_t k = 0; m->step->role == MERGE_SUPERSEDED && k < m->step->output_count; k++) {
        enum fate of_creation = r->pass->steps[r->pass->plan.lives[m->step->outputs[k].life].creation].fate;
        fate = of_creation == FATE_DONE || fate == FATE_PUT_OFF ? fate : of_creation;
    }
    if (fate == FATE_DONE) {
        replayer_supersede(r->o, m->step->number);
    } else if (fate != FATE_PUT_OFF && m->progress->tries < 2 * TRIES_MAX) {
        try_again(m);
    } else {
        m->progress->fate = FATE_PUT_OFF;
        replayer_put_off_unseen(r->o, m->step->number, r->pass->since_us);
    }
}

static void conclude_transient(struct round *r, struct move *m)
{
    if (is_alive(r, m))
        try_again(m);
    else
        replayer_supersede(r->o, m->step->number);
}

static void conclude_unchanged(struct round *r, struct move *m, const struct draft_result *result)
{
    if (result->code == ERR_INCLUDED || (!result->code && m->action == ACTION_AS_IS)) {
        hand_over(r, m, result->code);
    } else if (!result->code) {
        replayer_finish(r->o, m->step->number);
    } else {
        m->progress->refusals += !result->follows_refused;
        try_again(m);
    }
}

static bool has_changed(struct round *r, const struct move *m)
{
    uint8_t now[TX_ID_SIZE];
    orphan_version(r->server, key_of(r, m), now);
    return memcmp(now, m->seen, TX_ID_SIZE) != 0;
}

static void conclude_decided(struct round *r, struct move *m, const struct draft_result *result)
{
    struct trial *trial = m->trial;
    struct err err = {0};
    int code = result ? result->code : 0;
    if (m->writes && code == ERR_INCLUDED) {
        hand_over(r, m, code);
        return;
    }
    /* What else is refused may have been for the lack of something that lost a race. */
    bool final = m->writes && !orphan_is_race(code) && !r->raced;
    if ((code && !final) || (!result && m->attempt && !r->pass->caught_up && has_changed(r, m))) {
        try_again(m);
        return;
    }
    if (code || !m->writes)
        orphan_generations_commit(r->server, trial->tx);
    size_t untold = orphan_conflicts_untold(r->o->conflicts);
    if (code)
        orphan_attempt_refuse(m->attempt, result->message);
    if (m->attempt)
        orphan_attempt_tell(m->attempt, r->o->conflicts);
    if (trial->takes && orphan_tell_cascade(r->server, r->o->conflicts, trial->tx, trial->fork_rv, &err))
        hand_over(r, m, ERR_INCLUDED);
    else
        replayer_conclude(r->o, m->step->number, untold);
}

static void conclude(struct round *r, struct move *m)
{
    const struct draft_result *result =
        m->entry == DRAFT_NONE ? NULL : draft_result(r->pass->draft, m->entry);
    if (m->action != ACTION_PUT_OFF)
        m->progress->fate = m->action == ACTION_NONE ? FATE_OPEN : FATE_DONE;
    switch (m->action) {
    case ACTION_NONE:
    case ACTION_FINISHED:
        break;
    case ACTION_DROPPED:
        replayer_drop(r->o, m->trial);
        break;
    case ACTION_AGAIN:
        try_again(m);
        break;
    case ACTION_SUPERSEDED:
        if (result && result->code)
            try_again(m);
        else
            supersede(r, m);
        break;
    case ACTION_TRANSIENT:
        conclude_transient(r, m);
        break;
    case ACTION_AS_IS:
    case ACTION_COPY:
        conclude_unchanged(r, m, draft_result(r->pass->draft, m->entry));
        break;
    case ACTION_DECIDED:
        conclude_decided(r, m, result);
        break;
    case ACTION_INCLUDED:
        hand_over(r, m, ERR_INCLUDED);
        break;
    case ACTION_PUT_OFF:
        if (m->step->role != MERGE_REPLAY)
            replayer_put_off_unseen(r->o, m->step->number, r->pass->since_us);
        else
            hand_over(r, m, ERR_STALE);
        break;
    }
}

/* Dropped steps go first, from the newest, so that a crash leaves none of them without the earlier steps
 * that are the reason for dropping it. */
static void conclude_all(struct round *r)
{
    for (struct move *m = r->moves + r->count; m-- > r->moves;)
        if (m->action == ACTION_DROPPED)
            conclude(r, m);
    for (struct move *m = r->moves; m < r->moves + r->count; m++) {
        if (m->action != ACTION_DROPPED)
            conclude(r, m);
        assert(transitions[m->action].fates & TO(m->progress->fate));
    }
}

/* False: nothing can be said of it. A switch does not keep it from being submitted, or frequent short forks
 * would starve a large merge; the next pass finds what came in. */
static bool submit(struct round *r)
{
    struct draft *draft = r->pass->draft;
    r->o->interruptions = r->interrupted ? r->o->interruptions + 1 : 0;
    if (r->interrupted && r->o->interruptions <= INTERRUPTIONS_MAX)
        return false;
    draft_generations(r);
    if (!r->pass->caught_up)
        draft_probe(r);
    draft_commit(draft);
    for (uint32_t i = 0; i < draft_count(draft); i++)
        if (orphan_is_temporary(draft_result(draft, i)->code))
            return false;
    for (const struct move *m = r->moves; m < r->moves + r->count; m++)
        r->raced |= m->writes && orphan_is_race(draft_result(draft, m->entry)->code) &&
                    !draft_result(draft, m->entry)->follows_refused;
    return !replayer_has_switched(r->o);
}

/* ---- the round ---- */

static int by_number(const void *a, const void *b)
{
    const struct move *x = *(struct move *const *)a, *y = *(struct move *const *)b;
    return (x->step->number > y->step->number) - (x->step->number < y->step->number);
}

/* In the store's order, in which each abandoned block is decoded once. */
static void read_trials(struct round *r)
{
    mem_auto struct move **sorted = mem_calloc(r->count + 1, sizeof(struct move *));
    for (size_t i = 0; i < r->count; i++)
        if (r->moves[i].step->role != MERGE_SUPERSEDED)
            sorted[r->trial_count++] = &r->moves[i];
    qsort(sorted, r->trial_count, sizeof(struct move *), by_number);
    r->trials = mem_calloc(r->trial_count + 1, sizeof(*r->trials));
    for (size_t i = 0; i < r->trial_count; i++) {
        uint64_t number = sorted[i]->step->number;
        r->trials[i] = (struct trial){.number = number, .tx = replayer_read(r->o, number)};
        sorted[i]->trial = &r->trials[i];
    }
    replayer_leave_awaited(r->o, r->trials, r->trial_count);
}

static void begin(struct round *r, const struct merge_batch *batch)
{
    struct pass *pass = r->pass;
    r->moves = mem_calloc(batch->end - batch->begin, sizeof(*r->moves));
    for (uint32_t i = batch->begin; i < batch->end; i++) {
        uint32_t index = pass->plan.order[i];
        if (pass->steps[index].fate == FATE_OPEN)
            r->moves[r->count++] =
                (struct move){index, &pass->plan.steps[index], &pass->steps[index], .entry = DRAFT_NONE};
    }
    read_trials(r);
}

/* Nothing that was decided counts. blockers: as they were before, which it takes. */
static void discard(struct round *r, uint32_t *blockers)
{
    draft_reset(r->pass->draft);
    free(r->pass->blockers);
    r->pass->blockers = blockers;
    for (struct move *m = r->moves; m < r->moves + r->count; m++) {
        m->entry = DRAFT_NONE;
        if (m->action != ACTION_FINISHED)
            m->action = ACTION_NONE;
    }
}

/* Until more than so many steps are in the chain. */
static void await_other_node(struct round *r, size_t included)
{
    while (pass_expects_signer(r->pass, r->of_other) && !replayer_has_switched(r->o) &&
           !replayer_stopping(r->o) && find_included(r) == included)
        usleep(POLL_US);
}

/* False: it is discarded, since another node has brought steps in meanwhile, or can bring all at once while
 * this one cannot. */
static bool draft_round(struct round *r)
{
    struct pass *pass = r->pass;
    uint32_t *blockers =
        pass->blockers ? mem_dup(pass->blockers, pass->plan.object_count * sizeof(*blockers)) : NULL;
    size_t included = find_included(r);
    draft_moves(r);
    bool leaves = r->of_other && !r->needs_self;
    if (!leaves && find_included(r) == included) {
        free(blockers);
        return true;
    }
    discard(r, blockers);
    if (leaves)
        await_other_node(r, included);
    return false;
}

bool pass_run_round(struct pass *pass, const struct merge_batch *batch)
{
    struct round r = {.pass = pass, .o = pass->o, .server = pass->o->server};
    begin(&r, batch);
    bool drafted = draft_round(&r);
    bool goes_on = !pass->o->unreadable && (!drafted || submit(&r));
    if (goes_on)
        conclude_all(&r);
    for (struct move *m = r.moves; m < r.moves + r.count; m++)
        orphan_attempt_free(m->attempt);
    pass->caught_up |= draft_count(pass->draft) > 0;
    draft_reset(pass->draft);
    orphan_batch_forget_versions(&pass->o->aliases);
    for (size_t i = 0; i < r.trial_count; i++)
        tx_free(r.trials[i].tx);
    free(r.trials);
    free(r.moves);
    return goes_on;
}
