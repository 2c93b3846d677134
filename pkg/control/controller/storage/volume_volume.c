/* Reconciles a PersistentVolume for the volume binder: its claim, phase and deletion. */
#include "controller/storage/volume_internal.h"

#include "base/clock.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/storage_rebind.h"

#include <string.h>

static int find_claim(struct volume_binder *b, const json_t *volume, json_t **claim, struct err *err)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    if (!ref)
        return 0;
    int rc = client_get(b->base.client, &kube_claims, json_str_or_empty(ref, "namespace"),
                        json_str_or_empty(ref, "name"), claim, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int change(struct volume_binder *b, json_t **volume, enum volume_step step, struct err *err)
{
    json_t *spec = json_object_get(*volume, "spec"), *written = NULL;
    if (step == VOLUME_LEAVE)
        return 0;
    if (step == VOLUME_FREE) {
        json_object_del(spec, "claimRef");
        json_object_del(json_at(*volume, "metadata", "annotations"), STORAGE_CHOSEN);
    } else {
        json_set_str(spec, "persistentVolumeReclaimPolicy", "Retain");
    }
    int rc = client_update(b->base.client, &kube_volumes, NULL, *volume, &written, err);
    if (!rc) {
        json_decref(*volume);
        *volume = written;
    }
    return rc;
}

static int write_phase(struct volume_binder *b, json_t *volume, const struct volume_plan *plan,
                       struct err *err)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, clock_wall_us() / 1000000);
    json_t *status = json_pack("{ss ss}", "phase", plan->phase, "lastPhaseTransitionTime", now);
    if (!strcmp(plan->phase, "Failed"))
        json_set_str(status, "message", plan->news.message);
    json_object_set_new(volume, "status", status);
    return client_update(b->base.client, &kube_volumes, "status", volume, NULL, err);
}

static void tell(struct volume_binder *b, const json_t *volume, const struct volume_news *news)
{
    if (news->reason)
        event_record_kind(b->base.events, "v1", "PersistentVolume", volume, news->type, news->reason, "%s",
                          news->message);
}

static int carry_out(struct volume_binder *b, json_t **volume, const struct volume_plan *plan,
                     struct err *err)
{
    int rc = change(b, volume, plan->step, err);
    if (rc || !plan->phase || !strcmp(json_str_or_empty(*volume, "status", "phase"), plan->phase))
        return rc;
    rc = write_phase(b, *volume, plan, err);
    if (!rc)
        tell(b, *volume, &plan->news);
    return rc;
}

/* A node that has mounted it during a partition says whether the deletion knew of that. */
static void await_node(struct volume_binder *b, const json_t *volume, struct volume_plan *plan)
{
    const char *node = kube_annotation(volume, STORAGE_MOUNTED_APART);
    if (node)
        volume_hold_back(plan, volume, client_liveness(b->base.client, node) == CLIENT_LIVE);
}

int volume_sync_volume(struct volume_binder *b, json_t *object, struct err *err)
{
    json_auto_t *volume = json_incref(object), *claim = NULL;
    struct volume_plan plan;
    if (kube_annotation(volume, REBIND_RECORD)) /* see rebind_plan.h */
        return 0;
    int rc = find_claim(b, volume, &claim, err);
    if (rc)
        return rc;
    volume_decide(&plan, volume, claim);
    await_node(b, volume, &plan);
    bool bound = plan.phase && !strcmp(plan.phase, "Bound");
    if (kube_deleting(volume) && !bound && kube_has_finalizer(volume, STORAGE_VOLUME_FINALIZER))
        rc = volume_let_go(&b->base, &kube_volumes, volume, STORAGE_VOLUME_FINALIZER, err);
    else
        rc = carry_out(b, &volume, &plan, err);
    free(plan.news.message);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}
