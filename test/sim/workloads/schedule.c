/* A seed's cluster, and its one or two episodes: a fault, users on all sides, the heal, rest. See world.h. */
#include "check.h"

#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"

#define REST_US (240 * SECOND)
#define ACTIONS_MAX 6
#define MERGE_LOOK_US (10 * SECOND)
#define MERGE_WAIT_US (10 * SECOND) /* that components may wait for a merge whose node is lost */
#define START_US (3 * SECOND)       /* from a pod's creation to its container, on a fast network */

struct world world;

static int64_t draw(int64_t low, int64_t high)
{
    return dice_between(&world.plan, low, high);
}

static bool one_in(int n)
{
    return dice_one_in(&world.plan, n);
}

/* ---- the cluster ---- */

static void draw_cluster(int nodes, int policy)
{
    static const int counts[] = {2, 2, 3, 3, 3, 4};
    int drawn_nodes = counts[draw(0, 5)], drawn_policy = (int)draw(PARTITION_AVAILABLE, PARTITION_STRICT);
    world.node_count = nodes ?: drawn_nodes;
    world.policy = policy < 0 ? drawn_policy : policy;
    world.has_witness = !one_in(4);
    world.latency_us = one_in(4) ? draw(20 * MS, 150 * MS) : draw(100, 2 * MS);
    each_node(node)
    {
        node->index = (int)(node - world.nodes);
        snprintf(node->name, sizeof(node->name), "node%c", '1' + node->index);
        snprintf(node->dir, sizeof(node->dir), "/node%c", '1' + node->index);
        snprintf(node->address, sizeof(node->address), "192.0.2.%c", '1' + node->index);
        node->process.skew_us = node->machine.skew_us = draw(0, 200 * MS);
    }
    trace("%d nodes, %s, %s witness, %.1f ms each way", world.node_count, partition_policy_name(world.policy),
          world.has_witness ? "a" : "no", (double)world.latency_us / MS);
}

static bool patch_node(struct sim_node *at, const struct sim_node *node, json_t *patch)
{
    return user_write(at, NULL,
                      (struct question){.verb = API_PATCH, "nodes", .name = node->name, .body = patch});
}

static void set_up(void)
{
    nodes_found_cluster();
    fiber_sleep(NOTICED_US);
    if (one_in(6)) {
        struct sim_node *node = draw_node();
        node->autonomous =
            patch_node(node, node, jq("{'metadata':{'annotations':{'" PARTITION_AUTONOMOUS "':'true'}}}"));
    }
    world.spaces[0] = space_create(draw_node(), "main", world.policy);
    enum partition_policy other = one_in(3) ? draw(PARTITION_AVAILABLE, PARTITION_STRICT) : world.policy;
    world.spaces[1] = space_create(draw_node(), "other", other);
    if (!world.spaces[0] || !world.spaces[1])
        give_up("a healthy cluster refuses a namespace");
    fiber_sleep(NOTICED_US);
    for (enum workload_kind kind = 0; kind <= WORKLOAD_POD; kind++) {
        bool costly = kind == WORKLOAD_RELEASE || kind == WORKLOAD_OPERATOR || kind == WORKLOAD_CRONJOB;
        if (costly ? !one_in(3) : one_in(4))
            continue;
        struct sim_node *node = draw_node();
        struct workload *w = workload_create(node, world.spaces[draw(0, 1)], kind, ANYWHERE);
        world.release = kind == WORKLOAD_RELEASE ? w : world.release;
    }
}

/* ---- the fault ---- */

static const char *draw_sides(struct episode *e)
{
    int64_t kind = world.only_losses ? 2 : draw(0, 9);
    struct sim_node *lone = draw_node();
    if (kind < 2) {
        each_node(node) e->side[node->index] = node->index;
        return "the switch fails";
    }
    e->side[lone->index] = 1;
    e->off[lone->index] = kind == 2;
    if (world.node_count == 4 && kind > 5)
        e->side[(lone->index + draw(1, 3)) % 4] = one_in(4) ? 2 : 1;
    bool reaches[] = {!one_in(4), one_in(3), false};
    each_node(node) e->witness[node->index] = world.has_witness && reaches[e->side[node->index]];
    return kind == 2 ? "a node is lost" : "partition";
}

static void begin_fault(struct episode *e)
{
    buf_auto struct buf sides = BUF_INIT;
    const char *what = draw_sides(e);
    each_node(node) buf_printf(&sides, ", %s on side %d%s", node->name, e->side[node->index],
                               e->witness[node->index] ? " with the witness" : "");
    trace("=== %s%s", what, buf_str(&sides));
    e->fork_us = now_us();
    e->heal_us = NEVER;
    world.episode = e;
    world.partitioned = true;
    network_update();
    each_node(node)
    {
        if (e->off[node->index])
            node_power_off(node);
    }
}

/* As `kubectl taint`. */
static bool taint_out_of_service(struct sim_node *at, const struct sim_node *node)
{
    json_auto_t *object = user_get(at, "nodes", NULL, node->name);
    json_t *taints = json_array_ensure(json_object_ensure(object, "spec"), "taints");
    json_array_append_new(taints, jq("{'key':'" PARTITION_OUT_OF_SERVICE "', 'effect':'NoExecute'}"));
    return patch_node(at, node, json_pack("{s{sO}}", "spec", "taints", taints));
}

static void declare_others_lost(struct episode *e)
{
    struct sim_node *survivor = draw_node();
    e->tainting_side = side_of(survivor);
    e->tainted_us = now_us();
    each_node(node)
    {
        if (side_of(node) != e->tainting_side)
            taint_out_of_service(survivor, node);
    }
    fiber_sleep(NOTICED_US);
}

static int64_t draw_length_us(void)
{
    int64_t kind = draw(0, 9);
    return kind < 2   ? draw(20 * SECOND, 100 * SECOND)
           : kind < 3 ? draw(300 * SECOND, 350 * SECOND)
                      : draw(LONG_FAULT_US + SECOND, 700 * SECOND);
}

static void endure_fault(struct episode *e)
{
    int64_t length_us = draw_length_us(), actions = draw(1, ACTIONS_MAX);
    fiber_sleep(NOTICED_US + SECOND);
    if (length_us > LONG_FAULT_US && one_in(6)) {
        fiber_sleep(draw(NOTICED_US, 3 * REACTION_US));
        declare_others_lost(e);
    }
    for (; actions > 0; actions--) {
        int64_t left_us = e->fork_us + length_us - now_us();
        fiber_sleep(left_us > 0 ? draw(0, left_us / actions) : 0);
        act_randomly();
    }
    fiber_sleep_until(e->fork_us + length_us - NOTICED_US);
    if (one_in(3))
        workload_create(draw_node(), world.spaces[0], WORKLOAD_IRREVERSIBLE_POD, ANYWHERE);
    fiber_sleep(NOTICED_US);
}

/* ---- the heal ---- */

static struct sim_node *await_merging_node(void)
{
    for (int64_t until_us = now_us() + MERGE_LOOK_US; now_us() < until_us; fiber_sleep(2 * MS)) {
        each_node(node)
        {
            struct ledger_state state = {0};
            if (node->started)
                ledger_state(node->ledger, &state);
            if (state.switching || state.orphans)
                return node;
        }
    }
    return NULL;
}

/* A pod that the merge does not touch starts, although the merge never ends. */
static void probe_progress(void)
{
    int64_t limit_us = now_us() + DETECTION_MAX_US + MERGE_WAIT_US + START_US + 40 * world.latency_us;
    struct space *space = world.spaces[0];
    int serving = 0;
    each_node(node) serving += node->started;
    if (!serving || (space->policy == PARTITION_STRICT && 2 * serving <= world.node_count))
        return;
    fiber_sleep(NOTICED_US);
    struct sim_node *survivor = draw_node();
    struct workload *probe = workload_create(survivor, space, WORKLOAD_DEPLOYMENT, survivor);
    bool runs = false;
    fiber_sleep_until(limit_us);
    each_container_of(c, probe) runs |= runs_at(c, now_us());
    check(WAIT_IS_BOUNDED, runs, "%s starts no new pod after the merging node was lost", survivor->name);
}

static void interrupt_merge(void)
{
    struct sim_node *victim = await_merging_node();
    bool crashes = one_in(3);
    fiber_sleep(draw(0, 20 * MS + 4 * world.latency_us));
    if (!victim)
        return;
    world.episode->interrupted = true;
    if (crashes) {
        node_crash(victim);
    } else {
        node_power_off(victim);
        probe_progress();
    }
    fiber_sleep(draw(SECOND, 20 * SECOND));
    node_power_on(victim);
}

static void heal(struct episode *e)
{
    trace("=== heal");
    e->heal_us = now_us();
    world.partitioned = false;
    network_update();
    each_node(node)
    {
        if (e->off[node->index])
            node_power_on(node);
    }
    if (one_in(3))
        interrupt_merge();
    fiber_sleep(REST_US);
}

static void play_episode(void)
{
    struct episode *e = mem_zalloc(sizeof(*e));
    if (!world.shop)
        shop_install(draw_node());
    fiber_sleep(one_in(4) ? draw(300 * SECOND, 400 * SECOND) : draw(REACTION_US, 2 * REACTION_US));
    begin_fault(e);
    endure_fault(e);
    heal(e);
    trace("=== at rest");
    each_node(node)
    {
        if (!node->started)
            give_up("%s does not start again", node->name);
    }
    check_policy();
    check_heal();
    check_disks();
    observer_expect(NULL, NULL);
    world.episode = NULL;
}

void schedule_play(uint64_t seed, int nodes, int policy)
{
    world.plan.state = seed;
    draw_cluster(nodes, world.restarts ? PARTITION_SAFE : policy);
    if (world.restarts) {
        nodes_found_cluster();
        fiber_sleep(REACTION_US);
        restarts_play();
        return;
    }
    set_up();
    play_episode();
    if (one_in(5) && !check_has_failed())
        play_episode();
}
