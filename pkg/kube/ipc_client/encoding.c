/* See ipc_client_internal.h. Both processes run one binary, so enumerations travel as numbers. */
#include "ipc_client/ipc_client_internal.h"

#include "codec/json.h"

#include <assert.h>

/* Names come from users' objects and files, and are for the API to judge. */
static json_t *text(const char *value)
{
    return value ? json_string_nocheck(value) : NULL;
}

json_t *ipc_client__encode_resource(const struct client_resource *r)
{
    return json_pack("{ss ss ss}", "group", r->group, "version", r->version, "resource", r->resource);
}

struct client_resource ipc_client__decode_resource(const json_t *v)
{
    return (struct client_resource){json_str(v, "group"), json_str(v, "version"), json_str(v, "resource")};
}

json_t *ipc_client__encode_request(const struct client_request *r)
{
    assert(!r->pick);
    return json_pack("{si so so* so* so* sO* si so* sb sb so* so* so* si si}", "verb", r->verb, "resource",
                     ipc_client__encode_resource(&r->resource), "subresource", text(r->subresource),
                     "namespace", text(r->namespace), "name", text(r->name), "body", r->body, "patch",
                     r->patch, "fieldManager", text(r->field_manager), "force", r->force, "dryRun",
                     r->dry_run, "labelSelector", text(r->label_selector), "fieldSelector",
                     text(r->field_selector), "owner", text(r->owner_uid), "extent", r->extent, "inSwitch",
                     r->in_switch);
}

struct client_request ipc_client__decode_request(const json_t *v)
{
    return (struct client_request){.verb = json_int_or(0, v, "verb"),
                                   .resource = ipc_client__decode_resource(json_at(v, "resource")),
                                   .subresource = json_str(v, "subresource"),
                                   .namespace = json_str(v, "namespace"),
                                   .name = json_str(v, "name"),
                                   .body = json_at(v, "body"),
                                   .patch = json_int_or(0, v, "patch"),
                                   .field_manager = json_str(v, "fieldManager"),
                                   .force = json_bool_at(v, "force"),
                                   .dry_run = json_bool_at(v, "dryRun"),
                                   .label_selector = json_str(v, "labelSelector"),
                                   .field_selector = json_str(v, "fieldSelector"),
                                   .owner_uid = json_str(v, "owner"),
                                   .extent = json_int_or(0, v, "extent"),
                                   .in_switch = json_int_or(0, v, "inSwitch")};
}

json_t *ipc_client__encode_view(const struct partition_view *v)
{
    return json_pack("{si si si sb sb sb sI sI}", "policy", v->policy, "members", (int)v->members,
                     "reachable", (int)v->reachable, "quorum", v->quorum, "majority", v->majority,
                     "byWitness", v->by_witness, "minoritySinceUs", (json_int_t)v->minority_since_us,
                     "heardUs", (json_int_t)v->heard_us);
}

struct partition_view ipc_client__decode_view(const json_t *v)
{
    return (struct partition_view){.policy = json_int_or(0, v, "policy"),
                                   .members = (uint32_t)json_int_or(0, v, "members"),
                                   .reachable = (uint32_t)json_int_or(0, v, "reachable"),
                                   .quorum = json_bool_at(v, "quorum"),
                                   .majority = json_bool_at(v, "majority"),
                                   .by_witness = json_bool_at(v, "byWitness"),
                                   .minority_since_us = json_int_or(0, v, "minoritySinceUs"),
                                   .heard_us = json_int_or(0, v, "heardUs")};
}
