/*
 * Builds a report from a journal once replay is over. The outcome of a rolled-back transaction (orphan)
 * follows from the chain: it is there in some form, or a Conflict names it, or a later write of its branch
 * replaced it.
 */
#include "merge/report/report_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"

#include <stdio.h>

#define REASON_MAX 300

/* In the order in which they are listed. */
enum outcome { LOST, PARTLY_LOST, DROPPED, SUPERSEDED, OUTCOMES, MERGED = OUTCOMES };
static const char *const outcome_names[OUTCOMES] = {"Lost", "PartlyLost", "Dropped", "Superseded"};

struct reading {
    struct api_server *server;
    struct blockstore *store;
    const json_t *journal, *names;
    const atomic_bool *stop;
    bool incomplete;
    json_t *facts, *signers; /* of the other sides; signers is a set of keys */
    json_t *conflicts;       /* by transaction: "outcome", "reason" */
    /* By uid: the last step of a user; whether the branch created it; whether it removed it. */
    json_t *last, *created, *removed;
    /* By the node that accepted them: "merged" and "dropped", counts by their identities; "counted", uids;
     * "steps", by outcome; "stepCount". */
    json_t *writes;
};

/* ---- the abandoned branch ---- */

static void learn(struct reading *r, json_t *step)
{
    const char *uid = json_str_or_empty(step, "uid");
    if (json_at(step, "creates"))
        json_object_set_new(r->created, uid, json_true());
    if (json_at(step, "removes"))
        json_object_set_new(r->removed, uid, json_true());
    if (!json_at(step, "routine"))
        json_object_set(r->last, uid, step);
}

/* As it is, or rebased. */
static bool is_in_chain(const struct reading *r, const char *id_text)
{
    uint8_t id[TX_ID_SIZE];
    uint64_t height;
    uint32_t index;
    return hex_decode(id, TX_ID_SIZE, id_text) &&
           (!blockstore_height_of_tx(r->store, id, &height, &index, NULL) ||
            !blockstore_height_of_rebased(r->store, id, &height, &index, NULL));
}

static enum outcome outcome_of(const struct reading *r, const json_t *step, const char *id,
                               const char **reason)
{
    const json_t *conflict = json_at(r->conflicts, id);
    const char *uid = json_str_or_empty(step, "uid");
    *reason = json_str_or_empty(conflict, "reason");
    bool included = is_in_chain(r, id) || is_in_chain(r, json_str_or_empty(step, "original"));
    /* The chain has the creation and the removal of such an object, but it was never there. */
    bool transient = json_at(r->created, uid) && json_at(r->removed, uid);
    if (conflict)
        return included && strcmp(json_str_or_empty(conflict, "outcome"), "Lost") != 0 ? PARTLY_LOST : LOST;
    if (included && !transient)
        return MERGED;
    if (json_at(step, "releaseLost")) {
        *reason = "its Helm release was changed on two sides";
        return LOST;
    }
    if (transient) {
        *reason = "its side created the object and deleted it again";
        return SUPERSEDED;
    }
    if (json_at(r->last, uid) != step) {
        *reason = "its side wrote the object again";
        return SUPERSEDED;
    }
    *reason = "it changes nothing in the merged cluster, or held only during the partition";
    return DROPPED;
}

static void count(json_t *counts, const char *kind, const char *namespace)
{
    mem_auto char *identity = mem_printf("%s/%s", namespace, kind);
    if (!json_at(counts, identity))
        json_object_set_new(counts, identity, json_pack("{ss ss}", "kind", kind, "namespace", namespace));
    json_t *row = json_at(counts, identity);
    json_set_int(row, "count", json_int_or(0, row, "count") + 1);
}

static void add_step(json_t *writes, const json_t *step, enum outcome outcome, const char *reason)
{
    static const char *const shown[] = {"kind", "namespace", "name", "verb", "subresource", "user", "time"};
    json_t *steps = json_array_ensure(json_object_ensure(writes, "steps"), outcome_names[outcome]);
    json_set_int(writes, "stepCount", json_int_or(0, writes, "stepCount") + 1);
    if (json_array_size(steps) == REPORT_STEPS_MAX)
        return;
    json_t *item = json_pack("{ss ss}", "outcome", outcome_names[outcome], "reason", reason);
    for (size_t i = 0; i < sizeof(shown) / sizeof(*shown); i++)
        json_object_set(item, shown[i], json_at(step, shown[i]));
    json_array_append_new(steps, item);
}

static void classify(struct reading *r, const char *name, const json_t *step)
{
    char id[2 * TX_ID_SIZE + 1];
    const char *reason, *uid = json_str_or_empty(step, "uid"), *kind = json_str_or_empty(step, "kind");
    const char *node = json_str(r->names, json_str_or_empty(step, "node")) ?: "(removed)";
    json_t *writes = json_object_ensure(r->writes, node), *counted = json_object_ensure(writes, "counted");
    snprintf(id, sizeof(id), "%.*s", 2 * TX_ID_SIZE, name);
    enum outcome outcome = outcome_of(r, step, id, &reason);
    if ((outcome == MERGED || outcome == PARTLY_LOST) && !json_at(counted, uid)) {
        json_object_set_new(counted, uid, json_true());
        count(json_object_ensure(writes, "merged"), kind, json_str_or_empty(step, "namespace"));
    }
    if (outcome != MERGED && json_at(step, "routine"))
        count(json_object_ensure(writes, "dropped"), kind, "");
    else if (outcome != MERGED)
        add_step(writes, step, outcome, reason);
}

/* ---- the chain ---- */

static void read_conflicts(struct reading *r)
{
    const struct state_store_ops *ops = ledger_store_ops(r->server->ledger);
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object state;
    key_encode(&prefix, &(struct resource_key){"katena.io", "conflicts", NULL, ""});
    struct state_snapshot *snapshot = ops->snapshot_begin(r->store);
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &state)) {
        json_auto_t *conflict = object_parse(r->server, &state, NULL);
        const char *id = json_str_or_empty(conflict, "transaction");
        const char *reason = json_str_or_empty(conflict, "reason");
        if (!json_at(r->journal, "steps", id))
            continue;
        if (!*reason)
            reason = "another side changed the same fields";
        json_object_set_new(
            r->conflicts, id,
            json_pack("{ss so}", "outcome", json_str_or_empty(conflict, "outcome"), "reason",
                      report_text(reason, (size_t)orphan_reason_summary_len(reason), REASON_MAX)));
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
}

/* What other sides accepted before the end, also those whose branches were merged before this one. */
static void read_other(struct reading *r, const struct tx *tx)
{
    char node[2 * TX_KEY_SIZE + 1];
    int64_t time_us;
    report_writer_of(node, &time_us, tx);
    if (time_us >= json_int_or(0, r->journal, "end") || json_at(r->journal, "signers", node) ||
        json_at(r->journal, "side", json_str_or_empty(r->names, node)))
        return;
    json_object_set_new(r->signers, node, json_true());
    report_note_facts(r->server, r->facts, tx, time_us);
}

static void read_chain(struct reading *r)
{
    struct blockstore_head head;
    struct err err;
    uint64_t height;
    int64_t from_us = json_int_or(0, r->journal, "fork") + 1, horizon_us = blockstore_horizon_us(r->store);
    r->incomplete |= json_int_or(0, r->journal, "start") < horizon_us;
    if (blockstore_head(r->store, &head, &err) ||
        blockstore_height_at_time(r->store, from_us > horizon_us ? from_us : horizon_us, &height, &err)) {
        r->incomplete = true;
        return;
    }
    for (; height <= head.header.height && !*r->stop; height++) {
        struct block *block;
        if (blockstore_block_at(r->store, height, &block, &err)) {
            r->incomplete = true;
            continue;
        }
        for (uint32_t i = 0; i < block->header.tx_count; i++)
            read_other(r, block->txs[i]);
        block_free(block);
    }
}

static bool has_orphans_of_others(const json_t *journal, const json_t *names)
{
    const char *key;
    json_t *value;
    json_object_foreach(json_at(journal, "signers"), key, value)
    {
        if (json_at(journal, "others", json_str_or_empty(names, key)))
            return true;
    }
    return false;
}

/* It has won if it produced all blocks that the chain has from the partition. */
bool report_side_prevailed(struct api_server *server, const json_t *journal, const json_t *names)
{
    struct blockstore *store = ledger_store(server->ledger);
    struct block_header header;
    struct err err;
    uint64_t first, height;
    if (!has_orphans_of_others(journal, names) ||
        blockstore_height_at_time(store, json_int_or(0, journal, "fork") + 1, &first, &err))
        return false;
    for (height = first; !blockstore_header_at(store, height, &header, &err) &&
                         header.time_us < json_int_or(0, journal, "apartUntil");
         height++) {
        char producer[2 * TX_KEY_SIZE + 1];
        hex_encode(producer, header.producer, TX_KEY_SIZE);
        if (!json_at(journal, "side", json_str_or_empty(names, producer)))
            return false;
    }
    return height > first;
}

/* ---- the report ---- */

/* The first rows, by namespace and kind; *omitted grows by the counts of the others. */
static json_t *rows_of(const json_t *counts, int64_t *omitted)
{
    size_t size = 0;
    mem_auto const char **identities = counts ? json_sorted_keys(counts, &size) : NULL;
    json_t *rows = json_array();
    for (size_t i = 0; i < size; i++) {
        if (i < REPORT_COUNTS_MAX)
            json_array_append(rows, json_at(counts, identities[i]));
        else
            *omitted += json_int_or(0, counts, identities[i], "count");
    }
    return rows;
}

static json_t *writes_of(const char *node, const json_t *writes)
{
    int64_t merged_omitted = 0, omitted = 0;
    json_t *steps = json_array(), *merged = rows_of(json_at(writes, "merged"), &merged_omitted);
    json_t *dropped = rows_of(json_at(writes, "dropped"), &omitted);
    for (size_t i = 0; i < OUTCOMES; i++)
        json_array_extend(steps, json_at(writes, "steps", outcome_names[i]));
    while (json_array_size(steps) > REPORT_STEPS_MAX)
        json_array_remove(steps, json_array_size(steps) - 1);
    omitted += json_int_or(0, writes, "stepCount") - (int64_t)json_array_size(steps);
    return json_pack("{ss so sI so sI so}", "node", node, "merged", merged, "mergedOmitted",
                     (json_int_t)merged_omitted, "notReplayed", steps, "notReplayedOmitted",
                     (json_int_t)omitted, "routineDropped", dropped);
}

/* Members that this node could not place are where their writes are. */
static void place_members(const struct reading *r, json_t *side, json_t *others)
{
    const char *key;
    json_t *value;
    json_object_update(side, json_at(r->journal, "side"));
    json_object_foreach((json_t *)r->names, key, value)
    {
        const char *name = json_string_value(value);
        bool wrote_there = json_at(r->signers, key);
        if (!json_at(r->journal, "others", name) && json_at(r->journal, "signers", key))
            json_object_set_new(side, name, json_true());
        else if (!json_at(side, name) && (wrote_there || json_at(r->journal, "reached", name)))
            json_object_set_new(others, name, json_true());
    }
}

static json_t *report_of(const struct reading *r)
{
    json_auto_t *side = json_object(), *others = json_object();
    json_t *report = report_new(json_int_or(0, r->journal, "start"), json_int_or(0, r->journal, "end"));
    const char *node;
    json_t *writes;
    const json_t *facts[] = {json_at(r->journal, "facts"), r->facts}, *nodes[] = {side, others};
    place_members(r, side, others);
    json_object_set_new(report, "sides",
                        json_pack("[{so sb} {so}]", "nodes", report_names(others), "prevailed", true, "nodes",
                                  report_names(side)));
    json_object_foreach(r->writes, node, writes)
    {
        json_array_append_new(json_array_ensure(report, "writes"), writes_of(node, writes));
    }
    json_object_set_new(report, "ranTwice", report_ran_twice(facts, nodes));
    json_object_set_new(report, "incomplete",
                        json_boolean(r->incomplete || json_bool_at(r->journal, "incomplete")));
    return report;
}

json_t *report_of_journal(struct api_server *server, const json_t *journal, const json_t *names,
                          const atomic_bool *stop)
{
    json_auto_t *sets = json_object();
    struct reading r = {.server = server,
                        .store = ledger_store(server->ledger),
                        .journal = journal,
                        .names = names,
                        .stop = stop,
                        .facts = json_object_ensure(sets, "facts"),
                        .signers = json_object_ensure(sets, "signers"),
                        .conflicts = json_object_ensure(sets, "conflicts"),
                        .last = json_object_ensure(sets, "last"),
                        .created = json_object_ensure(sets, "created"),
                        .removed = json_object_ensure(sets, "removed"),
                        .writes = json_object_ensure(sets, "writes")};
    const char *name;
    json_t *step;
    read_conflicts(&r);
    json_object_foreach(json_at(journal, "steps"), name, step) learn(&r, step);
    json_object_foreach(json_at(journal, "steps"), name, step) classify(&r, name, step);
    read_chain(&r);
    return *stop ? NULL : report_of(&r);
}
