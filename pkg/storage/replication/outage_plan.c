/* See outage_plan.h. */
#include "replication/outage_plan.h"

#include "codec/json.h"

#include <string.h>

#define OUTAGES_MAX 16

static void correct_ends(json_t *outages, const struct outage_clock *now)
{
    size_t i;
    json_t *outage;
    json_array_foreach(outages, i, outage)
    {
        int64_t age_us = now->uptime_us - json_int_or(0, outage, "uptime");
        if (!strcmp(json_str_or_empty(outage, "boot"), now->boot) && age_us >= 0)
            json_set_int(outage, "until", now->wall_us - age_us);
    }
}

/* The two oldest are joined, since a failover in either may still have to be compared with. */
static void end_outage(json_t *service, const struct outage_clock *now)
{
    json_t *outages = json_array_ensure(service, "outages");
    json_array_append_new(outages,
                          json_pack("{sI sI ss sI}", "from", (json_int_t)json_int_or(0, service, "seen"),
                                    "until", (json_int_t)now->wall_us, "boot", now->boot, "uptime",
                                    (json_int_t)now->uptime_us));
    if (json_array_size(outages) <= OUTAGES_MAX)
        return;
    json_set_int(json_array_get(outages, 1), "from", json_int_or(0, json_array_get(outages, 0), "from"));
    json_array_remove(outages, 0);
}

void outage_observe(json_t *note, bool running, const struct outage_clock *now)
{
    json_t *service = json_object_ensure(note, "service");
    correct_ends(json_object_get(service, "outages"), now);
    if (!running) {
        json_object_set_new(service, "stopped", json_true());
        return;
    }
    if (json_bool_at(service, "stopped"))
        end_outage(service, now);
    json_object_del(service, "stopped");
    json_set_int(service, "seen", now->wall_us);
}

bool outage_covers(const json_t *note, int64_t time_us)
{
    const json_t *service = json_at(note, "service"), *outage;
    size_t i;
    json_array_foreach(json_at(service, "outages"), i, outage)
    {
        if (json_int_or(0, outage, "from") < time_us && time_us < json_int_or(0, outage, "until"))
            return true;
    }
    return json_bool_at(service, "stopped") && json_int_or(0, service, "seen") < time_us;
}
