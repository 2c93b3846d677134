/* See offers.h. */
#include "aggregator/offers.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/groups/api_service.h"
#include "object/registry.h"
#include "object/schema.h"

struct offer {
    const char *group, *version;
    int64_t group_priority, version_priority;
    const json_t *resources;
    const struct offer *before; /* by priority; NULL: none */
};

static const char *text_of(const json_t *item, bool in_metadata, const char *member)
{
    return json_str_or_empty(in_metadata ? json_at(item, "metadata") : item, member);
}

/* The item of a list that has a text in a member, itself or in its metadata; a new one at the end if none
 * has. */
static json_t *item_with(json_t *list, bool in_metadata, const char *member, const char *text)
{
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item)
    {
        if (!strcmp(text_of(item, in_metadata, member), text))
            return item;
    }
    json_array_append_new(list, item = json_object());
    json_set_str(in_metadata ? json_object_ensure(item, "metadata") : item, member, text);
    return item;
}

static bool is_built_in(const char *group)
{
    for (size_t i = 0; i < registry_count(); i++)
        if (!strcmp(registry_at(i)->group, group))
            return true;
    return false;
}

/* Whether an offer goes before a group, or before a version of its group, that is in the document. The offers
 * that come before it are in there. */
typedef bool precedes_fn(const struct offer *offer, const char *name);

static bool precedes_group(const struct offer *offer, const char *group)
{
    for (const struct offer *other = offer->before; other; other = other->before)
        if (!strcmp(other->group, group))
            return false;
    return offer->group_priority >
           (is_built_in(group) ? API_SERVICE_BUILT_IN_PRIORITY : API_SERVICE_CUSTOM_PRIORITY);
}

static bool precedes_version(const struct offer *offer, const char *version)
{
    for (const struct offer *other = offer->before; other; other = other->before)
        if (!strcmp(other->group, offer->group) && !strcmp(other->version, version))
            return false;
    int64_t own = is_built_in(offer->group) ? API_SERVICE_BUILT_IN_VERSION_PRIORITY
                                            : API_SERVICE_CUSTOM_VERSION_PRIORITY;
    return offer->version_priority == own ? schema_version_order(offer->version, version) < 0
                                          : offer->version_priority > own;
}

/* As item_with, and moves the item before the first that the offer precedes. */
static json_t *placed(json_t *list, bool in_metadata, const char *member, const char *text,
                      const struct offer *offer, precedes_fn *precedes)
{
    json_t *item = item_with(list, in_metadata, member, text);
    size_t to = 0;
    while (json_array_get(list, to) != item &&
           !precedes(offer, text_of(json_array_get(list, to), in_metadata, member)))
        to++;
    size_t from = to;
    while (json_array_get(list, from) != item)
        from++;
    json_array_insert(list, to, item);
    json_array_remove(list, from + 1);
    return item;
}

/* Clients take a name that several groups have for that of the first, and prefer a group's first version. */
static json_t *group_in(json_t *list, bool in_metadata, const struct offer *offer)
{
    return placed(list, in_metadata, "name", offer->group, offer, precedes_group);
}

static json_t *version_in(json_t *group, const struct offer *offer)
{
    return placed(json_array_ensure(group, "versions"), false, "version", offer->version, offer,
                  precedes_version);
}

static void add_to_groups(json_t *document, const struct offer *offer)
{
    json_t *group = group_in(json_array_ensure(document, "groups"), false, offer);
    json_object_set_new(version_in(group, offer), "groupVersion",
                        json_sprintf("%s/%s", offer->group, offer->version));
    json_object_set(group, "preferredVersion", json_array_get(json_at(group, "versions"), 0));
}

/* A subresource may come before its resource, or without one, as those of custom metrics do. */
static void add_resource(json_t *by_name, const struct offer *offer, const json_t *resource)
{
    static const char *const lists[] = {"verbs", "shortNames", "categories"};
    mem_auto char *name = mem_strdup(json_str_or_empty(resource, "name"));
    char *part = name;
    json_t *item = json_object_ensure(by_name, strsep(&part, "/"));
    json_set_str(item, "resource", name);
    json_set_str(item, "scope", json_bool_at(resource, "namespaced") ? "Namespaced" : "Cluster");
    json_object_ensure(item, "responseKind");
    if (part) {
        json_t *parts = json_array_ensure(item, "subresources");
        json_array_append_new(parts, item = json_pack("{ss}", "subresource", part));
    } else {
        json_set_str(item, "singularResource", json_str_or_empty(resource, "singularName"));
    }
    const char *group = json_str(resource, "group"), *version = json_str(resource, "version");
    json_object_set_new(item, "responseKind",
                        json_pack("{ss ss ss}", "group", group ? group : offer->group, "version",
                                  version ? version : offer->version, "kind",
                                  json_str_or_empty(resource, "kind")));
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++)
        json_object_set(item, lists[i], json_object_get(resource, lists[i]));
}

static void add_to_discovery(json_t *document, const struct offer *offer)
{
    json_t *group = group_in(json_array_ensure(document, "items"), true, offer);
    json_t *version = version_in(group, offer);
    json_auto_t *by_name = json_object();
    for (size_t i = 0; i < json_array_size(offer->resources); i++)
        add_resource(by_name, offer, json_array_get(offer->resources, i));
    const char *name;
    json_t *item;
    json_object_del(version, "resources");
    json_object_foreach(by_name, name, item) json_array_append(json_array_ensure(version, "resources"), item);
    json_set_str(version, "freshness", offer->resources ? "Current" : "Stale");
}

static void add_to_openapi(json_t *document, const struct offer *offer)
{
    mem_auto char *path = mem_printf("apis/%s/%s", offer->group, offer->version);
    json_t *paths = json_object_ensure(document, "paths");
    if (offer->resources)
        json_object_set_new(paths, path, json_pack("{ss+}", "serverRelativeURL", "/openapi/v3/", path));
    else
        json_object_del(paths, path);
}

static int by_priority(const void *x, const void *y)
{
    const struct offer *a = x, *b = y;
    if (a->group_priority != b->group_priority)
        return a->group_priority > b->group_priority ? -1 : 1;
    if (strcmp(a->group, b->group) != 0)
        return strcmp(a->group, b->group);
    if (a->version_priority != b->version_priority)
        return a->version_priority > b->version_priority ? -1 : 1;
    return schema_version_order(a->version, b->version);
}

/* A group has the highest priority that any of its versions asks for. */
static struct offer read_offer(const json_t *offers, const json_t *one)
{
    const json_t *spec = json_at(one, "spec");
    struct offer offer = {json_str_or_empty(spec, "group"),        json_str_or_empty(spec, "version"), 0,
                          json_int_or(0, spec, "versionPriority"), json_at(one, "resources"),          NULL};
    for (size_t i = 0; i < json_array_size(offers); i++) {
        const json_t *other = json_at(json_array_get(offers, i), "spec");
        int64_t priority = json_int_or(0, other, "groupPriorityMinimum");
        if (priority > offer.group_priority && !strcmp(json_str_or_empty(other, "group"), offer.group))
            offer.group_priority = priority;
    }
    return offer;
}

void offers_add(json_t *document, enum offers_document type, const json_t *offers)
{
    static void (*const add[])(json_t *, const struct offer *) = {[OFFERS_GROUP_LIST] = add_to_groups,
                                                                  [OFFERS_DISCOVERY_LIST] = add_to_discovery,
                                                                  [OFFERS_OPENAPI_INDEX] = add_to_openapi};
    size_t count = json_array_size(offers);
    mem_auto struct offer *sorted = mem_calloc(count + 1, sizeof(*sorted));
    for (size_t i = 0; i < count; i++)
        sorted[i] = read_offer(offers, json_array_get(offers, i));
    qsort(sorted, count, sizeof(*sorted), by_priority);
    for (size_t i = 0; i < count; i++) {
        sorted[i].before = i ? &sorted[i - 1] : NULL;
        add[type](document, &sorted[i]);
    }
}
