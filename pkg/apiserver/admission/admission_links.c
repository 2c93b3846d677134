/* See admission_links.h. */
#include "admission/admission_links.h"

#include "base/mem.h"
#include "client/kube.h"
#include "object/link_identity.h"
#include "context/feature_level.h"

static bool keeps_spec(const struct api_call *call, const json_t *object)
{
    return json_equal(json_at(object, "spec"), json_at(call->admission.old, "spec"));
}

static int refuse(struct api_call *call, const json_t *object, const char *field, const char *why)
{
    return call_invalid_field(call, admission_name(object), "FieldValueForbidden", field, "Forbidden: %s",
                              why);
}

static int check_level(struct api_call *call, const json_t *object)
{
    if (call_require_level(call, LINK_LEVEL))
        return 0;
    return call_invalid_field(call, admission_name(object), "FieldValueForbidden", "spec",
                              "Forbidden: cluster links require feature level %d, and " FEATURE_LEVEL_ADVICE,
                              LINK_LEVEL);
}

static int require(struct api_call *call, const json_t *object, const char *field, const char *verb,
                   struct resource_key on)
{
    struct err err;
    const struct rbac_attributes right = {.verb = verb,
                                          .group = on.group,
                                          .resource = on.resource,
                                          .subresource = "",
                                          .namespace = on.namespace,
                                          .name = on.name};
    if (!api_authorize(call->server, &call->request->user, &right, &err))
        return 0;
    return call_forbidden(call, admission_name(object), "%s: %s", field, err.message);
}

/* Only a ClusterRoleBinding grants it, because the owner of a namespace may have every right there. */
static int require_link(struct api_call *call, const json_t *object, const char *field, const char *link)
{
    return require(call, object, field, "use",
                   (struct resource_key){"katena.io", "clusterlinks", "", strcmp(link, "*") ? link : ""});
}

static bool has_key(const json_t *link, const uint8_t *key)
{
    struct link_identity identity;
    return link_identity_parse(&identity, json_str_or_empty(link, "spec", "identity")) &&
           !memcmp(identity.key, key, LINK_KEY_SIZE);
}

int admission_cluster_link(struct api_call *call, json_t *link)
{
    json_auto_t *others = NULL;
    struct link_identity identity;
    struct link_keys own;
    if (keeps_spec(call, link) ||
        !link_identity_parse(&identity, json_str_or_empty(link, "spec", "identity")))
        return 0;
    link_keys_derive(&own, pki_seal_key(call->server->pki));
    explicit_bzero(own.secret_key, sizeof(own.secret_key));
    if (has_key(link, own.public_key))
        return refuse(call, link, "spec.identity",
                      "this is the identity of this cluster, or of a copy of it");
    int rc = check_level(call, link) ?: call_find_all(call, call->kind, &others);
    for (size_t i = 0; !rc && i < json_array_size(others); i++) {
        const json_t *other = json_array_get(others, i);
        if (!strcmp(kube_name(other), kube_name(link)) || !has_key(other, identity.key))
            continue;
        mem_auto char *why = mem_printf("the ClusterLink %s already links to this cluster", kube_name(other));
        rc = refuse(call, link, "spec.identity", why);
    }
    return rc;
}

static int check_rule(struct api_call *call, const json_t *export, size_t index)
{
    const json_t *rule = json_array_get(json_at(export, "spec", "resources"), index),
                 *names = json_at(rule, "names");
    const struct schema_kind *kind = kind_set_by_resource(call->kinds, json_str_or_empty(rule, "group"), NULL,
                                                          json_str_or_empty(rule, "resource"));
    mem_auto char *field = mem_printf("spec.resources[%zu]", index);
    if (!kind || kind->virtual_ || kind->stored)
        return refuse(call, export, field, "this cluster stores no such resource in this group");
    struct resource_key key = {kind->group, kind->plural, kind->namespaced ? call->request->namespace : "",
                               ""};
    int rc = json_array_size(names) ? 0 : require(call, export, field, "list", key);
    for (size_t i = 0; !rc && i < json_array_size(names); i++) {
        key.name = json_or_empty_(json_array_get(names, i));
        rc = require(call, export, field, "get", key);
    }
    return rc;
}

int admission_link_export(struct api_call *call, json_t *export)
{
    const json_t *links = json_at(export, "spec", "links");
    if (keeps_spec(call, export))
        return 0;
    int rc = check_level(call, export);
    for (size_t i = 0; !rc && i < json_array_size(links); i++)
        rc = require_link(call, export, "spec.links", json_or_empty_(json_array_get(links, i)));
    for (size_t i = 0; !rc && i < json_array_size(json_at(export, "spec", "resources")); i++)
        rc = check_rule(call, export, i);
    return rc;
}

int admission_link_subscription(struct api_call *call, json_t *subscription)
{
    const struct resource_key account = {"", "serviceaccounts", call->request->namespace,
                                         json_str_or_empty(subscription, "spec", "serviceAccountName")};
    if (keeps_spec(call, subscription))
        return 0;
    int rc =
        check_level(call, subscription)
            ?: require_link(call, subscription, "spec.link", json_str_or_empty(subscription, "spec", "link"));
    return rc ?: require(call, subscription, "spec.serviceAccountName", "impersonate", account);
}
