/* Asks all reachable nodes what they observe. See gather_internal.h. */
#include "diagnosis/gather_internal.h"

#include "base/mem.h"
#include "base/thread.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/partition_state.h"
#include "health/problem.h"

#define PATIENCE_S 5
#define AT_ONCE 16

struct round {
    struct api_server *server;
    struct partition_state cluster;
    json_t **answers; /* for each member; NULL: none */
};

static void ask(void *arg, size_t i)
{
    struct round *round = arg;
    const struct partition_member *member = &round->cluster.members[i];
    json_auto_t *question = json_object();
    struct err err;
    if (member->self || member->reachable)
        peer_rpc_ask_json(api_peer_rpc(round->server), member->name, OBSERVATIONS_SERVICE, question,
                          PATIENCE_S, &round->answers[i], &err);
}

static bool may_list_metrics(const struct gather *gather, const char *resource, const char *namespace)
{
    return visible_objects_may(gather->sight, "list",
                               &(struct resource_key){"metrics.k8s.io", resource, namespace, ""});
}

static bool may_read_logs(const struct visible_objects *sight, const char *namespace)
{
    const struct rbac_attributes logs = {.verb = "get",
                                         .group = "",
                                         .resource = "pods",
                                         .subresource = "log",
                                         .namespace = namespace,
                                         .name = ""};
    return !sight->user || !api_authorize(sight->server, sight->user, &logs, NULL);
}

static void copy_member(json_t *to, const json_t *from, const char *name, bool allowed)
{
    if (allowed)
        json_object_set(to, name, json_object_get(from, name));
}

/* answers: by the name of the node. */
static void add_pods(struct gather *gather, const char *namespace, json_t *pods, const json_t *answers)
{
    bool logs = may_read_logs(gather->sight, namespace),
         metrics = may_list_metrics(gather, "pods", namespace);
    const json_t *pod;
    const char *name;
    json_object_foreach(pods, name, pod)
    {
        const json_t *observed =
            json_at(answers, json_str_or_empty(pod, "spec", "nodeName"), "pods", kube_uid(pod));
        json_t *shown = json_object_ensure(gather->facts.pods, kube_uid(pod));
        copy_member(shown, observed, "listening", logs);
        copy_member(shown, observed, "connecting", logs);
        copy_member(shown, observed, "log", logs);
        copy_member(shown, observed, "cpu", metrics);
        copy_member(shown, observed, "memory", metrics);
        copy_member(shown, observed, "written", metrics);
        copy_member(shown, observed, "throttled", metrics);
    }
}

static void add_node(struct gather *gather, const char *name, const json_t *observed)
{
    bool metrics = may_list_metrics(gather, "nodes", "");
    json_t *shown = json_object_ensure(gather->facts.nodes, name), *problem;
    const char *key;
    copy_member(shown, observed, "cpu", metrics);
    copy_member(shown, observed, "cpuCapacity", metrics);
    copy_member(shown, observed, "memory", metrics);
    copy_member(shown, observed, "diskGrowth", metrics);
    if (!visible_objects_may_get_path(gather->sight, "/katena/v1/nodes"))
        return;
    json_object_foreach(json_at(observed, "problems"), key, problem)
    {
        /* The key of a node that this one cannot reach is "NodeAway/NAME". */
        const char *slash = strchr(key, '/');
        bool of_other =
            slash && problem_reason_named(json_str_or_empty(problem, "reason")) == PROBLEM_NODE_AWAY;
        json_object_set(json_object_ensure(
                            json_object_ensure(gather->facts.nodes, of_other ? slash + 1 : name), "problems"),
                        key, problem);
    }
}

void gather_observations(struct gather *gather)
{
    struct round round = {gather->sight->server, api_partition_state(gather->sight->server), NULL};
    json_auto_t *answers = json_object();
    const char *namespace;
    json_t *pods;
    round.answers = mem_calloc(round.cluster.count + 1, sizeof(json_t *));
    thread_parallel_for(THREAD("diagnosis"), round.cluster.count, AT_ONCE, ask, &round);
    for (size_t i = 0; i < round.cluster.count; i++) {
        const char *name = round.cluster.members[i].name;
        add_node(gather, name, json_at(round.answers[i], "node"));
        json_object_set_new(answers, name, round.answers[i]);
        if (!round.answers[i] && json_at(gather->facts.objects, "Node", "", name))
            json_array_append_new(
                gather->notes,
                json_sprintf(
                    "Node %s gave no usage, ports or logs: it does not respond, or runs an earlier release.",
                    name));
    }
    json_object_foreach(json_at(gather->facts.objects, "Pod"), namespace, pods)
        add_pods(gather, namespace, pods, answers);
    free(round.answers);
    free(round.cluster.members);
}
