/*
 * Hosts that half fail, one at a time, while clients at the healthy nodes check for progress. Of the ledger,
 * this models that a node reports a stalled, failing or replaced store to its peers, and that a damaged store
 * is replaced by a snapshot. The cluster's time is chosen by the code that ships.
 */
#include "cluster.h"

#include "consensus/consensus_internal.h"
#include "consensus/recovery.h"
#include "consensus/seats.h"
#include "node/clock_plan.h"

#define SECOND_US INT64_C(1000000)
#define POLL_US 100000
#define STALL_NOTICE_US (2 * SECOND_US)
#define NOTICE_US (4 * SECOND_US)   /* a dead node is noticed */
#define PROGRESS_US (5 * SECOND_US) /* a write waits no longer than for that */
#define FAULT_US (30 * SECOND_US)
#define ABSENT_BLOCKS 300
#define RESIDENT_MAX 100
#define HOST_EPOCH_US (5 * CLOCK_YEAR_US) /* the simulated time is before CLOCK_EARLIEST_US */

static struct cluster_node *draw_healthy(struct cluster_world *w)
{
    for (uint32_t i = 0, first = cluster_draw(w, w->o.nodes); i < w->o.nodes; i++) {
        struct cluster_node *node = &w->nodes[(first + i) % w->o.nodes];
        if (node->up && !node->host.sick)
            return node;
    }
    return NULL;
}

static bool is_stuck(const struct cluster_world *w, const struct cluster_node *node)
{
    bool stalls = node->writing && w->now > node->host.writing_since + STALL_NOTICE_US;
    return node->up && (consensus_is_recovering(node->core) ||
                        (w->o.mutation != MUTATE_SILENT_DISK && (stalls || node->host.has_failed)));
}

static void report_disks(struct cluster_world *w)
{
    for (struct cluster_node *node = w->nodes; node < w->nodes + w->o.nodes; node++) {
        bool stuck = is_stuck(w, node);
        for (struct cluster_node *peer = w->nodes; peer < w->nodes + w->o.nodes; peer++) {
            if (peer == node || !peer->up || (!stuck && !node->host.stuck))
                continue;
            consensus_set_stuck(peer->core, node->key, stuck);
            cluster_node_wake(w, peer);
        }
        node->host.stuck = stuck;
    }
}

static void run(struct cluster_world *w, int64_t for_us)
{
    for (int64_t until = w->now + for_us; w->now < until && !w->failed;) {
        cluster_run(w, POLL_US);
        report_disks(w);
    }
}

static void write_once(struct cluster_world *w, struct cluster_node *node)
{
    uint32_t write = cluster_submit_create(w, node);
    const int64_t until = w->now + PROGRESS_US;
    do
        run(w, POLL_US);
    while (!w->failed && w->submissions[write].fate == FATE_WAITING && w->now < until);
    if (w->submissions[write].fate != FATE_INCLUDED)
        cluster_fail(w, "a healthy node makes no progress: transaction %u of node %u", write, node->id);
    else if (cluster_has_tx(node, w->submissions[write].tx_id) &&
             llabs(chain_store_head(&node->store)->header.time_us - w->now) > 2 * PROGRESS_US)
        cluster_fail(w, "a wrong clock dates a block: node %u", node->id);
}

static void write_for(struct cluster_world *w, int64_t for_us)
{
    for (int64_t until = w->now + for_us; w->now < until && !w->failed;) {
        struct cluster_node *node = draw_healthy(w);
        if (node)
            write_once(w, node);
        run(w, cluster_draw_us(w, 1, SECOND_US));
    }
}

/* ---- disks ---- */

/* A single node has no healthy side, and only has to answer afterwards. */
static void disk_stalls(struct cluster_world *w, struct cluster_node *sick)
{
    sick->host.stalls_until = w->now + FAULT_US;
    write_for(w, FAULT_US + PROGRESS_US);
}

static void disk_fails(struct cluster_world *w, struct cluster_node *sick)
{
    sick->host.fails = true;
    if (w->o.nodes == 1)
        cluster_submit_create(w, sick);
    write_for(w, FAULT_US);
    sick->host.fails = sick->host.has_failed = false;
    write_for(w, PROGRESS_US);
}

static void isolate(struct cluster_world *w, bool group)
{
    for (uint32_t a = 0; a < w->o.nodes; a++)
        for (uint32_t b = 0; b < w->o.nodes; b++)
            if (a != b)
                cluster_block(w, a, b, (w->group[a] == group) != (w->group[b] == group));
}

/* Whether a write was corrupt, lost or misdirected, the node ends up without its votes and its newest blocks.
 * The worst case: the largest minority has missed what the node has helped to finalize, and is all that it
 * meets. */
static void store_is_lost(struct cluster_world *w, struct cluster_node *sick)
{
    uint32_t behind = (w->o.nodes - 1) / 2;
    struct cluster_node *source = &w->nodes[(sick->id + 1) % w->o.nodes];
    for (uint32_t i = 0; i < w->o.nodes; i++)
        w->group[(sick->id + i) % w->o.nodes] = i >= 1 && i <= behind;
    struct cluster_node *ahead = &w->nodes[(sick->id + behind + 1) % w->o.nodes];
    isolate(w, true);
    run(w, NOTICE_US);
    write_once(w, ahead);
    run(w, NOTICE_US);
    cluster_crash(w, sick, -1);
    cluster_setup_copy(w, sick, source);
    w->group[sick->id] = true;
    isolate(w, true);
    run(w, NOTICE_US);
    cluster_node_start(w, sick);
    if (w->o.mutation != MUTATE_NO_RECOVERY)
        consensus_begin_recovery(sick->core);
    for (int i = 0; i < 3; i++) {
        run(w, NOTICE_US);
        write_once(w, source);
    }
    cluster_heal(w);
    write_for(w, 2 * PROGRESS_US);
    if (!w->failed && consensus_is_recovering(sick->core))
        cluster_fail(w, "node %u does not recover", sick->id);
}

/* ---- clocks ---- */

static void agree_on_time(struct cluster_world *w, const struct cluster_node *started)
{
    struct clock_view views[CLUSTER_NODES_MAX];
    const int64_t now_us = w->now + HOST_EPOCH_US;
    for (uint32_t i = 0; i < w->o.nodes; i++) {
        const struct cluster_node *node = &w->nodes[i];
        int64_t host_us = now_us + node->host.ahead_us;
        views[i] = (struct clock_view){host_us, node == started ? host_us : now_us - node->set_back_us,
                                       chain_store_head(&node->store)->header.time_us + HOST_EPOCH_US,
                                       node != started};
    }
    int64_t chosen_us = clock_choose(views, w->o.nodes, 0).time_us;
    for (uint32_t i = 0; i < w->o.nodes; i++)
        w->nodes[i].set_back_us = now_us - (w->o.mutation == MUTATE_OWN_CLOCK ? views[i].host_us : chosen_us);
}

static void clock_jumps(struct cluster_world *w, struct cluster_node *node)
{
    const int64_t offsets_us[] = {30 * SECOND_US, -30 * SECOND_US, -86400 * SECOND_US, 10 * CLOCK_YEAR_US,
                                  -CLUSTER_BEGINNING_US};
    node->host.sick = false; /* its clients are served, too */
    for (int i = 0; i < 3; i++) {
        bool restarts = cluster_draw(w, 2);
        if (restarts)
            cluster_crash(w, node, -1);
        node->host.ahead_us =
            i == 2 ? 0 : offsets_us[cluster_draw(w, sizeof(offsets_us) / sizeof(*offsets_us))];
        agree_on_time(w, restarts ? node : NULL);
        if (restarts)
            cluster_node_start(w, node);
        run(w, NOTICE_US);
        write_for(w, PROGRESS_US);
    }
}

/* ---- long absence ---- */

static void quorum_is_dead(struct cluster_world *w, struct cluster_node *first)
{
    uint32_t dead = (w->o.nodes + 1) / 2;
    for (uint32_t i = 0; i < dead; i++) {
        struct cluster_node *node = &w->nodes[(first->id + i) % w->o.nodes];
        node->host.sick = true;
        cluster_crash(w, node, -1);
    }
    struct cluster_node *survivor = draw_healthy(w);
    run(w, NOTICE_US);
    for (int i = 0; i < ABSENT_BLOCKS && !w->failed; i++)
        write_once(w, draw_healthy(w));
    if (!w->failed && fork_choice_count(survivor->core->tree) > RESIDENT_MAX)
        cluster_fail(w, "the survivor's memory grows: node %u has %zu blocks in it", survivor->id,
                     fork_choice_count(survivor->core->tree));
    for (uint32_t i = 0; i < dead; i++)
        cluster_node_start(w, &w->nodes[(first->id + i) % w->o.nodes]);
    write_for(w, 2 * PROGRESS_US);
}

void cluster_host_phase(struct cluster_world *w)
{
    static const struct {
        const char *name;
        void (*play)(struct cluster_world *w, struct cluster_node *sick);
    } faults[] = {{"its disk stalls", disk_stalls},
                  {"its disk takes no writes", disk_fails},
                  /* These need a second node. */
                  {"its store is lost", store_is_lost},
                  {"its clock jumps", clock_jumps},
                  {"it is dead for long", quorum_is_dead}};
    struct cluster_node *sick = &w->nodes[cluster_draw(w, w->o.nodes)];
    uint32_t fault = cluster_draw(w, w->o.nodes > 1 ? sizeof(faults) / sizeof(*faults) : 2);
    w->o.write_fails = 0;
    write_for(w, cluster_draw_us(w, 0, SECOND_US));
    cluster_trace(w, "phase: node %u is sick: %s", sick->id, faults[fault].name);
    sick->host.sick = true;
    faults[fault].play(w, sick);
    for (uint32_t i = 0; i < w->o.nodes; i++)
        w->nodes[i].host.sick = false;
    run(w, NOTICE_US);
    if (!w->failed)
        write_once(w, sick);
}
