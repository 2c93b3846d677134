/* The node of a retained volume (retained_plan.h) gives it a claim and a Conflict, and ends the retention
 * when that claim is deleted. */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "object/storage_trash.h"
#include "replication/baseline.h"
#include "replication/retained_plan.h"
#include "volume/local/size_limit.h"

#define FALLBACK_NAMESPACE "kube-system"

static const struct client_resource conflicts = {"katena.io", "v1alpha1", "conflicts"};

json_t *retained_record_new(const struct replication *k, const char *reason)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, clock_wall_us() / REPLICATION_SECOND);
    return json_pack("{ss ss ss}", "reason", reason, "node", k->node, "time", now);
}

void retained_announce(struct replication *k, const json_t *volume)
{
    json_auto_t *record = retained_record(volume);
    json_auto_t *claim = json_pack("{sO*}", "metadata", json_at(volume, "spec", "claimRef"));
    mem_auto char *text = mem_printf("%s. Node %s retains the data in %s: see `katena volume list`",
                                     retained_explanation(record), k->node, kube_name(volume));
    log_warn("storage", "%s", text);
    event_record_kind(k->events, "v1", "PersistentVolume", volume, EVENT_WARNING, "VolumeKept", "%s", text);
    event_record_kind(k->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING, "VolumeKept", "%s",
                      text);
}

static const char *namespace_of(const json_t *volume)
{
    return json_str_or_empty(volume, "spec", "claimRef", "namespace");
}

/* ---- the claim ---- */

/* A size that cannot be read is left out. */
static int add_size(struct kept_pass *p, struct err *err)
{
    json_t *volume = p->view.volume;
    json_auto_t *record = retained_record(volume);
    struct err why;
    int64_t bytes;
    if (json_at(record, "bytes") || !local_volume_is_here(volume, p->keep->node) ||
        size_limit_open(volume, &why) ||
        baseline_size(local_volume_path(volume), &(struct progress){.stopping = &p->keep->stopping}, &bytes,
                      &why))
        return 0;
    json_set_int(record, "bytes", bytes);
    retained_set_record(volume, record);
    return replication_write(p, err);
}

/* A claim of that name that somebody else has made does not get the volume. */
static int create_claim(struct replication *k, const json_t *volume, json_t **claim, struct err *err)
{
    json_auto_t *wanted = retained_claim(volume, NULL), *found = NULL;
    int rc = client_create(k->client, &keep_claims, namespace_of(volume), wanted, &found, err);
    if (rc == ERR_EXISTS)
        rc = replication_get(k, &keep_claims, namespace_of(volume), kube_name(wanted), &found, err);
    if (!kube_deleting(found) && !strcmp(json_str_or_empty(found, "spec", "volumeName"), kube_name(volume)))
        *claim = json_incref(found);
    return rc == ERR_FORBIDDEN ? 0 : rc; /* by a quota: then there is only the volume */
}

/* While the old claim waits for a pod to end, it keeps the volume. */
static int give_claim(struct kept_pass *p, struct err *err)
{
    struct replication *k = p->keep;
    json_t *volume = p->view.volume;
    json_auto_t *namespace = NULL, *old = NULL, *claim = NULL;
    if (replication_get(k, &kube_namespaces, NULL, namespace_of(volume), &namespace, err) ||
        replication_get(k, &keep_claims, namespace_of(volume),
                        json_str_or_empty(volume, "spec", "claimRef", "name"), &old, err))
        return err->code;
    if (!strcmp(json_str_or_empty(old, "spec", "volumeName"), kube_name(volume)) ||
        !retained_may_claim(volume, namespace))
        return 0;
    int rc = create_claim(k, volume, &claim, err);
    if (rc || !claim)
        return rc;
    json_auto_t *former = json_pack("{sO}", "metadata", json_at(volume, "spec", "claimRef"));
    json_auto_t *record = retained_record(volume);
    json_object_set_new(json_object_get(volume, "spec"), "claimRef", retained_claim_ref(claim));
    json_object_del(json_at(volume, "metadata", "annotations"), STORAGE_GIVEN_UP);
    if (replication_write(p, err))
        return err->code;
    log_warn("storage", "%s is retained in the claim %s/%s", p->kept->name, kube_namespace(claim),
             kube_name(claim));
    event_record_kind(
        k->events, "v1", "PersistentVolumeClaim", former, EVENT_WARNING, "VolumeSetAside",
        "Data from node %s is retained in the claim %s until you decide: see `katena volume list`",
        json_str_or_empty(record, "node"), kube_name(claim));
    return 0;
}

/* ---- the Conflict ---- */

/* In the claim's namespace if its tenant may see it, and it takes new objects. */
static int raise_conflict(struct replication *k, const json_t *volume, struct err *err)
{
    mem_auto char *name = retained_conflict_name(volume);
    json_auto_t *namespace = NULL, *there = NULL;
    if (replication_get(k, &conflicts, FALLBACK_NAMESPACE, name, &there, err) ||
        (!there && replication_get(k, &conflicts, namespace_of(volume), name, &there, err)) ||
        replication_get(k, &kube_namespaces, NULL, namespace_of(volume), &namespace, err))
        return err->code;
    if (there)
        return 0;
    const char *where = retained_may_claim(volume, namespace) ? namespace_of(volume) : FALLBACK_NAMESPACE;
    json_auto_t *conflict = retained_conflict(volume, where);
    int rc = client_create(k->retention, &conflicts, where, conflict, NULL, err);
    return rc == ERR_EXISTS || rc == ERR_FORBIDDEN ? 0 : rc; /* forbidden beside a member of release 0.1.0 */
}

int retained_end_conflict(struct client *client, const json_t *volume, struct err *err)
{
    mem_auto char *name = retained_conflict_name(volume);
    const char *const places[] = {FALLBACK_NAMESPACE, namespace_of(volume)};
    for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
        int rc = client_delete(client, &conflicts, places[i], name, NULL, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
    }
    return 0;
}

/* ---- a pass ---- */

static int end_retention(struct kept_pass *p, struct err *err)
{
    if (mount_guard_holds(p->keep->guard, p->kept->name)) {
        kept_waited(p, &(int64_t){0}, REPLICATION_SECOND);
        return 0;
    }
    if (retained_end_conflict(p->keep->retention, p->view.volume, err))
        return err->code;
    retained_unmark(p->view.volume);
    json_set_str(json_at(p->view.volume, "metadata", "annotations"), TRASH_ANNOTATION, "false");
    return replication_write(p, err);
}

int retained_mind_objects(struct kept_pass *p, struct err *err)
{
    const json_t *volume = p->view.volume;
    if (!storage_awaits_decision(volume))
        return 0;
    if (retained_is_given_up(volume))
        return end_retention(p, err);
    bool lacks_claim = *json_str_or_empty(volume, "spec", "claimRef", "uid") && !retained_has_claim(volume);
    int rc = raise_conflict(p->keep, volume, err);
    return !rc && lacks_claim && !kube_deleting(volume) ? give_claim(p, err) : rc;
}

static int mind_own(struct kept_pass *p, struct err *err)
{
    bool ends = retained_is_given_up(p->view.volume);
    int rc = p->keep->role == REPLICATION_AGENT ? 0 : retained_mind_objects(p, err);
    return rc || ends ? rc : add_size(p, err);
}

/* One that is being deleted with the policy Delete is discarded. */
int retained_mind(struct kept_pass *p, struct err *err)
{
    const json_t *volume = p->view.volume;
    if (!kube_annotation(volume, RETAINED_SWAP) || kube_deleting(volume))
        retained_unlock(p->kept);
    if (!retained_is(volume) || !storage_awaits_decision(volume))
        return 0;
    json_auto_t *record = retained_record(volume);
    bool local = storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY));
    const char *node = local ? local_volume_node(volume) : json_str_or_empty(record, "node");
    int rc = strcmp(node, p->keep->node) != 0 ? 0 : mind_own(p, err);
    if (rc || !local || !retained_is(p->view.volume) || kube_deleting(p->view.volume))
        return rc;
    return kube_annotation(p->view.volume, RETAINED_SWAP) ? retained_swap(p, err)
                                                          : retained_follow_pods(p, err);
}
