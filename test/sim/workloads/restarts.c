/*
 * A schedule without partitions (--restarts): nodes are shut down and booted in any order, some from an old
 * image of their disk, while clients compete for locks. See world.h.
 */
#include "check.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

#define STEPS 12
#define LOCKS (2 * STEPS) /* each step adds one for people, and one for programs */
#define BOOT_US (60 * SECOND)

static const struct sim_node *holders[LOCKS]; /* through which each lock was granted; NULL: it was not */

static int64_t draw(int64_t low, int64_t high)
{
    return dice_between(&world.plan, low, high);
}

/* A person may not rely on a response with a warning. */
static void compete(struct sim_node *node, int lock)
{
    bool program = lock % 2;
    json_t *body = json_pack("{s{so} s{ss}}", "metadata", "name", json_sprintf("lock-%d", lock), "data",
                             "holder", node->name);
    answer_auto struct answer answer =
        ask(node,
            (struct question){.verb = API_CREATE, "configmaps", "default", .body = body, .program = program});
    trace("%s at %s: lock %d: %d", program ? "a program" : "a person", node->name, lock, answer.status);
    if (!answer_ok(&answer) || (answer.warned && !program))
        return;
    check(GRANTED_ONCE, !holders[lock], "%s grants lock %d again", node->name, lock);
    holders[lock] = node;
}

static void compete_everywhere(int step)
{
    each_node(node)
    {
        for (int lock = 0; node->api && lock < 2 * (step + 1); lock++)
            compete(node, lock);
    }
}

static void boot(struct sim_node *node)
{
    node_power_on(node);
    for (int64_t until_us = now_us() + BOOT_US; !node->api && now_us() < until_us;)
        fiber_sleep(10 * MS);
}

static void await_start(const struct sim_node *node)
{
    for (int64_t until_us = now_us() + BOOT_US; !node->started; fiber_sleep(100 * MS))
        if (now_us() > until_us)
            give_up("%s does not start again", node->name);
}

/* The others have to be a quorum, and keep it until the node has caught up: it has forgotten its votes. */
static bool may_use_image(const struct sim_node *node)
{
    int running = 0;
    each_node(other) running += other->started;
    return node->has_image && world.node_count > 2 && running == world.node_count - 1;
}

static void play_step(int step)
{
    struct sim_node *node = &world.nodes[draw(0, world.node_count - 1)];
    bool uses_image = !node->ledger && may_use_image(node) && !dice_one_in(&world.plan, 3);
    if (node->ledger) {
        node_stop_in_order(node);
        if (!node->has_image)
            node_save_image(node);
    } else {
        if (uses_image) {
            fiber_sleep(REACTION_US);
            node_restore_image(node);
        }
        boot(node);
    }
    compete_everywhere(step);
    if (node->ledger)
        await_start(node);
    fiber_sleep(uses_image ? REACTION_US : draw(0, REACTION_US));
    compete_everywhere(step);
}

static void check_locks(struct sim_node *node)
{
    for (int lock = 0; lock < LOCKS; lock++) {
        mem_auto char *name = mem_printf("lock-%d", lock);
        json_auto_t *object = holders[lock] ? user_get(node, "configmaps", "default", name) : NULL;
        if (holders[lock])
            check(GRANTED_ONCE, !strcmp(json_str_or_empty(object, "data", "holder"), holders[lock]->name),
                  "%s has lost that %s granted lock %d", node->name, holders[lock]->name, lock);
    }
}

void restarts_play(void)
{
    world.episode = mem_zalloc(sizeof(*world.episode));
    for (int step = 0; step < STEPS; step++)
        play_step(step);
    each_node(node)
    {
        if (!node->ledger)
            boot(node);
        await_start(node);
    }
    fiber_sleep(REACTION_US);
    check_chains();
    each_node(node) check_locks(node);
}
