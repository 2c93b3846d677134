/* See quota.h. */
#include "helpers/quota.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/quantity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- amounts as texts ---- */

/* Whether amounts of it are told in Ki, Mi and Gi. */
static bool is_bytes(const char *name)
{
    static const char *const bytes[] = {"memory", "ephemeral-storage", "storage"};
    const char *last = strrchr(name, '/'), *dot;
    if (last && !strncmp(name, "count/", 6))
        return false;
    last = last ? last + 1 : name;
    dot = strchr(last, '.');
    last = dot ? dot + 1 : last;
    for (size_t i = 0; i < sizeof(bytes) / sizeof(*bytes); i++)
        if (!strcmp(last, bytes[i]))
            return true;
    return !strncmp(last, "hugepages-", 10);
}

static void amount_text(char out[64], const char *name, int64_t milli)
{
    char text[40];
    if (is_bytes(name) && milli % 1024000 == 0)
        snprintf(text, sizeof(text), "%lldKi", (long long)milli / 1024000);
    else
        snprintf(text, sizeof(text), "%lldm", (long long)milli);
    quantity_canonical(out, 64, text);
}

static int64_t milli_at(const json_t *texts, const char *name)
{
    int64_t milli = 0;
    quantity_milli(json_str(texts, name), &milli);
    return milli;
}

/* ---- the controller ---- */

json_t *quota_status(const json_t *quota, const json_t *amounts)
{
    json_t *hard = json_object(), *used = json_object();
    const char *name;
    json_t *most;
    json_object_foreach(json_at(quota, "spec", "hard"), name, most)
    {
        char text[64];
        amount_text(text, name, json_int_or(0, amounts, name));
        json_object_set(hard, name, most);
        json_set_str(used, name, text);
    }
    return json_pack("{s:o, s:o}", "hard", hard, "used", used);
}

void quota_add(json_t *amounts, const json_t *quota, const struct quota_object *object)
{
    if (!quota_selects(quota, object))
        return;
    json_auto_t *usage = quota_usage(object);
    const char *name;
    json_t *milli;
    json_object_foreach(usage, name, milli) if (json_at(quota, "spec", "hard", name))
        json_set_int(amounts, name, quantity_sum(json_int_or(0, amounts, name), json_integer_value(milli)));
}

/* ---- what a new object needs ---- */

/* "limits.cpu for: a,b; requests.cpu for: a": whoever limits these has to know them of each container. */
static void name_containers(struct buf *why, const json_t *spec, const char *list, const char *resource,
                            const char *name)
{
    static const char *const lists[] = {"containers", "initContainers"};
    json_auto_t *missing = json_object();
    for (size_t l = 0; l < 2; l++) {
        size_t i;
        const json_t *container;
        json_array_foreach(json_object_get(spec, lists[l]), i,
                           container) if (!json_at(container, "resources", list, resource))
            json_object_set_new(missing, json_str_or_empty(container, "name"), json_true());
    }
    if (!json_object_size(missing) || json_at(spec, "resources", list, resource))
        return;
    size_t count;
    const char **names = json_sorted_keys(missing, &count);
    buf_printf(why, "%s%s for: ", why->len ? "; " : "", name);
    for (size_t i = 0; i < count; i++)
        buf_printf(why, "%s%s", i ? "," : "", names[i]);
    free(names);
}

static void find_unspecified(struct buf *why, const json_t *hard, const json_t *pod)
{
    static const struct {
        const char *name, *list, *resource;
    } wanted[] = {{"cpu", "requests", "cpu"},
                  {"limits.cpu", "limits", "cpu"},
                  {"limits.memory", "limits", "memory"},
                  {"memory", "requests", "memory"},
                  {"requests.cpu", "requests", "cpu"},
                  {"requests.memory", "requests", "memory"}};
    for (size_t i = 0; i < sizeof(wanted) / sizeof(*wanted); i++)
        if (json_object_get(hard, wanted[i].name))
            name_containers(why, json_object_get(pod, "spec"), wanted[i].list, wanted[i].resource,
                            wanted[i].name);
}

/* What the object takes beyond what it replaces, without zeros. */
static json_t *difference(const json_t *quota, const struct quota_object *object, const json_t *old)
{
    struct quota_object before = *object;
    before.object = old;
    json_t *more = quota_usage(object);
    json_auto_t *had = old && quota_selects(quota, &before) ? quota_usage(&before) : NULL;
    const char *name;
    json_t *milli;
    void *next;
    json_object_foreach(had, name, milli)
        json_set_int(more, name, json_int_or(0, more, name) - json_integer_value(milli));
    json_object_foreach_safe(more, next, name, milli) if (!json_integer_value(milli))
        json_object_del(more, name);
    return more;
}

/* Appends "pods=1,requests.cpu=2"; names is sorted. amounts are texts, or thousandths. */
static void list_amounts(struct buf *out, const char **names, size_t count, const json_t *amounts)
{
    for (size_t i = 0; i < count; i++) {
        const json_t *amount = json_object_get(amounts, names[i]);
        char text[64];
        if (json_is_integer(amount))
            amount_text(text, names[i], json_integer_value(amount));
        buf_printf(out, "%s%s=%s", i ? "," : "", names[i],
                   json_is_integer(amount) ? text : json_or_empty_(amount));
    }
}

static void tell_exceeded(struct buf *why, const json_t *quota, const json_t *exceeded, const json_t *more)
{
    size_t count;
    const char **names = json_sorted_keys(exceeded, &count);
    buf_printf(why, "exceeded quota: %s, requested: ", json_str_or_empty(quota, "metadata", "name"));
    list_amounts(why, names, count, more);
    buf_puts(why, ", used: ");
    list_amounts(why, names, count, json_at(quota, "status", "used"));
    buf_puts(why, ", limited: ");
    list_amounts(why, names, count, json_at(quota, "status", "hard"));
    free(names);
}

static enum quota_verdict take(json_t *quota, const json_t *names, const json_t *more, struct buf *why)
{
    json_t *used = json_at(quota, "status", "used");
    json_auto_t *exceeded = json_object(), *sums = json_object();
    const char *name;
    json_t *milli;
    json_object_foreach((json_t *)more, name, milli)
    {
        int64_t delta = json_integer_value(milli), sum = quantity_sum(milli_at(used, name), delta);
        char text[64];
        if (!json_object_get(names, name))
            continue;
        if (delta > 0 && sum > milli_at(json_at(quota, "status", "hard"), name))
            json_object_set_new(exceeded, name, json_true());
        amount_text(text, name, sum > 0 ? sum : 0);
        json_set_str(sums, name, text);
    }
    if (json_object_size(exceeded)) {
        tell_exceeded(why, quota, exceeded, more);
        return QUOTA_REFUSED;
    }
    json_object_update(used, sums);
    return json_object_size(sums) ? QUOTA_TAKEN : QUOTA_FREE;
}

/* What is counted of a quota, and is about the object's kind. */
static json_t *counted_names(const json_t *quota, const struct quota_object *object)
{
    json_t *names = json_object();
    const char *name;
    json_t *amount;
    json_object_foreach(json_at(quota, "status", "used"), name, amount)
    {
        if (json_at(quota, "status", "hard", name) && quota_concerns(object->group, object->resource, name))
            json_object_set_new(names, name, json_true());
    }
    return names;
}

enum quota_verdict quota_take(json_t *quota, const struct quota_object *object, const json_t *old,
                              struct buf *why)
{
    json_auto_t *names = counted_names(quota, object);
    if (!json_object_size(names) || !quota_selects(quota, object))
        return QUOTA_FREE;
    buf_auto struct buf unspecified = BUF_INIT;
    if (!*object->group && !strcmp(object->resource, "pods"))
        find_unspecified(&unspecified, names, object->object);
    if (unspecified.len) {
        buf_printf(why, "failed quota: %s: must specify %s", json_str_or_empty(quota, "metadata", "name"),
                   buf_str(&unspecified));
        return QUOTA_REFUSED;
    }
    json_auto_t *more = difference(quota, object, old);
    return take(quota, names, more, why);
}
