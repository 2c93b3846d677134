/* Mixed versions: nodes change between the core of an earlier release and this one, on the disk that they
 * have, while clients claim a counter whose limit only this one knows. */
#include "cluster.h"

#include "state/counter.h"
#include "validator/upgrade.h"

#include <dlfcn.h>

#define LIMIT 2

const struct cluster_program cluster_this_program = {
    .new = consensus_new,
    .free = consensus_free,
    .step = consensus_step,
    .pending = consensus_pending,
    .final_height = consensus_final_height,
    .is_switching = consensus_is_switching,
    .validators = consensus_validators,
};

static bool function_load(void *library, const char *name, void *function)
{
    void *address = dlsym(library, name);
    memcpy(function, &address, sizeof(address));
    return address != NULL;
}

bool cluster_program_load(struct cluster_program *out, const char *library)
{
    void *loaded = dlopen(library, RTLD_NOW);
#define LOAD(name) function_load(loaded, "consensus_" #name, &out->name)
    bool whole = loaded && LOAD(new) && LOAD(free) && LOAD(step) && LOAD(pending) && LOAD(final_height) &&
                 LOAD(is_switching) && LOAD(validators);
#undef LOAD
    if (!whole)
        fprintf(stderr, "%s\n", dlerror());
    return whole;
}

/* ---- plans ---- */

static void program_change(struct cluster_world *w, struct cluster_node *node)
{
    bool back = node->program == &cluster_this_program;
    cluster_trace(w, "node %u %s", node->id, back ? "goes back to the program before" : "gets this program");
    cluster_crash(w, node, cluster_draw_us(w, 20000, 500000));
    node->program = back ? w->o.earlier : &cluster_this_program;
    w->stats.ways_back += back;
    w->stats.upgrades += !back;
}

void cluster_mix(struct cluster_world *w)
{
    struct cluster_node *node = &w->nodes[cluster_draw(w, w->o.nodes)];
    uint32_t what = cluster_draw(w, 10);
    if (what == 0)
        program_change(w, node);
    else if (what < 3)
        cluster_claim(w, node, "mixed");
}

void cluster_upgrade_all(struct cluster_world *w)
{
    for (uint32_t i = 0; i < w->o.nodes && !w->failed; i++) {
        if (w->nodes[i].program != &cluster_this_program)
            program_change(w, &w->nodes[i]);
        cluster_run(w, 500000);
    }
}

void cluster_upgrade_finish(struct cluster_world *w)
{
    for (uint32_t i = 0; i < w->o.nodes; i++) {
        struct cluster_node *node = &w->nodes[i];
        if (!node->up || !cluster_node_acts(node))
            continue;
        struct tx *tx = upgrade_tx(PROGRAM_LEVEL, 0, NULL);
        memcpy(tx->chain_id, w->genesis->header.hash, TX_ID_SIZE);
        tx->time_us = cluster_local_time(w, node);
        cluster_tx_sign(node, tx);
        cluster_submit_tx(w, node, tx, false, CLUSTER_NONE);
        return;
    }
}

/* ---- counters ---- */

void cluster_claim(struct cluster_world *w, struct cluster_node *node, const char *counter)
{
    char name[32], amount[64];
    if (!node->up || !cluster_node_is_validator(node))
        return;
    struct tx *tx = cluster_tx_new(w, node, "create");
    snprintf(name, sizeof(name), "h%ju", (uintmax_t)w->nonce);
    snprintf(amount, sizeof(amount), "%s units 1 %d", counter, LIMIT);
    const struct tx_index_term terms[] = {{COUNTER_TERM, counter}, {COUNTER_AMOUNT_TERM, amount}};
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = {"", "holders", "", name},
                                          .uid = name,
                                          .encoding = TX_CONTENT_PLAIN,
                                          .content = (const uint8_t *)"{}",
                                          .content_len = 2,
                                          .terms = terms,
                                          .term_count = 2});
    cluster_tx_sign(node, tx);
    cluster_submit_tx(w, node, tx, false, CLUSTER_NONE);
}

void cluster_check_counter(struct cluster_world *w, const char *counter)
{
    const struct state_store_ops *ops = state_mem_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(w->nodes[0].store.state);
    struct state_iter *iter = ops->iter_index(snapshot, COUNTER_TERM, counter);
    struct state_object object;
    int held = 0;
    while (ops->iter_next(iter, &object))
        held++;
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    if (held != LIMIT)
        cluster_fail(w, "a counter does not keep its limit: %d of %d are held", held, LIMIT);
}
