/*
 * See verbs_unreachable.h. A pod and its record change in one transaction. Revoking and restoring skip
 * admission: the pod was admitted once and still runs, whatever a quota or a webhook says.
 */
#include "request/verbs_unreachable.h"

#include "admission/admission.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json_clone.h"
#include "context/agent_identity.h"
#include "helpers/partition/eviction.h"
#include "object/registry.h"

#define NODE_USER "system:node:"

/* Under this name every release takes the writes for a controller's when it replays them. */
static const char *const writer_groups[] = {"system:masters"};
static const struct api_user writer = {
    .name = "system:kube-controller-manager", .uid = "", .groups = writer_groups, .group_count = 1};

/* Only what a node has to end can be evicted from one. */
static bool ends_on_a_node(const struct api_call *call)
{
    return kind_rules(call->kind)->grace_s != NULL;
}

static bool is_own_manager(const char *manager)
{
    return !strncmp(manager, EVICTION_MANAGER_PREFIX, strlen(EVICTION_MANAGER_PREFIX));
}

/* ---- records ---- */

struct record {
    struct state_object state;
    json_t *stored; /* NULL: there is none */
};

static const struct schema_kind *record_kind(void)
{
    return registry_by_resource(eviction_records.group, eviction_records.version, eviction_records.resource);
}

/* *object stays NULL where there is none. */
static int find(struct api_call *call, const struct schema_kind *kind, const char *namespace,
                const char *name, struct state_object *state, json_t **object)
{
    int rc = call_find(call, kind, namespace, name, state);
    if (rc == ERR_NOT_FOUND) {
        err_clear(&call->err);
        return 0;
    }
    if (!rc && !(*object = object_parse(call->server, state, &call->err)))
        rc = call->err.code;
    return rc;
}

static int find_core(struct api_call *call, const char *resource, const char *name, json_t **object)
{
    struct state_object state;
    return find(call, registry_by_resource("", "v1", resource), "", name, &state, object);
}

static int record_find(struct api_call *call, const char *uid, struct record *out)
{
    mem_auto char *name = mem_printf(EVICTION_RECORD_PREFIX "%s", uid);
    *out = (struct record){0};
    return find(call, record_kind(), EVICTION_RECORD_NAMESPACE, name, &out->state, &out->stored);
}

/* The Node controls it, so that it goes with that, and no workload adopts it. */
static json_t *record_new(const struct api_call *call, const json_t *pod, const json_t *node)
{
    char now[TIMEFMT_MAX], uid[RAND_UUID_MAX];
    timefmt_seconds(now, call->now_us / 1000000);
    rand_uuid(uid);
    mem_auto char *name = mem_printf(EVICTION_RECORD_PREFIX "%s", kube_uid(pod));
    json_t *data = json_clone(pod);
    json_object_del(json_object_get(data, "metadata"), "resourceVersion");
    json_t *metadata = json_pack("{ss ss ss ss s{ss} s[o]}", "name", name, "namespace",
                                 EVICTION_RECORD_NAMESPACE, "uid", uid, "creationTimestamp", now, "labels",
                                 EVICTION_RECORD_LABEL, json_str_or_empty(kube_controller(pod), "uid"),
                                 "ownerReferences", kube_controller_ref("v1", "Node", node));
    return json_pack("{ss ss so so si}", "kind", "ControllerRevision", "apiVersion", "apps/v1", "metadata",
                     metadata, "data", data, "revision", 0);
}

/* Adds the write of a record to a transaction; content NULL: its removal. */
static int record_write(struct api_call *call, const struct record *record, json_t *content, struct tx *tx)
{
    const struct schema_kind *pods = call->kind;
    const struct state_object pod_state = call->live_state;
    json_t *pod = call->live;
    call->kind = record_kind();
    call->live_state = record->state;
    call->live = record->stored;
    call->has_live = call->live != NULL;
    int rc =
        commit_add(call, &(struct call_write){.verb = tx->verb, .remove = !content, .object = content}, tx);
    call->kind = pods;
    call->live_state = pod_state;
    call->live = pod;
    call->has_live = pod != NULL;
    return rc;
}

/* As in a token of an agent's pod, so that replay drops the write if the agent was removed. NULL: no agent.
 */
static json_t *agent_claims(const struct api_user *user)
{
    if (!agent_name(user))
        return NULL;
    return json_pack("{sb s{ss ss}}", "agent", true, "node", "name", agent_name(user), "uid",
                     agent_uid(user));
}

/* Commits a write of the pod, after which its record has this content, or is gone. */
static int commit(struct api_call *call, const struct call_write *change, const struct record *record,
                  json_t *content)
{
    json_auto_t *claims = agent_claims(&call->request->user);
    struct api_user user = writer;
    struct call_write write = *change;
    user.token = claims;
    write.subresource = "";
    write.status = 200;
    write.user = &user;
    call->name = mem_strdup(call->request->name);
    call->creating = !call->has_live;
    struct tx *tx = commit_begin(call, &write);
    int rc = content || record->stored ? record_write(call, record, content, tx) : 0;
    if (!rc)
        rc = commit_add(call, &write, tx);
    if (!rc)
        return commit_end(call, tx);
    tx_free(tx);
    return rc;
}

static int answer_live(struct api_call *call)
{
    call_reply_object(call, 200, json_incref(call->live));
    return 0;
}

/* ---- evicting and removing ---- */

/* call->live as an evicted pod; NULL: it has ended, has no node, or somebody has deleted it. The grace period
 * is never 0, which would remove it. */
static json_t *evicted_version(const struct api_call *call)
{
    json_t *pod = NULL;
    if (pod_evicted_as_unreachable(call->live)) {
        pod = json_clone(call->live);
    } else if (kube_pod_active(call->live) && *json_str_or_empty(call->live, "spec", "nodeName")) {
        bool graceless = json_int_or(1, call->live, "spec", "terminationGracePeriodSeconds") == 0;
        const struct deletion_wish wish = {.grace_s = graceless ? 1 : -1, .policy = ""};
        deletion_decide(call->kind, call->live, &wish, call->now_us, &pod);
    }
    if (pod && strcmp(kube_condition_status(pod, EVICTION_CONDITION), "True") != 0)
        eviction_mark(pod, call->now_us);
    return pod;
}

static int evict(struct api_call *call)
{
    json_auto_t *pod = kube_deleting(call->live) ? NULL : evicted_version(call);
    if (!pod)
        return answer_live(call);
    return commit(call, &(struct call_write){.verb = "delete", .object = pod}, &(struct record){0}, NULL);
}

/* Such a pod has nothing to restore, and an owner whose template names the node creates one after another. */
static bool never_reached(const json_t *pod, const json_t *node)
{
    int64_t lost_us = kube_time(json_str(kube_condition(node, "Ready"), "lastTransitionTime"));
    return !json_at(pod, "status", "startTime") && !strcmp(kube_condition_status(node, "Ready"), "Unknown") &&
           lost_us && kube_created(pod) > lost_us;
}

static int remove_pod(struct api_call *call)
{
    static const struct deletion_wish at_once = {.grace_s = 0, .policy = ""};
    json_auto_t *evicted = evicted_version(call), *pod = NULL, *node = NULL;
    bool goes =
        deletion_decide(call->kind, evicted ?: call->live, &at_once, call->now_us, &pod) == DELETION_NOW;
    if (!goes && !kube_pod_terminal(pod))
        eviction_mark_removed(pod);
    if (!goes && json_equal(pod, call->live))
        return answer_live(call);
    struct record record;
    int rc = record_find(call, kube_uid(pod), &record);
    json_auto_t *stored = record.stored;
    if (!rc && evicted)
        rc = find_core(call, "nodes", json_str_or_empty(pod, "spec", "nodeName"), &node);
    if (rc)
        return rc;
    bool recorded = node && !never_reached(pod, node);
    json_auto_t *content = recorded ? stored ? json_clone(stored) : record_new(call, evicted, node) : NULL;
    struct call_write write = {
        .verb = "delete", .remove = goes, .object = goes ? NULL : pod, .reply = call_success(200)};
    return commit(call, &write, &record, content);
}

static int delete_with(struct api_call *call, int (*step)(struct api_call *call))
{
    struct delete_options options;
    int rc = delete_options_read(call, &options);
    json_auto_t *body = options.body;
    rc = rc ?: call_live(call);
    rc = rc ?: delete_check_preconditions(call, &options);
    rc = rc ?: admission_of_deletion(call, body);
    return rc ?: step(call);
}

/* ---- the node is back ---- */

static bool asks_for_own_pod(const struct api_call *call, const json_t *pod)
{
    const char *user = call->request->user.name;
    return !strncmp(user, NODE_USER, strlen(NODE_USER)) &&
           !strcmp(user + strlen(NODE_USER), json_str_or_empty(pod, "spec", "nodeName")) &&
           !strcmp(call->request->namespace, kube_namespace(pod));
}

static int refuse_stranger(struct api_call *call)
{
    return call_forbidden(call, call->request->name, "only the pod's node can revoke its eviction");
}

static int check_namespace(struct api_call *call, const json_t *pod)
{
    json_auto_t *namespace = NULL;
    int rc = find_core(call, "namespaces", kube_namespace(pod), &namespace);
    if (!rc && (!namespace || kube_deleting(namespace) || kube_created(namespace) > kube_created(pod)))
        return err_set(&call->err, ERR_GONE, "its namespace was deleted");
    return rc;
}

/* The request's name is the pod's UID. One that can never be restored is not found, or its node would let it
 * run on while it waits for a verdict on the volume of a new claim. */
static int answer_removed(struct api_call *call)
{
    struct record record;
    int rc = record_find(call, call->request->name, &record);
    json_auto_t *stored = record.stored;
    json_t *pod = json_object_get(stored, "data");
    if (rc || !asks_for_own_pod(call, pod))
        return rc ?: call_not_found(call, call->kind, call->request->name);
    rc = check_namespace(call, pod);
    if (rc)
        return rc == ERR_GONE ? call_not_found(call, call->kind, call->request->name) : rc;
    call_reply_object(call, 200, json_clone(pod));
    return 0;
}

static int reinstate(struct api_call *call, const json_t *from, const struct record *record)
{
    if (!asks_for_own_pod(call, from))
        return refuse_stranger(call);
    json_auto_t *pod = json_clone(from);
    json_object_del(json_object_get(pod, "metadata"), "resourceVersion");
    eviction_unmark(pod, call->now_us);
    return commit(call, &(struct call_write){.verb = "update", .object = pod}, record, NULL);
}

/* Whether a removed pod may have its name back, which call->live may have now. */
static int check_place(struct api_call *call, const json_t *pod)
{
    int rc = check_namespace(call, pod);
    if (rc)
        return rc;
    const char *owner = json_str(kube_controller(pod), "uid");
    if (call->live && !(owner && kube_controlled_by(call->live, owner)))
        return err_set(&call->err, ERR_GONE, "a pod of another owner has its name");
    return 0;
}

/* An agent could send any pod, so only the record counts. */
static int restore_for_agent(struct api_call *call, const struct record *record)
{
    const json_t *pod = json_object_get(record->stored, "data");
    if (!pod || strcmp(kube_name(pod), call->request->name) != 0)
        return err_set(&call->err, ERR_GONE, "the cluster has no record of it");
    return check_place(call, pod) ?: reinstate(call, pod, record);
}

static int revoke_or_restore(struct api_call *call, bool may_restore)
{
    const struct api_request *request = call->request;
    const json_t *sent = request->body_value;
    struct record record = {0};
    int rc = find(call, call->kind, request->namespace, request->name, &call->live_state, &call->live);
    call->has_live = call->live != NULL;
    rc = rc ?: record_find(call, kube_uid(sent), &record);
    json_auto_t *stored = record.stored;
    if (rc)
        return rc;
    bool exists = call->live && !strcmp(kube_uid(call->live), kube_uid(sent));
    if (exists && agent_name(&request->user) && !asks_for_own_pod(call, call->live))
        return refuse_stranger(call);
    if (exists)
        return pod_evicted_as_unreachable(call->live) ? reinstate(call, call->live, &record)
                                                      : answer_live(call);
    if (!may_restore)
        return call_not_found(call, call->kind, request->name);
    if (agent_name(&request->user))
        return restore_for_agent(call, &record);
    /* One that has succeeded on its own side was counted there: the record's finalizer would count it again.
     */
    bool succeeded = !strcmp(json_str_or_empty(sent, "status", "phase"), "Succeeded");
    const json_t *pod = stored && !succeeded ? json_object_get(stored, "data") : sent;
    return check_place(call, pod) ?: reinstate(call, pod, &record);
}

bool unreachable_is_request(const struct api_call *call)
{
    const struct api_request *request = call->request;
    return request->in_process && is_own_manager(call->manager) && ends_on_a_node(call) &&
           !(request->verb == API_DELETE && agent_name(&request->user));
}

int verbs_unreachable(struct api_call *call)
{
    switch (call->request->verb) {
    case API_DELETE:
        return delete_with(call, !strcmp(call->manager, EVICTION_MANAGER_REMOVE) ? remove_pod : evict);
    case API_GET:
        return answer_removed(call);
    case API_UPDATE:
        return revoke_or_restore(call, !strcmp(call->manager, EVICTION_MANAGER_RESTORE));
    default:
        return err_set(&call->err, ERR_BAD_REQUEST, "the field manager %s is reserved", call->manager);
    }
}

/* ---- what others write ---- */

void unreachable_confirm(const struct api_call *call, enum deletion *outcome, json_t *object)
{
    if (*outcome == DELETION_NOW || !ends_on_a_node(call))
        return;
    /* The second: a marker that was written before the deletion counts for nothing. */
    if (!pod_evicted_as_unreachable(call->live) && !pod_evicted_as_unreachable(object))
        return;
    eviction_confirm(object, call->now_us);
    *outcome = DELETION_MARK;
}

int unreachable_guard_update(struct api_call *call, json_t *object)
{
    if (!ends_on_a_node(call) || pod_evicted_as_unreachable(object) == pod_evicted_as_unreachable(call->live))
        return 0;
    if (pod_evicted_as_unreachable(object) &&
        (!call->request->in_process || agent_name(&call->request->user)))
        return call_forbidden(call, call->request->name,
                              "a deleted pod cannot be marked as evicted from an unreachable node");
    json_object_set_new(object, "status", json_clone(json_object_get(object, "status")) ?: json_object());
    if (pod_evicted_as_unreachable(call->live))
        eviction_mark(object, call->now_us);
    else
        eviction_confirm(object, call->now_us);
    return 0;
}

bool unreachable_wrote(const struct tx *tx)
{
    if (strcmp(tx->user, writer.name) != 0)
        return false;
    json_auto_t *intent = json_loadb((const char *)tx->intent, tx->intent_len, JSON_ALLOW_NUL, NULL);
    return is_own_manager(json_str_or_empty(intent, "fieldManager"));
}
