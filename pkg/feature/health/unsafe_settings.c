/* See unsafe_settings.h. */
#include "health/unsafe_settings.h"

#include "base/buf.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "health/problem.h"
#include "object/condition.h"

static json_t *current;

void unsafe_settings_set(json_t *settings)
{
    json_decref(current);
    current = settings;
}

const json_t *unsafe_settings(void)
{
    return current;
}

/* A path need not be UTF-8. */
static char *describe(void)
{
    struct buf text = BUF_INIT;
    const json_t *each;
    size_t i;
    json_array_foreach(current, i, each)
    {
        mem_auto char *line =
            mem_printf("%s%s %s", i ? " " : "", json_str(each, "message"), json_str(each, "action"));
        utf8_append_mended(&text, line, strlen(line));
    }
    return buf_steal(&text);
}

json_t *unsafe_settings_condition(const json_t *node, int64_t now_us)
{
    const json_t *old = kube_condition(node, UNSAFE_SETTINGS_CONDITION);
    mem_auto char *faults = json_array_size(current) ? describe() : NULL;
    const struct condition wanted = {UNSAFE_SETTINGS_CONDITION, faults != NULL,
                                     faults ? "DataAtRisk" : "NoneFound",
                                     faults ?: "No setting endangers data."};
    if (old ? !strcmp(json_str_or_empty(old, "message"), wanted.message) : !faults)
        return NULL;
    return condition_stamp(condition_new(old, &wanted, now_us), "lastHeartbeatTime", now_us);
}

void unsafe_settings_judge_self(json_t *problems, const char *node_name)
{
    mem_auto char *key = mem_printf("%s/%s", problem_reason_name(PROBLEM_UNSAFE_SETTING), node_name);
    if (!json_array_size(current) || json_object_get(problems, key))
        return;
    mem_auto char *faults = describe();
    json_set_str(problem_add(problems, PROBLEM_UNSAFE_SETTING, node_name, faults,
                             "Node %s has a setting that endangers data", node_name),
                 "node", node_name);
}
