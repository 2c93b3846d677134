/*
 * Replays what the Job and CronJob controllers wrote on the abandoned branch. Unlike other controllers they
 * cannot recompute it by reconciling: it records which work is done. kind/groups/batch_merge.h decides; this
 * file reads its inputs from both branches.
 */
#include "merge/replayer_batch.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "blockstore/blockstore.h"
#include "client/event.h"
#include "client/kube.h"
#include "helpers/partition/start_plan.h"
#include "kind/groups/batch_merge.h"
#include "merge/replayer_draft.h"
#include "object/schedule.h"

#include <stdio.h>

#define TRACKING "batch.kubernetes.io/job-tracking"
#define VERSIONS_MAX 100000 /* of one object that are read at once */

static bool is_of(const struct orphan_part *part, const char *group, const char *resource)
{
    return !strcmp(part->output->key.group, group) && !strcmp(part->output->key.resource, resource);
}

static bool is_job(const struct orphan_part *part)
{
    return is_of(part, "batch", "jobs");
}

bool orphan_is_batch_status(const struct orphan_part *part)
{
    return (is_job(part) || is_of(part, "batch", "cronjobs")) && part->verb == REPLAY_CHANGE &&
           !strcmp(part->tx->subresource, "status") && orphan_is_by_controller(part->tx);
}

bool orphan_ends_tracking(const struct orphan_part *part)
{
    return is_of(part, "", "pods") && part->verb == REPLAY_CHANGE &&
           kube_has_finalizer(part->base, TRACKING) && !kube_has_finalizer(part->orphan, TRACKING);
}

static json_t *notes(struct orphan_aliases *known, const char *subject)
{
    if (!known->batch)
        known->batch = json_object();
    return json_object_ensure(known->batch, subject);
}

/* ---- the versions of an object since the fork ---- */

static void note_version(struct api_server *server, json_t *record, const struct orphan_part *part)
{
    struct blockstore *store = ledger_store(server->ledger);
    const char *time = json_str(part->orphan, "status", "lastScheduleTime");
    if (is_job(part))
        job_note_counted(record, part->base, part->orphan);
    else if (time && strcmp(time, json_str_or_empty(part->base, "status", "lastScheduleTime")) != 0 &&
             !blockstore_was_abandoned(store, part->tx->id) &&
             !blockstore_was_abandoned(store, part->tx->original))
        json_object_set_new(json_object_ensure(record, "scheduled"), time, json_true());
}

/* Notes the version that a transaction made, and sets id to the one before. False: there is no more to read.
 */
static bool read_version(struct api_server *server, json_t *record, const struct resource_key *key,
                         uint64_t fork_rv, uint8_t id[TX_ID_SIZE])
{
    struct tx *tx;
    if (orphan_precedes_fork(server, id, fork_rv) || orphan_tx_read(server, id, &tx))
        return false;
    const struct tx_input *input = tx->pruned ? NULL : orphan_direct_input(tx, key);
    for (size_t i = 0; i < tx->output_count && !tx->pruned; i++) {
        struct orphan_part part;
        if (key_compare(&tx->outputs[i].key, key) != 0)
            continue;
        orphan_part_open(server, &part, tx, i);
        if (part.orphan && (part.base || !input))
            note_version(server, record, &part);
        orphan_part_close(&part);
    }
    bool more = input != NULL;
    if (more)
        memcpy(id, input->tx_id, TX_ID_SIZE);
    tx_free(tx);
    return more;
}

/* What they come to, up to the version that newest made. Kept in known, so that each is read once. */
static const json_t *versions_since(struct api_server *server, struct orphan_aliases *known,
                                    const struct resource_key *key, const uint8_t newest[TX_ID_SIZE],
                                    uint64_t fork_rv)
{
    mem_auto char *name =
        mem_printf("%s/%s/%s/%llu/%llu", key->resource, key->namespace, key->name,
                   (unsigned long long)fork_rv, (unsigned long long)ledger_switches(server->ledger));
    json_t *record = json_object_ensure(notes(known, "versions"), name);
    char text[2 * TX_ID_SIZE + 1];
    uint8_t id[TX_ID_SIZE], seen[TX_ID_SIZE] = {0};
    if (json_str(record, "newest"))
        hex_decode(seen, TX_ID_SIZE, json_str(record, "newest"));
    memcpy(id, newest, TX_ID_SIZE);
    for (int i = 0; i < VERSIONS_MAX && memcmp(id, seen, TX_ID_SIZE) != 0; i++)
        if (!read_version(server, record, key, fork_rv, id))
            break;
    hex_encode(text, newest, TX_ID_SIZE);
    json_set_str(record, "newest", text);
    return record;
}

void orphan_batch_forget_versions(struct orphan_aliases *known)
{
    json_object_del(known->batch, "versions");
}

/* ---- before it is tried as it is ---- */

/* Whether the prevailing branch has run the minute of a CronJob's Job, and may have cleared its Job away. */
static bool has_run(struct api_server *server, struct orphan_aliases *known, const json_t *job,
                    uint64_t fork_rv)
{
    const struct resource_key key = {"batch", "cronjobs", kube_namespace(job),
                                     json_str_or_empty(kube_controller(job), "name")};
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object state;
    uint8_t newest[TX_ID_SIZE];
    bool found = !ops->get(snapshot, &key, &state, NULL) && kube_controlled_by(job, state.uid);
    if (found)
        memcpy(newest, state.tx_id, TX_ID_SIZE);
    ops->snapshot_end(snapshot);
    char minute[TIMEFMT_MAX];
    timefmt_seconds(minute, kube_time(kube_annotation(job, SCHEDULE_ANNOTATION)) / 1000000);
    return found && json_at(versions_since(server, known, &key, newest, fork_rv), "scheduled", minute);
}

/* The garbage collector would delete it, but only after it has run once more. */
static bool has_lost_cronjob(struct api_server *server, const struct orphan_aliases *known,
                             const struct orphan_part *part)
{
    return !orphan_alias_of(known, json_str_or_empty(kube_controller(part->orphan), "uid")) &&
           orphan_loses_owners(server, part->output);
}

/* By the condition that all releases write. An eviction may be revoked on the same branch. */
static void note_eviction(struct orphan_aliases *known, const json_t *pod)
{
    const char *reason = json_str_or_empty(kube_condition(pod, "DisruptionTarget"), "reason");
    if (!kube_has_finalizer(pod, TRACKING))
        return;
    if (kube_deleting(pod) && !strcmp(reason, "DeletionByTaintManager"))
        json_object_set_new(notes(known, "evicted"), kube_uid(pod), json_true());
    else if (!*reason)
        json_object_del(json_at(known->batch, "evicted"), kube_uid(pod));
}

static bool warns_of_suspect_job(const struct orphan_aliases *known, const json_t *event)
{
    return !strcmp(json_str_or_empty(event, "type"), EVENT_WARNING) &&
           json_at(known->batch, "suspect", json_str_or_empty(event, "involvedObject", "uid"));
}

bool orphan_batch_sort(struct api_server *server, struct orphan_aliases *known, struct orphan_part *part,
                       uint64_t fork_rv)
{
    if (!part->orphan || !orphan_is_by_controller(part->tx))
        return false;
    if (is_of(part, "", "pods"))
        note_eviction(known, part->orphan);
    bool fires = is_job(part) && part->verb == REPLAY_CREATE && start_is_scheduled(part->orphan);
    if ((fires && (has_run(server, known, part->orphan, fork_rv) || has_lost_cronjob(server, known, part))) ||
        (is_of(part, "", "events") && warns_of_suspect_job(known, part->orphan)))
        part->policy = ORPHAN_DROP;
    const struct batch_step step = {
        .before = part->base, .after = part->orphan, .evicted = json_at(known->batch, "evicted")};
    bool suspect = is_job(part) && orphan_is_batch_status(part) && job_step_follows_eviction(&step);
    if (suspect)
        json_object_set_new(notes(known, "suspect"), part->output->uid, json_true());
    return suspect;
}

/* ---- merged ---- */

/* Two Jobs that one CronJob created for one minute do the same work. Earlier releases give them two uids. */
static bool is_same_work(const json_t *a, const json_t *b)
{
    return !strcmp(kube_uid(a), kube_uid(b)) ||
           (start_is_scheduled(a) && start_is_scheduled(b) &&
            kube_controlled_by(a, json_str_or_empty(kube_controller(b), "uid")));
}

void orphan_batch_decide(struct replay_decision *out, struct api_server *server, struct orphan_aliases *known,
                         const struct orphan_part *part, const json_t *current,
                         const uint8_t newest[TX_ID_SIZE], uint64_t fork_rv)
{
    *out = (struct replay_decision){.outcome = REPLAY_NOTHING};
    if (!current || !is_same_work(part->orphan, current))
        return;
    struct batch_step step = {.before = part->base,
                              .after = part->orphan,
                              .current = current,
                              .evicted = json_at(known->batch, "evicted")};
    if (is_job(part))
        step.counted = versions_since(server, known, &part->output->key, newest, fork_rv);
    json_auto_t *status = is_job(part) ? job_merge_status(&step) : cronjob_merge_status(&step);
    if (kube_equal(status, json_at(current, "status")))
        return;
    out->outcome = REPLAY_PUT;
    out->merged = json_deep_copy(current);
    json_object_set(out->merged, "status", status);
}
