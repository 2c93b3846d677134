/* See kind_set.h. */
#include "object/kind_set_internal.h"

#include "base/mem.h"
#include "object/custom/crd.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define META_GROUP "meta.k8s.io"
#define GROUP_MAX 256

const struct kind_set *kind_set_built_in(void)
{
    return &kind_set__built_in;
}

void kind_set__count(const struct kind_set *set, long long references)
{
    struct kind_set *counted = (struct kind_set *)set; /* all else of it is constant */
    long long before = atomic_fetch_add(&counted->references, references);
    assert(before + references >= 0);
    if (before + references == 0)
        kind_set__free(counted);
}

const struct kind_set *kind_set_hold(const struct kind_set *set)
{
    kind_set__count(set, 1);
    return set;
}

void kind_set_release(const struct kind_set *set)
{
    if (set)
        kind_set__count(set, -1);
}

const struct kind_set *kind_set_served(const struct kind_set *set)
{
    return set->served ? set->served : set;
}

size_t kind_set_count(const struct kind_set *set)
{
    return set->kind_count;
}

const struct schema_kind *kind_set_at(const struct kind_set *set, size_t index)
{
    return index < set->kind_count ? set->kinds[index] : NULL;
}

/* The index of the first kind of a group, or where it would be. */
static size_t group_start(const struct kind_set *set, const char *group)
{
    size_t low = 0, high = set->kind_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (strcmp(set->kinds[middle]->group, group) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool in_group(const struct kind_set *set, size_t index, const char *group)
{
    return index < set->kind_count && strcmp(set->kinds[index]->group, group) == 0;
}

static bool in_version(const struct schema_kind *kind, const char *version)
{
    return version ? strcmp(kind->version, version) == 0 : schema_is_storage(kind);
}

const struct schema_kind *kind_set_by_resource(const struct kind_set *set, const char *group,
                                               const char *version, const char *plural)
{
    for (size_t i = group_start(set, group); in_group(set, i, group); i++)
        if (strcmp(set->kinds[i]->plural, plural) == 0 && in_version(set->kinds[i], version))
            return set->kinds[i];
    return NULL;
}

/* A definition that is not established may want the name that another one has, or have had it. */
const struct schema_kind *kind_set_by_kind(const struct kind_set *set, const char *group, const char *version,
                                           const char *kind)
{
    const struct schema_kind *former = NULL;
    for (size_t i = group_start(set, group); in_group(set, i, group); i++) {
        const struct schema_kind *found = set->kinds[i];
        if (strcmp(found->kind, kind) != 0 || !in_version(found, version))
            continue;
        if (!found->custom || found->custom->crd->established)
            return found;
        if (found->custom->crd->stands_in)
            former = found;
    }
    return former;
}

const struct schema_kind *kind_set_by_api_version(const struct kind_set *set, const char *api_version,
                                                  const char *kind)
{
    char group[GROUP_MAX] = "";
    const char *slash = strchr(api_version, '/');
    if (slash && (size_t)(slash - api_version) >= sizeof(group))
        return NULL;
    if (slash)
        snprintf(group, sizeof(group), "%.*s", (int)(slash - api_version), api_version);
    return kind_set_by_kind(set, group, slash ? slash + 1 : api_version, kind);
}

/* ---- messages ---- */

/* The index of the message with this name; the count when there is none. */
static size_t find_message(const struct kind_set *set, const char *name)
{
    size_t low = 0, high = set->message_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = strcmp(name, set->messages[middle]->name);
        if (order == 0)
            return middle;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return set->message_count;
}

const struct schema_message *kind_set_message(const struct kind_set *set, const char *name)
{
    return kind_set_message_at(set, find_message(set, name));
}

size_t kind_set_message_place(const struct kind_set *set, const struct schema_message *message)
{
    size_t place = find_message(set, message->name);
    assert(place < set->message_count);
    return place;
}

size_t kind_set_message_count(const struct kind_set *set)
{
    return set->message_count;
}

const struct schema_message *kind_set_message_at(const struct kind_set *set, size_t index)
{
    return index < set->message_count ? set->messages[index] : NULL;
}

const struct schema_message *kind_set_message_by_kind(const struct kind_set *set, const char *group,
                                                      const char *version, const char *kind)
{
    const struct schema_message *common = NULL;
    for (size_t i = 0; i < set->message_count; i++) {
        const struct schema_message *message = set->messages[i];
        if (!message->kind || strcmp(message->kind, kind) != 0 || strcmp(message->version, version) != 0)
            continue;
        if (strcmp(message->group, group) == 0)
            return message;
        if (strcmp(message->group, META_GROUP) == 0)
            common = message;
    }
    return common;
}

/* ---- products ---- */

static void *find_product(struct kind_set__made *made, const struct kind_set_product *type)
{
    while (made && made->type != type)
        made = made->next;
    return made ? made->product : NULL;
}

const void *kind_set_product(const struct kind_set *set, const struct kind_set_product *type)
{
    struct kind_set *owner = (struct kind_set *)set; /* all else of it is constant */
    struct kind_set__made *head = atomic_load(&owner->made);
    void *product = find_product(head, type);
    if (product)
        return product;
    struct kind_set__made *mine = mem_alloc(sizeof(*mine));
    *mine = (struct kind_set__made){type, type->make(set), head};
    while (!atomic_compare_exchange_weak(&owner->made, &mine->next, mine)) {
        product = find_product(mine->next, type);
        if (!product)
            continue;
        type->free(mine->product);
        free(mine);
        return product;
    }
    return mine->product;
}

const char *kind_set_hash(const struct kind_set *set)
{
    return set->hash;
}
