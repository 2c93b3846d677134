/* See oracle_plan.h. */
#include "witness/oracle_plan.h"

#include "base/hex.h"
#include "base/millionths.h"
#include "base/timefmt.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/pod_template.h"
#include "helpers/placement.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

static const json_t *node_named(const json_t *nodes, const char *name)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (!strcmp(kube_name(json_array_get(nodes, i)), name))
            return json_array_get(nodes, i);
    return NULL;
}

static bool runs_on(const json_t *pods, const json_t *node_name)
{
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        if (kube_pod_active(pod) && json_equal(json_at(pod, "spec", "nodeName"), node_name))
            return true;
    }
    return false;
}

/* An agent of that name may have been replaced by another machine. */
static bool may_witness(const struct observation_subject *subject, const json_t *node)
{
    uint8_t key[TX_KEY_SIZE];
    if (!node_is_agent(node))
        return true;
    const struct registry_validator *listed =
        hex_decode(key, sizeof(key), kube_annotation(node, AGENT_KEY))
            ? registry_find(subject->members, subject->member_count, key)
            : NULL;
    return listed && !strcmp(listed->name, kube_name(node));
}

static bool is_selected(const struct observation_subject *subject, const json_t *node)
{
    return placement_selects(json_at(subject->object, "spec", "template"), kube_name(node),
                             json_at(node, "metadata", "labels"));
}

json_t *oracle_unlisted_agents(const struct observation_subject *subject, const json_t *nodes)
{
    json_t *names = json_array(), *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (!may_witness(subject, node) && is_selected(subject, node))
            json_array_append_new(names, json_string(kube_name(node)));
    }
    return names;
}

/* The draw does not change with the hour, so that the pods keep running. A node that is down or drained stays
 * a witness unless another can replace it, and so is reported as missing. */
json_t *oracle_nodes(const struct observation_subject *subject, const json_t *nodes, const json_t *pods)
{
    const json_t *template = json_at(subject->object, "spec", "template");
    json_auto_t *drawn = observation_draw(subject, NULL), *down = json_array();
    json_t *chosen = json_array();
    for (size_t i = 0; i < json_array_size(drawn); i++) {
        json_t *name = json_array_get(drawn, i);
        const json_t *node = node_named(nodes, json_string_value(name));
        if (!node || !is_selected(subject, node) || !may_witness(subject, node))
            continue;
        bool ready = !strcmp(kube_condition_status(node, "Ready"), "True");
        if (ready && placement_tolerates(template, json_at(node, "spec", "taints"), runs_on(pods, name)))
            json_array_append(chosen, name);
        else if (!ready || json_bool_at(node, "spec", "unschedulable"))
            json_array_append(down, name);
    }
    json_array_extend(chosen, down);
    for (size_t count = observation_witness_count(subject); json_array_size(chosen) > count;)
        json_array_remove(chosen, count);
    return chosen;
}

/* As with a DaemonSet, the scheduler binds it, and so checks resources, volumes and devices. */
json_t *oracle_pod(const json_t *oracle, const char *node)
{
    json_t *pod = pod_from_template(oracle, kube_controller_ref("katena.io/v1alpha1", "Oracle", oracle));
    json_t *metadata = json_at(pod, "metadata");
    json_object_set_new(json_object_ensure(json_at(pod, "spec"), "affinity"), "nodeAffinity",
                        json_pack("{s{s[{s[{ss ss s[s]}]}]}}",
                                  "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms",
                                  "matchFields", "key", "metadata.name", "operator", "In", "values", node));
    json_auto_t *identity = json_pack("[O? s]", pod, json_str_or_empty(oracle, "spec", "author", "username"));
    char hash[POD_TEMPLATE_HASH_MAX];
    pod_template_hash(hash, identity, 0);
    json_object_del(metadata, "generateName");
    json_object_set_new(metadata, "name", json_sprintf("%s-%s", kube_name(oracle), hash));
    json_set_str(json_object_ensure(metadata, "labels"), ORACLE_LABEL, kube_name(oracle));
    return pod;
}

bool oracle_reading(int64_t *out, const char *output, size_t len)
{
    bool found = false;
    for (const char *line = output, *newline; (newline = memchr(line, '\n', len - (size_t)(line - output)));
         line = newline + 1) {
        const char *end = newline;
        while (line < end && isspace((unsigned char)*line))
            line++;
        while (line < end && isspace((unsigned char)end[-1]))
            end--;
        found |= millionths_parse(out, line, (size_t)(end - line));
    }
    return found;
}

json_t *oracle_tolerances(const json_t *oracle)
{
    int64_t tolerance;
    if (!millionths_parse_with_unit(&tolerance, json_str_or_empty(oracle, "spec", "tolerance"), ""))
        return NULL;
    return json_pack("[I]", (json_int_t)tolerance);
}

bool oracle_is_change(const struct observation_subject *subject, const json_t *observation)
{
    const json_t *latest = json_at(subject->object, "status", "record", "latest");
    int64_t min_change = 0;
    millionths_parse_with_unit(&min_change, json_str_or_empty(subject->object, "spec", "minChange"), "");
    return observation_day(observation) != observation_day(latest) ||
           llabs(observation_value(observation, 0) - observation_value(latest, 0)) >= MAX(min_change, 1);
}

void oracle_summarize(json_t *oracle)
{
    json_t *status = json_at(oracle, "status");
    const json_t *latest = json_at(status, "record", "latest");
    char value[MILLIONTHS_TEXT_MAX], time[TIMEFMT_MAX];
    timefmt_seconds(time, observation_slot(latest));
    json_set_str(status, "value", millionths_print(value, observation_value(latest, 0)));
    json_set_str(status, "time", time);
}
