/*
 * Drops the rolled-back transactions (orphans) of Helm releases that lost a merge: Helm's own writes, and
 * what controllers did because of them (the pod of a hook's Job, a rollout, the deletion of a claim's
 * volume). Claims that Helm created are still replayed, since their volumes may hold data.
 */
#include "merge/release/release_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "ledger/merging.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_generation.h"
#include "merge/report/report.h"
#include "merge/survey.h"

#define KEPT_NAMED 10 /* in a Conflict */

struct dropped {
    uint64_t number;
    uint8_t id[TX_ID_SIZE];
    bool by_helm, is_record;
};

struct dropping {
    struct release_units units;
    struct orphan_aliases *aliases;
    /* Sets: the uids of objects whose creation or deletion is dropped; of the latter alone, with the names of
     * such namespaces. */
    json_t *undone, *undeleted;
    json_t *rolling; /* the uids of workloads whose rollout is dropped, and of their ReplicaSets */
    struct dropped *list;
    size_t count;
};

/* ---- which orphans ---- */

static json_t *read_current(struct api_server *server, const struct resource_key *key)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object state;
    json_t *object = ops->get(snapshot, key, &state, NULL) ? NULL : object_parse(server, &state, NULL);
    ops->snapshot_end(snapshot);
    return object;
}

static bool holds_data(const struct dropping *d, const struct orphan_part *part)
{
    const struct resource_key *key = &part->output->key;
    if (part->kind->opens_namespace)
        return json_at(d->units.with_claims, key->name);
    return !*key->group &&
           (!strcmp(key->resource, "persistentvolumeclaims") || !strcmp(key->resource, "persistentvolumes"));
}

/* Of a write by a run that lost. */
static bool is_kept(const struct dropping *d, struct release_unit *unit, const struct orphan_part *part,
                    const json_t *current)
{
    const char *uid = part->output->uid;
    if (part->verb == REPLAY_CREATE && !current && holds_data(d, part))
        json_object_set_new(unit->kept, uid, json_sprintf("%s %s", part->kind->kind, part->output->key.name));
    bool kept = json_at(unit->kept, uid);
    if (kept && !part->orphan)
        json_object_del(unit->kept, uid);
    return kept;
}

static bool has_owner_in(const json_t *uids, const json_t *object)
{
    const json_t *owners = json_at(object, "metadata", "ownerReferences");
    for (size_t i = 0; i < json_array_size(owners); i++)
        if (json_at(uids, json_str_or_empty(json_array_get(owners, i), "uid")))
            return true;
    return false;
}

/* Users' edits are left to replay, but an operator's creations and deletions for such an owner are not. */
static bool follows_dropped(const struct dropping *d, const struct orphan_part *part, const json_t *object)
{
    if (part->verb == REPLAY_CREATE && holds_data(d, part))
        return false;
    if ((part->verb != REPLAY_CHANGE && has_owner_in(d->undone, object)) ||
        (orphan_is_by_controller(part->tx) && has_owner_in(d->rolling, object)))
        return true;
    return part->policy != ORPHAN_MERGE &&
           (json_at(d->undone, part->output->uid) ||
            json_at(d->undeleted, json_str_or_empty(object, "spec", "claimRef", "uid")) ||
            (part->verb == REPLAY_DELETE && json_at(d->undeleted, part->output->key.namespace)));
}

/* Whether a write of Helm began a rollout to pods that the chain's workload does not ask for. */
static bool starts_rollout(const struct orphan_part *part, const json_t *current)
{
    const json_t *template = json_at(part->orphan, "spec", "template");
    return template && !json_equal(template, json_at(part->base, "spec", "template")) &&
           !json_equal(template, json_at(current, "spec", "template"));
}

static void note_undone(struct dropping *d, const struct orphan_part *part)
{
    if (part->verb == REPLAY_CHANGE || !*part->output->uid)
        return;
    json_object_set_new(d->undone, part->output->uid, json_true());
    if (part->verb != REPLAY_DELETE)
        return;
    json_object_set_new(d->undeleted, part->output->uid, json_true());
    if (part->kind->opens_namespace)
        json_object_set_new(d->undeleted, part->output->key.name, json_true());
}

static bool is_dropped(struct dropping *d, const struct orphan_part *part, bool *by_helm)
{
    json_auto_t *current = read_current(d->units.server, &part->output->key);
    /* Of a deletion whose base is pruned only the uid is known. */
    const json_t *object = part->orphan ?: *kube_name(part->base) ? part->base : current;
    struct release_unit *unit = release_unit_of(&d->units, part, object);
    *by_helm = unit != NULL;
    if (unit ? !unit->rival || is_kept(d, unit, part, current) : !follows_dropped(d, part, object))
        return false;
    note_undone(d, part);
    if (part->verb == REPLAY_CHANGE &&
        (unit ? starts_rollout(part, current) : has_owner_in(d->rolling, object)))
        json_object_set_new(d->rolling, part->output->uid, json_true());
    if (unit && part->verb == REPLAY_CREATE) /* users' edits go to the object that stays */
        orphan_alias_add(d->aliases, &part->output->key, part->output->uid, kube_uid(current));
    return true;
}

static void add_dropped(struct dropping *d, uint64_t number, const struct tx *tx, bool by_helm)
{
    struct release_record record;
    d->list = mem_reallocarray(d->list, d->count + 1, sizeof(*d->list));
    d->list[d->count] = (struct dropped){
        .number = number, .by_helm = by_helm, .is_record = release_record_of(&record, &tx->outputs[0].key)};
    memcpy(d->list[d->count++].id, tx->id, TX_ID_SIZE);
}

static void select_orphan(void *arg, uint64_t number, const struct tx *tx)
{
    struct dropping *d = arg;
    struct orphan_part part;
    bool by_helm = false;
    orphan_part_open(d->units.server, &part, tx, 0);
    if (part.kind && is_dropped(d, &part, &by_helm))
        add_dropped(d, number, tx, by_helm);
    orphan_part_close(&part);
}

/* A claim holds on the branch on which it was made, and on no other. */
static void remove_claim(void *server, uint64_t number, const struct tx *tx)
{
    struct err err;
    if (release_is_claim(&tx->outputs[0].key))
        ledger_orphan_done(((struct api_server *)server)->ledger, number, &err);
}

/* ---- the Conflict ---- */

static void put_kept(struct buf *text, const json_t *kept)
{
    const char *uid;
    json_t *name;
    size_t count = 0;
    json_object_foreach((json_t *)kept, uid, name)
    {
        if (count < KEPT_NAMED)
            buf_printf(text, "%s%s", count ? ", " : ", except for objects that may hold data (",
                       json_or_empty_(name));
        count++;
    }
    if (count > KEPT_NAMED)
        buf_printf(text, " and %zu more", count - KEPT_NAMED);
    if (count)
        buf_putc(text, ')');
}

static char *reason_of(const struct release_unit *unit)
{
    struct buf text = BUF_INIT;
    buf_printf(&text, "Helm release %s/%s was changed on two sides: %s is kept; %s is dropped with all that",
               unit->namespace, unit->release, unit->rival, unit->result ?: "the removal of its history");
    buf_puts(&text, " Helm did to the release on that side");
    put_kept(&text, unit->kept);
    buf_printf(&text, ". To apply it: %s", unit->command);
    if (unit->copied) {
        mem_auto char *command = release_copy_command(unit);
        buf_printf(&text, ", which this command prints while the Conflict exists: %s", command);
    }
    return buf_steal(&text);
}

/* Its name, which is returned, follows from the unit's first write, which is removed last. NULL: that is
 * gone. */
static char *add_conflict(struct api_server *server, struct orphan_conflicts *conflicts,
                          const struct release_unit *unit)
{
    static const struct replay_decision lost = {.outcome = REPLAY_LOST};
    struct orphan_part part;
    struct tx *tx;
    uint64_t number;
    struct err err;
    char *name = NULL;
    if (ledger_orphan_next(server->ledger, unit->first - 1, &number, &tx, &err))
        return NULL;
    if (number == unit->first) {
        mem_auto char *reason = reason_of(unit);
        json_auto_t *record = json_pack("{s{ss ss}}", "metadata", "name", tx->outputs[0].key.name,
                                        "namespace", unit->namespace);
        orphan_part_open(server, &part, tx, 0);
        orphan_conflict_tell(conflicts, &part, &lost, record, reason, NULL);
        name = orphan_conflict_name(&part);
        orphan_part_close(&part);
    }
    tx_free(tx);
    return name;
}

static int write_conflict(struct api_server *server, struct release_unit *unit, struct err *err)
{
    int rc = release_copy_create(server, unit, err);
    if (rc)
        return rc;
    struct orphan_conflicts *conflicts = orphan_conflicts_new(server);
    mem_auto char *name = add_conflict(server, conflicts, unit);
    bool written = orphan_conflicts_write(conflicts);
    orphan_conflicts_free(conflicts);
    if (!written)
        return err_set(err, ERR_UNAVAILABLE, "a Helm release's Conflict cannot be written");
    return name && unit->copied ? release_copy_attach(server, unit, name, err) : 0;
}

static int write_conflicts(const struct release_units *units, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < units->count; i++) {
        ledger_merge_progress(units->server->ledger);
        if (units->items[i].rival)
            rc = write_conflict(units->server, &units->items[i], err);
    }
    return rc;
}

/* ---- all together ---- */

static void keep_generations(struct api_server *server, const struct dropped *item)
{
    struct tx *tx;
    if (orphan_tx_read(server, item->id, &tx))
        return;
    orphan_generations_commit(server, tx);
    ledger_merge_progress(server->ledger);
    tx_free(tx);
}

/* Newest first and records last, so that after a crash the rest is found again. */
static int remove_orphans(const struct dropping *d, bool records, struct err *err)
{
    struct api_server *server = d->units.server;
    for (size_t i = d->count; i-- > 0;) {
        const struct dropped *item = &d->list[i];
        if (item->is_record != records)
            continue;
        keep_generations(server, item);
        if (item->by_helm) {
            merges_note_release_lost(server, item->id);
            ledger_orphan_lost(server->ledger, item->id, "its Helm release was changed on the other side");
        }
        int rc = ledger_orphan_done(server->ledger, item->number, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
    }
    err_clear(err);
    return 0;
}

static int check_branch(struct api_server *server, uint64_t switches, struct err *err)
{
    bool same = switches && switches == ledger_switches(server->ledger);
    return same ? 0 : err_set(err, ERR_UNAVAILABLE, "a reorg is in progress");
}

static int settle(struct dropping *d, uint64_t until, struct err *err)
{
    struct api_server *server = d->units.server;
    uint64_t switches = ledger_switches(server->ledger);
    bool any_lost = false;
    int rc =
        check_branch(server, switches, err) ?: replayer_each(server, 0, until, remove_claim, server, err);
    rc = rc ?: release_units_read(&d->units, until, err);
    for (size_t i = 0; !rc && i < d->units.count; i++) {
        rc = release_decide(server, &d->units.items[i], err);
        any_lost |= d->units.items[i].rival != NULL;
    }
    if (!rc && any_lost)
        rc = replayer_each(server, 0, until, select_orphan, d, err);
    rc = rc ?: check_branch(server, switches, err);
    if (rc || !any_lost)
        return rc;
    return write_conflicts(&d->units, err) ?: remove_orphans(d, false, err) ?: remove_orphans(d, true, err);
}

int releases_settle(struct api_server *server, struct orphan_aliases *aliases, uint64_t until,
                    struct err *err)
{
    struct dropping d = {.units = {.server = server},
                         .aliases = aliases,
                         .undone = json_object(),
                         .undeleted = json_object(),
                         .rolling = json_object()};
    int rc = settle(&d, until, err);
    release_units_free(&d.units);
    json_decref(d.undone);
    json_decref(d.undeleted);
    json_decref(d.rolling);
    free(d.list);
    return rc;
}
