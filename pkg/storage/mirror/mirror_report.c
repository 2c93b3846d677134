/* This node's entry in the record of a volume, and its Events. */
#include "mirror/mirror_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/printable.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define FAILURES_REPORTED 4 /* fewer are usual: a device is busy until its pod is gone */
#define PROBLEM_MAX 400
#define BUSY_US (20 * MIRROR_SECOND)
#define RETAINED_LOOK_US (30 * MIRROR_SECOND)

static json_t *printable(const char *text)
{
    mem_auto char *copy = mem_printf("%.*s", PROBLEM_MAX, text);
    return json_string(make_printable(copy));
}

/* The caller's. */
static json_t *entry_of(struct mirror_pass *p, const char *token, const struct err *failure)
{
    struct mirror_node *n = p->node;
    const json_t *old = json_at(p->record, "replicas", n->name);
    mem_auto char *retained = replica_retained(&p->replica);
    bool reports = failure && (p->unable || p->memory->failures >= FAILURES_REPORTED);
    if (retained)
        mirror_again(p, RETAINED_LOOK_US);
    pthread_mutex_lock(&n->host_lock);
    json_t *entry = json_pack(
        "{ss* ss sO* ss* ss* so* so* so*}", "key", p->replica.note ? mirror_network_key(n->network) : NULL,
        "address", n->address, "port", json_at(p->replica.note, "port"), "token",
        token ?: json_str(old, "token"), "state", p->state ?: json_str(old, "state"), "problem",
        reports ? printable(failure->message) : NULL, "unable", reports && p->unable ? json_true() : NULL,
        "retained", retained ? printable(retained) : NULL);
    pthread_mutex_unlock(&n->host_lock);
    if (p->memory->busy_us && clock_mono_us() - p->memory->busy_us >= BUSY_US)
        json_object_set_new(entry, "busy", json_true());
    if (p->memory->hung)
        json_object_set_new(entry, "hung", json_true());
    if (json_at(p->record, "withdrawn") && p->drbd.size > replica_size(storage_size(p->record)))
        json_set_int(entry, "size", (int64_t)p->drbd.size);
    mirror_report_verification(entry, p->replica.note);
    return entry;
}

static bool is_misplaced(const struct mirror_pass *p)
{
    return mirror_is_primary(p->record, p->node->name) &&
           json_equal(json_at(p->replica.note, "id"), json_at(p->record, "id")) &&
           (!local_volume_is_here(p->volume, p->node->name) ||
            strcmp(local_volume_path(p->volume), p->replica.link) != 0);
}

/* Takes the entry. Afterwards the pass's view is outdated. */
static int write_entry(struct mirror_pass *p, json_t *entry, struct err *err)
{
    json_auto_t *volume = json_deep_copy(p->volume);
    json_object_set_new(json_object_ensure(p->record, "replicas"), p->node->name, entry);
    mirror_record_set(volume, p->record);
    if (is_misplaced(p))
        local_volume_place(volume, p->node->name, p->replica.link);
    return client_update(p->node->client, &mirror_volumes, NULL, volume, NULL, err);
}

int mirror_write(struct mirror_pass *p, const char *token, struct err *err)
{
    int rc = write_entry(p, entry_of(p, token, NULL), err);
    p->repeats = !rc;
    return rc;
}

int mirror_report(struct mirror_pass *p, const struct err *failure, struct err *err)
{
    json_decref(p->record);
    p->record = mirror_record_of(p->volume); /* without a change that has failed */
    if (!mirror_involves(p->volume, p->node->name))
        return 0;
    json_auto_t *entry = entry_of(p, NULL, failure);
    if (json_equal(entry, json_at(p->record, "replicas", p->node->name)) && !is_misplaced(p))
        return 0;
    if (mirror_may_write(p))
        return write_entry(p, json_incref(entry), err);
    mirror_poll(p);
    return 0;
}

void mirror_event(struct mirror_pass *p, const char *type, const char *reason, const char *message)
{
    json_auto_t *claim = json_pack("{sO*}", "metadata", json_at(p->volume, "spec", "claimRef"));
    log_warn("storage", "volume %s: %s", p->memory->name, message);
    if (*kube_name(claim))
        event_record_kind(p->node->events, "v1", "PersistentVolumeClaim", claim, type, reason, "%s", message);
}
