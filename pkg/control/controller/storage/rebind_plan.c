/* See rebind_plan.h. */
#include "controller/storage/rebind_plan.h"

#include "base/mem.h"
#include "base/printable.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/claim_refusals.h"
#include "helpers/ephemeral_claim.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "object/storage_source.h"
#include "object/storage_trash.h"

#include <string.h>
#include <sys/param.h>

#define TEMPORARY_PREFIX "convert-"
#define POLICY "persistentVolumeReclaimPolicy"
#define FAILING_US INT64_C(5000000)
#define FAILURES_MAX 20 /* the recorder of Events drops most of those after 25 */
#define ORIGINS_MAX 512 /* bytes, for about ten names */
#define BACKUP_ANNOTATION "katena.io/backup"

static const struct rebind_step no_step = {.verb = REBIND_WAIT};

/* ---- objects ---- */

void rebind_step_free(struct rebind_step *step)
{
    json_decref(step->object);
    free(step->news.message);
    *step = no_step;
}

static json_t *parse_annotation(const json_t *object, const char *name)
{
    const char *text = kube_annotation(object, name) ?: "";
    return json_parse_without_nul(text, strlen(text), NULL);
}

json_t *rebind_record(const json_t *volume)
{
    json_auto_t *record = parse_annotation(volume, REBIND_RECORD);
    bool is_whole =
        *json_str_or_empty(record, "id") && !json_str(record, "class") != !json_str(record, "claim");
    return is_whole ? json_incref(record) : NULL;
}

static bool converts(const json_t *record)
{
    return json_str(record, "class");
}

char *rebind_other_name(const json_t *record)
{
    return converts(record) ? mem_printf(TEMPORARY_PREFIX "%s", json_str(record, "id"))
                            : mem_strdup(json_str_or_empty(record, "claim"));
}

static const char *volume_of(const json_t *claim)
{
    return json_str_or_empty(claim, "spec", "volumeName");
}

const char *rebind_new_volume_name(const json_t *record, const json_t *other)
{
    return json_str(record, "volume") ?: volume_of(other);
}

static const char *claim_uid(const json_t *volume)
{
    return json_str_or_empty(volume, "spec", "claimRef", "uid");
}

static bool names(const json_t *claim, const json_t *volume)
{
    return claim && volume && !strcmp(volume_of(claim), kube_name(volume));
}

static bool is_bound(const json_t *claim, const json_t *volume)
{
    return names(claim, volume) && !strcmp(claim_uid(volume), kube_uid(claim));
}

static const char *node_of(const json_t *volume)
{
    const json_t *term =
        json_array_get(json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms"), 0);
    const json_t *expression = json_array_get(json_object_get(term, "matchExpressions"), 0);
    return json_or_empty_(json_array_get(json_object_get(expression, "values"), 0));
}

static json_t *annotations_of(json_t *object)
{
    return json_object_ensure(json_object_ensure(object, "metadata"), "annotations");
}

static void set_claim_ref(json_t *volume, const char *name, const char *uid)
{
    json_t *ref = json_object_ensure(json_object_ensure(volume, "spec"), "claimRef");
    json_set_str(ref, "name", name);
    json_set_str(ref, "uid", uid);
    json_object_del(ref, "resourceVersion");
}

static struct rebind_step update_of(enum rebind_kind kind, const json_t *object)
{
    return (struct rebind_step){.verb = REBIND_UPDATE, .kind = kind, .object = json_deep_copy(object)};
}

/* Takes the record. */
static struct rebind_step write_record(const json_t *volume, json_t *record)
{
    struct rebind_step step = update_of(REBIND_VOLUME, volume);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    json_decref(record);
    json_set_str(annotations_of(step.object), REBIND_RECORD, buf_str(&text));
    return step;
}

/* Takes the value. */
static struct rebind_step add_to_record(const struct rebind_view *v, const char *member, json_t *value)
{
    json_t *record = rebind_record(v->volume);
    json_object_set_new(record, member, value);
    return write_record(v->volume, record);
}

static bool has_same_request(const json_t *volume, const json_t *other)
{
    json_auto_t *record = rebind_record(volume), *others = rebind_record(other);
    return json_equal(json_at(record, "id"), json_at(others, "id"));
}

/* ---- failures ---- */

/* Takes the reason. The new volume and a temporary claim then find that their request is gone. */
static struct rebind_step fail(const struct rebind_view *v, char *reason)
{
    struct rebind_step step = update_of(REBIND_VOLUME, v->volume);
    json_object_del(annotations_of(step.object), REBIND_RECORD);
    json_set_str(annotations_of(step.object), REBIND_ERROR, make_printable(reason));
    step.news = (struct volume_news){EVENT_WARNING, "RebindFailed",
                                     mem_printf("The claim keeps its volume: %s", reason)};
    free(reason);
    return step;
}

/* These return the caller's reason for a failure, or NULL. */
static char *check_volume(const json_t *volume, const json_t *claim)
{
    if (!is_bound(claim, volume) || kube_deleting(claim) || kube_deleting(volume))
        return mem_printf("the claim %s is not bound, or it or its volume is being deleted",
                          claim ? kube_name(claim) : json_str_or_empty(volume, "spec", "claimRef", "name"));
    if (!storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)) || !*node_of(volume))
        return mem_printf("the volume of the claim %s is not of a built-in class", kube_name(claim));
    if (kube_label(volume, STORAGE_RETAINED) || kube_annotation(volume, STORAGE_CONVERT))
        return mem_printf("the volume of the claim %s is retained, or is being made copy-on-write",
                          kube_name(claim));
    return NULL;
}

static char *check_new_volume(const struct rebind_view *v)
{
    if (kube_annotation(v->new_volume, REBIND_RECORD) && !has_same_request(v->volume, v->new_volume))
        return mem_printf("the claim %s is being converted or swapped", kube_name(v->other));
    return check_volume(v->new_volume, v->other);
}

static char *check_swap(const struct rebind_view *v, const json_t *record)
{
    if (!v->other || !strcmp(kube_uid(v->other), kube_uid(v->claim)))
        return mem_printf("there is no other claim %s", json_str(record, "claim"));
    if (!kube_equal(json_at(v->claim, "spec", "accessModes"), json_at(v->other, "spec", "accessModes")))
        return mem_printf("the claim %s has other access modes: copy the files in a pod that mounts both",
                          kube_name(v->other));
    return check_new_volume(v);
}

/* The provisioner's last message, once it has refused the claim or has failed for some time; else NULL. An
 * attempt that is still copying adds no time. */
static const char *lasting_failure(const struct rebind_view *v)
{
    int64_t first_us = INT64_MAX, last_us = 0, count = 0;
    const char *message = NULL;
    const json_t *event;
    size_t i;
    json_array_foreach(v->failures, i, event)
    {
        int64_t time_us = kube_time(json_str_or_empty(event, "lastTimestamp"));
        message = time_us >= last_us ? json_str_or_empty(event, "message") : message;
        first_us = MIN(first_us, kube_time(json_str_or_empty(event, "firstTimestamp")));
        last_us = MAX(last_us, time_us);
        count += json_int_or(1, event, "count");
    }
    bool lasts = last_us - first_us >= FAILING_US || count >= FAILURES_MAX;
    return lasts || kube_annotation(v->other, CLAIM_REFUSED_BY) ? message : NULL;
}

/* The provisioner would try again for ever, and the pods would wait as long. */
static char *check_provisioning(const struct rebind_view *v)
{
    const char *node = kube_annotation(v->other, STORAGE_SELECTED_NODE);
    json_auto_t *mirror = parse_annotation(v->new_volume, STORAGE_MIRROR);
    const char *problem = json_str(mirror, "replicas", node_of(v->new_volume), "problem");
    const char *message = json_str(v->snapshot, "status", "message");
    if (message && strncmp(message, SOURCE_NOT_TAKEN, strlen(SOURCE_NOT_TAKEN)) != 0)
        return mem_printf("its snapshot has failed: %s", message);
    if (node && strcmp(node, node_of(v->volume)) != 0)
        return mem_printf("it has moved from node %s to node %s meanwhile", node, node_of(v->volume));
    if (!v->new_volume && lasting_failure(v))
        return mem_strdup(lasting_failure(v));
    return problem ? mem_printf("node %s cannot mirror it: %s", node_of(v->new_volume), problem) : NULL;
}

/* No node takes a snapshot of any other directory. */
static bool has_own_directory(const json_t *volume)
{
    const char *path =
        json_str(volume, "spec", "local", "path") ?: json_str_or_empty(volume, "spec", "hostPath", "path");
    mem_auto char *prefix = mem_printf("/%s_", kube_name(volume));
    return !strncmp(strrchr(path, '/') ?: "", prefix, strlen(prefix));
}

static char *check_conversion(const struct rebind_view *v, const json_t *record)
{
    if (!has_own_directory(v->volume))
        return mem_strdup("its directory was not made by a built-in provisioner");
    if (!storage_is_built_in(json_str(v->class, "provisioner")))
        return mem_printf("the StorageClass %s %s", json_str(record, "class"),
                          v->class ? "has no built-in provisioner" : "does not exist");
    return check_provisioning(v) ?: (names(v->other, v->new_volume) ? check_new_volume(v) : NULL);
}

static char *check(const struct rebind_view *v, const json_t *record)
{
    const char *other = json_str(record, "other");
    struct err err;
    if (v->refusal)
        return mem_strdup(v->refusal);
    if (ephemeral_claim_refuse(v->pods, kube_name(v->claim), &err) ||
        ephemeral_claim_refuse(v->pods, kube_name(v->other), &err))
        return mem_strdup(err.message);
    if (!v->majority)
        return mem_strdup("this server does not reach the majority of the servers");
    if (other && (strcmp(other, kube_uid(v->other)) != 0 || kube_deleting(v->other)))
        return mem_strdup("the claim with the new volume was deleted");
    return check_volume(v->volume, v->claim) ?: (converts(record) ? check_conversion : check_swap)(v, record);
}

/* ---- pods ---- */

static bool uses_either(const struct rebind_view *v, const json_t *pod)
{
    return storage_pod_uses(pod, kube_name(v->claim)) || storage_pod_uses(pod, kube_name(v->other));
}

static json_t *present_pods(const struct rebind_view *v)
{
    json_t *uids = json_object(), *pod;
    size_t i;
    json_array_foreach(v->pods, i, pod)
    {
        if (uses_either(v, pod))
            json_object_set_new(uids, kube_uid(pod), json_true());
    }
    return uids;
}

static bool has_started(const json_t *pod)
{
    const json_t *first = json_array_get(json_at(pod, "status", "initContainerStatuses"), 0);
    const char *phase = json_str_or_empty(pod, "status", "phase");
    return json_str(first, "containerID") || !strcmp(phase, "Running") || !strcmp(phase, "Succeeded");
}

/* Returns whether all have stopped; otherwise *step is what to do. A later pod stays without a node, or, if
 * it names its node, without the volume. */
static bool stop_pods(const struct rebind_view *v, const json_t *record, struct rebind_step *step)
{
    bool stopped = json_at(record, "pods");
    json_t *pod;
    size_t i;
    *step = stopped ? no_step : add_to_record(v, "pods", present_pods(v));
    json_array_foreach(v->pods, i, pod)
    {
        if (step->verb != REBIND_WAIT || !uses_either(v, pod) || !*json_str_or_empty(pod, "spec", "nodeName"))
            continue;
        bool is_earlier = json_at(record, "pods", kube_uid(pod));
        if (is_earlier ? kube_pod_terminal(pod) : !has_started(pod))
            continue;
        stopped = false;
        if (!is_earlier)
            *step = fail(v, mem_printf("the pod %s has started meanwhile: upgrade node %s", kube_name(pod),
                                       json_str(pod, "spec", "nodeName")));
        else if (!kube_deleting(pod))
            *step =
                (struct rebind_step){.verb = REBIND_DELETE, .kind = REBIND_POD, .object = json_incref(pod)};
    }
    return stopped;
}

/* ---- up to the update of the claim ---- */

/* The annotations of the binder and the scheduler describe the volume, so they follow it. */
static struct rebind_step rebind(const json_t *claim, const json_t *volume)
{
    struct rebind_step step = update_of(REBIND_CLAIM, claim);
    json_t *annotations = annotations_of(step.object), *spec = json_object_get(step.object, "spec");
    const char *const described[][2] = {
        {STORAGE_SELECTED_NODE, node_of(volume)},
        {STORAGE_PROVISIONER, storage_provisioner_for(volume)},
        {"volume.beta.kubernetes.io/storage-provisioner", storage_provisioner_for(volume)},
        {"volume.beta.kubernetes.io/storage-class", storage_class(volume)},
    };
    for (size_t i = 0; i < sizeof(described) / sizeof(*described); i++)
        if (json_object_get(annotations, described[i][0]))
            json_set_str(annotations, described[i][0], described[i][1]);
    json_set_str(annotations, REBIND_FORMER_VOLUME, volume_of(claim));
    json_set_str(spec, "volumeName", kube_name(volume));
    json_set_str(spec, "storageClassName", storage_class(volume));
    return step;
}

/* Returns whether the two volumes name each other; otherwise *step is what to do. */
static bool reserve_new_volume(const struct rebind_view *v, const json_t *record, struct rebind_step *step)
{
    if (!json_at(record, "volume"))
        *step = add_to_record(v, "volume", json_string(kube_name(v->new_volume)));
    else if (!has_same_request(v->volume, v->new_volume))
        *step = write_record(v->new_volume, json_pack("{ss ss ss ss}", "id", json_str(record, "id"),
                                                      "replaces", kube_name(v->volume), "claim",
                                                      kube_name(v->claim), "uid", kube_uid(v->claim)));
    else
        return true;
    return false;
}

/* It has none of the claim's labels, so that no operator takes it for one of its own. */
static struct rebind_step create_temporary_claim(const struct rebind_view *v, const json_t *record)
{
    mem_auto char *name = rebind_other_name(record);
    const json_t *requests = json_at(v->claim, "spec", "resources", "requests");
    const json_t *capacity = json_at(v->volume, "spec", "capacity");
    json_t *spec =
        json_pack("{sO* ss s{sO*} s{ss ss ss}}", "accessModes", json_at(v->claim, "spec", "accessModes"),
                  "storageClassName", kube_name(v->class), "resources", "requests",
                  storage_size(capacity) > storage_size(requests) ? capacity : requests, "dataSourceRef",
                  "apiGroup", STORAGE_SNAPSHOT_GROUP, "kind", "ClaimSnapshot", "name", name);
    json_t *claim = json_pack("{s{ss ss s{ss ss ss*}} so}", "metadata", "name", name, "namespace",
                              kube_namespace(v->claim), "annotations", REBIND_CONVERTS, kube_name(v->volume),
                              TRASH_ANNOTATION, "false", "volumeType",
                              kube_annotation(v->claim, "volumeType"), "spec", spec);
    return (struct rebind_step){.verb = REBIND_CREATE, .kind = REBIND_CLAIM, .object = claim};
}

static struct rebind_step create_snapshot(const struct rebind_view *v)
{
    json_t *snapshot = json_pack(
        "{s{ss ss s{ss} s[o]} s{ss}}", "metadata", "name", kube_name(v->other), "namespace",
        kube_namespace(v->other), "annotations", REBIND_CONVERTS, kube_name(v->volume), "ownerReferences",
        kube_controller_ref("v1", "PersistentVolumeClaim", v->other), "spec", "claim", kube_name(v->claim));
    return (struct rebind_step){.verb = REBIND_CREATE, .kind = REBIND_SNAPSHOT, .object = snapshot};
}

/* The node has the data, and the pods could run there. It stays unselected after a refusal, until the Event
 * with the reason arrives. */
static struct rebind_step fill(const struct rebind_view *v)
{
    if (!v->snapshot)
        return create_snapshot(v);
    if (!json_bool_at(v->snapshot, "status", "readyToUse") ||
        kube_annotation(v->other, STORAGE_SELECTED_NODE) || kube_annotation(v->other, CLAIM_REFUSED_BY))
        return no_step;
    struct rebind_step step = update_of(REBIND_CLAIM, v->other);
    json_set_str(annotations_of(step.object), STORAGE_SELECTED_NODE, node_of(v->volume));
    return step;
}

/* A mirrored volume is a directory at first, which its node copies into the first replica. */
static bool is_complete(const json_t *volume)
{
    json_auto_t *mirror = parse_annotation(volume, STORAGE_MIRROR);
    return !storage_is_mirrored(volume) || json_bool_at(mirror, "started");
}

/* These reasons speak of a failover or of an older image, while the replica is current. */
static bool has_replica(const json_t *claim, const json_t *volume)
{
    const json_t *condition = kube_condition(claim, storage_is_mirrored(volume) ? "Mirrored" : "Kept");
    return storage_is_replicated(volume) &&
           (!strcmp(json_str_or_empty(condition, "status"), "True") || storage_cannot_fail_over(condition) ||
            !strcmp(json_str_or_empty(condition, "reason"), "ImageRetained"));
}

/* The old volume's replicas end with it, so the new one has to have a copy by then, if it can get one. */
static bool awaits_copy(const struct rebind_view *v)
{
    json_auto_t *state = parse_annotation(v->new_volume, STORAGE_COPIES);
    return has_replica(v->claim, v->volume) && storage_is_kept(v->new_volume) &&
           !json_object_size(json_at(state, "on")) &&
           strcmp(json_str_or_empty(kube_condition(v->other, "Kept"), "reason"), "CopyFailed") != 0;
}

/* A restore finds the copies of the data by these names, also one of a moment during the conversion. */
static struct rebind_step note_origin(const struct rebind_view *v)
{
    struct rebind_step step = update_of(REBIND_VOLUME, v->new_volume);
    const char *earlier = kube_annotation(v->volume, REBIND_CONVERTED_FROM);
    mem_auto char *all = mem_printf("%s%s%s", kube_name(v->volume), earlier ? "," : "", earlier ?: "");
    while (strlen(all) > ORIGINS_MAX && strrchr(all, ','))
        *strrchr(all, ',') = '\0';
    json_set_str(annotations_of(step.object), REBIND_CONVERTED_FROM, all);
    return step;
}

static struct rebind_step convert(const struct rebind_view *v, const json_t *record)
{
    struct rebind_step step;
    if (!stop_pods(v, record, &step))
        return step;
    if (!names(v->other, v->new_volume))
        return fill(v);
    if (!kube_annotation(v->new_volume, REBIND_CONVERTED_FROM))
        return note_origin(v);
    if (!is_complete(v->new_volume) || awaits_copy(v))
        return no_step;
    return reserve_new_volume(v, record, &step) ? rebind(v->claim, v->new_volume) : step;
}

static struct rebind_step swap(const struct rebind_view *v, const json_t *record)
{
    struct rebind_step step;
    return reserve_new_volume(v, record, &step) && stop_pods(v, record, &step)
               ? rebind(v->claim, v->new_volume)
               : step;
}

/* ---- after it ---- */

/* The later signs count if the claim was deleted since. */
static bool is_rebound(const struct rebind_view *v, const json_t *record)
{
    const char *name = json_str(record, "volume");
    bool is_same_claim = v->claim && !strcmp(kube_uid(v->claim), claim_uid(v->volume));
    return name &&
           ((is_same_claim && !strcmp(volume_of(v->claim), name)) ||
            (v->new_volume && !strcmp(claim_uid(v->new_volume), claim_uid(v->volume))) ||
            (!strcmp(kube_uid(v->other), json_str_or_empty(record, "other")) && names(v->other, v->volume)));
}

/* The deletion of the other claim may have marked it already. */
static struct rebind_step hand_over(const json_t *volume)
{
    struct rebind_step step = update_of(REBIND_VOLUME, volume);
    json_auto_t *record = rebind_record(volume);
    json_t *annotations = annotations_of(step.object);
    set_claim_ref(step.object, json_str_or_empty(record, "claim"), json_str_or_empty(record, "uid"));
    json_object_del(annotations, REBIND_RECORD);
    if (json_object_del(annotations, STORAGE_GIVEN_UP) == 0)
        json_object_del(annotations, TRASH_ANNOTATION);
    return step;
}

/* What an administrator has decided about the data stays true. */
static void inherit(json_t *volume, const json_t *old)
{
    json_t *labels = json_at(old, "metadata", "labels");
    const char *backup = kube_annotation(old, BACKUP_ANNOTATION);
    if (labels && !kube_label(old, STORAGE_RETAINED))
        json_object_update_missing(json_object_ensure(json_object_get(volume, "metadata"), "labels"), labels);
    if (backup)
        json_set_str(annotations_of(volume), BACKUP_ANNOTATION, backup);
    if (!strcmp(json_str_or_empty(old, "spec", POLICY), "Retain"))
        json_set_str(json_object_get(volume, "spec"), POLICY, "Retain");
}

/* After a conversion it counts as the volume of a deleted claim of the same name, and goes to the trash under
 * that name. One that a merge has retained meanwhile waits for a decision instead. */
static struct rebind_step release_old_volume(const struct rebind_view *v, const json_t *record)
{
    struct rebind_step step = update_of(REBIND_VOLUME, v->volume);
    json_t *annotations = annotations_of(step.object);
    const char *uid = json_str_or_empty(record, "other"),
               *trash = kube_annotation(v->claim, TRASH_ANNOTATION);
    json_object_del(annotations, REBIND_RECORD);
    step.news = (struct volume_news){EVENT_NORMAL, "Rebound",
                                     mem_printf("The claim has the volume %s in place of %s",
                                                json_str(record, "volume"), kube_name(v->volume))};
    if (kube_label(v->volume, STORAGE_RETAINED))
        return step;
    set_claim_ref(step.object,
                  json_str(record, "claim") ?: json_str_or_empty(v->volume, "spec", "claimRef", "name"), uid);
    if (converts(record))
        json_set_str(annotations, STORAGE_GIVEN_UP, uid);
    if (converts(record) && trash && !strcmp(trash, "false"))
        json_set_str(annotations, TRASH_ANNOTATION, trash);
    return step;
}

/* If the other claim cannot be updated, the binder keeps the old volume. */
static struct rebind_step finish(const struct rebind_view *v, const json_t *record)
{
    if (!converts(record) && !v->refusal && !strcmp(kube_uid(v->other), json_str_or_empty(record, "other")) &&
        !names(v->other, v->volume))
        return rebind(v->other, v->volume);
    if (!has_same_request(v->volume, v->new_volume))
        return release_old_volume(v, record);
    struct rebind_step step = hand_over(v->new_volume);
    if (converts(record))
        inherit(step.object, v->volume);
    return step;
}

/* Once the pods are stopped, a minority waits: the majority may complete the change meanwhile. */
struct rebind_step rebind_decide(const struct rebind_view *v)
{
    json_auto_t *record = rebind_record(v->volume);
    if (!record)
        return fail(v, mem_strdup("the annotation " REBIND_RECORD " is not a request"));
    if (is_rebound(v, record))
        return finish(v, record);
    if (!v->majority && json_at(record, "pods"))
        return no_step;
    char *reason = check(v, record);
    if (reason)
        return fail(v, reason);
    if (!v->other)
        return create_temporary_claim(v, record);
    if (!json_at(record, "other"))
        return add_to_record(v, "other", json_string(kube_uid(v->other)));
    return (converts(record) ? convert : swap)(v, record);
}

/* ---- what is left ---- */

struct rebind_step rebind_clean_volume(const json_t *volume, const json_t *old, const json_t *claim)
{
    json_auto_t *record = rebind_record(volume);
    if (has_same_request(volume, old))
        return no_step;
    if (names(claim, volume) && !strcmp(kube_uid(claim), json_str_or_empty(record, "uid")))
        return hand_over(volume);
    struct rebind_step step = update_of(REBIND_VOLUME, volume);
    json_object_del(annotations_of(step.object), REBIND_RECORD);
    return step;
}

bool rebind_is_temporary(const json_t *claim)
{
    return kube_annotation(claim, REBIND_CONVERTS) &&
           !strncmp(kube_name(claim), TEMPORARY_PREFIX, strlen(TEMPORARY_PREFIX));
}

struct rebind_step rebind_clean_claim(const json_t *claim, const json_t *old, const json_t *volume)
{
    json_auto_t *record = rebind_record(old);
    mem_auto char *wanted = rebind_other_name(record);
    if (!strcmp(wanted, kube_name(claim)) || kube_annotation(volume, REBIND_RECORD))
        return no_step;
    return (struct rebind_step){.verb = REBIND_DELETE, .kind = REBIND_CLAIM, .object = json_deep_copy(claim)};
}
