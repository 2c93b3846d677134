/* See discovery.h. */
#include "http/resource/discovery.h"

#include "base/mem.h"
#include "codec/json.h"

#include <ctype.h>
#include <gnutls/crypto.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct documents {
    struct discovery_document of[2][2]; /* core or not; v2 or v2beta1 */
};

/* ---- versions of a group ---- */

static int compare_versions(const void *a, const void *b)
{
    return schema_version_order(*(const char *const *)a, *(const char *const *)b);
}

/* The preferred one first. The caller frees the array. */
static const char **versions_of(const struct kind_set *kinds, const char *group, size_t *count)
{
    const char **out = mem_calloc(kind_set_count(kinds), sizeof(*out));
    size_t n = 0;
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        if (strcmp(kind->group, group) == 0 && (!n || strcmp(out[n - 1], kind->version) != 0))
            out[n++] = kind->version;
    }
    qsort(out, n, sizeof(*out), compare_versions);
    *count = n;
    return out;
}

/* All groups as the members of an object; "" is the core group. Clients take a name that several groups have
 * for that of the first, so Kubernetes' groups come before those of custom resources. katena's own comes
 * last: `accounts` has to mean a user's kind here if it does so on Kubernetes. */
static json_t *groups_of(const struct kind_set *kinds)
{
    const struct kind_set *sets[] = {kind_set_built_in(), kinds};
    json_t *groups = json_object();
    for (size_t s = 0; s < 2; s++)
        for (size_t i = 0; i < kind_set_count(sets[s]); i++)
            json_object_set_new(groups, kind_set_at(sets[s], i)->group, json_true());
    json_object_del(groups, "katena.io");
    json_object_set_new(groups, "katena.io", json_true());
    return groups;
}

static json_t *strings_of(const char *const *list)
{
    json_t *out = json_array();
    for (; list && *list; list++)
        json_array_append_new(out, json_string(*list));
    return out;
}

static void set_strings(json_t *object, const char *name, const char *const *list)
{
    if (list && *list)
        json_object_set_new(object, name, strings_of(list));
}

/* ---- aggregated ---- */

static json_t *response_kind(const char *group, const char *version, const char *kind)
{
    json_t *out = json_object();
    json_set_str(out, "group", group);
    json_set_str(out, "version", version);
    json_set_str(out, "kind", kind);
    return out;
}

static json_t *aggregated_subresources(const struct schema_kind *kind)
{
    json_t *out = json_array();
    for (size_t i = 0; i < kind->subresource_count; i++) {
        const struct schema_subresource *sub = &kind->subresources[i];
        json_t *item = json_object();
        json_set_str(item, "subresource", sub->name);
        json_object_set_new(item, "responseKind",
                            response_kind(sub->group ? sub->group : kind->group,
                                          sub->version ? sub->version : kind->version,
                                          sub->kind ? sub->kind : kind->kind));
        json_object_set_new(item, "verbs", strings_of(sub->verbs));
        json_array_append_new(out, item);
    }
    return out;
}

static json_t *aggregated_resource(const struct schema_kind *kind)
{
    json_t *item = json_object();
    json_set_str(item, "resource", kind->plural);
    json_object_set_new(item, "responseKind", response_kind(kind->group, kind->version, kind->kind));
    json_set_str(item, "scope", kind->namespaced ? "Namespaced" : "Cluster");
    json_set_str(item, "singularResource", kind->singular);
    json_object_set_new(item, "verbs", strings_of(kind->verbs));
    set_strings(item, "shortNames", kind->short_names);
    set_strings(item, "categories", kind->categories);
    if (kind->subresource_count)
        json_object_set_new(item, "subresources", aggregated_subresources(kind));
    return item;
}

static json_t *aggregated_group(const struct kind_set *kinds, const char *group)
{
    size_t n;
    mem_auto const char **versions = versions_of(kinds, group, &n);
    json_t *metadata = json_object();
    if (*group)
        json_set_str(metadata, "name", group);
    json_object_set_new(metadata, "creationTimestamp", json_null());
    json_t *list = json_array();
    for (size_t v = 0; v < n; v++) {
        json_t *resources = json_array();
        for (size_t i = 0; i < kind_set_count(kinds); i++) {
            const struct schema_kind *kind = kind_set_at(kinds, i);
            if (strcmp(kind->group, group) == 0 && strcmp(kind->version, versions[v]) == 0)
                json_array_append_new(resources, aggregated_resource(kind));
        }
        json_t *version = json_object();
        json_set_str(version, "version", versions[v]);
        json_object_set_new(version, "resources", resources);
        json_set_str(version, "freshness", "Current");
        json_array_append_new(list, version);
    }
    json_t *out = json_object();
    json_object_set_new(out, "metadata", metadata);
    json_object_set_new(out, "versions", list);
    return out;
}

static void make_aggregated(const struct kind_set *kinds, struct discovery_document *document, bool core,
                            const char *api_version)
{
    json_t *items = json_array();
    json_auto_t *names = groups_of(kinds);
    const char *group;
    json_t *unused;
    json_object_foreach(names, group, unused)
    {
        if (core == !*group)
            json_array_append_new(items, aggregated_group(kinds, group));
    }
    json_auto_t *list = json_object();
    json_set_str(list, "kind", "APIGroupDiscoveryList");
    json_set_str(list, "apiVersion", api_version);
    json_object_set_new(list, "metadata", json_object());
    json_object_set_new(list, "items", items);
    json_dump_buf(&document->text, list);
    unsigned char digest[32] = {0};
    gnutls_hash_fast(GNUTLS_DIG_SHA256, document->text.data, document->text.len, digest);
    document->etag[0] = '"';
    for (size_t i = 0; i < sizeof(digest); i++)
        snprintf(document->etag + 1 + 2 * i, 3, "%02X", digest[i]);
    memcpy(document->etag + 65, "\"", 2);
}

static void *make_documents(const struct kind_set *kinds)
{
    struct documents *documents = mem_zalloc(sizeof(*documents));
    for (int core = 0; core < 2; core++) {
        make_aggregated(kinds, &documents->of[core][0], core, "apidiscovery.k8s.io/v2");
        make_aggregated(kinds, &documents->of[core][1], core, "apidiscovery.k8s.io/v2beta1");
    }
    return documents;
}

static void free_documents(void *made)
{
    struct documents *documents = made;
    for (int core = 0; core < 2; core++)
        for (int form = 0; form < 2; form++)
            buf_free(&documents->of[core][form].text);
    free(documents);
}

const struct discovery_document *discovery_aggregated(const struct kind_set *kinds, bool core,
                                                      enum negotiate_as as)
{
    static const struct kind_set_product product = {make_documents, free_documents};
    const struct documents *documents = kind_set_product(kinds, &product);
    return &documents->of[core][as == NEGOTIATE_DISCOVERY_V2BETA1];
}

const char *discovery_content_type(enum negotiate_as as)
{
    return as == NEGOTIATE_DISCOVERY_V2BETA1
               ? "application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList"
               : "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
}

/* ---- the old forms ---- */

static json_t *typed(const char *kind)
{
    json_t *out = json_object();
    json_set_str(out, "kind", kind);
    json_set_str(out, "apiVersion", "v1");
    return out;
}

void discovery_versions(const struct kind_set *kinds, struct buf *out, const char *address)
{
    json_auto_t *versions = typed("APIVersions");
    size_t n;
    mem_auto const char **core = versions_of(kinds, "", &n);
    json_t *list = json_array_ensure(versions, "versions");
    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, json_string(core[i]));
    json_t *entry = json_object();
    json_set_str(entry, "clientCIDR", "0.0.0.0/0");
    json_set_str(entry, "serverAddress", address);
    json_array_append_new(json_array_ensure(versions, "serverAddressByClientCIDRs"), entry);
    json_dump_buf(out, versions);
}

static json_t *group_version(const char *group, const char *version)
{
    json_t *out = json_object();
    mem_auto char *both = mem_printf("%s/%s", group, version);
    json_set_str(out, "groupVersion", both);
    json_set_str(out, "version", version);
    return out;
}

static void fill_group(const struct kind_set *kinds, json_t *out, const char *group)
{
    size_t n;
    mem_auto const char **versions = versions_of(kinds, group, &n);
    json_set_str(out, "name", group);
    json_t *list = json_array_ensure(out, "versions");
    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, group_version(group, versions[i]));
    if (n > 0)
        json_object_set_new(out, "preferredVersion", group_version(group, versions[0]));
}

void discovery_groups(const struct kind_set *kinds, struct buf *out)
{
    json_auto_t *list = typed("APIGroupList");
    json_t *groups = json_array_ensure(list, "groups");
    json_auto_t *names = groups_of(kinds);
    const char *group;
    json_t *unused;
    json_object_foreach(names, group, unused)
    {
        if (!*group)
            continue;
        json_t *item = json_object();
        fill_group(kinds, item, group);
        json_array_append_new(groups, item);
    }
    json_dump_buf(out, list);
}

bool discovery_group(const struct kind_set *kinds, struct buf *out, const char *group)
{
    json_auto_t *names = groups_of(kinds);
    if (!*group || !json_object_get(names, group))
        return false;
    json_auto_t *object = typed("APIGroup");
    fill_group(kinds, object, group);
    json_dump_buf(out, object);
    return true;
}

/* Tells clients in which form objects are kept, so that they can see whether a migration is due: equal for
 * all versions of a resource. */
static void set_storage_hash(json_t *item, const struct schema_kind *kind)
{
    const struct schema_kind *stored = schema_storage(kind);
    mem_auto char *name = mem_printf("%s/%s/%s", stored->group, stored->version, stored->kind);
    unsigned char digest[32] = {0};
    gnutls_hash_fast(GNUTLS_DIG_SHA256, name, strlen(name), digest);
    char text[16];
    json_set_str(item, "storageVersionHash",
                 sodium_bin2base64(text, sizeof(text), digest, 8, sodium_base64_VARIANT_ORIGINAL));
}

static json_t *resource_item(const struct schema_kind *kind)
{
    json_t *item = json_object();
    json_set_str(item, "name", kind->plural);
    json_set_str(item, "singularName", kind->singular);
    json_object_set_new(item, "namespaced", json_boolean(kind->namespaced));
    json_set_str(item, "kind", kind->kind);
    json_object_set_new(item, "verbs", strings_of(kind->verbs));
    set_strings(item, "shortNames", kind->short_names);
    set_strings(item, "categories", kind->categories);
    if (!kind->virtual_)
        set_storage_hash(item, kind);
    return item;
}

static json_t *subresource_item(const struct schema_kind *kind, const struct schema_subresource *sub)
{
    mem_auto char *name = mem_printf("%s/%s", kind->plural, sub->name);
    json_t *item = json_object();
    json_set_str(item, "name", name);
    json_set_str(item, "singularName", "");
    json_object_set_new(item, "namespaced", json_boolean(kind->namespaced));
    if (sub->group && strcmp(sub->group, kind->group) != 0) {
        json_set_str(item, "group", sub->group);
        json_set_str(item, "version", sub->version ? sub->version : kind->version);
    }
    json_set_str(item, "kind", sub->kind ? sub->kind : kind->kind);
    json_object_set_new(item, "verbs", strings_of(sub->verbs));
    return item;
}

bool discovery_resources(const struct kind_set *kinds, struct buf *out, const char *group,
                         const char *version)
{
    bool any = false;
    json_auto_t *list = typed("APIResourceList");
    mem_auto char *both = *group ? mem_printf("%s/%s", group, version) : mem_strdup(version);
    json_set_str(list, "groupVersion", both);
    json_t *resources = json_array_ensure(list, "resources");
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        if (strcmp(kind->group, group) != 0 || strcmp(kind->version, version) != 0)
            continue;
        any = true;
        json_array_append_new(resources, resource_item(kind));
        for (size_t k = 0; k < kind->subresource_count; k++)
            json_array_append_new(resources, subresource_item(kind, &kind->subresources[k]));
    }
    if (any)
        json_dump_buf(out, list);
    return any;
}
