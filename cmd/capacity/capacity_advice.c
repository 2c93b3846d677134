/* Where the workloads of a manifest run best, and what they cost. See capacity.h. */
#include "capacity.h"
#include "output.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/price.h"
#include "helpers/reputation.h"
#include "object/quantity.h"
#include "scheduler/decide.h"

#include <sys/param.h>

#define ASK_TIMEOUT_S 60L
#define PRICE_LIST_PATH "/apis/katena.io/v1alpha1/pricelists/" PRICE_LIST_IN_FORCE
#define CANDIDATES_MAX 5
#define MONTH_HOURS 720
/* So large that free resources decide only among nodes of the same value. */
#define VALUE_SCALE INT64_C(1000000000000000)

struct adviser {
    const json_t *prices, *reputation; /* either may be NULL */
    json_t *workloads;                 /* the recommendations by kind, namespace and name */
    json_t *claims;                    /* the keys of those that are counted, as members */
    json_t *advice;
};

/* A claim that several pods share counts for the first. */
static struct price_requests requests_of(struct adviser *a, const struct forecast_step *step)
{
    struct sched_pod *facts = sched_pod_new(step->pod);
    struct price_requests requests = {facts->requests.cpu_milli, facts->requests.memory, 0, 1};
    sched_pod_free(facts);
    for (size_t i = 0; step->claims && i < step->claims->count; i++) {
        const json_t *claim = step->claims->items[i].claim;
        const char *size = json_str(claim, "status", "capacity", "storage")
                               ?: json_str_or_empty(claim, "spec", "resources", "requests", "storage");
        int64_t bytes;
        char key[KUBE_KEY_MAX];
        kube_key(key, claim);
        if (!json_at(a->claims, key) && quantity_value(size, &bytes))
            requests.storage_bytes = quantity_sum(requests.storage_bytes, bytes);
        json_object_set_new(a->claims, key, json_true());
    }
    return requests;
}

static int64_t cost_on(const struct adviser *a, const struct sched_node *node,
                       const struct price_requests *requests)
{
    struct prices prices = prices_on_node(a->prices, node->labels);
    return price_hourly(&prices, requests);
}

static void add_cost(const struct adviser *a, json_t *object, int64_t cost)
{
    int64_t sum = json_int_or(0, object, "microcreditsPerHour") + cost;
    if (a->prices)
        json_set_int(object, "microcreditsPerHour", MIN(sum, PRICE_AMOUNT_MAX));
}

static json_t *score_of(const struct adviser *a, const struct sched_node *node)
{
    return json_at(reputation_of_node(a->reputation, node->name, NULL), "score");
}

/* The scheduler ranks the nodes, with their score per credit as its preference. */
static json_t *candidates_of(const struct adviser *a, const struct forecast_step *step,
                             const struct price_requests *requests)
{
    json_auto_t *values = json_object();
    struct sched_model model = *step->model;
    model.preference = values;
    for (size_t i = 0; i < model.node_count; i++) {
        const struct sched_node *node = model.nodes[i];
        int64_t score = json_int_or_(REPUTATION_NEW_SCORE, score_of(a, node));
        json_set_int(values, node->name, score * VALUE_SCALE / (cost_on(a, node, requests) + 1));
    }
    const struct sched_node *best[CANDIDATES_MAX];
    size_t count = sched_rank(best, CANDIDATES_MAX, &model, step->pod, step->claims, step->devices);
    json_t *candidates = json_array();
    for (size_t i = 0; i < count; i++) {
        json_t *candidate = json_pack("{ss sO*}", "node", best[i]->name, "score", score_of(a, best[i]));
        add_cost(a, candidate, cost_on(a, best[i], requests));
        json_array_append_new(candidates, candidate);
    }
    return candidates;
}

static void on_placed(void *arg, const struct forecast_step *step)
{
    struct adviser *a = arg;
    const json_t *owner = kube_controller(step->pod);
    const char *kind = json_str(owner, "kind") ?: "Pod",
               *name = json_str(owner, "name") ?: kube_name(step->pod);
    mem_auto char *key = mem_printf("%s/%s/%s", kind, kube_namespace(step->pod), name);
    struct price_requests requests = requests_of(a, step);
    json_t *workload = json_at(a->workloads, key);
    if (!workload) {
        workload = json_pack(
            "{ss ss ss so}", "kind", kind, "namespace", kube_namespace(step->pod), "name", name, "nodes",
            strcmp(kind, "DaemonSet") != 0 ? candidates_of(a, step, &requests) : json_array());
        json_object_set_new(a->workloads, key, workload);
        json_array_append(json_at(a->advice, "recommendations"), workload);
    }
    int64_t cost = cost_on(a, step->node, &requests);
    json_set_int(workload, "pods", json_int_or(0, workload, "pods") + 1);
    add_cost(a, workload, cost);
    add_cost(a, a->advice, cost);
}

static json_t *read_optional(struct remote *remote, const char *path, const char *what)
{
    json_t *object = NULL;
    struct err err;
    int rc = remote_ask(remote, "GET", path, NULL, ASK_TIMEOUT_S, &object, &err);
    if (rc && rc != ERR_NOT_FOUND)
        output_error("%s are left out: %s", what, err.message);
    return object;
}

void capacity_advise(struct remote *remote, struct snapshot *world, const json_t *pods, json_t *outcomes,
                     json_t *advice)
{
    json_auto_t *prices = read_optional(remote, PRICE_LIST_PATH, "costs");
    json_auto_t *workloads = json_object(), *claims = json_object();
    struct adviser a = {prices, snapshot_get(world, kube_reputations.resource, NULL, REPUTATION_NAME),
                        workloads, claims, advice};
    json_array_ensure(advice, "recommendations");
    forecast_place_observed(world, pods, outcomes, on_placed, &a);
}

void capacity_read_reputation(struct remote *remote, struct snapshot *world)
{
    json_auto_t *reputation = read_optional(remote, REPUTATION_PATH, "the scores of nodes");
    if (reputation)
        snapshot_put(world, kube_reputations.resource, reputation);
}

/* ---- as text ---- */

static const char *cost_text(char out[PRICE_TEXT_MAX], const json_t *object)
{
    const json_t *cost = json_at(object, "microcreditsPerHour");
    return cost ? price_text(out, json_integer_value(cost), 6) : "-";
}

static void print_recommendation(const json_t *workload)
{
    const json_t *nodes = json_at(workload, "nodes"), *node;
    char cost[PRICE_TEXT_MAX];
    size_t i;
    printf("\n%s %s/%s runs %s%s.", json_str_or_empty(workload, "kind"),
           json_str_or_empty(workload, "namespace"), json_str_or_empty(workload, "name"),
           json_array_size(nodes) ? "best on " : "on each of its nodes",
           json_str_or_empty(json_array_get(nodes, 0), "node"));
    if (json_at(workload, "microcreditsPerHour"))
        printf(" As scheduled, it costs %s credits an hour.", cost_text(cost, workload));
    putchar('\n');
    json_array_foreach(nodes, i, node)
    {
        mem_auto char *score = mem_printf("%lld", (long long)json_int_or(0, node, "score"));
        if (i == 0)
            output_colored(COLOR_BOLD, "  %-20s  %5s  %16s\n", "NODE", "SCORE", "CREDITS/POD-HOUR");
        printf("  %-20s  %5s  %16s\n", json_str_or_empty(node, "node"), json_at(node, "score") ? score : "-",
               cost_text(cost, node));
    }
}

void capacity_print_advice(const json_t *advice)
{
    char hour[PRICE_TEXT_MAX], month[PRICE_TEXT_MAX];
    for (size_t i = 0; i < json_array_size(json_at(advice, "recommendations")); i++)
        print_recommendation(json_array_get(json_at(advice, "recommendations"), i));
    int64_t cost = json_int_or(-1, advice, "microcreditsPerHour");
    if (cost >= 0)
        printf("\nTotal: %s credits an hour, %s in 30 days.\n", cost_text(hour, advice),
               price_text(month,
                          cost < PRICE_AMOUNT_MAX / MONTH_HOURS ? cost * MONTH_HOURS : PRICE_AMOUNT_MAX, 2));
}
