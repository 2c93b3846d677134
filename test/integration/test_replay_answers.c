/*
 * Who waits for an answer while histories are merged: the answer is true of the chain that stays, and whoever
 * is refused is told nothing else.
 *
 * Tier: full
 */
#include "api_fixture.h"
#include "json_text.h"
#include "ledger_cluster.h"

#include "merge/replayer_internal.h"
#include "watch/await.h"

enum { WINNER = 0, THIRD = 1, LOSER = 2, NODES = 3 };

static struct cluster *cluster;
static struct api_fixture api[NODES];

static void serve(size_t node)
{
    api[node] = (struct api_fixture){.ledger = cluster->nodes[node].ledger};
    snprintf(api[node].dir, sizeof(api[node].dir), "%s", cluster->nodes[node].dir.path);
    api_fixture_serve(&api[node]);
}

static bool at_rest(struct cluster *c, void *arg)
{
    (void)arg;
    if (!cluster_agrees(c, NULL)) /* or a switch could begin after the look at a node */
        return false;
    for (size_t i = 0; i < NODES; i++) {
        struct ledger_state state;
        ledger_state(c->nodes[i].ledger, &state);
        bool busy = state.orphans || (c->nodes[i].ledger->keeps_versions && c->nodes[i].ledger->has_marks);
        if ((api[i].server && busy) || state.pending || ledger_branch(c->nodes[i].ledger) % 2)
            return false;
    }
    return cluster_agrees(c, NULL);
}

static void await_rest(void)
{
    if (cluster_wait(at_rest, cluster, NULL))
        return;
    cluster_dump(cluster);
    fail_msg("the network does not come to rest");
}

static int setup(void **state)
{
    (void)state;
    cluster = cluster_new_bare(NODES);
    serve(WINNER);
    serve(LOSER);
    api_do(&api[WINNER], 201, API_CREATE, "configmaps", "default", "",
           "{\"metadata\":{\"name\":\"c\"},\"data\":{\"a\":\"1\"}}");
    await_rest();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    api_fixture_end(&api[WINNER]);
    api_fixture_end(&api[LOSER]);
    cluster_free(cluster);
    memset(api, 0, sizeof(api));
    return 0;
}

static struct api_response *patch(size_t node, const char *data)
{
    api[node].extra.content_type = "application/merge-patch+json";
    json_auto_t *body = jq("{'data':%s}", data);
    mem_auto char *text = json_dumps(body, 0);
    struct api_response *response = api_ask(&api[node], API_PATCH, "configmaps", "default", "c", text);
    assert_int_equal(response->status, 200);
    return response;
}

static bool winner_is_final(struct cluster *c, void *arg)
{
    struct ledger_state state;
    (void)arg;
    ledger_state(c->nodes[WINNER].ledger, &state);
    return !state.pending && state.final_height == state.head_height;
}

static json_t *config_at(size_t node)
{
    return api_ok(&api[node], 200, API_GET, "configmaps", "default", "c", NULL);
}

static void assert_conflicts(size_t count)
{
    json_auto_t *list = api_ok(&api[WINNER], 200, API_LIST, "conflicts", "", "", NULL);
    if (json_array_size(json_object_get(list, "items")) != count)
        fail_msg("not %zu conflicts: %s", count, json_dumps(list, 0));
}

/* One side of the cut says one thing, the other another; what the loser was answered. */
static struct api_response *write_apart(const char *winner, const char *loser)
{
    cluster_link_all(cluster, LOSER, false);
    struct api_response *answer = patch(LOSER, loser);
    api_response_free(patch(WINNER, winner));
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    return answer;
}

/* ---- what is irreversible ---- */

static void test_the_answer_names_what_stays(void **state)
{
    (void)state;
    struct api_response *answer = write_apart("{'w':'w'}", "{'l':'l'}");
    cluster_link_all(cluster, LOSER, true);
    await_rest();
    uint8_t again[TX_ID_SIZE];
    api_response_settle(api[LOSER].server, answer, again);
    json_auto_t *config = config_at(WINNER);
    json_auto_t *answered = json_loadb(buf_str(&answer->body), answer->body.len, 0, NULL);
    assert_true(json_equal(answered, config));
    assert_string_equal(json_str_or_empty(answered, "data", "w"), "w");
    assert_string_equal(json_str_or_empty(answered, "data", "l"), "l");
    api_response_free(answer);
    assert_conflicts(0);
}

static bool is_settled(struct cluster *c, void *answer)
{
    uint8_t again[TX_ID_SIZE];
    (void)c;
    return api_response_settle(api[WINNER].server, answer, again);
}

/* Two changes, of which the second takes the first back, give the same content a newer version. */
static void test_the_answer_names_no_version_that_may_go(void **state)
{
    (void)state;
    struct api_response *answer = patch(WINNER, "{'a':null}");
    uint64_t first = answer->rv;
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    cluster_link_all(cluster, WINNER, false);
    api_response_free(patch(WINNER, "{'a':'2'}"));
    api_response_free(patch(WINNER, "{'a':null}"));
    assert_false(is_settled(cluster, answer));
    assert_int_equal(answer->rv, first);
    cluster_link_all(cluster, WINNER, true);
    await_rest();
    assert_true(cluster_wait(is_settled, cluster, answer));
    assert_true(answer->rv > first);
    api_response_free(answer);
}

struct waiter {
    _Atomic int count, code;
};

static void on_final(void *arg, int code, const char *message)
{
    struct waiter *waiter = arg;
    (void)message;
    waiter->code = code;
    waiter->count++;
}

static bool has_heard(struct cluster *c, void *arg)
{
    struct waiter *waiter = arg;
    (void)c;
    return waiter->count > 0;
}

static void test_nothing_of_it_stays(void **state)
{
    (void)state;
    struct waiter waiter = {0};
    struct api_response *answer = write_apart("{'a':'w'}", "{'a':'l'}");
    ledger_on_final(api[LOSER].ledger, answer->tx_id, CLUSTER_PATIENCE_US, on_final, &waiter);
    cluster_link_all(cluster, LOSER, true);
    assert_true(cluster_wait(has_heard, cluster, &waiter));
    assert_int_equal(waiter.code, ERR_CONFLICT);
    await_rest();
    assert_conflicts(0);
    api_response_free(answer);
}

static void test_some_of_it_stays(void **state)
{
    (void)state;
    struct waiter waiter = {0};
    struct api_response *answer = write_apart("{'a':'w'}", "{'a':'l','b':'l'}");
    ledger_on_final(api[LOSER].ledger, answer->tx_id, CLUSTER_PATIENCE_US, on_final, &waiter);
    cluster_link_all(cluster, LOSER, true);
    assert_true(cluster_wait(has_heard, cluster, &waiter));
    assert_int_equal(waiter.code, 0);
    await_rest();
    assert_conflicts(1);
    api_response_free(answer);
}

/* ---- order ---- */

/* The object as it is once more, from that node. */
static struct tx *same_again(size_t signer, const char *user, const char *intent)
{
    static const char *const groups[] = {"system:masters"};
    const struct state_store_ops *ops = ledger_store_ops(api[LOSER].ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(api[LOSER].ledger));
    struct tx_input input = {.kind = TX_INPUT_DIRECT, .key = {"", "configmaps", "default", "c"}};
    struct state_object now;
    struct err err;
    assert_int_equal(ops->get(snapshot, &input.key, &now, &err), 0);
    memcpy(input.tx_id, now.tx_id, TX_ID_SIZE);
    struct tx *tx = tx_new();
    tx_set_user(tx, user, groups, 1);
    tx_set_verb(tx, "update", "");
    if (intent)
        tx_set_intent(tx, intent, strlen(intent));
    tx_add_input(tx, &input);
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = input.key,
                                          .uid = now.uid,
                                          .encoding = now.encoding,
                                          .content = now.content,
                                          .content_len = now.content_len,
                                          .rv_offset = now.rv_offset});
    ops->snapshot_end(snapshot);
    assert_int_equal(ledger_encode(cluster->nodes[signer].ledger, tx, &err), 0);
    assert_int_equal(tx_sign(tx, cluster->nodes[signer].ledger->secret_key, &err), 0);
    return tx;
}

/* On the loser's branch, from a node that will not replay it. */
static void write_as_other(const char *user)
{
    struct err err;
    assert_int_equal(ledger_submit_wait(api[LOSER].ledger, same_again(THIRD, user, NULL), NULL, &err), 0);
}

/* The first waits for what it is built on; what the second is built on is dropped at once. */
static void test_changes_of_one_client_keep_their_order(void **state)
{
    (void)state;
    cluster_link_all(cluster, LOSER, false);
    write_as_other("somebody");
    api_response_free(patch(LOSER, "{'a':'2'}"));
    write_as_other("system:kube-scheduler");
    api_response_free(write_apart("{'w':'w'}", "{'a':'3'}"));
    cluster_link_all(cluster, LOSER, true);
    await_rest();
    json_auto_t *config = config_at(WINNER);
    assert_string_equal(json_str_or_empty(config, "data", "a"), "3");
    assert_conflicts(0);
}

/* The other side of the cut includes the same transaction, at a place of its own. */
static void pass_on(size_t from, size_t to, const struct api_response *answer)
{
    struct tx *tx;
    struct err err;
    assert_int_equal(blockstore_tx(ledger_store(api[from].ledger), answer->tx_id, &tx, &err), 0);
    assert_int_equal(ledger_submit_wait(api[to].ledger, tx, NULL, &err), 0);
}

/* What a node accepted is replayed by the winner. */
static void replay_from(size_t node, const struct api_response *answer, struct orphan_conflicts *conflicts)
{
    struct tx *tx;
    struct err err;
    struct orphan_aliases aliases = {0};
    assert_int_equal(blockstore_tx(ledger_store(api[node].ledger), answer->tx_id, &tx, &err), 0);
    assert_int_equal(orphan_replay(api[WINNER].server, &aliases, conflicts, tx, 0, &err), 0);
    tx_free(tx);
}

static void replay_at_winner(const struct api_response *answer)
{
    struct orphan_conflicts *conflicts = orphan_conflicts_new(api[WINNER].server);
    replay_from(LOSER, answer, conflicts);
    orphan_conflicts_free(conflicts);
}

static void assert_winner_has(const char *field, const char *value)
{
    json_auto_t *config = config_at(WINNER);
    assert_string_equal(json_str_or_empty(config, "data", field), value);
}

/* Switches in the middle of a replay bring them in any order. */
static void test_the_last_value_of_a_writer_stays(void **state)
{
    (void)state;
    cluster_link_all(cluster, LOSER, false);
    struct api_response *first = patch(LOSER, "{'a':'2'}");
    struct api_response *second = patch(LOSER, "{'a':'3','new':'3'}");
    struct api_response *third = patch(LOSER, "{'a':'4','new':'4'}");
    replay_at_winner(first);
    api_response_free(patch(WINNER, "{'w':'w'}"));
    replay_at_winner(third);
    replay_at_winner(second);
    assert_winner_has("a", "4");
    assert_winner_has("new", "4");
    assert_conflicts(0);
    api_response_free(first);
    api_response_free(second);
    api_response_free(third);
}

static void test_a_writer_does_not_replace_who_came_after_him(void **state)
{
    (void)state;
    cluster_link_all(cluster, LOSER, false);
    struct api_response *first = patch(LOSER, "{'a':'2'}");
    replay_at_winner(first);
    api_response_free(patch(WINNER, "{'a':'w'}"));
    struct api_response *second = patch(LOSER, "{'a':'3'}");
    replay_at_winner(second);
    assert_winner_has("a", "w");
    assert_conflicts(1);
    api_response_free(first);
    api_response_free(second);
}

/* Neither has replaced the other's value: they did not know of each other. */
static void test_losses_of_two_branches_are_both_told(void **state)
{
    (void)state;
    serve(THIRD);
    await_rest();
    cluster_link_all(cluster, LOSER, false);
    cluster_link_all(cluster, THIRD, false);
    api_response_free(patch(WINNER, "{'a':'w'}"));
    struct orphan_conflicts *conflicts = orphan_conflicts_new(api[WINNER].server);
    for (size_t node = THIRD; node <= LOSER; node++) {
        struct api_response *answer = patch(node, node == THIRD ? "{'a':'t'}" : "{'a':'l'}");
        replay_from(node, answer, conflicts);
        api_response_free(answer);
    }
    orphan_conflicts_free(conflicts);
    api_fixture_end(&api[THIRD]);
    assert_conflicts(2);
}

/* ---- versions ---- */

static uint64_t version(const json_t *object)
{
    return strtoull(json_str_or_empty(object, "metadata", "resourceVersion"), NULL, 10);
}

struct reader {
    uint64_t object, list; /* as they were last */
};

/* Reads at the losing node all the time until the network is at rest. */
static bool reads_until_rest(struct cluster *c, void *arg)
{
    struct reader *last = arg;
    json_auto_t *config = config_at(LOSER);
    json_auto_t *list = api_ok(&api[LOSER], 200, API_LIST, "configmaps", "default", "", NULL);
    assert_true(version(config) >= last->object);
    assert_true(version(list) >= last->list);
    *last = (struct reader){version(config), version(list)};
    return at_rest(c, NULL);
}

static void test_versions_do_not_run_back(void **state)
{
    (void)state;
    cluster_link_all(cluster, LOSER, false);
    api_response_free(patch(WINNER, "{'a':'w'}"));
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    struct api_response *answer = patch(LOSER, "{'a':'l'}");
    struct reader reader = {answer->rv, answer->rv};
    cluster_link_all(cluster, LOSER, true);
    assert_true(cluster_wait(reads_until_rest, cluster, &reader));
    for (size_t i = 0; i < NODES; i += LOSER) {
        json_auto_t *config = config_at(i);
        assert_string_equal(json_str_or_empty(config, "data", "a"), "w");
        assert_true(version(config) > answer->rv);
    }
    api_response_free(answer);
}

/* Both sides have one change, the loser in the later version. It goes over before its API is there, as a node
 * does that was killed and catches up. */
static void test_versions_do_not_run_back_in_a_start(void **state)
{
    (void)state;
    cluster_link_all(cluster, LOSER, false);
    struct api_response *answer = patch(WINNER, "{'a':'w'}");
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    pass_on(WINNER, LOSER, answer);
    json_auto_t *seen = config_at(LOSER);
    assert_true(version(seen) > answer->rv);
    api_fixture_end(&api[LOSER]);
    atomic_store(&cluster->nodes[LOSER].ledger->versions_later, true);
    cluster_link_all(cluster, LOSER, true);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    serve(LOSER);
    await_rest();
    for (size_t i = 0; i < NODES; i += LOSER) {
        json_auto_t *config = config_at(i);
        assert_true(version(config) > version(seen));
    }
    api_response_free(answer);
}

static uint64_t position_at(size_t node)
{
    json_auto_t *list = api_ok(&api[node], 200, API_LIST, "configmaps", "default", "", NULL);
    return version(list);
}

static void test_what_is_irreversible_keeps_its_version(void **state)
{
    (void)state;
    cluster_link_all(cluster, LOSER, false);
    struct api_response *answer =
        api_ask(&api[WINNER], API_CREATE, "configmaps", "default", "",
                "{\"metadata\":{\"name\":\"i\",\"annotations\":{\"katena.io/commit\":\"irreversible\"}}}");
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    pass_on(WINNER, LOSER, answer);
    uint64_t seen = position_at(LOSER);
    cluster_link_all(cluster, LOSER, true);
    await_rest();
    json_auto_t *config = api_ok(&api[LOSER], 200, API_GET, "configmaps", "default", "i", NULL);
    assert_int_equal(version(config), answer->rv);
    assert_true(position_at(LOSER) >= seen);
    api_response_free(answer);
}

/* As when a node has passed a write on, and has made a block of it itself since no answer came. */
static void test_what_is_not_answered_yet_keeps_its_version(void **state)
{
    (void)state;
    struct err err;
    struct ledger_result first;
    cluster_link_all(cluster, LOSER, false);
    struct tx *tx = same_again(LOSER, "somebody", LEDGER_INTENT_FINAL "}");
    assert_int_equal(ledger_submit_wait(api[WINNER].ledger, tx, &first, &err), 0);
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    assert_int_equal(blockstore_tx(ledger_store(api[WINNER].ledger), first.tx_id, &tx, &err), 0);
    assert_int_equal(ledger_submit_wait(api[LOSER].ledger, tx, NULL, &err), 0);
    cluster_link_all(cluster, LOSER, true);
    await_rest();
    json_auto_t *config = config_at(WINNER);
    assert_int_equal(version(config), first.rv);
}

static bool lists_no_older(struct cluster *c, void *seen)
{
    (void)c;
    struct api_response *response = api_ask(&api[LOSER], API_LIST, "configmaps", "default", "", NULL);
    bool refused = response->status == 429;
    api_response_free(response);
    assert_true(refused || position_at(LOSER) >= *(uint64_t *)seen);
    return !refused;
}

/* NULL: the loser asks to try again later. */
static json_t *config_if_shown(void)
{
    struct api_response *response = api_ask(&api[LOSER], API_GET, "configmaps", "default", "c", NULL);
    assert_true(response->status == 200 || response->status == 429);
    json_t *config = response->status == 200 ? json_loads(buf_str(&response->body), 0, NULL) : NULL;
    api_response_free(response);
    return config;
}

static bool shows_newer(struct cluster *c, void *seen)
{
    (void)c;
    json_auto_t *config = config_if_shown();
    assert_true(!config || version(config) >= *(uint64_t *)seen);
    return config && version(config) > *(uint64_t *)seen;
}

/* The node ends when it has gone over to an older head, and has written nothing again. */
static void test_nothing_runs_back_over_a_restart(void **state)
{
    (void)state;
    cluster_link_all(cluster, LOSER, false);
    struct api_response *answer = patch(WINNER, "{'a':'w'}");
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    pass_on(WINNER, LOSER, answer);
    uint64_t seen = position_at(LOSER);
    json_auto_t *config = config_at(LOSER);
    uint64_t config_seen = version(config);
    ledger_keep_versions(api[LOSER].ledger, false);
    cluster_link_all(cluster, LOSER, true);
    await_rest();
    lists_no_older(cluster, &seen);
    api_fixture_end(&api[LOSER]);
    cluster_close(&cluster->nodes[LOSER]);
    cluster_open(&cluster->nodes[LOSER]);
    serve(LOSER);
    assert_true(cluster_wait(lists_no_older, cluster, &seen));
    assert_true(cluster_wait(shows_newer, cluster, &config_seen));
    api_response_free(answer);
}

/* The loser goes over to the other branch, holds the switch, and brings nothing back. */
static void heal_and_rest(void)
{
    replayer_stop(api[LOSER].server);
    atomic_store(&api[LOSER].ledger->versions_later, true);
    cluster_link_all(cluster, LOSER, true);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
}

static void go_on(void)
{
    struct err err;
    assert_int_equal(replayer_start(api[LOSER].server, &err), 0);
    await_rest();
}

/* As when its time is over, or it has grown too large. */
static void end_hold(struct ledger *ledger, void *arg)
{
    (void)arg;
    ledger_hold_check(ledger, clock_mono_us(), true);
}

static int status_of(enum api_verb verb, const char *resource, const char *namespace)
{
    struct api_response *response = api_ask(&api[LOSER], verb, resource, namespace, "", NULL);
    int status = response->status;
    api_response_free(response);
    return status;
}

/* The loser's change is lost, so the object stays as the winner wrote it earlier. */
static uint64_t lose_later_change(void)
{
    cluster_link_all(cluster, LOSER, false);
    api_response_free(patch(WINNER, "{'a':'w'}"));
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    struct api_response *answer = patch(LOSER, "{'a':'l'}");
    uint64_t seen = answer->rv;
    api_response_free(answer);
    return seen;
}

static void test_nothing_runs_back_when_a_switch_is_told_early(void **state)
{
    (void)state;
    struct api_watch_event event;
    uint64_t seen = lose_later_change();
    struct api_response *watching = api_ask(&api[LOSER], API_WATCH, "configmaps", "default", "", NULL);
    while (api_watch_next(watching->watch, &event))
        ;
    heal_and_rest();
    api_do(&api[WINNER], 201, API_CREATE, "configmaps", "kube-system", "", "{\"metadata\":{\"name\":\"d\"}}");
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    ledger_call(api[LOSER].ledger, end_hold, NULL);
    assert_null(config_if_shown());
    assert_int_equal(status_of(API_LIST, "configmaps", "default"), 429);
    assert_int_equal(status_of(API_LIST, "configmaps", ""), 429);
    assert_int_equal(status_of(API_LIST, "configmaps", "kube-system"), 200);
    assert_int_equal(status_of(API_LIST, "services", "default"), 200);
    assert_true(api_watch_next(watching->watch, &event));
    assert_string_equal(event.type, "ERROR");
    go_on();
    assert_true(cluster_wait(shows_newer, cluster, &seen));
    api_response_free(watching);
}

static void test_no_state_between_is_shown(void **state)
{
    (void)state;
    cluster_link_all(cluster, LOSER, false);
    struct api_response *first = patch(LOSER, "{'a':'2'}");
    struct api_response *last = write_apart("{'w':'w'}", "{'a':'3'}");
    heal_and_rest();
    replay_at_winner(first);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    json_auto_t *between = config_if_shown();
    assert_true(!between || version(between) == last->rv);
    /* Nor does the response to a write show it. */
    awaits_set_patience(api[LOSER].server->awaits, 0);
    api[LOSER].extra.content_type = "application/merge-patch+json";
    api_do(&api[LOSER], 429, API_PATCH, "configmaps", "default", "c", "{\"data\":{\"own\":\"1\"}}");
    go_on();
    assert_true(cluster_wait(shows_newer, cluster, &last->rv));
    json_auto_t *config = config_at(LOSER);
    assert_string_equal(json_str_or_empty(config, "data", "a"), "3");
    api_response_free(first);
    api_response_free(last);
}

static void test_no_watch_begins_with_an_older_state(void **state)
{
    (void)state;
    lose_later_change();
    heal_and_rest();
    assert_int_equal(status_of(API_WATCH, "configmaps", "default"), 429);
    go_on();
    assert_int_equal(status_of(API_WATCH, "configmaps", "default"), 200);
}

static void test_a_write_that_changes_nothing_names_no_older_version(void **state)
{
    (void)state;
    uint64_t seen = lose_later_change();
    heal_and_rest();
    /* The replay has dropped the change, and the object is not rewritten yet. */
    uint64_t number = 0;
    for (struct tx *tx; !blockstore_orphan_next(api[LOSER].ledger->store, number, &number, &tx, NULL);) {
        assert_int_equal(ledger_orphan_done(api[LOSER].ledger, number, NULL), 0);
        tx_free(tx);
    }
    struct api_response *answer = patch(LOSER, "{'a':'w'}");
    assert_true(answer->rv > seen);
    api_response_free(answer);
}

/* While a switch is not told, a list shows an object that is newer than the list's position. */
static void test_no_deletion_is_older_than_what_was_listed(void **state)
{
    (void)state;
    struct api_watch_event event;
    api_response_free(write_apart("{'w':'w'}", "{'l':'l'}"));
    atomic_store(&api[LOSER].ledger->versions_later, true);
    cluster_link_all(cluster, LOSER, true);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    struct api_response *answer = patch(LOSER, "{'a':'2'}");
    json_auto_t *list = api_ok(&api[LOSER], 200, API_LIST, "configmaps", "default", "", NULL);
    api[LOSER].extra.resource_version = json_str(list, "metadata", "resourceVersion");
    api[LOSER].extra.allow_bookmarks = true;
    struct api_response *watching = api_ask(&api[LOSER], API_WATCH, "configmaps", "default", "", NULL);
    api_do(&api[LOSER], 200, API_DELETE, "configmaps", "default", "c", NULL);
    ledger_keep_versions(api[LOSER].ledger, true);
    await_rest();
    while (api_watch_next(watching->watch, &event) && strcmp(event.type, "ERROR") != 0) {
        json_auto_t *object = json_loadb(event.json, event.json_len, 0, NULL);
        assert_true(strcmp(event.type, "DELETED") != 0 || version(object) >= answer->rv);
    }
    api_response_free(watching);
    api_response_free(answer);
}

/* ---- what was never answered ---- */

/* Nothing comes through, and the loser does not notice; the others begin anew with it. */
static void silence(bool silent)
{
    pthread_mutex_lock(&cluster->links_lock);
    for (size_t i = 0; i < NODES; i++) {
        if (i == LOSER)
            continue;
        cluster->linked[i][LOSER] = cluster->linked[LOSER][i] = !silent;
        cluster_post(&cluster->nodes[i], silent ? PARCEL_DOWN : PARCEL_UP, cluster->nodes[LOSER].key, NULL,
                     0);
    }
    pthread_mutex_unlock(&cluster->links_lock);
}

struct update {
    pthread_t thread;
    char *body;
    int status;
};

static void *run_update(void *arg)
{
    struct update *update = arg;
    struct api_response *response =
        api_ask(&api[LOSER], API_UPDATE, "configmaps", "default", "c", update->body);
    update->status = response->status;
    api_response_free(response);
    return NULL;
}

static bool has_own_block(struct cluster *c, void *arg)
{
    struct ledger_state state;
    ledger_state(c->nodes[LOSER].ledger, &state);
    return state.head_height > *(uint64_t *)arg;
}

static void test_what_is_refused_is_not_told(void **state)
{
    (void)state;
    struct ledger_state before;
    json_auto_t *config = config_at(LOSER);
    json_set_str(json_object_get(config, "data"), "a", "l");
    struct update update = {.body = json_dumps(config, 0)};
    ledger_state(cluster->nodes[LOSER].ledger, &before);
    silence(true);
    pthread_create(&update.thread, NULL, run_update, &update);
    assert_true(cluster_wait(has_own_block, cluster, &before.head_height));
    api_response_free(patch(WINNER, "{'a':'w'}"));
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    silence(false);
    pthread_join(update.thread, NULL);
    free(update.body);
    assert_int_equal(update.status, 409);
    await_rest();
    assert_conflicts(0);
    json_auto_t *after = config_at(LOSER);
    assert_string_equal(json_str_or_empty(after, "data", "a"), "w");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_the_answer_names_what_stays, setup, teardown),
    cmocka_unit_test_setup_teardown(test_the_answer_names_no_version_that_may_go, setup, teardown),
    cmocka_unit_test_setup_teardown(test_nothing_of_it_stays, setup, teardown),
    cmocka_unit_test_setup_teardown(test_some_of_it_stays, setup, teardown),
    cmocka_unit_test_setup_teardown(test_changes_of_one_client_keep_their_order, setup, teardown),
    cmocka_unit_test_setup_teardown(test_versions_do_not_run_back, setup, teardown),
    cmocka_unit_test_setup_teardown(test_versions_do_not_run_back_in_a_start, setup, teardown),
    cmocka_unit_test_setup_teardown(test_the_last_value_of_a_writer_stays, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_writer_does_not_replace_who_came_after_him, setup, teardown),
    cmocka_unit_test_setup_teardown(test_what_is_irreversible_keeps_its_version, setup, teardown),
    cmocka_unit_test_setup_teardown(test_what_is_not_answered_yet_keeps_its_version, setup, teardown),
    cmocka_unit_test_setup_teardown(test_nothing_runs_back_over_a_restart, setup, teardown),
    cmocka_unit_test_setup_teardown(test_nothing_runs_back_when_a_switch_is_told_early, setup, teardown),
    cmocka_unit_test_setup_teardown(test_no_state_between_is_shown, setup, teardown),
    cmocka_unit_test_setup_teardown(test_no_watch_begins_with_an_older_state, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_write_that_changes_nothing_names_no_older_version, setup,
                                    teardown),
    cmocka_unit_test_setup_teardown(test_losses_of_two_branches_are_both_told, setup, teardown),
    cmocka_unit_test_setup_teardown(test_no_deletion_is_older_than_what_was_listed, setup, teardown),
    cmocka_unit_test_setup_teardown(test_what_is_refused_is_not_told, setup, teardown),
};

UNIT_MAIN(tests)
