/* What the kernel tells of nftables: changes of rules, and not of the addresses in their sets. */
#include "net_fixture.h"

#include "proxy/nft.h"
#include "proxy/rules.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

static sem_t told;
static atomic_bool rules_change, too_early;

static void changed(void *arg)
{
    (void)arg;
    if (!atomic_load(&rules_change))
        atomic_store(&too_early, true);
    sem_post(&told);
}

static void run(const char *commands)
{
    struct err err;
    if (nft_run(commands, &err))
        fail_msg("%s", err.message);
}

/* Whoever bans addresses does so all the time. */
static void test_elements_of_sets_are_not_told(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    struct err err;
    struct nft_watch *watch;
    sem_init(&told, 0, 0);
    run("add table ip katena-t\nadd set ip katena-t banned { type ipv4_addr; }");
    assert_int_equal(nft_watch_start(&watch, changed, NULL, &err), 0);
    for (int i = 0; i < 20; i++) {
        run("add element ip katena-t banned { 192.0.2.1, 192.0.2.2 }");
        run("delete element ip katena-t banned { 192.0.2.1, 192.0.2.2 }");
    }
    atomic_store(&rules_change, true);
    run("add chain ip katena-t c");
    sem_wait(&told);
    assert_false(atomic_load(&too_early));
    nft_watch_stop(watch);
}

static void *flush(void *rc)
{
    *(int *)rc = nft_run("flush ruleset", NULL);
    return NULL;
}

static void test_changes_of_others_are_counted(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    uint32_t before = nft_changes_of_others();
    assert_int_not_equal(before, 0);
    run("add table ip katena-own\nadd chain ip katena-own c");
    assert_int_not_equal(nft_run("delete chain ip katena-own none", NULL), 0);
    assert_int_equal(nft_changes_of_others(), before);
    pthread_t other;
    int rc;
    assert_int_equal(pthread_create(&other, NULL, flush, &rc), 0);
    pthread_join(other, NULL);
    assert_int_equal(rc, 0);
    run("add table ip katena-own");
    assert_int_equal(nft_changes_of_others(), before + 1);
}

static void flush_once(void *armed)
{
    if (!atomic_exchange((atomic_bool *)armed, false))
        return;
    nft_run("flush ruleset", NULL);
    sem_post(&told);
}

/* As when the host loads its firewall while the node starts. */
static void test_rules_that_go_as_soon_as_they_come_are_missed(void **state)
{
    (void)state;
    static const struct ruleset_options options = {.table = "katena-test",
                                                   .node_name = "here",
                                                   .cluster_cidr = "10.42.0.0/16",
                                                   .service_cidr = "10.43.0.0/16"};
    if (!net_isolate())
        skip();
    sem_init(&told, 0, 0);
    for (int i = 0; i < 20; i++) {
        struct rules *rules = rules_new(&options);
        struct nft_watch *watch;
        struct proxy_model m;
        struct err err;
        atomic_bool armed = true;
        proxy_model_init(&m);
        rules_plan(rules, &m, NULL);
        assert_int_equal(nft_watch_start(&watch, flush_once, &armed, &err), 0);
        assert_int_equal(rules_apply(rules, &err), 0);
        sem_wait(&told);
        assert_true(rules_lost(rules));
        nft_watch_stop(watch);
        rules_free(rules);
        proxy_model_free(&m);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_elements_of_sets_are_not_told),
    cmocka_unit_test(test_changes_of_others_are_counted),
    cmocka_unit_test(test_rules_that_go_as_soon_as_they_come_are_missed),
};

UNIT_MAIN(tests)
