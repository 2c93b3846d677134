/* Read barriers in a cluster of ledgers. */
#ifndef KATENA_TEST_LEDGER_BARRIERS_H
#define KATENA_TEST_LEDGER_BARRIERS_H

#include "ledger_cluster.h"

#include "ledger/read_barrier.h"

#include <semaphore.h>

struct reader {
    struct ledger_barrier barrier;
    sem_t passed;
};

static inline void on_passed(struct ledger_barrier *barrier)
{
    sem_post(&((struct reader *)barrier)->passed);
}

static inline void begin(struct reader *reader, struct ledger *ledger)
{
    sem_init(&reader->passed, 0, 0);
    reader->barrier = (struct ledger_barrier){.passed = on_passed};
    ledger_barrier_begin(ledger, &reader->barrier);
}

static inline void finish(struct reader *reader)
{
    sem_wait(&reader->passed);
    sem_destroy(&reader->passed);
}

static inline void pass(struct ledger *ledger)
{
    struct reader reader;
    begin(&reader, ledger);
    finish(&reader);
}

static inline void set_delivery(struct cluster_node *node, bool delivers)
{
    if (delivers)
        pthread_mutex_unlock(&node->delivery_lock);
    else
        pthread_mutex_lock(&node->delivery_lock);
}

/* Whether its barriers wait for an answer. */
static inline bool is_in_sync(struct cluster *cluster, void *arg)
{
    struct cluster_node *node = arg;
    struct reader reader;
    (void)cluster;
    set_delivery(node, false);
    begin(&reader, node->ledger);
    bool waits = sem_trywait(&reader.passed) != 0;
    set_delivery(node, true);
    if (waits)
        finish(&reader);
    return waits;
}

static inline void cluster_enable_barriers(struct cluster *cluster)
{
    struct err err;
    size_t count = cluster->count;
    for (size_t i = 0; i < count; i++)
        assert_false(ledger_needs_barrier(cluster->nodes[i].ledger)); /* earlier releases are not asked */
    for (size_t i = 0; i < count; i++) {
        struct registry_validator v = cluster_validator(&cluster->nodes[i]);
        v.program = (struct program){.level = PROGRAM_LEVEL, .version = "test"};
        assert_true(cluster_wait(cluster_agrees, cluster, NULL));
        if (ledger_ensure_registered(cluster->nodes[i].ledger, &v, &err))
            fail_msg("%s", err.message);
    }
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    for (size_t i = 0; i < count; i++)
        assert_true(cluster_wait(is_in_sync, cluster, &cluster->nodes[i]));
}

#endif
