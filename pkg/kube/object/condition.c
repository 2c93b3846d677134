/* See condition.h. */
#include "object/condition.h"

#include "base/timefmt.h"
#include "codec/json.h"

#include <string.h>

/* The size of the array where there is none. */
static size_t index_of(const json_t *conditions, const char *type)
{
    size_t i = 0;
    while (i < json_array_size(conditions) &&
           strcmp(json_str_or_empty(json_array_get(conditions, i), "type"), type) != 0)
        i++;
    return i;
}

json_t *condition_find(const json_t *status, const char *type)
{
    const json_t *conditions = json_at(status, "conditions");
    return json_array_get(conditions, index_of(conditions, type));
}

json_t *condition_stamp(json_t *condition, const char *member, int64_t now_us)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, now_us / 1000000);
    json_set_str(condition, member, now);
    return condition;
}

void condition_date(json_t *condition, const json_t *old, int64_t now_us)
{
    const char *since = json_str(old, "lastTransitionTime");
    if (since && json_equal(json_at(old, "status"), json_at(condition, "status")))
        json_set_str(condition, "lastTransitionTime", since);
    else
        condition_stamp(condition, "lastTransitionTime", now_us);
}

json_t *condition_new(const json_t *old, const struct condition *c, int64_t now_us)
{
    json_t *condition = json_pack("{ss ss}", "type", c->type, "status", c->holds ? "True" : "False");
    condition_date(condition, old, now_us);
    if (c->reason)
        json_set_str(condition, "reason", c->reason);
    if (c->message)
        json_set_str(condition, "message", c->message);
    return condition;
}

json_t *condition_new_observed(const json_t *object, const struct condition *c, int64_t now_us)
{
    json_t *condition = condition_new(condition_find(json_at(object, "status"), c->type), c, now_us);
    json_set_int(condition, "observedGeneration", json_int_or(0, object, "metadata", "generation"));
    return condition;
}

void condition_replace(json_t *status, json_t *condition)
{
    json_t *conditions = json_array_ensure(status, "conditions");
    size_t i = index_of(conditions, json_str_or_empty(condition, "type"));
    if (i < json_array_size(conditions))
        json_array_set_new(conditions, i, condition);
    else
        json_array_append_new(conditions, condition);
}

json_t *condition_update(json_t *status, const struct condition *c, int64_t now_us)
{
    json_t *old = condition_find(status, c->type), *condition = condition_new(old, c, now_us);
    if (old)
        json_object_update_new(old, condition);
    else
        condition_replace(status, condition);
    return old ?: condition;
}

static bool says(const json_t *old, const json_t *condition, const char *member)
{
    return !strcmp(json_str_or_empty(old, member), json_str_or_empty(condition, member));
}

static bool set(json_t *object, const struct condition *c, json_t *generation, int64_t now_us)
{
    const json_t *old = condition_find(json_at(object, "status"), c->type);
    json_auto_t *new = condition_new(old, c, now_us);
    json_object_set(new, "observedGeneration", generation);
    if (says(old, new, "status") && says(old, new, "reason") && says(old, new, "message") &&
        says(old, new, "lastTransitionTime") &&
        json_int_or(0, old, "observedGeneration") == json_integer_value(generation))
        return false;
    condition_remove(object, c->type);
    condition_replace(json_object_ensure(object, "status"), json_incref(new));
    return true;
}

bool condition_set(json_t *object, const struct condition *c, int64_t now_us)
{
    return set(object, c, NULL, now_us);
}

bool condition_set_observed(json_t *object, const struct condition *c, int64_t now_us)
{
    return set(object, c, json_at(object, "metadata", "generation"), now_us);
}

void condition_remove(json_t *object, const char *type)
{
    json_t *all = json_at(object, "status", "conditions");
    for (size_t i = json_array_size(all); i-- > 0;)
        if (!strcmp(json_str_or_empty(json_array_get(all, i), "type"), type))
            json_array_remove(all, i);
}
