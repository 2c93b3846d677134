/* What makes a node look at a kept volume again although no object has changed. Node a holds it. */
#include "unit.h"

#include "base/clock.h"
#include "base/mem.h"
#include "helpers/node_features.h"
#include "fake_client.h"
#include "json_text.h"
#include "replication/replication_internal.h"
#include "scratch.h"

#define PATIENCE_US (20 * REPLICATION_SECOND)

static struct {
    struct scratch dir;
    struct fake_client *api;
    struct client_ops ops;
    struct replication_options options;
    struct replication *keep;
    _Atomic client_members_fn on_members; /* a pass sets it */
    void *_Atomic members_arg;
    atomic_bool reached, asked; /* node b */
} t;

static enum client_liveness liveness(struct client *client, const char *node)
{
    (void)client;
    (void)node;
    return t.reached ? CLIENT_LIVE : CLIENT_DOWN;
}

static void on_members(struct client *client, client_members_fn fn, void *arg)
{
    (void)client;
    t.members_arg = arg;
    t.on_members = fn;
}

static void members_changed(void)
{
    client_members_fn fn = t.on_members;
    fn(t.members_arg);
}

static int dial(void *arg, const char *node, const char *service, const json_t *question, int *fd,
                struct err *err)
{
    (void)arg;
    (void)question;
    *fd = -1;
    t.asked = !strcmp(node, "b") && !strcmp(service, KEPT_SERVICE);
    return err_set(err, ERR_UNAVAILABLE, "that it was asked is enough");
}

static int set_up(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    scratch_make_in_memory(&t.dir);
    t.api = fake_client_new();
    t.ops = fake_ops;
    t.ops.liveness = liveness;
    t.ops.on_members = on_members;
    t.api->base.ops = &t.ops;
    struct peer_rpc *neighbours = peer_rpc_new("a", dial, NULL);
    t.options = (struct replication_options){&t.api->base, neighbours, blobs_new(t.dir.path, neighbours),
                                             t.dir.path, .node_name = "a"};
    t.keep = replication_start(&t.options);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    replication_interrupt(t.keep);
    replication_stop(t.keep);
    blobs_free(t.options.blobs);
    peer_rpc_free(t.options.neighbours);
    fake_client_free(t.api);
    scratch_remove(&t.dir);
    return 0;
}

static void make_volume(void)
{
    json_auto_t *node = jq("{'metadata':{'name':'b'},'status':{'declaredFeatures':['" NEEDS_COPIES "']}}");
    json_auto_t *claim = jq("{'metadata':{'namespace':'n','name':'c','uid':'u'},"
                            "'spec':{'resources':{'requests':{'storage':'1Gi'}}}}");
    json_auto_t *class = jq("{'provisioner':'" STORAGE_KEPT "'}");
    json_auto_t *volume = local_volume_new(claim, class, t.keep->root, "a", NULL);
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_COPIES,
                 "{\"on\":{\"b\":{\"id\":\"old\",\"number\":1}}}");
    assert_int_equal(mkdir(t.keep->root, 0700), 0);
    assert_int_equal(mkdir(local_volume_path(volume), 0700), 0);
    assert_int_equal(client_create(&t.api->base, &kube_nodes, NULL, node, NULL, NULL), 0);
    assert_int_equal(client_create(&t.api->base, &keep_volumes, NULL, volume, NULL, NULL), 0);
    json_set_str(json_at(claim, "spec"), "volumeName", kube_name(volume));
    assert_int_equal(client_create(&t.api->base, &keep_claims, "n", claim, NULL, NULL), 0);
    struct local_volumes_copies hooks = replication_hooks(t.keep);
    hooks.on_volume(hooks.arg, CLIENT_ADDED, volume);
}

/* The watches have told what there is, and the pass for that is over. */
static bool rests(void)
{
    pthread_mutex_lock(&t.api->lock);
    bool told = t.api->watches && !t.api->events && !t.api->busy;
    pthread_mutex_unlock(&t.api->lock);
    pthread_mutex_lock(&t.keep->lock);
    bool passed = !(t.keep->volumes && t.keep->volumes->woken) && !json_object_size(t.keep->busy);
    pthread_mutex_unlock(&t.keep->lock);
    return told && passed && t.on_members;
}

static bool asks_for_copy(void)
{
    return t.asked;
}

static void await(bool (*condition)(void))
{
    for (int64_t until_us = clock_mono_us() + PATIENCE_US; !condition(); usleep(5000))
        assert_true(clock_mono_us() < until_us);
}

/* One that was away for seconds is Ready all the while. */
static void a_node_that_is_back_gets_its_copy(void **state)
{
    (void)state;
    make_volume();
    await(rests);
    t.reached = true;
    members_changed();
    await(asks_for_copy);
}

static bool shows(const char *status, const char *reason)
{
    json_auto_t *claim = NULL;
    assert_int_equal(client_get(&t.api->base, &keep_claims, "n", "c", &claim, NULL), 0);
    return !strcmp(json_str_or_empty(kube_condition(claim, "Kept"), "reason"), reason) &&
           !strcmp(kube_condition_status(claim, "Kept"), status);
}

static bool is_kept(void)
{
    return shows("True", "Copied");
}

static bool is_overdue(void)
{
    return shows("False", "CheckOverdue");
}

static bool has_failed(void)
{
    return shows("False", "CopyFailed");
}

static void note_missed(void *missed, const struct deadline_state *state)
{
    *(bool *)missed |= state->overdue_us > 0;
}

static bool is_on_time(void)
{
    bool missed = false;
    deadlines_each(note_missed, &missed);
    return !missed;
}

/* The check hangs behind that of another volume. */
static void a_check_that_hangs_is_shown_by_another_thread(void **state)
{
    (void)state;
    struct deadline_monitor *monitor = deadline_monitor_start(NULL, NULL);
    make_volume();
    await(rests);
    replication_begin_turn(t.keep);
    t.reached = true;
    members_changed();
    await(is_kept);
    pthread_mutex_lock(&t.keep->lock);
    t.keep->volumes->check_limit_us = REPLICATION_SECOND / 10;
    pthread_mutex_unlock(&t.keep->lock);
    members_changed();
    await(is_overdue);
    replication_end_turn(t.keep);
    await(has_failed); /* since node b refuses it */
    assert_false(is_on_time());
    t.reached = false; /* without another node no check is owed */
    members_changed();
    await(is_on_time);
    deadline_monitor_stop(monitor);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    TEST(a_node_that_is_back_gets_its_copy),
    TEST(a_check_that_hangs_is_shown_by_another_thread),
};
UNIT_MAIN(tests)
