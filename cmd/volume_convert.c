/* katena volume convert. The volume's node does the work, so it may be run again after an interruption. */
#include "output.h"
#include "progress.h"
#include "volume.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/ephemeral_claim.h"
#include "object/storage.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#include <unistd.h>

#define LOOK_US 200000

int volume_find_claim(struct remote *remote, const struct volume_arguments *a, const char *word,
                      json_t **claim, struct err *err)
{
    if (a->as)
        return err_set(err, ERR_INVALID, "--as is only for trash restore");
    if (!word || a->all)
        return err_set(err, ERR_INVALID, "specify one claim: see `katena volume list`");
    const char *slash = strchr(word, '/');
    mem_auto char *before = slash ? mem_strndup(word, (size_t)(slash - word)) : NULL;
    mem_auto char *namespace = remote_segment(
        before && strcmp(before, "pvc") != 0 ? before : remote_namespace(remote, a->namespace));
    mem_auto char *name = remote_segment(slash ? slash + 1 : word);
    mem_auto char *path = mem_printf("/api/v1/namespaces/%s/persistentvolumeclaims/%s", namespace, name);
    if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, claim, err))
        return err->code;
    return *json_str_or_empty(*claim, "spec", "volumeName")
               ? 0
               : err_set(err, ERR_CONFLICT, "the claim %s has no volume yet", name);
}

int volume_check_pods(struct remote *remote, const json_t *claim, const char *purpose, struct err *err)
{
    mem_auto char *path = mem_printf("/api/v1/namespaces/%s/pods", kube_namespace(claim));
    json_auto_t *pods = NULL;
    json_t *pod;
    size_t i;
    if (volume_get(remote, path, &pods, err) ||
        ephemeral_claim_refuse(json_at(pods, "items"), kube_name(claim), err))
        return err->code;
    json_array_foreach(json_at(pods, "items"), i, pod)
    {
        if (storage_pod_uses(pod, kube_name(claim)) && volume_check_pod(pod, purpose, err))
            return err->code;
    }
    return 0;
}

/* The state of replication changes the volume at any time. */
static int request(struct remote *remote, const char *path, const json_t *claim, struct err *err)
{
    int rc = ERR_CONFLICT;
    for (int tries = 0; rc == ERR_CONFLICT && tries < VOLUME_UPDATE_TRIES; tries++) {
        json_auto_t *volume = NULL;
        if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
            return err->code;
        if (kube_annotation(volume, STORAGE_CONVERT))
            return 0;
        if (storage_is_mirrored(volume))
            return err_set(err, ERR_INVALID, "%s is mirrored: convert it with --class", kube_name(claim));
        if (retained_is(volume))
            return err_set(err, ERR_INVALID, "%s is retained: swap or discard it", kube_name(claim));
        if (retained_check_movable(volume, err) || volume_check_pods(remote, claim, "conversion", err))
            return err->code;
        json_t *annotations = json_at(volume, "metadata", "annotations");
        json_object_del(annotations, STORAGE_CONVERT_ERROR);
        json_set_str(annotations, STORAGE_CONVERT, "true");
        rc = remote_ask(remote, "PUT", path, volume, VOLUME_ASK_TIMEOUT_S, NULL, err);
    }
    return rc;
}

/* The node of a volume that was copy-on-write already may have found nothing to do. */
static int check_result(const json_t *volume, const json_t *before, struct err *err)
{
    if (!local_volume_wants_cow(volume))
        return err_set(err, ERR_CONFLICT, "the request was withdrawn");
    if (local_volume_wants_cow(before) && !storage_has_ext4(volume))
        return err_set(err, ERR_CONFLICT,
                       "the volume is unchanged, and still btrfs: upgrade node %s, and run `katena upgrade "
                       "finish` first",
                       local_volume_node(volume));
    return 0;
}

static int await(struct remote *remote, const char *path, const json_t *before, int64_t timeout_us,
                 struct err *err)
{
    progress_show("Waiting for the pods to stop and the data to be copied");
    for (int64_t until_us = clock_mono_us() + timeout_us;; usleep(LOOK_US)) {
        json_auto_t *volume = NULL;
        if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
            return err_wrap(err, "the conversion continues, but its status cannot be read");
        const char *failure = kube_annotation(volume, STORAGE_CONVERT_ERROR);
        if (failure)
            return err_set(err, ERR_CONFLICT, "the volume is unchanged: %s", failure);
        if (!kube_annotation(volume, STORAGE_CONVERT))
            return check_result(volume, before, err);
        if (clock_mono_us() > until_us)
            return err_set(
                err, ERR_TIMEOUT,
                "timed out, but node %s continues the conversion: repeat this command to wait for it",
                local_volume_node(volume));
    }
}

int volume_convert(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct volume_arguments *a = arguments;
    json_auto_t *claim = NULL;
    if (volume_find_claim(remote, a, word, &claim, err))
        return err->code;
    if (a->class)
        return volume_convert_class(remote, a, claim, err);
    mem_auto char *name = remote_segment(json_str(claim, "spec", "volumeName"));
    mem_auto char *path = mem_printf("/api/v1/persistentvolumes/%s", name);
    json_auto_t *before = NULL;
    if (volume_get(remote, path, &before, err) || request(remote, path, claim, err) ||
        await(remote, path, before, a->timeout_us, err))
        return err->code;
    output_result(json_pack("{ss ss ss}", "outcome", "Converted", "namespace", kube_namespace(claim), "claim",
                            kube_name(claim)),
                  "the volume of the claim %s/%s has been converted", kube_namespace(claim),
                  kube_name(claim));
    return 0;
}
