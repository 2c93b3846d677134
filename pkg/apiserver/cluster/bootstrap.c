/*
 * Creates the bootstrap objects of a cluster: its namespaces, the built-in roles (api/bootstrap, compiled
 * in), priority classes, StorageClasses, RuntimeClasses, Traefik's definitions, and the Services of the API
 * and of the cluster's DNS. Each start creates what is missing and changes nothing that exists, so an idle
 * restart writes nothing.
 *
 * The first start writes more than a hundred objects, several at once, so that they share blocks.
 */
#include "cluster/endpoints.h"
#include "context/call.h"

#include "admission/allocate.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/client.h"
#include "cluster/bootstrap.h"
#include "codec/yaml.h"
#include "context/profile.h"
#include "helpers/network.h"
#include "object/registry.h"
#include "object/storage.h"
#include "object/storage_trash.h"
#include "request/local.h"

#include <stdio.h>

extern const unsigned char bootstrap_rbac[];
extern const size_t bootstrap_rbac_len;
extern const unsigned char bootstrap_controllers[];
extern const size_t bootstrap_controllers_len;
extern const unsigned char bootstrap_flowcontrol[];
extern const size_t bootstrap_flowcontrol_len;
extern const unsigned char bootstrap_traefik[];
extern const size_t bootstrap_traefik_len;

#define RBAC_GROUP "rbac.authorization.k8s.io"

/* What is missing. */
struct batch {
    struct api_server *server;
    struct client_call *calls;
    size_t count;
    json_t *objects; /* of the calls */
};

/* metadata: what has its name and namespace. */
static bool is_named(const struct batch *batch, const char *group, const char *plural, const json_t *metadata)
{
    struct resource_key key = {group, plural, json_str_or_empty(metadata, "namespace"),
                               json_str_or_empty(metadata, "name")};
    const struct state_store_ops *ops = ledger_store_ops(batch->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(batch->server->ledger));
    struct state_object state;
    int rc = ops->get(snapshot, &key, &state, NULL);
    ops->snapshot_end(snapshot);
    return rc == 0;
}

static bool is_there(const struct batch *batch, const struct schema_kind *kind, const json_t *object)
{
    return is_named(batch, kind->group, kind->plural, json_object_get(object, "metadata"));
}

/* Adds the creation of object (taken) unless it is there. */
static void create_missing(struct batch *batch, const char *group, const char *plural, json_t *object)
{
    const struct schema_kind *kind = registry_by_resource(group, "v1", plural);
    json_array_append_new(batch->objects, object);
    if (!kind || is_there(batch, kind, object))
        return;
    batch->calls = mem_reallocarray(batch->calls, batch->count + 1, sizeof(*batch->calls));
    batch->calls[batch->count++] =
        (struct client_call){.request = {.verb = CLIENT_CREATE,
                                         .resource = {kind->group, kind->version, kind->plural},
                                         .namespace = json_str(object, "metadata", "namespace"),
                                         .body = object,
                                         .field_manager = "katena"},
                             .no_out = true};
}

/* Another node may have been faster; of a Service the refusal is then that its address is taken. */
static int write_missing(struct batch *batch, struct client *client, struct err *err)
{
    int rc = 0;
    client_do_all(client, batch->calls, batch->count);
    for (size_t i = 0; i < batch->count && !rc; i++) {
        const struct client_call *call = &batch->calls[i];
        const struct client_resource *r = &call->request.resource;
        if (call->err.code && call->err.code != ERR_EXISTS &&
            !is_there(batch, registry_by_resource(r->group, r->version, r->resource), call->request.body))
            rc = err_set(err, ERR_INTERNAL, "bootstrap of %s %s: %s", call->request.resource.resource,
                         json_str_or_empty(call->request.body, "metadata", "name"), call->err.message);
    }
    batch->count = 0;
    json_array_clear(batch->objects);
    return rc;
}

/* They are created once, so a cluster that an earlier release began keeps its volume trash off. */
static void create_namespaces(struct batch *batch)
{
    static const char *const names[] = {"default", "kube-system", "kube-public", "kube-node-lease"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        json_t *metadata = json_pack("{ss}", "name", names[i]);
        if (!strcmp(names[i], TRASH_RETENTION_NAMESPACE) && !api_profile()->standalone)
            json_set_str(json_object_ensure(metadata, "annotations"), TRASH_RETENTION,
                         TRASH_RETENTION_DEFAULT);
        create_missing(batch, "", "namespaces", json_pack("{so}", "metadata", metadata));
    }
}

/* The classes of what a cluster cannot do without. */
static void create_priority_classes(struct batch *batch)
{
    static const struct {
        const char *name, *description;
        int value;
    } classes[] = {
        {"system-node-critical", "For pods that their node needs, and that must not leave it.", 2000001000},
        {"system-cluster-critical", "For pods that the cluster needs, on whichever node.", 2000000000},
    };
    for (size_t i = 0; i < sizeof(classes) / sizeof(*classes); i++)
        create_missing(batch, "scheduling.k8s.io", "priorityclasses",
                       json_pack("{s:{s:s}, s:i, s:s}", "metadata", "name", classes[i].name, "value",
                                 classes[i].value, "description", classes[i].description));
}

json_t *bootstrap_storage_class(void)
{
    return json_pack("{s{ss s{ss ss}} ss ss ss sb}", "metadata", "name", STORAGE_LOCAL_CLASS, "annotations",
                     STORAGE_DEFAULT_CLASS, "true", "defaultVolumeType", "local", "provisioner",
                     STORAGE_LOCAL, "reclaimPolicy", "Delete", "volumeBindingMode", "WaitForFirstConsumer",
                     "allowVolumeExpansion", true);
}

/* What a user may delete is created once in the life of a cluster. A ClusterRole tells that it was, since
 * those are written later, and again where they are missing. */
static bool has_role(const struct batch *batch, const char *name)
{
    json_auto_t *metadata = json_pack("{ss}", "name", name);
    return is_named(batch, RBAC_GROUP, "clusterroles", metadata);
}

/* For claims that name none. */
static void create_storage_class(struct batch *batch)
{
    if (has_role(batch, "system:kube-local-volumes"))
        return;
    create_missing(batch, "storage.k8s.io", "storageclasses", bootstrap_storage_class());
}

static void create_kept_class(struct batch *batch)
{
    if (has_role(batch, "system:controller:volume-copies"))
        return;
    create_missing(batch, "storage.k8s.io", "storageclasses",
                   json_pack("{s{ss} ss ss ss sb}", "metadata", "name", STORAGE_KEPT_CLASS, "provisioner",
                             STORAGE_KEPT, "reclaimPolicy", "Delete", "volumeBindingMode",
                             "WaitForFirstConsumer", "allowVolumeExpansion", true));
}

static void create_mirrored_class(struct batch *batch)
{
    if (has_role(batch, "system:controller:volume-mirrors"))
        return;
    create_missing(batch, "storage.k8s.io", "storageclasses",
                   json_pack("{s{ss} ss ss ss sb}", "metadata", "name", STORAGE_MIRRORED_CLASS, "provisioner",
                             STORAGE_MIRRORED, "reclaimPolicy", "Delete", "volumeBindingMode",
                             "WaitForFirstConsumer", "allowVolumeExpansion", true));
}

/* As in k3s. Not in a cluster that exists already, where charts that look for these kinds would change. */
static void create_traefik_definitions(struct batch *batch)
{
    if (!api_profile()->has_ingress || has_role(batch, "cluster-admin"))
        return;
    json_auto_t *list = yaml_parse(bootstrap_traefik, bootstrap_traefik_len, &(struct err){0});
    json_t *definition;
    size_t i;
    json_array_foreach(json_at(list, "items"), i, definition) create_missing(
        batch, "apiextensions.k8s.io", "customresourcedefinitions", json_deep_copy(definition));
}

/* As in k3s, they exist whether or not any node has their runtime. A node starts without them if a policy
 * refuses them. */
static void create_runtime_classes(struct batch *batch, struct client *client)
{
    static const char *const names[] = {"crun",   "lunatic", "nvidia",   "nvidia-cdi", "nvidia-experimental",
                                        "slight", "spin",    "wasmedge", "wasmer",     "wasmtime",
                                        "wws"};
    struct err err;
    if (!api_profile()->has_runtime_classes)
        return;
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        create_missing(batch, "node.k8s.io", "runtimeclasses",
                       json_pack("{s{ss} ss}", "metadata", "name", names[i], "handler", names[i]));
    if (write_missing(batch, client, &err))
        log_warn("api", "cannot create the built-in RuntimeClasses: %s", err.message);
}

/* api/bootstrap/flowcontrol.json has their specs, by resource and name. */
static void create_flow_control(struct batch *batch)
{
    json_auto_t *data = json_parse(bootstrap_flowcontrol, bootstrap_flowcontrol_len, NULL);
    const char *resource, *name;
    json_t *specs, *spec;
    json_object_foreach(data, resource, specs)
    {
        json_object_foreach(specs, name, spec)
        {
            create_missing(batch, "flowcontrol.apiserver.k8s.io", resource,
                           json_pack("{s{ss} sO}", "metadata", "name", name, "spec", spec));
        }
    }
}

/* ---- RBAC ---- */

static json_t *rbac_object(const json_t *entry)
{
    json_t *labels = json_object_get(entry, "labels");
    labels = labels ? json_deep_copy(labels) : json_object();
    json_set_str(labels, "kubernetes.io/bootstrapping", "rbac-defaults");
    json_t *metadata =
        json_pack("{s:s, s:o, s:{s:s}}", "name", json_str_or_empty(entry, "name"), "labels", labels,
                  "annotations", "rbac.authorization.kubernetes.io/autoupdate", "true");
    const char *namespace = json_str(entry, "namespace");
    if (namespace)
        json_set_str(metadata, "namespace", namespace);
    return json_pack("{s:o}", "metadata", metadata);
}

static void create_roles(struct batch *batch, const json_t *list, const char *plural)
{
    size_t i;
    const json_t *entry;
    json_array_foreach(list, i, entry)
    {
        if (is_named(batch, RBAC_GROUP, plural, entry))
            continue;
        json_t *role = rbac_object(entry);
        json_object_set(role, "rules", json_object_get(entry, "rules"));
        json_t *aggregation = json_object_get(entry, "aggregationRule");
        if (aggregation)
            json_object_set(role, "aggregationRule", aggregation);
        create_missing(batch, RBAC_GROUP, plural, role);
    }
}

static json_t *make_subject(const json_t *entry)
{
    json_t *subject = json_copy((json_t *)entry);
    if (strcmp(json_str_or_empty(entry, "kind"), "ServiceAccount") != 0)
        json_set_str(subject, "apiGroup", RBAC_GROUP);
    return subject;
}

static void create_bindings(struct batch *batch, const json_t *list, const char *plural,
                            const char *role_kind)
{
    size_t i, k;
    const json_t *entry, *subject;
    json_array_foreach(list, i, entry)
    {
        if (is_named(batch, RBAC_GROUP, plural, entry))
            continue;
        json_t *binding = rbac_object(entry);
        json_object_set_new(binding, "roleRef",
                            json_pack("{s:s, s:s, s:s}", "apiGroup", RBAC_GROUP, "kind", role_kind, "name",
                                      json_str_or_empty(entry, "role")));
        json_t *subjects = json_array();
        json_array_foreach(json_object_get(entry, "subjects"), k, subject)
            json_array_append_new(subjects, make_subject(subject));
        json_object_set_new(binding, "subjects", subjects);
        create_missing(batch, RBAC_GROUP, plural, binding);
    }
}

/* Each has a role of its own, and may record events. */
static void add_controllers(json_t *data)
{
    const char *account;
    json_t *rules;
    json_auto_t *controllers = json_parse(bootstrap_controllers, bootstrap_controllers_len, NULL);
    json_object_foreach(controllers, account, rules)
    {
        mem_auto char *name = mem_printf("system:controller:%s", account);
        json_array_append_new(rules, json_pack("{s[ss] s[s] s[sss]}", "apiGroups", "", "events.k8s.io",
                                               "resources", "events", "verbs", "create", "patch", "update"));
        json_array_append_new(json_object_get(data, "clusterRoles"),
                              json_pack("{ss sO}", "name", name, "rules", rules));
        json_array_append_new(json_object_get(data, "clusterRoleBindings"),
                              json_pack("{ss ss s[{ss ss ss}]}", "name", name, "role", name, "subjects",
                                        "kind", "ServiceAccount", "namespace", "kube-system", "name",
                                        account));
    }
}

/* The chain checks each write against RBAC too, so allowing all takes a binding. */
static void add_allow_all(json_t *data)
{
    json_array_append_new(json_object_get(data, "clusterRoleBindings"),
                          json_pack("{ss ss s[{ss ss} {ss ss}]}", "name", PROFILE_ALLOW_BINDING, "role",
                                    "cluster-admin", "subjects", "kind", "Group", "name",
                                    "system:authenticated", "kind", "Group", "name",
                                    "system:unauthenticated"));
}

static int create_rbac(struct batch *batch, struct err *err)
{
    json_auto_t *data = json_parse(bootstrap_rbac, bootstrap_rbac_len, NULL);
    if (!data)
        return err_set(err, ERR_INTERNAL, "api/bootstrap/rbac.json is not valid JSON");
    add_controllers(data);
    if (api_profile()->allows_all)
        add_allow_all(data);
    create_roles(batch, json_object_get(data, "clusterRoles"), "clusterroles");
    create_roles(batch, json_object_get(data, "roles"), "roles");
    create_bindings(batch, json_object_get(data, "clusterRoleBindings"), "clusterrolebindings",
                    "ClusterRole");
    create_bindings(batch, json_object_get(data, "roleBindings"), "rolebindings", "Role");
    return 0;
}

/* ---- Services ---- */

/* It has no endpoints: each node answers for itself (dns/dns.h). Where another Service has the address, or a
 * DNS of somebody's own the name, it stays so. */
static void create_dns_service(struct batch *batch, struct client *client)
{
    struct err err;
    const char *address = batch->server->dns_address;
    if (!address)
        return;
    json_t *metadata = json_pack("{s:s, s:s, s:{s:s, s:s}}", "name", "kube-dns", "namespace", "kube-system",
                                 "labels", "k8s-app", "kube-dns", "kubernetes.io/cluster-service", "true");
    json_t *ports = json_pack("[{s:s, s:s, s:i}, {s:s, s:s, s:i}]", "name", "dns", "protocol", "UDP", "port",
                              53, "name", "dns-tcp", "protocol", "TCP", "port", 53);
    create_missing(batch, "", "services",
                   json_pack("{s:o, s:{s:s, s:s, s:o}}", "metadata", metadata, "spec", "type", "ClusterIP",
                             "clusterIP", address, "ports", ports));
    if (write_missing(batch, client, &err))
        log_info("api", "cannot create the Service of the cluster DNS: %s", err.message);
}

static void create_api_service(struct batch *batch)
{
    const struct ip *network = allocator_networks(batch->server->allocator)->items;
    const struct ip first = ip_part(network, ip_family_bits(network->family), 1);
    char ip[IP_TEXT_MAX];
    ip_print(ip, &first);
    const json_int_t port = endpoints_port(batch->server);
    json_t *metadata = json_pack("{s:s, s:s, s:{s:s, s:s}}", "name", "kubernetes", "namespace", "default",
                                 "labels", "component", "apiserver", "provider", "kubernetes");
    create_missing(batch, "", "services",
                   json_pack("{s:o, s:{s:s, s:s, s:[{s:s, s:s, s:i, s:I}], s:s}}", "metadata", metadata,
                             "spec", "type", "ClusterIP", "clusterIP", ip, "ports", "name", "https",
                             "protocol", "TCP", "port", 443, "targetPort", port, "sessionAffinity", "None"));
}

static void create_service_cidr(struct batch *batch)
{
    char cidrs[IP_PAIR_MAX];
    ip_pair_print_networks(cidrs, allocator_networks(batch->server->allocator));
    create_missing(
        batch, "networking.k8s.io", "servicecidrs",
        json_pack("{s{ss} s{so}}", "metadata", "name", "kubernetes", "spec", "cidrs", network_split(cidrs)));
}

/* They may be locked, and unlocking needs a node that runs. */
static int publish_endpoints(struct api_server *server, struct err *err)
{
    int rc = endpoints_refresh(server, ENDPOINTS_MEMBERS, err);
    if (rc != ERR_FORBIDDEN)
        return rc;
    log_warn("api", "cannot update the endpoints of the kubernetes Service: %s", err->message);
    err_clear(err);
    return 0;
}

int bootstrap_run(struct api_server *server, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    struct client *client = api_local_client(server, "system:apiserver", administrators, 1);
    struct batch batch = {.server = server, .objects = json_array()};
    create_namespaces(&batch);
    create_traefik_definitions(&batch);
    if (!api_profile()->standalone) {
        create_storage_class(&batch);
        create_kept_class(&batch);
        create_mirrored_class(&batch);
    }
    int rc = write_missing(&batch, client, err);
    if (!rc)
        rc = create_rbac(&batch, err);
    if (!rc) {
        create_priority_classes(&batch);
        create_flow_control(&batch);
        create_service_cidr(&batch);
        create_api_service(&batch);
        rc = write_missing(&batch, client, err);
    }
    if (!rc) {
        create_dns_service(&batch, client);
        create_runtime_classes(&batch, client);
    }
    free(batch.calls);
    json_decref(batch.objects);
    api_local_client_free(client);
    return rc ?: publish_endpoints(server, err);
}
