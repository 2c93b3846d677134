/*
 * Which writes wait for a quorum on three real ledgers, and what a server does until it is cut off.
 */
#include "api_partition.h"

#include "client/merge_gate.h"
#include "ledger/contact.h"
#include "ledger/member_view.h"
#include "request/local.h"
#include "request/quorum.h"
#include "request/verbs.h"

#define LONE 2 /* the node that is partitioned from the others */

static struct cluster *cluster;
static struct api_fixture api[API_NODES];

static void put_namespace(const char *name, const char *policy)
{
    mem_auto char *body = mem_printf(
        "{\"metadata\":{\"name\":\"%s\",\"labels\":{\"" PARTITION_POLICY_LABEL "\":\"%s\"}}}", name, policy);
    api_do(api, 201, API_CREATE, "namespaces", "", "", body);
}

static void set_consistency(const char *value)
{
    struct err err;
    json_auto_t *settings = json_pack("{s:s}", "consistency", value);
    if (partition_config_update(api->ledger, PARTITION_SETTINGS, PARTITION_SETTINGS_NAME, settings, &err))
        fail_msg("%s", err.message);
    assert_true(cluster_wait(api_cluster_rests, cluster, api));
}

static void finish_upgrade(void)
{
    struct err err;
    if (ledger_finish_upgrade(api->ledger, PROGRAM_LEVEL, &err))
        fail_msg("%s", err.message);
    assert_true(cluster_wait(api_cluster_rests, cluster, api));
}

static int set_up(void **state)
{
    (void)state;
    memset(api, 0, sizeof(api));
    cluster = api_cluster_new(api);
    api_cluster_set_policy(cluster, api, PARTITION_SAFE);
    put_namespace("loose", "Available");
    put_namespace("strict", "Strict");
    set_consistency("on");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    api_cluster_free(cluster, api);
    return 0;
}

static struct api_response *create(size_t node, const char *namespace)
{
    return api_ask(&api[node], API_CREATE, "configmaps", namespace, "",
                   "{\"metadata\":{\"generateName\":\"c-\"}}");
}

/* Whether a new object's block was staged, so that it was final before anybody saw it. */
static bool stages(size_t node, const char *namespace)
{
    struct block_header header;
    struct api_response *response = create(node, namespace);
    assert_int_equal(response->status, 201);
    assert_int_equal(blockstore_header_at(ledger_store(api[node].ledger), response->height, &header, NULL),
                     0);
    bool staged = header.flags & BLOCK_STAGED;
    if (staged)
        assert_true(ledger_final_height(api[node].ledger) >= response->height);
    api_response_free(response);
    return staged;
}

static void test_writes_are_staged_unless_an_exception_applies(void **state)
{
    (void)state;
    assert_false(stages(0, "default"));
    finish_upgrade();
    for (size_t node = 0; node < API_NODES; node++)
        assert_true(stages(node, "default"));
    assert_true(stages(0, "strict"));
    assert_false(stages(0, "loose"));

    mem_auto char *ship =
        mem_printf("{\"metadata\":{\"name\":\"%s\",\"annotations\":{\"" PARTITION_AUTONOMOUS "\":\"true\"}}}",
                   api[0].server->node_name);
    api_do(api, 201, API_CREATE, "nodes", "", "", ship);
    assert_false(stages(0, "default"));
    api_do(api, 200, API_DELETE, "nodes", "", api[0].server->node_name, NULL);
    assert_true(stages(0, "default"));

    set_consistency("off");
    assert_false(stages(0, "default"));
}

static struct api_response *await_response(struct api_waiting *w)
{
    pthread_mutex_lock(&w->lock);
    while (!w->response)
        pthread_cond_wait(&w->ready, &w->lock);
    pthread_mutex_unlock(&w->lock);
    return w->response;
}

/* Each server allocates before it has heard of the others. */
static size_t race_for(const char *name, const char *spec)
{
    struct api_waiting waiting[API_NODES];
    struct api_request requests[API_NODES];
    size_t created = 0;
    for (size_t i = 0; i < API_NODES; i++)
        pthread_mutex_lock(&cluster->nodes[i].delivery_lock);
    for (size_t i = 0; i < API_NODES; i++) {
        char *body = mem_printf("{\"metadata\":{\"name\":\"%s%zu\"},\"spec\":%s}", name, i, spec);
        requests[i] = (struct api_request){.user = api[i].user,
                                           .verb = API_CREATE,
                                           .kind = api_kind("services"),
                                           .subresource = "",
                                           .namespace = "default",
                                           .name = "",
                                           .body = body,
                                           .body_len = strlen(body),
                                           .grace_period_s = -1};
        waiting[i] =
            (struct api_waiting){.lock = PTHREAD_MUTEX_INITIALIZER, .ready = PTHREAD_COND_INITIALIZER};
        api_handle(api[i].server, &requests[i], api_waiting_done, &waiting[i]);
    }
    for (size_t i = 0; i < API_NODES; i++)
        pthread_mutex_unlock(&cluster->nodes[i].delivery_lock);
    for (size_t i = 0; i < API_NODES; i++) {
        struct api_response *response = await_response(&waiting[i]);
        if (response->retry) {
            api_response_free(response);
            response = api_run(api[i].server, &requests[i]);
        }
        assert_true(response->status == 201 || strstr(buf_str(&response->body), "already allocated"));
        created += response->status == 201;
        api_response_free(response);
        free((char *)requests[i].body);
    }
    return created;
}

static void test_servers_never_allocate_one_address_or_port(void **state)
{
    (void)state;
    finish_upgrade();
    assert_int_equal(race_for("address", "{\"clusterIP\":\"10.43.0.77\",\"ports\":[{\"port\":80}]}"), 1);
    assert_int_equal(race_for("port", "{\"type\":\"NodePort\",\"ports\":[{\"port\":80,\"nodePort\":30077}]}"),
                     1);
    assert_int_equal(race_for("any", "{\"type\":\"NodePort\",\"ports\":[{\"port\":80}]}"), API_NODES);
}

static bool has_contact(struct cluster *unused, void *contact)
{
    (void)unused;
    return ledger_contact(api[LONE].ledger) == *(enum contact *)contact;
}

static bool has_no_quorum(struct cluster *unused, void *arg)
{
    (void)unused, (void)arg;
    return ledger_contact(api[LONE].ledger) != CONTACT_QUORUM;
}

static void test_controllers_and_writes_wait_until_the_server_is_cut_off(void **state)
{
    (void)state;
    struct client *client = api_local_client(api[LONE].server, "system:apiserver", NULL, 0);
    finish_upgrade();
    int64_t begun_us = clock_mono_us();
    cluster_link_all(cluster, LONE, false);
    assert_true(cluster_wait(has_no_quorum, cluster, NULL));
    bool is_open = merge_gate_is_open(client, GATE_ACT, "default");
    assert_true(!is_open || ledger_contact(api[LONE].ledger) == CONTACT_CUT_OFF);
    assert_true(merge_gate_is_open(client, GATE_ACT, GATE_LOCAL));

    assert_false(stages(LONE, "default"));
    assert_int_equal(ledger_contact(api[LONE].ledger), CONTACT_CUT_OFF);
    assert_true(quorum_has_warned(api[LONE].warnings));
    assert_true(merge_gate_is_open(client, GATE_ACT, "default"));

    cluster_link_all(cluster, LONE, true);
    assert_true(cluster_wait(has_contact, cluster, &(enum contact){CONTACT_QUORUM}));
    assert_true(ledger_was_cut_off(api[LONE].ledger, begun_us));
    assert_false(ledger_was_cut_off(api[LONE].ledger, clock_mono_us()));
    assert_false(ledger_was_cut_off(api[0].ledger, begun_us));
    api_local_client_free(client);
}

static void *create_lock(void *status)
{
    struct api_fixture own = {.server = api[LONE].server, .user = api[LONE].user};
    struct api_response *response =
        api_ask(&own, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"lock\"}}");
    *(int *)status = response->status;
    api_response_free(response);
    json_decref(own.warnings);
    return NULL;
}

static bool has_two_submissions(struct cluster *unused, void *arg)
{
    (void)unused, (void)arg;
    struct api_verbs *verbs = api[LONE].server->verbs;
    pthread_mutex_lock(&verbs->lock);
    bool both = verbs->calls >= 2;
    pthread_mutex_unlock(&verbs->lock);
    return both;
}

/* Either of the two may have become final on the other side. */
static void test_a_write_that_was_sent_is_not_rejected_by_the_side_that_is_cut_off(void **state)
{
    (void)state;
    pthread_t clients[2];
    int statuses[2];
    finish_upgrade();
    for (size_t i = 0; i < 2; i++)
        cluster_silence(cluster, LONE, i);
    for (size_t i = 0; i < 2; i++)
        pthread_create(&clients[i], NULL, create_lock, &statuses[i]);
    assert_true(cluster_wait(has_two_submissions, cluster, NULL));
    for (size_t i = 0; i < 2; i++)
        cluster_notice_silence(cluster, LONE, i);
    for (size_t i = 0; i < 2; i++)
        pthread_join(clients[i], NULL);
    assert_int_equal(statuses[0] + statuses[1], 201 + 503);
}

static bool reaches_a_quorum(struct cluster *unused, void *arg)
{
    (void)unused, (void)arg;
    struct partition_view view;
    api_partition_view(api[LONE].server, "strict", &view);
    return view.quorum;
}

/* The peer reports the first block, and never catches up. */
static void connect_far_behind(const uint8_t *key)
{
    struct block_header first;
    struct message have = {.type = MESSAGE_HAVE, .height = 1};
    buf_auto struct buf bytes = BUF_INIT;
    assert_int_equal(blockstore_header_at(ledger_store(api[LONE].ledger), 1, &first, NULL), 0);
    memcpy(have.hash, first.hash, HASH_SIZE);
    message_encode(&bytes, &have);
    ledger_peer_up(api[LONE].ledger, key);
    ledger_peer_message(api[LONE].ledger, key, bytes.data, bytes.len);
}

static void test_strict_shows_nothing_while_a_majority_waits_for_a_returning_server(void **state)
{
    (void)state;
    finish_upgrade();
    cluster_link_all(cluster, LONE, false);
    assert_true(cluster_wait(has_no_quorum, cluster, NULL));
    for (size_t node = 0; node < LONE; node++) {
        mem_auto char *tainted =
            mem_printf("{\"metadata\":{\"name\":\"node-%zu\"},\"spec\":{\"taints\":[{\"key\":"
                       "\"" PARTITION_OUT_OF_SERVICE "\",\"effect\":\"NoExecute\"}]}}",
                       node);
        api_do(&api[LONE], 201, API_CREATE, "nodes", "", "", tainted);
    }
    assert_true(cluster_wait(has_contact, cluster, &(enum contact){CONTACT_WAIVED}));
    connect_far_behind(cluster->nodes[0].key);
    assert_true(cluster_wait(reaches_a_quorum, cluster, NULL));

    struct api_response *response = create(LONE, "strict");
    assert_int_equal(response->status, 503);
    api_response_free(response);
    json_auto_t *list = api_ok(&api[LONE], 200, API_LIST, "configmaps", "strict", "", NULL);
    assert_int_equal(json_array_size(json_at(list, "items")), 0);

    assert_false(stages(LONE, "default"));
    assert_true(quorum_has_warned(api[LONE].warnings));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_a_write_that_was_sent_is_not_rejected_by_the_side_that_is_cut_off,
                                    set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_writes_are_staged_unless_an_exception_applies, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_servers_never_allocate_one_address_or_port, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_controllers_and_writes_wait_until_the_server_is_cut_off, set_up,
                                    tear_down),
    cmocka_unit_test_setup_teardown(test_strict_shows_nothing_while_a_majority_waits_for_a_returning_server,
                                    set_up, tear_down),
};
UNIT_MAIN(tests)
