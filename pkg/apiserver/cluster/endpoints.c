/* Reads and writes the endpoints of the kubernetes Service. See endpoints.h. */
#include "cluster/endpoints.h"

#include "base/ip.h"
#include "base/mem.h"
#include "base/ports.h"
#include "client/kube.h"
#include "codec/json.h"
#include "request/local.h"
#include "validator/registry.h"

#include <stdio.h>
#include <string.h>

#define NAMESPACE "default"
#define SERVICE "kubernetes"
#define TRIES 8

/* ---- who is where ---- */

struct nodes {
    struct registry_validator *members;
    size_t member_count;
    struct ledger_validator *validators;
    size_t validator_count;
    enum endpoints_rule rule;
    const char *own_ip;
    int own_port;
};

static void look_at_nodes(struct nodes *nodes, struct api_server *server)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    nodes->member_count = registry_load(&nodes->members, ops, snapshot);
    ops->snapshot_end(snapshot);
    nodes->validators = mem_alloc(REGISTRY_MAX * sizeof(*nodes->validators));
    size_t count = ledger_validators(server->ledger, nodes->validators, REGISTRY_MAX);
    nodes->validator_count = count < REGISTRY_MAX ? count : REGISTRY_MAX;
}

/* Where other nodes reach it is where its API is. */
static bool is_at(const struct registry_validator *node, const char *ip)
{
    mem_auto char *host = mem_printf(ip_family_of(ip) == IP_V6 ? "[%s]:" : "%s:", ip);
    for (size_t k = 0; k < node->address_count; k++)
        if (!strncmp(node->addresses[k], host, strlen(host)))
            return true;
    return false;
}

static const struct ledger_validator *validator_of(const struct nodes *nodes, const uint8_t *key)
{
    for (size_t i = 0; i < nodes->validator_count; i++)
        if (!memcmp(nodes->validators[i].key, key, TX_KEY_SIZE))
            return &nodes->validators[i];
    return NULL;
}

/* This node is asked about only at its own address with another port: what it had before, unless another node
 * has the same address. */
static bool stays(void *arg, const char *ip, int port)
{
    const struct nodes *nodes = arg;
    (void)port;
    if (nodes->rule == ENDPOINTS_ALL)
        return true;
    for (size_t i = 0; i < nodes->member_count; i++) {
        const struct registry_validator *node = &nodes->members[i];
        const struct ledger_validator *known = validator_of(nodes, node->key);
        if (is_at(node, ip) && !(known && known->self) &&
            (nodes->rule == ENDPOINTS_MEMBERS || (known && known->live)))
            return true;
    }
    return false;
}

/* ---- the two forms ---- */

struct form {
    const struct client_resource *resource;
    const char *labels, *fields;            /* which objects */
    json_t *(*read)(const json_t *objects); /* new: the lists in them */
    json_t *(*make)(const json_t *lists);   /* new: the objects that have these lists */
};

static json_t *new_list(const char *name, const json_t *ports)
{
    return json_pack("{s:s, s:I, s:[]}", "name", name, "port",
                     (json_int_t)json_int_or(0, json_array_get(ports, 0), "port"), "ips");
}

static void append_ip(json_t *list, const json_t *ip)
{
    if (json_is_string(ip))
        json_array_append(json_object_get(list, "ips"), (json_t *)ip);
}

static json_t *read_endpoints(const json_t *objects)
{
    json_t *lists = json_array();
    size_t i, k;
    const json_t *subset, *address;
    json_array_foreach(json_at(json_array_get(objects, 0), "subsets"), i, subset)
    {
        json_t *list = new_list("", json_at(subset, "ports"));
        json_array_foreach(json_at(subset, "addresses"), k, address) append_ip(list, json_at(address, "ip"));
        json_array_append_new(lists, list);
    }
    return lists;
}

static json_t *read_slices(const json_t *objects)
{
    json_t *lists = json_array();
    size_t i, k;
    const json_t *slice, *endpoint;
    json_array_foreach(objects, i, slice)
    {
        json_t *list = new_list(kube_name(slice), json_at(slice, "ports"));
        json_array_foreach(json_at(slice, "endpoints"), k, endpoint)
            append_ip(list, json_array_get(json_at(endpoint, "addresses"), 0));
        json_array_append_new(lists, list);
    }
    return lists;
}

static json_t *make_ports(const json_t *list)
{
    return json_pack("[{s:s, s:O, s:s}]", "name", "https", "port", json_object_get(list, "port"), "protocol",
                     "TCP");
}

static json_t *make_endpoints(const json_t *lists)
{
    json_t *subsets = json_array();
    size_t i, k;
    const json_t *list, *ip;
    json_array_foreach(lists, i, list)
    {
        json_t *addresses = json_array();
        json_array_foreach(json_at(list, "ips"), k, ip)
            json_array_append_new(addresses, json_pack("{s:O}", "ip", ip));
        json_array_append_new(subsets,
                              json_pack("{s:o, s:o}", "addresses", addresses, "ports", make_ports(list)));
    }
    return json_pack("[{s:{s:s, s:s, s:{s:s}}, s:o}]", "metadata", "name", SERVICE, "namespace", NAMESPACE,
                     "labels", "endpointslice.kubernetes.io/skip-mirror", "true", "subsets", subsets);
}

static json_t *make_slice(const json_t *list)
{
    enum ip_family family = ip_family_of(json_or_empty_(json_array_get(json_at(list, "ips"), 0)));
    json_t *endpoints = json_array();
    size_t i;
    const json_t *ip;
    json_array_foreach(json_at(list, "ips"), i, ip) json_array_append_new(
        endpoints, json_pack("{s:[O], s:{s:b}}", "addresses", ip, "conditions", "ready", 1));
    return json_pack("{s:{s:O, s:s, s:{s:s}}, s:s, s:o, s:o}", "metadata", "name",
                     json_object_get(list, "name"), "namespace", NAMESPACE, "labels",
                     "kubernetes.io/service-name", SERVICE, "addressType", ip_family_name(family),
                     "endpoints", endpoints, "ports", make_ports(list));
}

static json_t *make_slices(const json_t *lists)
{
    json_t *slices = json_array();
    size_t i;
    const json_t *list;
    json_array_foreach(lists, i, list) json_array_append_new(slices, make_slice(list));
    return slices;
}

static const struct form forms[] = {
    {&kube_endpoints, NULL, "metadata.name=" SERVICE, read_endpoints, make_endpoints},
    {&kube_endpointslices, "kubernetes.io/service-name=" SERVICE, NULL, read_slices, make_slices},
};

/* ---- reading and writing ---- */

/* Whether an object is one of those that nodes write, and not a user's. */
static bool is_ours(const json_t *object)
{
    char name[64];
    int port = 0;
    if (sscanf(kube_name(object), ENDPOINTS_SLICE, &port) != 1)
        return !strcmp(kube_name(object), SERVICE);
    snprintf(name, sizeof(name), ENDPOINTS_SLICE, port);
    return !strcmp(kube_name(object), name);
}

static int read_objects(json_t **out, const struct form *form, struct client *client, struct err *err)
{
    json_auto_t *all = NULL;
    size_t i;
    json_t *object;
    int rc = client_list(client, form->resource, NAMESPACE, form->labels, form->fields, &all, err);
    if (rc)
        return rc;
    *out = json_array();
    json_array_foreach(all, i, object)
    {
        if (is_ours(object))
            json_array_append(*out, object);
    }
    return 0;
}

static json_t *find_named(const json_t *objects, const json_t *wanted)
{
    size_t i;
    json_t *object;
    json_array_foreach(objects, i, object)
    {
        if (!strcmp(kube_name(object), kube_name(wanted)))
            return object;
    }
    return NULL;
}

/* Each is made on what was read: another node may write at the same time. */
struct writes {
    struct client_call *calls;
    size_t count;
    json_t *used; /* by the calls */
};

static void add_write(struct writes *writes, enum client_verb verb, const struct client_resource *resource,
                      const json_t *object, json_t *body)
{
    json_array_append_new(writes->used, body);
    json_array_append(writes->used, (json_t *)object); /* has the name */
    writes->calls = mem_reallocarray(writes->calls, writes->count + 1, sizeof(*writes->calls));
    writes->calls[writes->count++] =
        (struct client_call){.request = {.verb = verb,
                                         .resource = *resource,
                                         .namespace = NAMESPACE,
                                         .name = verb == CLIENT_CREATE ? NULL : kube_name(object),
                                         .body = body,
                                         .field_manager = "katena"},
                             .no_out = true};
}

static const char *version_of(const json_t *object)
{
    return json_str_or_empty(object, "metadata", "resourceVersion");
}

/* What makes the objects those that are wanted. */
static void compare(struct writes *writes, const struct form *form, const json_t *there, const json_t *wanted)
{
    size_t i;
    json_t *object;
    json_array_foreach(wanted, i, object)
    {
        json_t *before = find_named(there, object);
        json_auto_t *old = before ? json_pack("[O]", before) : json_array();
        json_auto_t *new = json_pack("[O]", object);
        json_auto_t *old_lists = form->read(old), *new_lists = form->read(new);
        if (before && json_equal(old_lists, new_lists))
            continue;
        if (before)
            json_set_str(json_object_get(object, "metadata"), "resourceVersion", version_of(before));
        add_write(writes, before ? CLIENT_UPDATE : CLIENT_CREATE, form->resource, object,
                  json_incref(object));
    }
    json_array_foreach(there, i, object)
    {
        if (!find_named(wanted, object))
            add_write(writes, CLIENT_DELETE, form->resource, object,
                      json_pack("{s:{s:s}}", "preconditions", "resourceVersion", version_of(object)));
    }
}

/* A node without an address of use to others adds nothing, and takes away only what is wrong: an empty list
 * would help nobody. */
static int plan_writes(struct writes *writes, const struct form *form, struct client *client,
                       struct nodes *nodes, struct err *err)
{
    const struct endpoints_view view = {nodes->own_ip, nodes->own_port, stays, nodes};
    json_auto_t *there = NULL;
    int rc = read_objects(&there, form, client, err);
    if (rc)
        return rc;
    json_auto_t *lists = form->read(there);
    json_auto_t *plan = endpoints_plan(lists, &view);
    json_auto_t *wanted = form->make(plan);
    if (json_array_size(plan))
        compare(writes, form, there, wanted);
    return 0;
}

/* Who lost a race against another node looks again. */
static int write_all(struct writes *writes, struct client *client, struct err *err)
{
    int rc = 0;
    client_do_all(client, writes->calls, writes->count);
    for (size_t i = 0; i < writes->count; i++) {
        const struct err *failure = &writes->calls[i].err;
        int code = failure->code;
        if (code && code != ERR_CONFLICT && code != ERR_EXISTS && code != ERR_NOT_FOUND)
            rc = err_set(err, code, "%s", failure->message);
    }
    return rc;
}

/* Returns the number of writes, or an error. */
static int refresh_once(struct client *client, struct nodes *nodes, struct err *err)
{
    struct writes writes = {.used = json_array()};
    int rc = 0;
    for (size_t i = 0; i < sizeof(forms) / sizeof(*forms) && !rc; i++)
        rc = plan_writes(&writes, &forms[i], client, nodes, err);
    if (!rc && writes.count)
        rc = write_all(&writes, client, err);
    free(writes.calls);
    json_decref(writes.used);
    return rc ? rc : (int)writes.count;
}

int endpoints_port(const struct api_server *server)
{
    return server->port > 0 ? server->port : PORT_API;
}

/* An address that others can reach: an endpoint may not be a loopback address. */
static const char *own_address(const struct api_server *server)
{
    const char *address = server->advertise_address;
    return address && !ip_is_loopback(address) ? address : "";
}

/* Until there is nothing left to write, or others write all the time. */
int endpoints_refresh(struct api_server *server, enum endpoints_rule rule, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    struct client *client = api_local_client(server, "system:apiserver", administrators, 1);
    int rc = 1;
    for (int tries = 0; tries < TRIES && rc > 0; tries++) {
        struct nodes nodes = {
            .rule = rule, .own_ip = own_address(server), .own_port = endpoints_port(server)};
        look_at_nodes(&nodes, server);
        rc = refresh_once(client, &nodes, err);
        free(nodes.members);
        free(nodes.validators);
    }
    api_local_client_free(client);
    return rc < 0 ? rc : 0;
}
