/* The steps of a pod's sync that set up, refresh and release its volumes. */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wakeups.h"
#include "codec/json.h"
#include "helpers/certificates.h"
#include "kubelet/migrator.h"
#include "kubelet/pod_sync_internal.h"
#include "volume/drivers/nfs_volume.h"
#include "volume/volume.h"
#include "volume/volume_records.h"

#define SECOND INT64_C(1000000)

static bool uses_configs(const json_t *object)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(object, "spec", "volumes"), i, volume)
    {
        if (json_object_get(volume, "configMap") || json_object_get(volume, "secret") ||
            json_object_get(volume, "projected"))
            return true;
    }
    return false;
}

/* The pauses begin anew when a driver or an attachment has come: its first failure is news, and often passes.
 * To wait for an attachment or a signer is usual: it is a failure only when it
 * takes minutes. */
static void volume_failed(struct turn *turn, const char *name, bool waiting, const struct err *err)
{
    struct kubelet_pod *pod = turn->pod;
    unsigned wakes = pod->kubelet->wakes;
    if (pod->volume_wakes != wakes)
        pod->volume_failures = 0;
    pod->volume_wakes = wakes;
    int64_t left_us = pod->volume_failures ? pod->volume_retry_us - clock_mono_us() : 0;
    if (left_us > 0) {
        turn_wake(turn, clock_wall_us() + left_us);
        return;
    }
    int failures = ++pod->volume_failures;
    int first_told = waiting ? 11 : 3;
    if (failures == first_told || (failures > first_told && failures % 8 == 0))
        event_record(pod->kubelet->events, turn->object, EVENT_WARNING, "FailedMount",
                     "MountVolume.SetUp failed for volume \"%s\" : %s", name, err->message);
    int64_t retry_us = retry_time_us(failures, SECOND / 10, 120 * SECOND);
    pod->volume_retry_us = clock_mono_us() + (retry_us - clock_wall_us());
    turn_wake(turn, retry_us);
}

bool turn_prepare_volumes(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    struct kubelet *k = pod->kubelet;
    struct err err;
    const char *failed = "";
    bool waiting = false, is_usable = false;
    char *dir mem_auto = kubelet_pod_dir(pod);
    json_auto_t *granted = pod_resize_granted(pod, turn->object);
    struct fields_context fields = pod_fields(pod, granted);
    struct volume_context context = {.client = k->client,
                                     .fields = &fields,
                                     .pod_dir = dir,
                                     .node = k->node_name,
                                     .follow = migrator_volumes_to_follow(pod),
                                     .first = !pod->volumes_ready,
                                     .records = k->volume_records,
                                     .csi = k->csi,
                                     .selinux_label = k->selinux_label,
                                     .cancel_fd = wakeups_stop_fd(k->wakeups),
                                     .now_us = clock_wall_us(),
                                     .due_us = &pod->volumes_due_us,
                                     .waiting = &waiting,
                                     .is_usable = &is_usable,
                                     .events = k->events};
    if (uses_configs(turn->object))
        kubelet_watch_configs(k);
    if (pod_has_projection(turn->object, "clusterTrustBundle", NULL))
        kubelet_watch_trust_bundles(k);
    if (!pod_make_dirs(pod, &err) && !volume_setup_all(&context, &failed, &err)) {
        pod->volumes_ready = !json_array_size(context.follow);
        pod->volume_failures = 0;
        return true;
    }
    if (is_usable && pod->sandbox == POD_SANDBOX_READY) /* as when its Secret has been deleted since */
        pod->volumes_ready = !json_array_size(context.follow);
    if (migrator_volumes_expected(pod)) {
        turn_wake(turn, clock_wall_us() + SECOND / 4);
        return false;
    }
    volume_failed(turn, failed, waiting, &err);
    return false;
}

bool turn_ensure_volumes(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    mem_auto char *dir = kubelet_pod_dir(pod);
    return (pod->volumes_ready && volume_all_intact(turn->object, dir)) || turn_prepare_volumes(turn);
}

void turn_refresh_volumes(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    bool dirty = pod->volumes_outdated;
    pod->volumes_outdated = false;
    bool due = pod->volumes_due_us && clock_wall_us() >= pod->volumes_due_us;
    /* A volume that has failed has not said when it is due. */
    bool failed = pod->volume_failures && !kube_deleting(turn->object);
    if (pod->sandbox == POD_SANDBOX_READY && !turn->gone && (dirty || due || failed || !pod->volumes_ready))
        turn_prepare_volumes(turn);
}

/* A pod that has ended stays for its logs. Its volumes may be needed on another node, and the
 * scheduler has given its memory away. */
void turn_release_volumes(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    struct err err;
    bool halting = shutdown_deadline_us(pod->kubelet, turn->object) != 0;
    if (!(pod->ended || halting) || pod->sandbox == POD_SANDBOX_READY || pod_any_running(pod))
        return;
    char *dir mem_auto = kubelet_pod_dir(pod);
    if (pod->ended)
        nfs_volume_note_stopped(dir);
    int rc = pod->ended ? volume_teardown_own(dir, &err) : 0;
    if (!(volume_records_release(pod->kubelet->volume_records, pod->kubelet->csi, pod->uid, dir, &err)
              ?: rc)) {
        pod->halted = halting;
        return;
    }
    log_warn("kubelet", "volumes of %s/%s: %s", pod->namespace, pod->name, err.message);
    turn_wake(turn, retry_time_us(++pod->volume_failures, SECOND, 120 * SECOND));
}
