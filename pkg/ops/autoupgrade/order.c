/* See order.h. */
#include "autoupgrade/order.h"

#include "base/timefmt.h"
#include "codec/json.h"

#include <string.h>
#include <time.h>

#define DAY_S 86400
#define SECOND_US INT64_C(1000000)

static bool read_window(struct order_times *out, const char *text)
{
    struct tm from = {0}, to = {0};
    const char *rest = strptime(text, "%H:%M-", &from);
    rest = rest ? strptime(rest, "%H:%M", &to) : NULL;
    out->opens_s = from.tm_hour * 3600 + from.tm_min * 60;
    out->closes_s = to.tm_hour * 3600 + to.tm_min * 60;
    return rest && !*rest && out->opens_s != out->closes_s;
}

static int read_duration(int64_t *out, const json_t *data, const char *name, const char *usual,
                         struct err *err)
{
    if (timefmt_duration(json_str(data, name) ?: usual, out) && *out >= SECOND_US &&
        *out <= DAY_S * SECOND_US)
        return 0;
    return err_set(err, ERR_INVALID, "%s takes a duration from 1s to 24h", name);
}

int order_read_times(struct order_times *out, const json_t *data, struct err *err)
{
    const char *window = json_str(data, "window");
    *out = (struct order_times){0};
    if (window && !read_window(out, window))
        return err_set(err, ERR_INVALID, "window takes two times of day, such as 22:00-04:30");
    return read_duration(&out->trial_us, data, "trial", "1m", err)
               ?: read_duration(&out->timeout_us, data, "timeout", "5m", err);
}

int order_wait_s(const struct order_times *times, int now_s)
{
    int since_s = (now_s - times->opens_s + DAY_S) % DAY_S,
        length_s = (times->closes_s - times->opens_s + DAY_S) % DAY_S;
    return !length_s || since_s < length_s ? 0 : DAY_S - since_s;
}

static json_t *add_others(json_t *others, const json_t *data, const char *prefix, const char *node)
{
    const char *key;
    json_t *state;
    json_object_foreach((json_t *)(uintptr_t)data, key, state)
    {
        if (!strncmp(key, prefix, strlen(prefix)))
            json_object_set(others, key + strlen(prefix), state);
    }
    json_object_del(others, node);
    return others;
}

json_t *order_others(const json_t *data, const char *node)
{
    return add_others(json_pack("{ss}", json_str_or_empty(data, "source"), ""), data, ORDER_NODE, node);
}

json_t *order_other_agents(const json_t *data, const char *node)
{
    return add_others(json_object(), data, ORDER_AGENT, node);
}

bool order_has_failed(const json_t *data, bool for_agent)
{
    return json_at(data, "failed") || (for_agent && json_at(data, ORDER_AGENT_FAILED));
}

bool order_agent_waits(const json_t *data, const char *agent, const json_t *live)
{
    json_auto_t *servers = order_others(data, agent), *agents = order_other_agents(data, agent);
    const char *name;
    json_t *state;
    json_object_foreach(servers, name, state)
    {
        const char *text = json_or_empty_(state);
        bool ended = !strcmp(text, ORDER_DONE) || !strncmp(text, ORDER_REFUSES, strlen(ORDER_REFUSES));
        if (!ended && json_object_get(live, name))
            return true;
    }
    json_object_foreach(agents, name, state)
    {
        if (!strcmp(json_or_empty_(state), ORDER_TRYING) && json_object_get(live, name))
            return true;
    }
    return false;
}
