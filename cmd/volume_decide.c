/* katena volume swap and discard. Each may be run again after an interruption. */
#include "output.h"
#include "progress.h"
#include "volume.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#include <stdio.h>
#include <unistd.h>

#define VOLUMES "/api/v1/persistentvolumes/"
#define LOOK_US 200000
#define REQUEST_LEN 16

/* ---- requests ---- */

static const char *namespace_of(const json_t *volume)
{
    return json_str_or_empty(volume, "spec", "claimRef", "namespace");
}

static char *claim_path(const json_t *volume, const char *name)
{
    return mem_printf("/api/v1/namespaces/%s/persistentvolumeclaims%s%s", namespace_of(volume),
                      name ? "/" : "", name ?: "");
}

static int delete_object(struct remote *remote, const char *path, const char *uid, struct err *err)
{
    json_auto_t *options = json_pack("{s{ss*}}", "preconditions", "uid", uid);
    int rc = remote_ask(remote, "DELETE", path, options, VOLUME_ASK_TIMEOUT_S, NULL, err);
    return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? 0 : rc;
}

static int delete_own_claim(struct remote *remote, const json_t *volume, struct err *err)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    mem_auto char *path = claim_path(volume, json_str_or_empty(ref, "name"));
    return retained_has_claim(volume) ? delete_object(remote, path, json_str(ref, "uid"), err) : 0;
}

static int delete_conflict(struct remote *remote, const json_t *volume, struct err *err)
{
    mem_auto char *name = retained_conflict_name(volume);
    const char *const places[] = {"kube-system", namespace_of(volume)};
    for (size_t i = 0; i < sizeof(places) / sizeof(*places) && *places[i]; i++) {
        mem_auto char *path =
            mem_printf("/apis/katena.io/v1alpha1/namespaces/%s/conflicts/%s", places[i], name);
        if (delete_object(remote, path, NULL, err))
            return err->code;
    }
    return 0;
}

/* Changes the newest version of a volume that is still retained. */
static int update_volume(struct remote *remote, const json_t *known,
                         void (*change)(json_t *volume, const json_t *with), const json_t *with,
                         struct err *err)
{
    mem_auto char *path = mem_printf(VOLUMES "%s", kube_name(known));
    int rc = ERR_CONFLICT;
    for (int tries = 0; rc == ERR_CONFLICT && tries < VOLUME_UPDATE_TRIES; tries++) {
        json_auto_t *volume = NULL;
        if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
            return err->code;
        if (!retained_is(volume) || strcmp(kube_uid(volume), kube_uid(known)) != 0)
            return err_set(err, ERR_CONFLICT, "%s was swapped, discarded or deleted by someone else",
                           kube_name(known));
        change(volume, with);
        rc = remote_ask(remote, "PUT", path, volume, VOLUME_ASK_TIMEOUT_S, NULL, err);
    }
    return rc;
}

/* ---- pods ---- */

int volume_check_pod(const json_t *pod, const char *purpose, struct err *err)
{
    const json_t *owner = kube_controller(pod);
    if (kube_deleting(pod) || kube_pod_terminal(pod) || !json_str(pod, "spec", "nodeName"))
        return 0;
    if (!owner)
        return err_set(err, ERR_CONFLICT,
                       "the pod %s/%s has to stop for the %s, and has no controller that would start it "
                       "again: delete it first",
                       kube_namespace(pod), kube_name(pod), purpose);
    if (!strcmp(json_str_or_empty(owner, "kind"), "Job"))
        return err_set(
            err, ERR_CONFLICT,
            "the pod %s/%s has to stop for the %s, which the Job %s would count as a failure: wait "
            "until it has finished, or suspend it",
            kube_namespace(pod), kube_name(pod), purpose, json_str_or_empty(owner, "name"));
    return 0;
}

/* A pod that ran before its claim was lost still has the volume. */
static bool has_retained(const json_t *pod, const json_t *volume, const json_t *record)
{
    const char *reason = json_str_or_empty(record, "reason");
    if (retained_has_claim(volume) &&
        storage_pod_uses(pod, json_str_or_empty(volume, "spec", "claimRef", "name")))
        return true;
    return (!strcmp(reason, RETAINED_CLAIM_DELETED) || !strcmp(reason, RETAINED_CLAIM_REBOUND)) &&
           storage_pod_uses(pod, json_str_or_empty(record, "claim")) &&
           !strcmp(json_str_or_empty(pod, "spec", "nodeName"), json_str_or_empty(record, "node")) &&
           !strcmp(json_str_or_empty(pod, "status", "phase"), "Running") &&
           kube_time(json_str(pod, "status", "startTime")) <= kube_time(json_str(record, "time"));
}

/* With for_swap: that nobody would start again, also of the claim. Else any that have the retained volume. */
static int check_pods(struct remote *remote, const json_t *volume, bool for_swap, struct err *err)
{
    mem_auto char *path = mem_printf("/api/v1/namespaces/%s/pods", namespace_of(volume));
    json_auto_t *record = retained_record(volume), *pods = NULL;
    json_t *pod;
    size_t i;
    if (*namespace_of(volume) && volume_get(remote, path, &pods, err))
        return err->code;
    json_array_foreach(json_at(pods, "items"), i, pod)
    {
        bool uses = has_retained(pod, volume, record) ||
                    (for_swap && storage_pod_uses(pod, json_str_or_empty(record, "claim")));
        if (!uses || kube_pod_terminal(pod))
            continue;
        if (!for_swap)
            return err_set(err, ERR_CONFLICT,
                           "the retained volume is in use by the pod %s/%s: stop that pod first",
                           kube_namespace(pod), kube_name(pod));
        if (volume_check_pod(pod, "swap", err))
            return err->code;
    }
    return 0;
}

/* ---- discard ---- */

static bool is_local(const json_t *volume)
{
    return local_volume_is_here(volume, local_volume_node(volume));
}

/* A driver's provisioner deletes its volume once that is released. */
static void set_discarded(json_t *volume, const json_t *with)
{
    (void)with;
    if (!is_local(volume))
        retained_unmark(volume);
    json_set_str(json_object_get(volume, "spec"), "persistentVolumeReclaimPolicy", "Delete");
    if (!is_local(volume))
        json_set_str(json_object_ensure(json_object_get(volume, "metadata"), "annotations"), STORAGE_GIVEN_UP,
                     json_str_or_empty(volume, "spec", "claimRef", "uid"));
}

int volume_discard(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *volume = NULL;
    if (volume_find(remote, arguments, word, false, &volume, err) || check_pods(remote, volume, false, err))
        return err->code;
    if (kube_annotation(volume, RETAINED_SWAP))
        return err_set(err, ERR_CONFLICT, "%s is being swapped", kube_name(volume));
    mem_auto char *path = mem_printf(VOLUMES "%s", kube_name(volume));
    if (update_volume(remote, volume, set_discarded, NULL, err) ||
        (is_local(volume) && delete_object(remote, path, kube_uid(volume), err)) ||
        delete_own_claim(remote, volume, err) || delete_conflict(remote, volume, err))
        return err->code;
    output_result(json_pack("{ss ss}", "outcome", "Discarded", "volume", kube_name(volume)),
                  "%s is discarded; %s%s removes its data", kube_name(volume),
                  is_local(volume) ? "node " : "its provisioner",
                  is_local(volume) ? local_volume_node(volume) : "");
    return 0;
}

/* ---- giving it back ---- */

static json_t *swap_result(const char *outcome, const json_t *volume, const json_t *claim)
{
    return json_pack("{ss ss ss ss}", "outcome", outcome, "volume", kube_name(volume), "namespace",
                     kube_namespace(claim), "claim", kube_name(claim));
}

/* with: {"claim", "class": that of the kept volume, if it was the replica of one} */
static void set_given_back(json_t *volume, const json_t *with)
{
    json_t *spec = json_object_get(volume, "spec");
    retained_give_back(volume, json_at(with, "claim"));
    json_set_str(spec, "storageClassName", storage_class(json_at(with, "claim")));
    if (!json_at(with, "class"))
        return;
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_MADE_BY, STORAGE_KEPT);
    local_volume_set_keeping(volume, json_at(with, "class"));
}

/* existing: a claim of that name that has no other volume; NULL: there is none. */
static int claim_volume(struct remote *remote, const json_t *volume, const json_t *class, json_t *existing,
                        json_t **claim, struct err *err)
{
    json_auto_t *record = retained_record(volume);
    json_auto_t *wanted =
        existing ? json_incref(existing) : retained_claim(volume, json_str_or_empty(record, "claim"));
    mem_auto char *path = claim_path(volume, existing ? kube_name(existing) : NULL);
    if (class && !existing)
        json_set_str(json_object_get(wanted, "spec"), "storageClassName", kube_name(class));
    json_set_str(json_object_get(wanted, "spec"), "volumeName", kube_name(volume));
    return remote_ask(remote, existing ? "PUT" : "POST", path, wanted, VOLUME_ASK_TIMEOUT_S, claim, err);
}

/* The new claim comes first, so that no StatefulSet makes an empty one meanwhile. */
static int give_back(struct remote *remote, const json_t *volume, json_t *existing, struct err *err)
{
    json_auto_t *record = retained_record(volume), *namespace = NULL, *class = NULL, *claim = NULL;
    mem_auto char *namespace_path = mem_printf("/api/v1/namespaces/%s", namespace_of(volume));
    mem_auto char *class_path =
        mem_printf("/apis/storage.k8s.io/v1/storageclasses/%s", json_str_or_empty(record, "keptClass"));
    if (volume_get(remote, namespace_path, &namespace, err) || check_pods(remote, volume, false, err) ||
        (*json_str_or_empty(record, "keptClass") && volume_get(remote, class_path, &class, err)))
        return err->code;
    if (!namespace || kube_deleting(namespace))
        return err_set(err, ERR_CONFLICT,
                       "the namespace %s is %s. Create it again, then repeat this command to get the "
                       "claim %s back",
                       namespace_of(volume), namespace ? "being deleted" : "gone",
                       json_str_or_empty(record, "claim"));
    if (claim_volume(remote, volume, class, existing, &claim, err))
        return err->code;
    json_auto_t *with = json_pack("{sO sO*}", "claim", claim, "class", class);
    if (update_volume(remote, volume, set_given_back, with, err) || delete_own_claim(remote, volume, err) ||
        delete_conflict(remote, volume, err))
        return err->code;
    output_result(swap_result("Recreated", volume, claim),
                  "the claim %s/%s was created again with the retained data", kube_namespace(claim),
                  kube_name(claim));
    return 0;
}

/* ---- swap ---- */

static void set_swap(json_t *volume, const json_t *request)
{
    json_t *annotations = json_object_ensure(json_object_get(volume, "metadata"), "annotations");
    json_object_del(annotations, RETAINED_SWAP_ERROR);
    if (!json_object_get(annotations, RETAINED_SWAP))
        json_object_set(annotations, RETAINED_SWAP, (json_t *)request);
}

/* The directory of a mirrored volume is a link into a replica, which has to stay where it is. */
static int check_movable(const json_t *volume, struct err *err)
{
    return storage_is_mirrored(volume) ? err_set(err, ERR_INVALID, "%s is mirrored", kube_name(volume))
                                       : retained_check_movable(volume, err);
}

static int request_swap(struct remote *remote, const json_t *retained, const json_t *volume,
                        const json_t *claim, struct err *err)
{
    char text[REQUEST_LEN + 1];
    if (check_movable(retained, err) || check_movable(volume, err))
        return err_wrap(err,
                        "cannot exchange the data. Delete the claim %s and repeat this command to create it "
                        "again with the retained volume, or copy the files in a pod that mounts both",
                        kube_name(claim));
    if (check_pods(remote, retained, true, err) || volume_compare(remote, retained, true, NULL, err))
        return err->code;
    rand_suffix(text, REQUEST_LEN);
    json_auto_t *request = json_string(text);
    return update_volume(remote, retained, set_swap, request, err);
}

static int await_swap(struct remote *remote, const json_t *retained, int64_t timeout_us, struct err *err)
{
    mem_auto char *path = mem_printf(VOLUMES "%s", kube_name(retained));
    progress_show("Waiting for the pods to stop and the data to be swapped");
    for (int64_t until_us = clock_mono_us() + timeout_us;; usleep(LOOK_US)) {
        json_auto_t *volume = NULL;
        if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
            return err_wrap(err,
                            "the swap continues (see `katena volume list`), but its status cannot be read");
        const char *failure = kube_annotation(volume, RETAINED_SWAP_ERROR);
        if (!kube_annotation(volume, RETAINED_SWAP))
            return failure ? err_set(err, ERR_CONFLICT, "nothing was swapped: %s", failure) : 0;
        if (clock_mono_us() > until_us)
            return err_set(
                err, ERR_TIMEOUT,
                "timed out, but the swap continues: see `katena volume list` and the Events of the claims");
    }
}

static void set_ordinary(json_t *volume, const json_t *with)
{
    (void)with;
    retained_unmark(volume);
}

/* The retained volume becomes an ordinary one first, whose claim is like one from the trash. */
static int swap_volumes(struct remote *remote, const struct volume_arguments *a, const json_t *retained,
                        const json_t *claim, struct err *err)
{
    mem_auto char *path = claim_path(retained, json_str_or_empty(retained, "spec", "claimRef", "name"));
    json_auto_t *found = NULL, *own = NULL;
    if (check_pods(remote, retained, true, err) ||
        remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &found, err))
        return err->code;
    json_t *metadata = json_object_get(found, "metadata");
    json_object_del(json_object_get(metadata, "labels"), STORAGE_RETAINED);
    json_set_str(json_object_ensure(metadata, "annotations"), STORAGE_RESTORED_FOR, kube_name(claim));
    if (remote_ask(remote, "PUT", path, found, VOLUME_ASK_TIMEOUT_S, &own, err) ||
        update_volume(remote, retained, set_ordinary, NULL, err))
        return err->code;
    if (delete_conflict(remote, retained, err) || volume_exchange(remote, a, kube_name(claim), own, err))
        return err_wrap(err, "%s/%s is an ordinary claim now, which swap accepts only by that name",
                        kube_namespace(own), kube_name(own));
    return 0;
}

/* A replica has no class, which the claim would then lack too. */
static bool swaps_volumes(const json_t *retained, const json_t *volume)
{
    struct err err;
    return (check_movable(retained, &err) || check_movable(volume, &err)) && is_local(retained) &&
           is_local(volume) && retained_has_claim(retained) && *storage_class(retained) &&
           kube_equal(json_at(retained, "spec", "accessModes"), json_at(volume, "spec", "accessModes"));
}

static int swap_bound(struct remote *remote, const struct volume_arguments *a, const json_t *retained,
                      const json_t *claim, struct err *err)
{
    mem_auto char *path = mem_printf(VOLUMES "%s", json_str_or_empty(claim, "spec", "volumeName"));
    bool is_requested = kube_annotation(retained, RETAINED_SWAP);
    json_auto_t *volume = NULL;
    if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
        return err_wrap(err, "cannot get the volume of the claim %s", kube_name(claim));
    if (!is_requested && kube_annotation(volume, REBIND_RECORD))
        return err_set(err, ERR_CONFLICT, "the claim %s is being converted or swapped", kube_name(claim));
    if (!is_requested && swaps_volumes(retained, volume))
        return swap_volumes(remote, a, retained, claim, err);
    if ((!is_requested && request_swap(remote, retained, volume, claim, err)) ||
        await_swap(remote, retained, a->timeout_us, err))
        return err->code;
    output_result(swap_result("Swapped", retained, claim),
                  "the claim %s/%s has the retained data; its previous data is retained in %s",
                  kube_namespace(claim), kube_name(claim),
                  retained_has_claim(retained) ? json_str_or_empty(retained, "spec", "claimRef", "name")
                                               : kube_name(retained));
    return 0;
}

/* err says that the word names no retained volume, and stays unless it names a claim from the trash. */
static int swap_restored(struct remote *remote, const struct volume_arguments *a, const char *word,
                         struct err *err)
{
    json_auto_t *restored = NULL;
    struct err why;
    int rc = volume_find_claim(remote, a, word, &restored, &why);
    const char *name = rc ? NULL : kube_annotation(restored, STORAGE_RESTORED_FOR);
    return name ? volume_exchange(remote, a, name, restored, err) : err->code;
}

int volume_swap(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct volume_arguments *a = arguments;
    json_auto_t *volume = NULL, *claim = NULL;
    if (volume_find(remote, a, word, true, &volume, err))
        return err->code == ERR_NOT_FOUND ? swap_restored(remote, a, word, err) : err->code;
    json_auto_t *record = retained_record(volume);
    mem_auto char *path = claim_path(volume, json_str_or_empty(record, "claim"));
    if (!*json_str_or_empty(record, "claim") || !storage_awaits_decision(volume))
        return err_set(err, ERR_CONFLICT, "%s is being discarded, or has never had a claim",
                       kube_name(volume));
    if (volume_get(remote, path, &claim, err))
        return err->code;
    if (kube_deleting(claim) || kube_deleting(volume))
        return err_set(err, ERR_CONFLICT,
                       "the claim %s is still being deleted, and waits for its pods. Stop them, then "
                       "repeat this command",
                       json_str_or_empty(record, "claim"));
    const char *bound = json_str_or_empty(claim, "spec", "volumeName");
    if (!*bound || !strcmp(bound, kube_name(volume)))
        return give_back(remote, volume, claim, err);
    return swap_bound(remote, a, volume, claim, err);
}
