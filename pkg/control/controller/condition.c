/* See condition.h. */
#include "controller/condition.h"

#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

static bool set(json_t *object, const struct condition *c, json_t *generation, int64_t now_us)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, now_us / 1000000);
    json_t *old = kube_condition(object, c->type);
    const char *status = c->holds ? "True" : "False", *since = json_str(old, "lastTransitionTime");
    bool stays = since && !strcmp(json_str_or_empty(old, "status"), status);
    json_auto_t *new = json_pack("{ss ss ss ss ss}", "type", c->type, "status", status, "lastTransitionTime",
                                 stays ? since : now, "reason", c->reason, "message", c->message);
    json_object_set(new, "observedGeneration", generation);
    if (kube_equal(old, new))
        return false;
    condition_remove(object, c->type);
    json_array_append(json_array_ensure(json_object_ensure(object, "status"), "conditions"), new);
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
