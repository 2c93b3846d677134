/* Reads the cluster state that rebalancing needs from the chain and the API. */
#include "rebalance/rebalance_internal.h"

#include "consensus/roles.h"

#define FRESH_ROUNDS 6

const struct client_resource disruption_budgets = {"policy", "v1", "poddisruptionbudgets"};

int64_t round_now(void)
{
    return clock_wall_us() / ROUND_US;
}

bool round_is_fresh(int64_t number)
{
    int64_t now = round_now();
    return number >= now - FRESH_ROUNDS && number <= now + FRESH_ROUNDS;
}

static void find_live(struct cluster_view *cluster_view, struct ledger *ledger,
                      const uint8_t seed[ROLES_SEED_SIZE])
{
    mem_auto struct ledger_validator *all = mem_alloc(REGISTRY_MAX * sizeof(*all));
    size_t count = ledger_validators(ledger, all, REGISTRY_MAX);
    bool live[PLAN_NODES_MAX + 1] = {false};
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        live[plan_place(&cluster_view->round, all[i].name)] = all[i].live || all[i].self;
    roles_order(cluster_view->live, cluster_view->round.count, seed, (uint64_t)cluster_view->round.number);
    for (uint32_t i = 0; i < cluster_view->round.count; i++)
        if (live[cluster_view->live[i]])
            cluster_view->live[cluster_view->live_count++] = cluster_view->live[i];
}

void cluster_view_read(struct cluster_view *cluster_view, const struct rebalance *b, int64_t number)
{
    struct ledger *ledger = b->env->ledger;
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object plan;
    struct registry_seed seed;
    *cluster_view = (struct cluster_view){0};
    size_t count = registry_load(&cluster_view->registry, ops, snapshot);
    if (ops->get(snapshot, &plan_key, &plan, NULL))
        plan = (struct state_object){0};
    else
        cluster_view->plan = json_parse_beginning(plan.content, plan.content_len, "moves", "", NULL);
    plan_round_init(&cluster_view->round, ledger_chain_id(ledger), number, plan.tx_id, cluster_view->registry,
                    count);
    registry_load_seed(&seed, ledger_chain_id(ledger), ops, snapshot);
    ops->snapshot_end(snapshot);
    find_live(cluster_view, ledger, seed.seed);
}

void cluster_view_free(struct cluster_view *cluster_view)
{
    free(cluster_view->registry);
    json_decref(cluster_view->plan);
}

bool plan_involves(const struct cluster_view *cluster_view, const char *node)
{
    size_t i;
    const json_t *move;
    json_array_foreach(json_at(cluster_view->plan, "moves"), i, move)
    {
        if (!strcmp(json_str_or_empty(move, "from"), node) || !strcmp(json_str_or_empty(move, "to"), node))
            return round_is_fresh(json_int_or(0, cluster_view->plan, "round"));
    }
    return false;
}

int offer_view_read(struct offer_view *view, const struct rebalance *b, struct err *err)
{
    struct client *client = b->env->reader;
    mem_auto char *here = mem_printf("spec.nodeName=%s", b->env->node_name);
    *view = (struct offer_view){.now_us = clock_wall_us()};
    if (client_get(client, &kube_nodes, NULL, b->env->node_name, &view->node, err) ||
        client_list(client, &kube_pods, NULL, NULL, here, &view->pods, err) ||
        client_list(client, &kube_move_policies, NULL, NULL, NULL, &view->policies, err) ||
        client_list(client, &kube_moves, NULL, NULL, "status.phase!=Succeeded", &view->moves, err) ||
        client_list(client, &disruption_budgets, NULL, NULL, NULL, &view->budgets, err))
        return err->code;
    return 0;
}

void offer_view_free(struct offer_view *view)
{
    json_decref(view->node);
    json_decref(view->pods);
    json_decref(view->policies);
    json_decref(view->moves);
    json_decref(view->budgets);
}
