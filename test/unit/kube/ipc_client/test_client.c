/* A client whose API goes away and returns. Both ends are in this process. */
#include "unit.h"

#include "client/partition.h"
#include "fake_client.h"
#include "ipc_client/ipc_client.h"

static struct ipc *ends[2];
static struct fake_client *api;
static struct ipc_clients *served;
static struct client *client;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static struct buf seen;

static struct client *find(void *arg, const char *user, int rights)
{
    (void)arg, (void)rights;
    api->base.user = "kubelet";
    return strcmp(user, api->base.user) ? NULL : &api->base;
}

static void serve(void *clients, const json_t *request, int fd)
{
    ipc_clients_serve(clients, request, fd);
}

static void start_serving(void)
{
    served = ipc_clients_new(find, NULL);
    ipc_handle(ends[1], serve, served);
}

static void stop_serving(void)
{
    ipc_clients_interrupt(served);
    ipc_handle(ends[1], NULL, NULL);
    ipc_clients_free(served);
}

static int offline(void *arg, const struct client_request *request, json_t **out, struct err *err)
{
    (void)arg, (void)out;
    return err_set(err, ERR_UNAVAILABLE, "offline: %s", request->name);
}

static int set_up(void **state)
{
    (void)state;
    if (!ends[0]) {
        assert_int_equal(ipc_new(ends, NULL), 0);
        ipc_set_present(ends[1], true);
        ipc_listen(ends[1]);
    }
    api = fake_client_new();
    start_serving();
    client = ipc_client_new(&(struct ipc_client_options){ends[0], "kubelet", .offline = offline});
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    ipc_client_free(client);
    stop_serving();
    fake_client_free(api);
    buf_free(&seen);
    return 0;
}

static void create(struct client *by, const char *name)
{
    json_auto_t *object = json_pack("{s{ss ss}}", "metadata", "namespace", "shop", "name", name);
    assert_int_equal(client_create(by, &kube_configmaps, "shop", object, NULL, NULL), 0);
}

static void delete_at_api(const char *name)
{
    json_auto_t *options = json_pack("{si}", "gracePeriodSeconds", 0);
    assert_int_equal(client_delete(&api->base, &kube_configmaps, "shop", name, options, NULL), 0);
}

static void on_event(void *arg, enum client_event event, const json_t *object)
{
    (void)arg;
    pthread_mutex_lock(&lock);
    if (object)
        buf_printf(&seen, "%c%s/%s ", "+~-"[event], kube_namespace(object), kube_name(object));
    else
        buf_puts(&seen, "synced ");
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
}

static void assert_sees(const char *events)
{
    pthread_mutex_lock(&lock);
    while (seen.len < strlen(events))
        pthread_cond_wait(&changed, &lock);
    mem_auto char *text = buf_steal(&seen);
    pthread_mutex_unlock(&lock);
    assert_string_equal(text, events);
}

static void assert_reports_differences(struct client_watch *watch)
{
    json_auto_t *patch = json_pack("{s{ss}}", "data", "a", "b");
    assert_sees("synced ");
    static const char *const names[] = {"same", "changed", "replaced", "deleted"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        create(client, names[i]);
    assert_sees("+shop/same +shop/changed +shop/replaced +shop/deleted ");
    stop_serving();
    assert_int_equal(client_patch(&api->base, &kube_configmaps, NULL, "shop", "changed", CLIENT_PATCH_MERGE,
                                  patch, NULL, NULL),
                     0);
    delete_at_api("replaced");
    create(&api->base, "replaced");
    delete_at_api("deleted");
    create(&api->base, "new");
    start_serving();
    assert_sees("~shop/changed -shop/replaced +shop/replaced +shop/new -shop/deleted ");
    delete_at_api("same");
    assert_sees("-shop/same ");
    client_watch_stop(watch);
}

static void test_a_watch_goes_on_with_the_differences(void **state)
{
    (void)state;
    assert_reports_differences(client_watch_start(client, &kube_configmaps, NULL, NULL, on_event, NULL));
}

static void test_so_does_one_of_metadata(void **state)
{
    (void)state;
    assert_reports_differences(client_watch_start_metadata(client, &kube_configmaps, on_event, NULL));
}

static void test_offline_it_is_a_minority_that_destroys_nothing(void **state)
{
    (void)state;
    struct partition_view before, after;
    struct err err;
    client_partition(client, "shop", &before);
    assert_true(before.majority && merge_gate_is_open(client, GATE_DESTROY, "shop"));
    assert_int_equal(client_get(client, &kube_configmaps, "shop", "absent", NULL, &err), ERR_NOT_FOUND);
    stop_serving();
    client_partition(client, "shop", &after);
    assert_false(after.majority || after.quorum);
    assert_int_equal(after.policy, before.policy);
    assert_int_equal(after.heard_us, before.heard_us);
    client_partition(client, "never-asked", &after);
    assert_true(after.policy == PARTITION_STRICT && after.members > 1);
    assert_true(merge_gate_is_open(client, GATE_ACT, "shop"));
    assert_false(merge_gate_is_open(client, GATE_DESTROY, "shop"));
    assert_false(client_majority_is_current(client, PARTITION_CURRENT_US));
    assert_int_equal(client_get(client, &kube_configmaps, "shop", "absent", NULL, &err), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "offline: absent");
    start_serving();
}

static client_members_fn members_fn;
static void *members_arg;

static void keep_members_fn(struct client *of, client_members_fn fn, void *arg)
{
    (void)of;
    pthread_mutex_lock(&lock);
    members_fn = fn;
    members_arg = arg;
    pthread_mutex_unlock(&lock);
}

static void change_members(void)
{
    pthread_mutex_lock(&lock);
    if (members_fn)
        members_fn(members_arg);
    pthread_mutex_unlock(&lock);
}

static void on_members(void *arg)
{
    (void)arg;
    pthread_mutex_lock(&lock);
    buf_puts(&seen, "members ");
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
}

static void test_all_clients_of_a_user_learn_of_members(void **state)
{
    (void)state;
    static struct client_ops ops;
    ops = *api->base.ops;
    ops.on_members = keep_members_fn;
    api->base.ops = &ops;
    struct client *second =
        ipc_client_new(&(struct ipc_client_options){ends[0], "kubelet", .offline = offline});
    client_on_members(client, on_members, NULL);
    assert_sees("members ");
    client_on_members(second, on_members, NULL);
    assert_sees("members ");
    change_members();
    assert_sees("members members ");
    client_on_members(second, NULL, NULL);
    ipc_client_free(second);
    change_members();
    assert_sees("members ");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_a_watch_goes_on_with_the_differences),
    CASE(test_so_does_one_of_metadata),
    CASE(test_offline_it_is_a_minority_that_destroys_nothing),
    CASE(test_all_clients_of_a_user_learn_of_members),
};
UNIT_MAIN(tests)
