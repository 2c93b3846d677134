/*
 * See replayer_pass.h. A pass that ends early leaves the remaining orphans to the next one, which plans
 * again.
 */
#include "merge/replayer_pass.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "ledger/merging.h"

#define PACK_BYTES (1u << 20) /* what a slow link carries before the next namespace is released */
#define UNANSWERED_US                                                                    \
    (1000 * 1000) /* a client may still have waited for what was accepted so long before \
                   */

#define WAIT_US (2000 * 1000)          /* for another node to announce its merge, … */
#define WAIT_MAX_US (20 * 1000 * 1000) /* … and to end it */

static const struct merge_limits limits = {DRAFT_OUTPUTS_MAX, DRAFT_BYTES_MAX, PACK_BYTES};

/* ---- who decides ---- */

/* Whoever built on an abandoned block has it, and so has the orphans that it signed itself. Another node's
 * transaction may be one that reached this branch unnoticed, and whose client was refused elsewhere. */
static void note_follower(struct pass *pass, const struct tx *tx)
{
    char key[2 * TX_KEY_SIZE + 1];
    hex_encode(key, tx->node_key, TX_KEY_SIZE);
    for (size_t i = 0; i < tx->input_count && !json_object_get(pass->followers, key); i++)
        if (blockstore_orphan_number(ledger_store(pass->o->server->ledger), tx->inputs[i].tx_id))
            json_object_set_new(pass->followers, key, json_true());
}

static bool is_by_follower(const struct pass *pass, const struct tx *tx)
{
    char key[2 * TX_KEY_SIZE + 1];
    hex_encode(key, tx->node_key, TX_KEY_SIZE);
    return json_object_get(pass->followers, key) != NULL;
}

static bool is_young(const struct pass *pass, const struct tx *tx)
{
    int64_t rewound_us = ledger_rewound_us(pass->o->server->ledger);
    return rewound_us && tx->time_us > rewound_us - UNANSWERED_US;
}

/* Only its own node can answer a client that waits. */
bool pass_anyone_decides(const struct pass *pass, const struct tx *tx)
{
    return is_by_follower(pass, tx) && !is_young(pass, tx) && !ledger_tx_wants_final(tx);
}

/* In a short fork the signer has mostly never seen the block, and is not waited for. */
bool pass_expects_signer(const struct pass *pass, const struct tx *tx)
{
    int64_t age_us = clock_mono_us() - pass->since_us;
    if (ledger_peer_merges(pass->o->server->ledger, tx->node_key))
        return age_us < WAIT_MAX_US;
    return age_us < WAIT_US && (is_by_follower(pass, tx) || !is_young(pass, tx)) &&
           replayer_is_live_peer(pass->o, tx->node_key);
}

/* ---- planning ---- */

static json_t *volume_of(struct api_server *server, const struct tx_output *output)
{
    return merge_class_of(&output->key) == MERGE_VOLUME ? orphan_content(server, output) : NULL;
}

static void add_orphan(struct pass *pass, uint64_t number, const struct tx *tx)
{
    struct api_server *server = pass->o->server;
    const struct tx_output *output = tx->outputs;
    json_auto_t *volume = volume_of(server, output);
    struct orphan_writer writer;
    orphan_writer_of(&writer, tx);
    bool created = !orphan_direct_input(tx, &output->key) && orphan_exists(server, &output->key, output->uid);
    merge_plan_add(&pass->plan, &(struct merge_orphan){
                                    .number = number,
                                    .tx = tx,
                                    .accepted_us = writer.time_us,
                                    .included = created || replayer_is_included(pass->o, orphan_root(tx)),
                                    .restricted = orphan_is_restricted(tx),
                                    .claim_namespace = json_str(volume, "spec", "claimRef", "namespace"),
                                    .claim_uid = json_str_or_empty(volume, "spec", "claimRef", "uid")});
    note_follower(pass, tx);
}

static int compare_numbers(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

/* Those that a pass which ended early has dealt with, ascending. */
static uint64_t *numbers_in_hand(const struct api_orphans *o, size_t *count)
{
    uint64_t *numbers = mem_calloc(o->waiting_count + o->told_count + 1, sizeof(*numbers));
    *count = 0;
    for (size_t i = 0; i < o->waiting_count; i++)
        numbers[(*count)++] = o->waiting[i].number;
    for (size_t i = 0; i < o->told_count; i++)
        numbers[(*count)++] = o->told[i];
    qsort(numbers, *count, sizeof(*numbers), compare_numbers);
    return numbers;
}

/* Returns the number of the last one; the store may have failed before the end (o->unreadable). */
static uint64_t read_orphans(struct pass *pass)
{
    struct api_orphans *o = pass->o;
    struct err err = {0};
    struct tx *tx;
    size_t count;
    mem_auto uint64_t *in_hand = numbers_in_hand(o, &count);
    uint64_t last = o->newest, number;
    int rc;
    while (!(rc = ledger_orphan_next(o->server->ledger, last, &number, &tx, &err))) {
        if (number > o->surveyed) { /* of a further switch, which wakes this thread again */
            tx_free(tx);
            break;
        }
        if (!bsearch(&number, in_hand, count, sizeof(number), compare_numbers))
            add_orphan(pass, number, tx);
        tx_free(tx);
        ledger_merge_progress(o->server->ledger);
        last = number;
    }
    o->unreadable = rc && rc != ERR_NOT_FOUND;
    if (o->unreadable)
        log_error("replay", "a rolled-back transaction cannot be read: %s", err.message);
    return last;
}

/* ---- what others wait for ---- */

static void add_scope(struct buf *scopes, const char *name)
{
    uint64_t scope = ledger_merge_scope(name);
    buf_append(scopes, &scope, sizeof(scope));
}

/* Nobody acts on an Event, and nothing that is superseded is ever seen. */
static void announce(struct pass *pass, uint32_t from)
{
    const struct merge_plan *plan = &pass->plan;
    mem_auto bool *noted = mem_calloc(plan->object_count + 1, sizeof(*noted));
    buf_auto struct buf scopes = BUF_INIT;
    for (uint32_t i = from; i < plan->step_count; i++) {
        const struct merge_step *step = &plan->steps[plan->order[i]];
        const struct merge_object *object = &plan->objects[step->outputs[0].object];
        if (step->role != MERGE_REPLAY || object->class == MERGE_EVENT || noted[step->outputs[0].object])
            continue;
        noted[step->outputs[0].object] = true;
        add_scope(&scopes, *object->key.namespace ? object->key.namespace : object->key.name);
        if (!*object->key.namespace && *object->scope)
            add_scope(&scopes, object->scope);
    }
    replayer_announce(pass->o, &scopes);
}

/* ---- batches ---- */

/* Before its batch, which would otherwise come in two parts. */
static bool free_container_name(struct pass *pass, const struct merge_step *step)
{
    struct api_orphans *o = pass->o;
    const struct merge_output *output = step->outputs;
    if (step->role != MERGE_REPLAY || output->input ||
        !merge_is_container(pass->plan.objects[output->object].class) ||
        (pass->blockers && pass->blockers[output->object]))
        return true;
    struct tx *tx = replayer_read(o, step->number);
    int rc = 0;
    if (tx && !replayer_is_included(o, orphan_root(tx)) && orphan_name_is_held(o->server, tx))
        rc = orphan_free_name(o->server, o->conflicts, pass->draft, tx,
                              ledger_orphan_fork(o->server->ledger, step->number, tx->time_us));
    tx_free(tx);
    return rc != ERR_UNAVAILABLE;
}

static bool has_open_steps(const struct pass *pass, const struct merge_batch *batch)
{
    for (uint32_t i = batch->begin; i < batch->end; i++)
        if (pass->steps[pass->plan.order[i]].fate == FATE_OPEN)
            return true;
    return false;
}

static bool may_go_on(struct pass *pass)
{
    return !replayer_has_switched(pass->o) && !replayer_stopping(pass->o);
}

static bool run_batch(struct pass *pass, const struct merge_batch *batch)
{
    struct api_orphans *o = pass->o;
    announce(pass, batch->begin);
    replayer_keep_versions(o);
    for (uint32_t i = batch->begin; i < batch->end; i++) {
        const struct merge_step *step = &pass->plan.steps[pass->plan.order[i]];
        if (!may_go_on(pass) || !free_container_name(pass, step))
            return false;
        pass_keep_replacement(pass, step);
    }
    while (has_open_steps(pass, batch))
        if (!may_go_on(pass) || !pass_run_round(pass, batch))
            return false;
    ledger_merge_stall(o->server->ledger, false);
    if (orphan_conflicts_untold(o->conflicts) > REPLAYER_UNREPORTED_MAX)
        replayer_report(o); /* otherwise the rest comes back first */
    return true;
}

static void log_plan(const struct merge_plan *plan)
{
    size_t undone = 0;
    for (uint32_t i = 0; i < plan->step_count; i++)
        undone += plan->steps[i].role != MERGE_REPLAY;
    if (plan->step_count)
        log_info("replay",
                 "%u change%s of an abandoned branch to resubmit or replay: %zu superseded, %u batch%s",
                 plan->step_count, plan->step_count == 1 ? "" : "s", undone, plan->batch_count,
                 plan->batch_count == 1 ? "" : "es");
}

bool replayer_take_new(struct api_orphans *o)
{
    struct pass pass = {.o = o, .draft = o->draft, .followers = json_object(), .since_us = clock_mono_us()};
    uint64_t last = read_orphans(&pass);
    merge_plan_finish(&pass.plan, &limits);
    log_plan(&pass.plan);
    pass.steps = mem_calloc(pass.plan.step_count + 1, sizeof(*pass.steps));
    bool whole = true;
    for (uint32_t i = 0; whole && i < pass.plan.batch_count; i++)
        whole = run_batch(&pass, &pass.plan.batches[i]);
    if (whole && (last != o->newest || o->cut_short)) {
        o->newest = last;
        announce(&pass, pass.plan.step_count);
    }
    o->cut_short = !whole;
    free(pass.steps);
    free(pass.blockers);
    json_decref(pass.followers);
    merge_plan_free(&pass.plan);
    return whole;
}
