/* Reads the cluster state that rebalancing needs from the chain and the API. */
#include "rebalance/rebalance_internal.h"

#include "consensus/roles.h"

#define FRESH_ROUNDS 6

const struct client_resource scene_budgets = {"policy", "v1", "poddisruptionbudgets"};

int64_t scene_round_now(void)
{
    return clock_wall_us() / ROUND_US;
}

bool scene_round_is_fresh(int64_t number)
{
    int64_t now = scene_round_now();
    return number >= now - FRESH_ROUNDS && number <= now + FRESH_ROUNDS;
}

static void find_live(struct scene *scene, struct ledger *ledger, const uint8_t seed[ROLES_SEED_SIZE])
{
    mem_auto struct ledger_validator *all = mem_calloc(REGISTRY_MAX, sizeof(*all));
    size_t count = ledger_validators(ledger, all, REGISTRY_MAX);
    bool live[PLAN_NODES_MAX + 1] = {false};
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        live[plan_place(&scene->round, all[i].name)] = all[i].live || all[i].self;
    roles_order(scene->live, scene->round.count, seed, (uint64_t)scene->round.number);
    for (uint32_t i = 0; i < scene->round.count; i++)
        if (live[scene->live[i]])
            scene->live[scene->live_count++] = scene->live[i];
}

void scene_read(struct scene *scene, const struct rebalance *b, int64_t number)
{
    struct ledger *ledger = b->o.ledger;
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object plan;
    struct registry_seed seed;
    *scene = (struct scene){0};
    size_t count = registry_load(&scene->registry, ops, snapshot);
    if (ops->get(snapshot, &plan_key, &plan, NULL))
        plan = (struct state_object){0};
    else
        scene->plan = json_parse_beginning(plan.content, plan.content_len, "moves", "", NULL);
    plan_round_init(&scene->round, ledger_chain_id(ledger), number, plan.tx_id, scene->registry, count);
    registry_load_seed(&seed, ledger_chain_id(ledger), ops, snapshot);
    ops->snapshot_end(snapshot);
    find_live(scene, ledger, seed.seed);
}

void scene_free(struct scene *scene)
{
    free(scene->registry);
    json_decref(scene->plan);
}

bool scene_plan_names(const struct scene *scene, const char *node)
{
    size_t i;
    const json_t *move;
    json_array_foreach(json_at(scene->plan, "moves"), i, move)
    {
        if (!strcmp(json_str_or_empty(move, "from"), node) || !strcmp(json_str_or_empty(move, "to"), node))
            return scene_round_is_fresh(json_int_or(0, scene->plan, "round"));
    }
    return false;
}

int scene_view(struct offer_view *view, const struct rebalance *b, struct err *err)
{
    struct client *client = b->o.reader;
    mem_auto char *here = mem_printf("spec.nodeName=%s", b->o.node_name);
    *view = (struct offer_view){.now_us = clock_wall_us()};
    if (client_get(client, &kube_nodes, NULL, b->o.node_name, &view->node, err) ||
        client_list(client, &kube_pods, NULL, NULL, here, &view->pods, err) ||
        client_list(client, &kube_move_policies, NULL, NULL, NULL, &view->policies, err) ||
        client_list(client, &kube_moves, NULL, NULL, "status.phase!=Succeeded", &view->moves, err) ||
        client_list(client, &scene_budgets, NULL, NULL, NULL, &view->budgets, err))
        return err->code;
    return 0;
}

void scene_view_free(struct offer_view *view)
{
    json_decref(view->node);
    json_decref(view->pods);
    json_decref(view->policies);
    json_decref(view->moves);
    json_decref(view->budgets);
}
