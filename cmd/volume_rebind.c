/*
 * katena volume convert --class, and swap for a claim from the trash. Both give a claim another volume. A
 * controller does the work (controller/storage/rebind_plan.h), so the command may be interrupted.
 */
#include "output.h"
#include "progress.h"
#include "volume.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/storage/rebind_plan.h"
#include "helpers/node_features.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "volume/local/image_demand.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define LOOK_US 200000
#define REQUEST_LEN 10

static int get_claim(struct remote *remote, const char *namespace, const char *name, json_t **claim,
                     struct err *err)
{
    mem_auto char *segment = remote_segment(name);
    mem_auto char *path = mem_printf("/api/v1/namespaces/%s/persistentvolumeclaims/%s", namespace, segment);
    return remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, claim, err);
}

static char *volume_path(const char *name)
{
    mem_auto char *segment = remote_segment(name);
    return mem_printf("/api/v1/persistentvolumes/%s", segment);
}

/* What is asked for: member is "class" or "claim". */
struct request {
    const json_t *claim;
    const char *member, *value;
};

/* *old becomes the caller's name of the volume that has the request, which may be an earlier equal one. */
static int submit_once(struct remote *remote, const struct request *r, char **old, struct err *err)
{
    mem_auto char *path = volume_path(json_str(r->claim, "spec", "volumeName"));
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *volume = NULL;
    char id[REQUEST_LEN + 1];
    if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
        return err->code;
    json_auto_t *running = rebind_record(volume);
    if (running && strcmp(json_str_or_empty(running, r->member), r->value) != 0)
        return err_set(err, ERR_INVALID, "the claim %s is being converted or swapped already",
                       kube_name(r->claim));
    if (!storage_is_for(volume, r->claim) || !local_volume_is_here(volume, local_volume_node(volume)))
        return err_set(err, ERR_INVALID, "the claim %s has no volume of a built-in class",
                       kube_name(r->claim));
    rand_suffix(id, REQUEST_LEN);
    json_auto_t *record = json_pack("{ss ss}", "id", id, r->member, r->value);
    json_dump_buf(&text, record);
    json_t *annotations = json_at(volume, "metadata", "annotations");
    json_object_del(annotations, REBIND_ERROR);
    json_set_str(annotations, REBIND_RECORD, buf_str(&text));
    int rc = running ? 0 : remote_ask(remote, "PUT", path, volume, VOLUME_ASK_TIMEOUT_S, NULL, err);
    *old = rc ? NULL : mem_strdup(kube_name(volume));
    return rc;
}

/* The state of replication changes the volume at any time. */
static int submit(struct remote *remote, const struct request *r, char **old, struct err *err)
{
    int rc = ERR_CONFLICT;
    for (int tries = 0; rc == ERR_CONFLICT && tries < VOLUME_UPDATE_TRIES; tries++)
        rc = submit_once(remote, r, old, err);
    return rc;
}

/* *volume stays NULL if it is gone. */
static int await_end(struct remote *remote, const char *name, int64_t timeout_us, json_t **volume,
                     struct err *err)
{
    mem_auto char *path = volume_path(name);
    for (int64_t until_us = clock_mono_us() + timeout_us;; usleep(LOOK_US)) {
        json_auto_t *now = NULL;
        if (volume_get(remote, path, &now, err))
            return err_wrap(err, "the change continues, but its status cannot be read");
        if (!kube_annotation(now, REBIND_RECORD)) {
            *volume = json_incref(now);
            return 0;
        }
        if (clock_mono_us() > until_us)
            return err_set(
                err, ERR_TIMEOUT,
                "timed out, but the change continues: see the Events of the claim. To cancel it, run: "
                "kubectl annotate pv %s " REBIND_RECORD "-",
                name);
    }
}

/* *changed becomes the claim with its new volume. */
static int rebind(struct remote *remote, const struct volume_arguments *a, const struct request *r,
                  json_t **changed, struct err *err)
{
    mem_auto char *old = NULL;
    json_auto_t *volume = NULL;
    if (submit(remote, r, &old, err) || await_end(remote, old, a->timeout_us, &volume, err) ||
        get_claim(remote, kube_namespace(r->claim), kube_name(r->claim), changed, err))
        return err->code;
    if (strcmp(kube_uid(*changed), kube_uid(r->claim)) != 0)
        return err_set(err, ERR_CONFLICT, "the claim %s was deleted meanwhile", kube_name(r->claim));
    if (!strcmp(json_str_or_empty(*changed, "spec", "volumeName"), old ?: ""))
        return err_set(err, ERR_CONFLICT, "the claim keeps its volume: %s",
                       kube_annotation(volume, REBIND_ERROR) ?: "the request was withdrawn");
    return 0;
}

static json_t *result_of(const char *outcome, const json_t *claim)
{
    return json_pack("{ss ss ss ss ss}", "outcome", outcome, "namespace", kube_namespace(claim), "claim",
                     kube_name(claim), "class", storage_class(claim), "volume",
                     json_str_or_empty(claim, "spec", "volumeName"));
}

/* trial: a volume as the class makes them. If the files cannot be measured, as on a node of an earlier
 * release, the provisioner finds out later. */
static int check_size(struct remote *remote, const json_t *claim, const json_t *class, const json_t *trial,
                      struct err *err)
{
    bool is_image = storage_is_mirrored(trial) || storage_is_shared(trial);
    bool is_limited = !is_image && !strcmp(local_volume_limit(class), LOCAL_LIMIT_ALWAYS);
    mem_auto char *name = remote_segment(json_str(claim, "spec", "volumeName")),
                  *path = mem_printf("/katena/v1/volumes/%s?measure=true", name);
    json_auto_t *files = NULL;
    if (!is_image && !is_limited && !local_volume_wants_cow(trial))
        return 0;
    progress_show("Measuring the files");
    if (remote_ask(remote, "GET", path, NULL, 0, &files, &(struct err){0}) ||
        (!is_image && !is_limited && json_bool_at(files, "onBtrfs")))
        return 0;
    const struct image_demand demand = {(double)json_int_or(0, files, "bytes"),
                                        (double)json_int_or(0, files, "inodes")};
    int64_t capacity = MAX(storage_size(json_at(claim, "spec", "resources", "requests")),
                           storage_size(json_at(claim, "status", "capacity")));
    return image_demand_check(&demand, is_limited ? IMAGE_SIZE_LIMIT : IMAGE_COPY_ON_WRITE, capacity, err)
               ? err_wrap(err, "the claim keeps its volume")
               : 0;
}

/* What the provisioner would refuse costs no downtime this way. */
static int check_class(struct remote *remote, const json_t *claim, const char *name, struct err *err)
{
    mem_auto char *segment = remote_segment(name);
    mem_auto char *path = mem_printf("/apis/storage.k8s.io/v1/storageclasses/%s", segment);
    json_auto_t *class = NULL;
    json_auto_t *plain =
        json_pack("{s{ss ss} s{sO* sO*}}", "metadata", "name", kube_name(claim), "namespace",
                  kube_namespace(claim), "spec", "accessModes", json_at(claim, "spec", "accessModes"),
                  "resources", json_at(claim, "spec", "resources"));
    if (!*name)
        return err_set(err, ERR_INVALID, "--class takes the name of a StorageClass");
    if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &class, err))
        return err->code;
    if (!storage_is_built_in(json_str(class, "provisioner")))
        return err_set(err, ERR_INVALID, "the StorageClass %s has no built-in provisioner", name);
    json_auto_t *trial = local_volume_new(plain, class, "", "", err);
    return trial ? check_size(remote, claim, class, trial, err) : err_wrap(err, "the StorageClass %s", name);
}

static bool has_other_keeper(const json_t *volume, const json_t *nodes)
{
    const json_t *node;
    size_t i;
    json_array_foreach(json_at(nodes, "items"), i, node)
    {
        if (strcmp(kube_name(node), local_volume_node(volume)) != 0 && needs_replicas_met(node) &&
            !strcmp(kube_condition_status(node, "Ready"), "True"))
            return true;
    }
    return false;
}

/* *is_alone: the claim's volume is replicated, and no other node could take a copy. The claim's condition may
 * still be that of the old volume. */
static int await_first_copy(struct remote *remote, const json_t *claim, int64_t until_us, bool *is_alone,
                            struct err *err)
{
    mem_auto char *path = volume_path(json_str_or_empty(claim, "spec", "volumeName"));
    json_auto_t *nodes = NULL;
    for (;; usleep(LOOK_US)) {
        json_auto_t *volume = NULL;
        if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
            return err->code;
        json_auto_t *state = kept_state(volume);
        if (!storage_is_kept(volume) || json_object_size(json_at(state, "on")))
            return 0;
        if (!nodes && remote_ask(remote, "GET", "/api/v1/nodes", NULL, VOLUME_ASK_TIMEOUT_S, &nodes, err))
            return err->code;
        *is_alone = !has_other_keeper(volume, nodes);
        if (*is_alone)
            return 0;
        if (clock_mono_us() > until_us)
            return err_set(err, ERR_TIMEOUT, "timed out");
        progress_show("Waiting for the first copy on another node");
    }
}

int volume_convert_class(struct remote *remote, const struct volume_arguments *a, const json_t *claim,
                         struct err *err)
{
    json_auto_t *changed = NULL;
    int64_t until_us = clock_mono_us() + a->timeout_us;
    bool is_alone = false;
    if (check_class(remote, claim, a->class, err) || volume_check_pods(remote, claim, "conversion", err))
        return err->code;
    progress_show("Waiting for the pods to stop and the data to be copied");
    if (rebind(remote, a, &(struct request){claim, "class", a->class}, &changed, err))
        return err->code;
    if (await_first_copy(remote, changed, until_us, &is_alone, err))
        return err_wrap(err,
                        "the claim %s/%s has its new volume, so do not repeat this command. Its condition "
                        "Kept shows when another node has a copy. Waiting for that",
                        kube_namespace(changed), kube_name(changed));
    output_result(result_of("Converted", changed), "the claim %s/%s has a new volume of the class %s%s",
                  kube_namespace(changed), kube_name(changed), storage_class(changed),
                  is_alone ? ". It has no copy yet, because no other node that can store one is ready" : "");
    return 0;
}

int volume_exchange(struct remote *remote, const struct volume_arguments *a, const char *name,
                    const json_t *other, struct err *err)
{
    const char *namespace = kube_namespace(other);
    json_auto_t *claim = NULL, *changed = NULL;
    int rc = get_claim(remote, namespace, name, &claim, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (!*json_str_or_empty(claim, "spec", "volumeName"))
        return err_set(
            err, ERR_CONFLICT,
            "the claim %s %s. Delete %s%s, which moves the data to the trash again, and run: katena "
            "volume trash restore %s/%s --as %s",
            name, claim ? "has no volume" : "is gone", claim ? "it and " : "", kube_name(other), namespace,
            kube_name(other), name);
    if (volume_check_pods(remote, claim, "swap", err) || volume_check_pods(remote, other, "swap", err))
        return err->code;
    progress_show("Waiting for the pods to stop and the volumes to be swapped");
    if (rebind(remote, a, &(struct request){claim, "claim", kube_name(other)}, &changed, err))
        return err->code;
    output_result(
        result_of("Swapped", changed),
        "the claim %s/%s has the data of %s, in a volume of the class %s. Its previous data is in %s: "
        "delete that claim when you no longer need it",
        namespace, name, kube_name(other), storage_class(changed), kube_name(other));
    return 0;
}
