/* The reconcile runtime, with real threads and a client that has only watches and a merge gate. */
#include "unit.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "client/partition.h"
#include "client/worker_group.h"
#include "reconcile/group.h"

#include <semaphore.h>
#include <sys/eventfd.h>
#include <unistd.h>

static struct {
    struct reconciler *r;
    sem_t synced, asked, release;
    atomic_int syncs, failures_left, watches;
    atomic_bool gate_closed;
    char selector[64];
    int fd;
} t;

static bool gate_is_open(struct client *client, enum gate_need need, const char *scope)
{
    (void)client, (void)need;
    bool open = !t.gate_closed || strcmp(scope, "shop") != 0;
    if (!open)
        sem_post(&t.asked);
    return open;
}

static struct client_watch *watch_start(struct client *client, const struct client_resource *resource,
                                        const char *namespace, const char *selector, client_watch_fn fn,
                                        void *arg)
{
    (void)resource, (void)namespace;
    t.watches++;
    snprintf(t.selector, sizeof(t.selector), "%s", selector ?: "");
    fn(arg, CLIENT_SYNCED, NULL);
    return mem_dup(&(struct client_watch){client}, sizeof(struct client_watch));
}

static void watch_stop(struct client_watch *watch)
{
    t.watches--;
    free(watch);
}

static const struct client_partition_ops partition = {.gate_is_open = gate_is_open};
static const struct client_ops ops = {
    .watch_start = watch_start, .watch_stop = watch_stop, .partition = &partition};
static struct client client = {&ops, "test"};

static int64_t pass(void *arg)
{
    eventfd_t count;
    (void)arg;
    eventfd_read(t.fd, &count);
    t.syncs++;
    sem_post(&t.synced);
    return RECONCILE_NEVER;
}

/* The key "slow" waits as for a webhook. */
static int sync_key(void *arg, const char *key, int64_t *again_us, struct err *err)
{
    (void)arg, (void)again_us;
    if (!strcmp(key, "slow")) {
        worker_group_begin_wait();
        sem_post(&t.asked);
        sem_wait(&t.release);
    }
    t.syncs++;
    if (t.failures_left-- > 0)
        return err_set(err, ERR_CONFLICT, "on purpose");
    sem_post(&t.synced);
    return 0;
}

static void begin(struct reconciler_options options)
{
    memset(&t, 0, sizeof(t));
    sem_init(&t.synced, 0, 0);
    sem_init(&t.asked, 0, 0);
    sem_init(&t.release, 0, 0);
    t.fd = eventfd(0, EFD_NONBLOCK);
    options.name = "test";
    options.client = &client;
    t.r = reconciler_new(&options);
}

static void end(void)
{
    reconciler_free(t.r);
    assert_int_equal(t.watches, 0);
    close(t.fd);
}

static void test_a_key_is_retried_until_it_succeeds(void **state)
{
    (void)state;
    buf_auto struct buf metrics = BUF_INIT;
    begin((struct reconciler_options){.sync = sync_key});
    t.failures_left = 3;
    reconciler_add(t.r, "a");
    sem_wait(&t.synced);
    reconciler_stop(t.r);
    assert_int_equal(t.syncs, 4);
    reconcile_metrics_put(&metrics);
    assert_non_null(strstr(buf_str(&metrics), "workqueue_retries_total{name=\"test\"} 3\n"));
    end();
}

static char *scope_of(void *arg, const char *key)
{
    (void)arg;
    return mem_strndup(key, strcspn(key, "/"));
}

static void test_only_keys_in_a_closed_scope_wait(void **state)
{
    (void)state;
    begin((struct reconciler_options){.sync = sync_key, .scope = scope_of});
    t.gate_closed = true;
    reconciler_add(t.r, "shop/a");
    reconciler_add(t.r, "farm/a");
    sem_wait(&t.synced);
    sem_wait(&t.asked);
    sem_wait(&t.asked);
    assert_int_equal(t.syncs, 1);
    t.gate_closed = false;
    sem_wait(&t.synced);
    end();
}

static void test_a_wait_for_a_webhook_holds_up_no_other_key(void **state)
{
    (void)state;
    struct reconcile_group *group =
        reconcile_group_new(&(struct reconcile_group_options){"test", .workers = 1});
    begin((struct reconciler_options){.sync = sync_key, .keys_max = 2, .group = group});
    reconciler_add(t.r, "slow");
    sem_wait(&t.asked);
    reconciler_add(t.r, "slow");
    reconciler_add(t.r, "fast");
    sem_wait(&t.synced);
    assert_int_equal(t.syncs, 1);
    assert_false(reconciler_interrupt(t.r, 0));
    sem_post(&t.release);
    assert_true(reconciler_interrupt(t.r, RECONCILE_NEVER));
    assert_int_equal(t.syncs, 2);
    end();
    reconcile_group_free(group);
}

static void test_sources_are_watched_once(void **state)
{
    (void)state;
    static const struct reconcile_source sources[] = {
        {.resource = &kube_nodes}, {&kube_pods, .node_field = "spec.nodeName"}, {0}};
    begin((struct reconciler_options){.pass = pass, .node_name = "here"});
    reconciler_watch(t.r, sources);
    reconciler_watch(t.r, sources);
    assert_int_equal(t.watches, 2);
    assert_string_equal(t.selector, "spec.nodeName=here");
    sem_wait(&t.synced);
    reconciler_unwatch(t.r, sources);
    assert_int_equal(t.watches, 0);
    reconciler_watch(t.r, sources);
    end();
}

/* While the gate is closed nobody reads the descriptor, so it must not be polled. */
static void test_a_descriptor_causes_a_pass(void **state)
{
    (void)state;
    begin((struct reconciler_options){.pass = pass, .gate = "shop"});
    reconciler_set_fd(t.r, t.fd);
    reconciler_wake(t.r);
    sem_wait(&t.synced);
    t.gate_closed = true;
    int64_t began_us = clock_mono_us();
    eventfd_write(t.fd, 1);
    for (int i = 0; i < 3; i++)
        sem_wait(&t.asked);
    assert_true(clock_mono_us() - began_us >= 40000);
    t.gate_closed = false;
    sem_wait(&t.synced);
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_key_is_retried_until_it_succeeds),
    cmocka_unit_test(test_only_keys_in_a_closed_scope_wait),
    cmocka_unit_test(test_a_wait_for_a_webhook_holds_up_no_other_key),
    cmocka_unit_test(test_sources_are_watched_once),
    cmocka_unit_test(test_a_descriptor_causes_a_pass),
};
UNIT_MAIN(tests)
