/* See workloads.h: earlier versions of the objects by which pods and workloads are judged. */
#include "undo/workloads.h"

struct oldest_change {
    uint64_t from_rv;
    struct history_entry *entry;
    size_t output;
};

static bool note_change(void *arg, const struct history_entry *entry, size_t output)
{
    struct oldest_change *oldest = arg;
    if (entry->rv + output < oldest->from_rv)
        return false;
    history_entry_free(oldest->entry);
    oldest->entry = history_entry_copy(entry);
    oldest->output = output;
    return true;
}

/* A transaction that has written the object at rv or later. The log's first one is preferred, because the
 * stored object may be a successor. False: there is none. */
static bool find_later_change(const struct undo *undo, const struct resource_key *key, uint64_t rv,
                              uint8_t id[TX_ID_SIZE])
{
    struct ledger *ledger = api_ledger(undo->caller->server);
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object state;
    bool found = !ops->get(snapshot, key, &state, NULL) && state.rv >= rv;
    if (found)
        memcpy(id, state.tx_id, TX_ID_SIZE);
    ops->snapshot_end(snapshot);
    for (const struct write *write = write_log_newest(&undo->log, key); write && write->rv >= rv;
         write = write->older) {
        memcpy(id, write->tx_id, TX_ID_SIZE);
        found = true;
    }
    return found;
}

int undo_read_before(struct undo *undo, const struct resource_key *key, uint64_t rv, json_t **out,
                     struct err *err)
{
    struct oldest_change oldest = {.from_rv = rv};
    uint8_t id[TX_ID_SIZE];
    *out = NULL;
    if (!find_later_change(undo, key, rv, id)) {
        *out = undo_read_live(undo->caller->server, key);
        return 0;
    }
    int rc = history_versions(undo->history, key, id, note_change, &oldest, err);
    /* The walk ends at the transaction of the wanted version, which need not be available. */
    json_auto_t *version = NULL;
    if (oldest.entry) {
        int before_rc = history_before(undo->history, oldest.entry, oldest.output, &version, err);
        if (before_rc || strtoull(json_str_or_empty(version, "metadata", "resourceVersion"), NULL, 10) < rv)
            rc = before_rc;
    }
    *out = rc ? NULL : json_incref(version);
    history_entry_free(oldest.entry);
    return rc;
}

/* The first write of the newest undo of this change, if that has written the object. */
static const struct write *restoring_write(const struct undo *undo, const struct step *step)
{
    const struct write *found = NULL;
    for (const struct write *write = step->write->newer; write; write = write->newer)
        if (undo_has_target_of(undo, write->session) &&
            (!found || strcmp(found->session, write->session) != 0))
            found = write;
    return found;
}

int undo_load_reversal(struct undo *undo, struct step *step, struct err *err)
{
    struct reversal *r = &step->reversal;
    if (r->resource)
        return 0;
    *r = (struct reversal){
        .resource = step->facts.resource, .from_rv = step->write->rv, .recreated = step->facts.deleted};
    if (step_writes(step)) {
        r->wrong = json_incref(step->facts.live);
        r->right = json_incref(step->decision.object);
        r->until_rv = REVERSAL_PENDING;
        return 0;
    }
    if (step->hidden)
        return 0;
    const struct write *end = restoring_write(undo, step);
    if (end) {
        r->until_rv = end->rv;
        return write_log_before(&undo->log, end, &r->wrong, err)
                   ?: write_log_after(&undo->log, end, &r->right, err);
    }
    if (step->decision.action != STEP_NONE || !step->write->newer)
        return 0;
    /* A user or a controller has restored it. */
    r->until_rv = write_log_newest(&undo->log, &step->write->key)->rv;
    r->right = json_incref(step->facts.live);
    return write_log_after(&undo->log, step->write, &r->wrong, err);
}
