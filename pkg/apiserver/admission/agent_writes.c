/* The admission steps of agent_scope.h. They read what agent_write_plan.h and agent_value_plan.h need to
 * decide. */
#include "admission/agent_scope.h"

#include "admission/admission.h"
#include "admission/agent_relations.h"
#include "admission/agent_value_plan.h"
#include "admission/agent_write_plan.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "context/pod_range_settings.h"
#include "helpers/cluster_addresses.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "object/registry.h"
#include "object/storage.h"
#include "replication/kept_rights_plan.h"
#include "replication/retained_plan.h"
#include "validator/program.h"
#include "validator/registry.h"
#include "volume/local/local_volume_plan.h"
#include "mirror/mirror_record.h"

/* NULL: the writer is not an agent. */
static const char *writer(const struct api_call *call)
{
    return agent_name(&call->request->user);
}

static int refuse(struct api_call *call, const json_t *object, const char *what)
{
    return call_forbidden(call, admission_name(object), "agent \"%s\" is not allowed to %s", writer(call),
                          what);
}

/* The caller's; NULL: there is none. */
static json_t *find(struct api_call *call, const char *resource, const char *namespace, const char *name)
{
    struct state_object state;
    return !*name || call_find(call, registry_by_resource("", "v1", resource), namespace, name, &state)
               ? NULL
               : object_parse(call->server, &state, NULL);
}

static json_t *claim_of(struct api_call *call, const json_t *volume)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    return find(call, "persistentvolumeclaims", json_str_or_empty(ref, "namespace"),
                json_str_or_empty(ref, "name"));
}

int admission_agent_size(struct api_call *call, json_t *object)
{
    struct err why;
    if (!writer(call))
        return 0;
    return agent_check_size(call->kind->plural, object, call->live, &why) ? refuse(call, object, why.message)
                                                                          : 0;
}

int admission_agent_finalizers(struct api_call *call, json_t *object)
{
    struct err why;
    if (!writer(call))
        return 0;
    return agent_check_finalizers(object, call->live, false, &why) ? refuse(call, object, why.message) : 0;
}

int admission_agent_event(struct api_call *call, json_t *event)
{
    struct err why;
    if (!writer(call))
        return 0;
    agent_clamp_event_times(event, call->now_us);
    return agent_check_event(event, writer(call), &why) ? refuse(call, event, why.message) : 0;
}

static void add_host(json_t *nodes, const char *name, const char *address)
{
    json_array_append_new(nodes, json_pack("{s{ss} s{s[{ss}]}}", "metadata", "name", name, "status",
                                           "addresses", "address", address));
}

/* A server that runs no pods has no Node, but is a member and an endpoint of the API. */
static void add_servers(struct api_call *call, json_t *nodes)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    buf_auto struct buf prefix = BUF_INIT;
    const json_t *item, *subset;
    size_t i, k;
    key_encode(&prefix, &(struct resource_key){REGISTRY_GROUP, REGISTRY_VALIDATORS, "", ""});
    struct state_iter *iter = ops->iter_begin(call_snapshot(call), prefix.data, prefix.len, NULL, 0);
    for (struct state_object state; ops->iter_next(iter, &state);) {
        json_auto_t *member = json_parse_stored(state.content, state.content_len, NULL);
        json_array_foreach(json_at(member, "addresses"), i, item)
        {
            const char *text = json_or_empty_(item);
            mem_auto char *host = *text == '[' ? mem_strndup(text + 1, strcspn(text + 1, "]"))
                                               : mem_strndup(text, strcspn(text, ":"));
            add_host(nodes, state.key.name, host);
        }
    }
    ops->iter_end(iter);
    json_auto_t *api = find(call, "endpoints", "default", "kubernetes");
    json_array_foreach(json_at(api, "subsets"), k, subset)
    {
        json_array_foreach(json_at(subset, "addresses"), i, item)
            add_host(nodes, json_str_or_empty(item, "ip"), json_str_or_empty(item, "ip"));
    }
}

static json_t *pod_networks(struct api_server *server)
{
    mem_auto char *ranges = pod_ranges_load(server->ledger, server->cluster_cidr);
    json_t *networks = json_array();
    for (char *rest = ranges; rest;)
        json_array_append_new(networks, json_string(strsep(&rest, ", ")));
    return networks;
}

static int check_addresses(struct api_call *call, const json_t *node)
{
    json_auto_t *nodes = NULL, *service_cidrs = NULL, *ranges = pod_networks(call->server);
    struct err why;
    int rc = call_find_all(call, call->kind, &nodes)
                 ?: call_find_all(call, registry_by_resource("networking.k8s.io", "v1", "servicecidrs"),
                                  &service_cidrs);
    if (rc)
        return rc;
    for (size_t i = 0; i < json_array_size(service_cidrs); i++)
        json_array_extend(ranges, json_at(json_array_get(service_cidrs, i), "spec", "cidrs"));
    add_servers(call, nodes);
    json_auto_t *floating = find(call, "configmaps", CLUSTER_ADDRESSES_NAMESPACE, CLUSTER_ADDRESSES_NAME);
    const struct agent_addresses taken = {nodes, ranges, floating};
    return agent_check_addresses(node, call->live, &taken, &why) ? refuse(call, node, why.message) : 0;
}

static int check_key(struct api_call *call, const json_t *node)
{
    json_auto_t *nodes = NULL;
    struct err why;
    if (!strcmp(kube_annotation(node, NETWORK_LINK) ?: "", kube_annotation(call->live, NETWORK_LINK) ?: ""))
        return 0;
    return call_find_all(call, call->kind, &nodes)
               ?: (agent_check_node_key(node, nodes, &why) ? refuse(call, node, why.message) : 0);
}

int admission_agent_node(struct api_call *call, json_t *node)
{
    struct err why;
    if (!writer(call))
        return 0;
    if (agent_check_node(node, call->live, &why) || agent_check_node_annotations(node, call->live, &why))
        return refuse(call, node, why.message);
    bool has_same_addresses =
        kube_equal(json_at(node, "status", "addresses"), json_at(call->live, "status", "addresses"));
    return check_key(call, node) ?: (has_same_addresses ? 0 : check_addresses(call, node));
}

int admission_agent_pod(struct api_call *call, json_t *pod)
{
    struct err why;
    if (!writer(call))
        return 0;
    json_auto_t *node = find(call, "nodes", "", writer(call));
    if (!node)
        return agent_refuse_removed(&call->request->user, &call->err);
    return agent_check_pod(pod, call->live, node, &why) ? refuse(call, pod, why.message) : 0;
}

static int check_update(struct api_call *call, const json_t *volume, const json_t *claim, struct err *why)
{
    json_auto_t *old = json_deep_copy(call->live);
    if (agent_owns_volume(old, writer(call)))
        kept_begin_retention(old, volume, claim);
    if (storage_is_mirrored(old))
        return mirror_check_update(volume, old, writer(call), why);
    if (agent_owns_volume(old, writer(call)))
        kept_end_conversion(old, volume);
    if (!kept_is_managed(old))
        return agent_check_volume(volume, old, why);
    json_auto_t *node = find(call, "nodes", "", writer(call));
    const struct agent_view view = {call->server, call_snapshot(call), node};
    bool may_take = node && agent_may_take_volume(&view, call->live);
    /* Each node that could take a volume over reports whether it has the disk space. */
    bool is_candidate = storage_is_kept(old) && node_is_allowed(node, AGENT_ALLOW_REPLICAS);
    if (!kept_involves(old, writer(call)) && !may_take && !is_candidate)
        return err_set(why, ERR_FORBIDDEN, "modify volumes of other nodes");
    return kept_check_update(volume, old, writer(call), may_take, why);
}

/* Unless the replicated volume bears out that the agent may have had it, and of that size, the tenant gets no
 * claim for it. */
static void verify_origin(struct api_call *call, json_t *retained)
{
    json_auto_t *origin = find(call, "persistentvolumes", "", kube_label(retained, STORAGE_RETAINED));
    json_auto_t *node = find(call, "nodes", "", writer(call)), *record = retained_record(retained);
    static const char *const identity[] = {"namespace", "name", "uid"};
    bool verified = kept_is_managed(origin) &&
                    storage_size(json_at(retained, "spec", "capacity")) <=
                        storage_size(json_at(origin, "spec", "capacity")) &&
                    (kept_involves(origin, writer(call)) || node_is_allowed(node, AGENT_ALLOW_REPLICAS));
    for (size_t i = 0; i < sizeof(identity) / sizeof(*identity); i++)
        verified &= json_equal(json_at(origin, "spec", "claimRef", identity[i]),
                               json_at(retained, "spec", "claimRef", identity[i]));
    if (verified)
        return;
    json_set_str(record, "namespaceUID", "");
    retained_set_record(retained, record);
}

static int check_creation(struct api_call *call, const json_t *volume, const json_t *claim, struct err *why)
{
    if (retained_is(volume))
        return agent_check_retained_volume(volume, claim, writer(call), why);
    json_auto_t *class =
        agent_read(&(struct agent_view){call->server, call_snapshot(call), NULL},
                   (struct resource_key){"storage.k8s.io", "storageclasses", "", storage_class(claim)});
    return agent_check_new_volume(volume, claim, writer(call), why)
               ?: agent_check_provisioned(volume, claim, class, why);
}

/* Only the first report of a replica reads all volumes. */
static int check_mirror_identity(struct api_call *call, const json_t *volume)
{
    json_auto_t *volumes = NULL, *nodes = NULL;
    struct err why;
    if (!storage_is_mirrored(call->live) || !agent_changes_mirror_identity(volume, call->live, writer(call)))
        return 0;
    int rc = call_find_all(call, call->kind, &volumes)
                 ?: call_find_all(call, registry_by_resource("", "v1", "nodes"), &nodes);
    if (!rc && agent_check_mirror_identity(volume, call->live, writer(call), volumes, nodes, &why))
        return refuse(call, volume, why.message);
    return rc;
}

int admission_agent_volume(struct api_call *call, json_t *volume)
{
    struct err why;
    if (!writer(call))
        return 0;
    if (call->live && !agent_owns_volume(call->live, writer(call)) &&
        !(volume && (kept_is_managed(call->live) || mirror_involves(call->live, writer(call)))))
        return refuse(call, call->live, "write volumes of other nodes");
    json_auto_t *claim = claim_of(call, call->live ?: volume);
    if (!volume)
        return agent_check_volume_deletion(call->live, claim, &why) ? refuse(call, call->live, why.message)
                                                                    : 0;
    if (agent_check_finalizers(volume, call->live, true, &why) ||
        (call->live ? check_update(call, volume, claim, &why) : check_creation(call, volume, claim, &why)) ||
        agent_check_volume_values(volume, call->live, claim, &why))
        return refuse(call, volume, why.message);
    if (!call->live && retained_is(volume))
        verify_origin(call, volume);
    return check_mirror_identity(call, volume);
}

int admission_agent_claim_status(struct api_call *call, json_t *claim)
{
    struct err why;
    if (!writer(call))
        return 0;
    json_auto_t *volume =
        agent_volume_of(&(struct agent_view){call->server, call_snapshot(call), NULL}, call->live);
    return agent_check_claim_status(claim, call->live, volume, &why) ? refuse(call, claim, why.message) : 0;
}

/* Whoever restores the snapshot fetches from the node and the volume that it names. */
int admission_agent_snapshot_status(struct api_call *call, json_t *snapshot)
{
    const json_t *status = json_at(snapshot, "status");
    struct err why;
    if (!writer(call))
        return 0;
    json_auto_t *claim = find(call, "persistentvolumeclaims", call->request->namespace,
                              json_str_or_empty(call->live, "spec", "claim"));
    const char *volume =
        json_str(call->live, "status", "volume") ?: json_str_or_empty(claim, "spec", "volumeName");
    bool made = json_at(status, "node") || json_at(status, "volume") || json_at(status, "copy");
    if (made && (strcmp(json_str_or_empty(status, "node"), writer(call)) != 0 ||
                 strcmp(json_str_or_empty(status, "volume"), volume) != 0))
        return refuse(call, snapshot, "name another node or volume in a snapshot");
    json_auto_t *source = find(call, "persistentvolumes", "", volume);
    if (agent_check_snapshot_status(snapshot, call->live, source, &why))
        return refuse(call, snapshot, why.message);
    return admission_agent_finalizers(call, snapshot);
}

int admission_agent_registration(struct api_call *call, json_t *node)
{
    const char *key = agent_registration_change(node, call->live, false);
    if (key && (ledger_level(call->server->ledger) < PROGRAM_LEVEL_AGENTS ||
                agent_name_is_member(call->server, call_snapshot(call), kube_name(node))))
        key = agent_registration_change(node, call->live, true); /* it cannot be an agent */
    if (!key || (call->request->in_process && !strcmp(call->request->user.name, AGENT_REGISTRAR)))
        return 0;
    return call_forbidden(
        call, admission_name(node),
        "metadata.annotations[%s]: only servers set this, when an agent joins or connects. To "
        "remove an agent, run `katena node remove`",
        key);
}

int admission_agent_snapshot(struct api_call *call, json_t *snapshot)
{
    json_auto_t *claim = find(call, "persistentvolumeclaims", call->request->namespace,
                              json_str_or_empty(snapshot, "spec", "claim"));
    json_auto_t *volume = find(call, "persistentvolumes", "", json_str_or_empty(claim, "spec", "volumeName"));
    const char *name = volume ? local_volume_node(volume) : kube_annotation(claim, STORAGE_SELECTED_NODE);
    json_auto_t *node = find(call, "nodes", "", name ?: "");
    if (!node_is_agent(node) || needs_copies_met(node))
        return 0;
    return call_forbidden(call, admission_name(snapshot),
                          "spec.claim: its volume is on the agent %s, which needs release 0.11.0 and feature "
                          "level 8 for snapshots",
                          kube_name(node));
}
