/* Two halves, of which one is the majority by a witness. Its branch prevails, however much the other writes.
 */
#include "cluster.h"

#define NOTICE_US 4000000
#define WRITE_US 100000
#define MERGE_US 10000000

static bool is_in_majority(const struct cluster_world *w, uint32_t node)
{
    return w->group[node] == 0;
}

static void cut_in_halves(struct cluster_world *w)
{
    uint32_t first = cluster_draw(w, w->o.nodes);
    for (uint32_t i = 0; i < w->o.nodes; i++)
        w->group[(first + i) % w->o.nodes] = 2 * i >= w->o.nodes;
    for (uint32_t a = 0; a < w->o.nodes; a++)
        for (uint32_t b = 0; b < w->o.nodes; b++)
            if (a != b)
                cluster_block(w, a, b, w->group[a] != w->group[b]);
}

static struct cluster_node *draw_node(struct cluster_world *w, bool of_majority)
{
    for (;;) {
        uint32_t node = cluster_draw(w, w->o.nodes);
        if (is_in_majority(w, node) == of_majority)
            return &w->nodes[node];
    }
}

static void write_some(struct cluster_world *w, bool on_majority, uint32_t count)
{
    for (uint32_t i = 0; i < count && !w->failed; i++) {
        cluster_submit_create(w, draw_node(w, on_majority));
        cluster_run(w, WRITE_US);
    }
}

static bool has_block(const struct cluster_node *node, const struct cluster_place *place)
{
    return place->height < node->store.count &&
           !memcmp(node->store.chain[place->height].block->header.hash, place->hash, HASH_SIZE);
}

/* The block of a write on the majority, at the moment of its acknowledgement. */
static struct cluster_place write_acknowledged(struct cluster_world *w)
{
    struct cluster_node *node = draw_node(w, true);
    uint32_t write = (w->o.programs ? cluster_submit_staged : cluster_submit_create)(w, node);
    while (!w->failed && w->submissions[write].fate == FATE_WAITING)
        cluster_run(w, 100);
    struct cluster_place place = {.height = w->submissions[write].height};
    memcpy(place.hash, node->store.chain[place.height].block->header.hash, HASH_SIZE);
    for (uint32_t i = 0; i < w->o.nodes && w->o.mutation != MUTATE_NO_CLAIM; i++)
        if (is_in_majority(w, i) && !has_block(&w->nodes[i], &place))
            cluster_fail(w, "the majority acknowledges a write that node %u lacks", i);
    return place;
}

void cluster_witness_phase(struct cluster_world *w)
{
    cluster_trace(w, "phase: one half reaches the witness");
    w->o.write_fails = 0;
    cluster_upgrade_finish(w);
    cluster_run(w, NOTICE_US);
    if (w->o.programs) { /* the cut comes at some point on a staged block's way to finality */
        cluster_submit_staged(w, &w->nodes[cluster_draw(w, w->o.nodes)]);
        cluster_run(w, cluster_draw_us(w, 0, 2 * (w->o.latency_max_us + w->o.write_max_us)));
    }
    cut_in_halves(w);
    write_some(w, false, cluster_draw(w, 3));
    write_some(w, true, cluster_draw(w, 3));
    cluster_run(w, 2 * NOTICE_US);
    w->had_majority = true;
    for (uint32_t i = 0; i < w->o.nodes; i++)
        w->nodes[i].majority = is_in_majority(w, i);
    write_some(w, false, 10 + cluster_draw(w, 90));
    struct cluster_place acknowledged = write_acknowledged(w);

    /* A node that restarts must still know the claim, also if it meets the other half first. */
    if (cluster_draw(w, 2))
        cluster_crash(w, draw_node(w, true), cluster_draw_us(w, 20000, 3000000));
    for (uint32_t i = 0; i < w->o.nodes; i++)
        w->nodes[i].majority = false;
    cluster_heal(w);
    cluster_run(w, MERGE_US);
    for (uint32_t i = 0; i < w->o.nodes; i++)
        if (!has_block(&w->nodes[i], &acknowledged))
            cluster_fail(w, "the majority's branch does not prevail: node %u lacks block %ju", i,
                         (uintmax_t)acknowledged.height);
}
