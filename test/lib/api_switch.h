/* Chain switches at chosen moments. Node 0 is cut off and loses; the test says when a switch is told. */
#ifndef KATENA_TEST_API_SWITCH_H
#define KATENA_TEST_API_SWITCH_H

#include "api_cluster.h"

struct api_switch {
    struct cluster *cluster;
    struct api_fixture api[API_NODES];
    struct api_fixture *loser, *winner;
    uint64_t branch; /* of the loser, when it was cut off */
    unsigned writes;
};

static inline int switch_set_up(void **state)
{
    struct api_switch *t = *state = mem_zalloc(sizeof(*t));
    t->cluster = api_cluster_new(t->api);
    t->loser = &t->api[0];
    t->winner = &t->api[1];
    return 0;
}

static inline int switch_tear_down(void **state)
{
    struct api_switch *t = *state;
    api_cluster_free(t->cluster, t->api);
    free(t);
    return 0;
}

static inline void switch_make(struct api_fixture *f, const char *resource, const char *name)
{
    mem_auto char *body = mem_printf("{\"metadata\":{\"name\":\"%s\"}}", name);
    api_do(f, 201, API_CREATE, resource, "default", "", body);
}

/* A block that no watch of these tests hears of. */
static inline void switch_write_elsewhere(struct api_switch *t, struct api_fixture *f)
{
    mem_auto char *name = mem_printf("other-%u", t->writes++);
    switch_make(f, "secrets", name);
}

static inline void switch_cut(struct api_switch *t)
{
    assert_true(cluster_wait(api_cluster_rests, t->cluster, NULL));
    t->branch = ledger_branch(t->loser->ledger);
    cluster_link_all(t->cluster, 0, false);
}

static inline bool switch_is_won(struct cluster *cluster, void *arg)
{
    struct ledger_state state;
    (void)arg;
    ledger_state(cluster->nodes[1].ledger, &state);
    return state.final_height == state.head_height;
}

/* Both sides have written. The switch is not told before switch_tell. */
static inline void switch_heal(struct api_switch *t)
{
    assert_true(cluster_wait(switch_is_won, t->cluster, NULL));
    atomic_store(&t->loser->ledger->versions_later, true);
    cluster_link_all(t->cluster, 0, true);
    assert_true(cluster_wait(api_cluster_rests, t->cluster, NULL));
    assert_true(ledger_branch(t->loser->ledger) > t->branch);
    assert_false(api_is_told(t->loser));
}

static inline void switch_tell(struct api_switch *t)
{
    ledger_keep_versions(t->loser->ledger, atomic_load(&t->loser->ledger->keeps_versions));
    assert_true(cluster_wait(api_cluster_rests, t->cluster, t->api));
}

static inline void switch_hold(struct api_switch *t)
{
    switch_cut(t);
    switch_write_elsewhere(t, t->loser);
    switch_write_elsewhere(t, t->winner);
    switch_heal(t);
}

#endif
