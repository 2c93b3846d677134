/* See service_events.h. */
#include "proxy/service_events.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

/* Takes the message over. */
static void add(json_t *plan, const struct proxy_model *m, const char *name, const char *reason,
                json_t *message)
{
    mem_auto char *key = mem_printf("%s %s", name, reason);
    size_t slash = strcspn(name, "/");
    json_object_set_new(plan, key,
                        json_pack("{s{s{ss% ss ss}} ss so}", "object", "metadata", "namespace", name, slash,
                                  "name", name + slash + 1, "uid",
                                  json_str_or_empty(m->services, name, "uid"), "reason", reason, "message",
                                  message));
}

static json_t *conflict_message(const json_t *conflicts)
{
    const char *first = json_str_or_empty(conflicts, "message");
    size_t count = json_object_size(json_at(conflicts, "closed"));
    return count > 1 ? json_sprintf("%s (%zu conflicts in all)", first, count) : json_string(first);
}

json_t *service_events_plan(const struct proxy_model *m)
{
    json_t *plan = json_object(), *item;
    const char *name;
    json_object_foreach(m->refused, name, item) add(plan, m, name, "TooManyRules", json_deep_copy(item));
    json_object_foreach(m->conflicts, name, item)
        add(plan, m, name, json_str_or_empty(item, "reason"), conflict_message(item));
    json_object_foreach(m->services, name, item)
    {
        if (json_at(item, "badSource"))
            add(plan, m, name, "InvalidSourceRange",
                json_sprintf("the source range \"%s\" matches no client: write it like 192.0.2.0/24",
                             json_str_or_empty(item, "badSource")));
    }
    return plan;
}

void service_events_record(struct event_recorder *recorder, const json_t *before, json_t *now)
{
    const char *key;
    json_t *event;
    json_object_foreach(now, key, event)
    {
        if (!json_equal(event, json_object_get(before, key)))
            event_record_kind(recorder, "v1", "Service", json_at(event, "object"), EVENT_WARNING,
                              json_str_or_empty(event, "reason"), "%s", json_str_or_empty(event, "message"));
    }
}
