/* See upgrade_plan.h. */
#include "agents/upgrade_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

#define PROGRESS_MAX 400 /* those of all agents have to fit into one ConfigMap */

/* `katena upgrade status` prints it. */
static char *printable(const char *text)
{
    char *copy = mem_printf("%.*s", PROGRESS_MAX, text);
    for (char *c = copy; *c; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
    return copy;
}

json_t *upgrade_plan_report(const json_t *order, const char *agent)
{
    mem_auto char *key = mem_printf(ORDER_AGENT "%s", agent), *own = mem_printf("on %s, ", agent);
    mem_auto char *progress = printable(json_str_or_empty(order, "data", key));
    mem_auto char *failed = printable(json_str_or_empty(order, "data", ORDER_AGENT_FAILED));
    return json_pack("{s{ss*} s{ss ss*}}", "metadata", "resourceVersion",
                     json_str(order, "metadata", "resourceVersion"), "data", key, progress,
                     ORDER_AGENT_FAILED, strncmp(failed, own, strlen(own)) ? NULL : failed);
}

void upgrade_plan_trim(json_t *configmap, const char *agent)
{
    if (strcmp(kube_name(configmap), ORDER_NAME) != 0 ||
        strcmp(kube_namespace(configmap), ORDER_NAMESPACE) != 0)
        return;
    json_t *data = json_object(), *value;
    const char *key;
    json_object_foreach(json_at(configmap, "data"), key, value)
    {
        if (strncmp(key, ORDER_AGENT, strlen(ORDER_AGENT)) != 0 ||
            !strcmp(key + strlen(ORDER_AGENT), agent) || !strcmp(json_or_empty_(value), ORDER_TRYING))
            json_object_set(data, key, value);
    }
    json_object_set_new(configmap, "data", data);
}
