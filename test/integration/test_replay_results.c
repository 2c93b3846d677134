/*
 * A merge brings results, not steps: what watches on the prevailing side see, and what stays. Five real
 * ledgers, of which two lose and have the same orphans.
 *
 * Tier: full
 */
#include "api_fixture.h"
#include "crates.h"
#include "json_text.h"
#include "ledger_cluster.h"

#include "client/partition.h"
#include "ledger/ledger_internal.h"
#include "ledger/merging.h"
#include "ledger/sync_frame.h"
#include "merge/replayer_thread.h"
#include "request/local.h"

enum { WINNER = 0, LOSER = 3, OTHER_LOSER = 4, NODES = 5 };

static const size_t served[] = {WINNER, LOSER, OTHER_LOSER};
static const char *const controllers[] = {"system:masters", CLIENT_CONTROLLERS};
static struct cluster *cluster;
static struct api_fixture api[NODES];

/* ---- the network ---- */

static bool is_linked(size_t node)
{
    return node == WINNER || cluster->linked[WINNER][node];
}

/* Among the nodes on the winner's side. */
static bool at_rest(struct cluster *c, void *arg)
{
    struct ledger_state first, state;
    (void)arg;
    ledger_state(c->nodes[WINNER].ledger, &first);
    for (int look = 0; look < 2; look++) /* a switch could begin after the first */
        for (size_t i = 0; i < NODES; i++) {
            ledger_state(c->nodes[i].ledger, &state);
            bool busy = state.orphans || atomic_load(&c->nodes[i].ledger->has_marks);
            if (is_linked(i) &&
                ((api[i].server && busy) || state.pending || ledger_branch(c->nodes[i].ledger) % 2 ||
                 memcmp(state.head_hash, first.head_hash, HASH_SIZE) != 0))
                return false;
        }
    return first.final_height == first.head_height;
}

static void await_rest(void)
{
    for (int i = 0; i < 6; i++)
        if (cluster_wait(at_rest, cluster, NULL))
            return;
    cluster_dump(cluster);
    fail_msg("the network does not come to rest");
}

static void link_to_winners(size_t node, bool linked)
{
    for (size_t i = 0; i < LOSER; i++)
        cluster_link(cluster, i, node, linked);
}

/* ---- requests, with texts as for jq ---- */

static json_t *ask(size_t node, int status, enum api_verb verb, const char *resource, const char *namespace,
                   const char *name, const char *text)
{
    json_auto_t *body = text ? jq("%s", text) : NULL;
    mem_auto char *json = body ? json_dumps(body, 0) : NULL;
    if (verb == API_PATCH)
        api[node].extra.content_type = "application/merge-patch+json";
    return api_ok(&api[node], status, verb, resource, namespace, name, json);
}

static void create(size_t node, const char *resource, const char *namespace, const char *text)
{
    json_decref(ask(node, 201, API_CREATE, resource, namespace, "", text));
}

static void create_config(size_t node, const char *namespace, const char *name, const char *value)
{
    mem_auto char *text = mem_printf("{'metadata':{'name':'%s'},'data':{'a':'%s'}}", name, value);
    create(node, "configmaps", namespace, text);
}

static void patch(size_t node, const char *resource, const char *namespace, const char *name,
                  const char *text)
{
    json_decref(ask(node, 200, API_PATCH, resource, namespace, name, text));
}

static void delete (size_t node, const char *resource, const char *namespace, const char *name)
{
    api_do(&api[node], 200, API_DELETE, resource, namespace, name, NULL);
}

static json_t *get(size_t node, const char *resource, const char *namespace, const char *name)
{
    return ask(node, 200, API_GET, resource, namespace, name, NULL);
}

static void assert_absent(const char *resource, const char *namespace, const char *name)
{
    api_do(&api[WINNER], 404, API_GET, resource, namespace, name, NULL);
}

static void assert_stayed(const json_t *before, const char *resource)
{
    json_auto_t *now = get(WINNER, resource, json_str_or_empty(before, "metadata", "namespace"),
                           json_str(before, "metadata", "name"));
    assert_string_equal(json_str(now, "metadata", "uid"), json_str(before, "metadata", "uid"));
    assert_null(json_at(now, "metadata", "deletionTimestamp"));
}

/* name NULL: there is none; otherwise one. */
static void assert_conflict(const char *name, const char *reason)
{
    json_auto_t *list = ask(WINNER, 200, API_LIST, "conflicts", "", "", NULL);
    const json_t *items = json_object_get(list, "items");
    if (json_array_size(items) != (name != NULL))
        fail_msg("%s", json_dumps(items, 0));
    if (!name)
        return;
    assert_string_equal(json_str(json_array_get(items, 0), "object", "name"), name);
    assert_string_equal(json_str_or_empty(json_array_get(items, 0), "reason"), reason);
}

static void act_as(size_t node, const char *user, const char *const *groups, size_t count)
{
    api[node].user = (struct api_user){.name = user, .uid = "", .groups = groups, .group_count = count};
}

static void act_as_admin(size_t node)
{
    act_as(node, "admin", api_masters, 2);
}

/* ---- a partition ---- */

static void cut(void)
{
    await_rest();
    link_to_winners(LOSER, false);
    link_to_winners(OTHER_LOSER, false);
    create(WINNER, "serviceaccounts", "default", "{'metadata':{'generateName':'prevails-'}}");
    await_rest();
}

static bool losers_agree(struct cluster *c, void *arg)
{
    struct ledger_state a, b;
    (void)arg;
    ledger_state(c->nodes[LOSER].ledger, &a);
    ledger_state(c->nodes[OTHER_LOSER].ledger, &b);
    return !memcmp(a.head_hash, b.head_hash, HASH_SIZE);
}

static void heal(void)
{
    await_rest();
    link_to_winners(LOSER, true);
    link_to_winners(OTHER_LOSER, true);
    await_rest();
}

static int setup(void **state)
{
    (void)state;
    cluster = cluster_new_bare(NODES);
    for (size_t i = 0; i < sizeof(served) / sizeof(*served); i++) {
        struct api_fixture *f = &api[served[i]];
        *f = (struct api_fixture){.ledger = cluster->nodes[served[i]].ledger};
        snprintf(f->dir, sizeof(f->dir), "%s", cluster->nodes[served[i]].dir.path);
        api_fixture_serve(f);
        await_rest();
    }
    create_config(WINNER, "default", "c", "1");
    create(WINNER, "namespaces", "", "{'metadata':{'name':'shop'}}");
    create_config(WINNER, "shop", "prices", "old");
    await_rest();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(served) / sizeof(*served); i++)
        api_fixture_end(&api[served[i]]);
    cluster_free(cluster);
    memset(api, 0, sizeof(api));
    return 0;
}

/* ---- watches ---- */

struct watching {
    json_t *list;
    struct api_watch *live;
};

static struct watching watch_winner(void)
{
    json_t *list = ask(WINNER, 200, API_LIST, "configmaps", "default", "", NULL);
    return (struct watching){list,
                             api_watch_configs(&api[WINNER], json_str(list, "metadata", "resourceVersion"))};
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* All events, sorted, which have to be of one block. Closes the watch. */
static char *events_of(struct api_watch *watch)
{
    char *lines[16];
    size_t count = 0;
    int64_t block_us = 0;
    struct buf all = BUF_INIT;
    for (struct api_watch_event event; api_watch_next(watch, &event);) {
        const json_t *object = api_watch_value(watch, &event);
        int64_t time_us =
            block_time_of_rv(strtoull(json_str(object, "metadata", "resourceVersion"), NULL, 10));
        assert_true(count < 16 && (!block_us || block_us == time_us));
        block_us = time_us;
        lines[count++] = mem_printf("%s %s=%s;", event.type, json_str(object, "metadata", "name"),
                                    json_str_or_empty(object, "data", "a"));
    }
    api_watch_close(watch);
    qsort(lines, count, sizeof(*lines), compare_texts);
    for (size_t i = 0; i < count; i++) {
        buf_puts(&all, lines[i]);
        free(lines[i]);
    }
    return buf_steal(&all);
}

/* By a watch that was open all the time, and by one that reads the chain afterwards. */
static void assert_seen(struct watching *w, const char *expected)
{
    mem_auto char *live = events_of(w->live);
    mem_auto char *late =
        events_of(api_watch_configs(&api[WINNER], json_str(w->list, "metadata", "resourceVersion")));
    assert_string_equal(live, expected);
    assert_string_equal(late, expected);
    json_decref(w->list);
}

/* ---- the cases ---- */

static void test_watches_see_the_result_at_once(void **state)
{
    (void)state;
    create_config(WINNER, "default", "anew", "old");
    cut();
    patch(WINNER, "configmaps", "default", "c", "{'data':{'w':'w'}}");
    struct watching watching = watch_winner();
    create_config(LOSER, "default", "gone", "1");
    api[LOSER].extra.content_type = "application/merge-patch+json";
    struct api_response *between = api_ask(&api[LOSER], API_PATCH, "configmaps", "default", "gone",
                                           "{\"data\":{}, \"metadata\":{\"labels\":{\"x\":\"y\"}}}");
    delete (LOSER, "configmaps", "default", "gone");
    create_config(LOSER, "default", "new", "1");
    patch(LOSER, "configmaps", "default", "new", "{'data':{'a':'2'}}");
    patch(LOSER, "configmaps", "default", "c", "{'data':{'a':'2'}}");
    patch(LOSER, "configmaps", "default", "c", "{'data':{'a':'3'}}");
    for (int i = 0; i < 3; i++) {
        delete (LOSER, "configmaps", "default", "anew");
        create_config(LOSER, "default", "anew", i < 2 ? "between" : "new");
    }
    patch(LOSER, "configmaps", "default", "anew", "{'data':{'a':'newer'}}");
    heal();
    assert_seen(&watching, "ADDED anew=newer;ADDED new=2;DELETED anew=old;MODIFIED c=3;");
    assert_conflict(NULL, NULL);
    struct ledger_tx_status status;
    ledger_tx_status(api[LOSER].ledger, between->tx_id, &status);
    assert_int_equal(status.level, LEDGER_REJECTED);
    assert_non_null(strstr(status.reason, "superseded"));
    api_response_free(between);
}

static void test_a_node_with_half_the_branch_brings_nothing_back(void **state)
{
    (void)state;
    cut();
    struct watching watching = watch_winner();
    create_config(LOSER, "default", "gone", "1");
    assert_true(cluster_wait(losers_agree, cluster, NULL));
    cluster_link(cluster, LOSER, OTHER_LOSER, false);
    delete (LOSER, "configmaps", "default", "gone");
    link_to_winners(LOSER, true);
    await_rest();
    cluster_link_all(cluster, OTHER_LOSER, true);
    await_rest();
    assert_absent("configmaps", "default", "gone");
    assert_seen(&watching, "");
}

static void test_steps_of_two_nodes_come_together(void **state)
{
    (void)state;
    cut();
    patch(WINNER, "configmaps", "default", "c", "{'data':{'w':'w','b':'1'}}");
    struct watching watching = watch_winner();
    patch(LOSER, "configmaps", "default", "c", "{'data':{'b':'1'}}"); /* nothing is left to be done of it */
    for (int i = 0; i < 4; i++) {
        mem_auto char *text = mem_printf("{'data':{'a':'%d','b':null}}", i + 2);
        assert_true(cluster_wait(losers_agree, cluster, NULL));
        patch(i % 2 ? LOSER : OTHER_LOSER, "configmaps", "default", "c", text);
    }
    assert_true(cluster_wait(losers_agree, cluster, NULL));
    usleep(1200 * 1000); /* what is younger is left to its own node, whose client may still wait */
    heal();
    assert_seen(&watching, "MODIFIED c=5;");
    json_auto_t *config = get(WINNER, "configmaps", "default", "c");
    assert_null(json_at(config, "data", "b"));
    assert_conflict(NULL, NULL);
}

/* With what the namespace controller does. */
static void reinstall_shop(size_t node, const char *value)
{
    delete (node, "namespaces", "", "shop");
    act_as(node, "controller", controllers, 2);
    api_do(&api[node], 200, API_DELETE_COLLECTION, "configmaps", "shop", "", NULL);
    json_decref(
        ask(node, 200, API_UPDATE, "namespaces/finalize", "", "shop", "{'metadata':{'name':'shop'}}"));
    act_as_admin(node);
    create(node, "namespaces", "", "{'metadata':{'name':'shop'}}");
    create_config(node, "shop", "prices", value);
}

static void test_the_loser_created_a_namespace_again(void **state)
{
    (void)state;
    cut();
    create_config(WINNER, "shop", "order", "1");
    reinstall_shop(LOSER, "between");
    create_config(LOSER, "shop", "between", "1");
    reinstall_shop(LOSER, "new");
    json_auto_t *shop = get(LOSER, "namespaces", "", "shop"),
                *prices = get(LOSER, "configmaps", "shop", "prices");
    heal();
    assert_stayed(shop, "namespaces");
    assert_stayed(prices, "configmaps");
    assert_absent("configmaps", "shop", "order");
    assert_absent("configmaps", "shop", "between");
    assert_conflict("order", "its namespace was deleted");
}

static void test_the_winner_created_a_namespace_again(void **state)
{
    (void)state;
    cut();
    create_config(LOSER, "shop", "order", "1");
    reinstall_shop(WINNER, "new");
    json_auto_t *prices = get(WINNER, "configmaps", "shop", "prices");
    heal();
    assert_stayed(prices, "configmaps");
    assert_absent("configmaps", "shop", "order");
    assert_conflict("order", "its namespace was deleted");
}

static void test_both_created_a_namespace_again(void **state)
{
    (void)state;
    cut();
    reinstall_shop(LOSER, "new");
    create_config(LOSER, "shop", "order", "1");
    reinstall_shop(WINNER, "new");
    json_auto_t *shop = get(WINNER, "namespaces", "", "shop"),
                *order = get(LOSER, "configmaps", "shop", "order");
    heal();
    assert_stayed(shop, "namespaces");
    assert_stayed(order, "configmaps");
    assert_conflict(NULL, NULL);
}

static int ask_crate(size_t node, enum client_verb verb, const char *name)
{
    struct client *client = api_local_client(api[node].server, "admin", api_masters, 2);
    json_auto_t *body =
        jq("{'apiVersion':'test.katena.io/v1','kind':'Crate','metadata':{'name':'%s'}}", name);
    struct client_request request = {.verb = verb,
                                     .resource = {"test.katena.io", "v1", "crates"},
                                     .namespace = "default",
                                     .name = verb == CLIENT_CREATE ? NULL : name,
                                     .body = verb == CLIENT_CREATE ? body : NULL};
    int rc = client_do(client, &request, NULL, NULL);
    api_local_client_free(client);
    return rc;
}

static json_t *define_crates(size_t node)
{
    json_auto_t *definition = crates_definition("", "");
    mem_auto char *text = json_dumps(definition, 0);
    return api_ok(&api[node], 201, API_CREATE, CRD_RESOURCE, "", "", text);
}

static json_t *redefine_crates(size_t node)
{
    delete (node, CRD_RESOURCE, "", "crates.test.katena.io");
    act_as(node, "controller", controllers, 2);
    patch(node, CRD_RESOURCE, "", "crates.test.katena.io", "{'metadata':{'finalizers':null}}");
    act_as_admin(node);
    return define_crates(node);
}

static void create_definition_again(size_t node, size_t other)
{
    json_decref(define_crates(WINNER));
    cut();
    assert_int_equal(ask_crate(other, CLIENT_CREATE, "old"), 0);
    json_auto_t *definition = redefine_crates(node);
    assert_int_equal(ask_crate(node, CLIENT_CREATE, "new"), 0);
    heal();
    assert_stayed(definition, CRD_RESOURCE);
    assert_int_equal(ask_crate(WINNER, CLIENT_GET, "new"), 0);
    assert_int_equal(ask_crate(WINNER, CLIENT_GET, "old"), ERR_NOT_FOUND);
    assert_conflict("old", "its definition was deleted");
}

static void test_the_loser_created_a_definition_again(void **state)
{
    (void)state;
    create_definition_again(LOSER, WINNER);
}

static void test_the_winner_created_a_definition_again(void **state)
{
    (void)state;
    create_definition_again(WINNER, LOSER);
}

static void test_both_created_a_definition_again(void **state)
{
    (void)state;
    json_decref(define_crates(WINNER));
    cut();
    json_decref(redefine_crates(LOSER));
    assert_int_equal(ask_crate(LOSER, CLIENT_CREATE, "new"), 0);
    json_decref(redefine_crates(WINNER));
    heal();
    assert_int_equal(ask_crate(WINNER, CLIENT_GET, "new"), 0);
    assert_conflict(NULL, NULL);
}

/* Until its watches are released, the loser serves the kinds of the abandoned branch. */
static void test_a_finalizer_counts_although_the_loser_has_no_definition(void **state)
{
    (void)state;
    json_auto_t *finalizer = jq("{'metadata':{'finalizers':['example.com/backup']}}");
    const struct client_request request = {.verb = CLIENT_PATCH,
                                           .resource = {"test.katena.io", "v1", "crates"},
                                           .namespace = "default",
                                           .name = "box",
                                           .body = finalizer,
                                           .patch = CLIENT_PATCH_MERGE};
    json_decref(define_crates(WINNER));
    assert_int_equal(ask_crate(WINNER, CLIENT_CREATE, "box"), 0);
    cut();
    struct client *client = api_local_client(api[WINNER].server, "admin", api_masters, 2);
    assert_int_equal(client_do(client, &request, NULL, NULL), 0);
    api_local_client_free(client);
    assert_int_equal(ask_crate(LOSER, CLIENT_DELETE, "box"), 0);
    patch(LOSER, "configmaps", "default", "c", "{'data':{'a':'loser'}}");
    delete (LOSER, CRD_RESOURCE, "", "crates.test.katena.io");
    act_as(LOSER, "controller", controllers, 2);
    patch(LOSER, CRD_RESOURCE, "", "crates.test.katena.io", "{'metadata':{'finalizers':null}}");
    act_as_admin(LOSER);
    heal();
    assert_int_equal(ask_crate(WINNER, CLIENT_GET, "box"), 0);
    assert_conflict(NULL, NULL);
}

#define SERVICE \
    "{'metadata':{'name':'web'},'spec':{'type':'NodePort','ports':[{'port':80,'nodePort':30080}]}}"

/* The controllers' steps that ended the old ones no longer hold, since the winner has changed those. */
static void test_new_objects_take_the_names_of_old_ones(void **state)
{
    (void)state;
    create(WINNER, "configmaps", "default",
           "{'metadata':{'name':'held','finalizers':['test.katena.io/hold']}}");
    create(WINNER, "services", "default", SERVICE);
    cut();
    patch(WINNER, "configmaps", "default", "c", "{'metadata':{'labels':{'w':'w'}}}");
    act_as(WINNER, "controller", controllers, 2);
    patch(WINNER, "configmaps", "default", "held", "{'metadata':{'labels':{'w':'w'}}}");
    act_as_admin(WINNER);
    delete (LOSER, "configmaps", "default", "held");
    delete (LOSER, "services", "default", "web");
    act_as(LOSER, "controller", controllers, 2);
    patch(LOSER, "configmaps", "default", "held", "{'metadata':{'finalizers':null}}");
    delete (LOSER, "configmaps", "default", "c");
    create_config(LOSER, "default", "c", "new");
    act_as_admin(LOSER);
    create_config(LOSER, "default", "held", "new");
    json_auto_t *service = ask(LOSER, 201, API_CREATE, "services", "default", "", SERVICE);
    json_auto_t *held = get(LOSER, "configmaps", "default", "held"),
                *c = get(LOSER, "configmaps", "default", "c");
    heal();
    assert_stayed(held, "configmaps");
    assert_stayed(c, "configmaps");
    assert_stayed(service, "services");
    assert_conflict(NULL, NULL);
}

static void test_a_merge_that_exceeds_a_block(void **state)
{
    (void)state;
    enum { COUNT = 700 };
    cut();
    patch(WINNER, "configmaps", "shop", "prices", "{'data':{'w':'w'}}");
    for (int i = 0; i < COUNT; i++) {
        mem_auto char *text = mem_printf("{'data':{'a':'%d'}}", i + 1);
        create(LOSER, "configmaps", "shop", "{'metadata':{'generateName':'made-'}}");
        patch(LOSER, "configmaps", "shop", "prices", text);
    }
    heal();
    json_auto_t *list = ask(WINNER, 200, API_LIST, "configmaps", "shop", "", NULL);
    json_auto_t *prices = get(WINNER, "configmaps", "shop", "prices");
    assert_int_equal(json_array_size(json_object_get(list, "items")), COUNT + 1);
    assert_int_equal(strtol(json_str(prices, "data", "a"), NULL, 10), COUNT);
    assert_conflict(NULL, NULL);
}

/* ---- permissions that the losing branch revoked later ---- */

static const char *bindings_in(const char *namespace)
{
    return *namespace ? "rolebindings" : "clusterrolebindings";
}

/* namespace "": in the whole cluster. */
static void grant(size_t node, const char *namespace, const char *user)
{
    mem_auto char *text =
        mem_printf("{'metadata':{'name':'%s'},'roleRef':{'kind':'ClusterRole','name':'cluster-admin'},"
                   "'subjects':[{'kind':'User','name':'%s'}]}",
                   user, user);
    create(node, bindings_in(namespace), namespace, text);
}

static void revoke_from(size_t node, const char *namespace, const char *user)
{
    act_as_admin(node);
    delete (node, bindings_in(namespace), namespace, user);
}

static void create_configs_as(size_t node, const char *user, const char *namespace, int count)
{
    act_as(node, user, NULL, 0);
    for (int i = 0; i < count; i++)
        create(node, "configmaps", namespace, "{'metadata':{'generateName':'made-'}}");
}

static size_t count_of(const char *resource, const char *namespace)
{
    json_auto_t *list = ask(WINNER, 200, API_LIST, resource, namespace, "", NULL);
    return json_array_size(json_object_get(list, "items"));
}

/* How many blocks the ConfigMaps that create_configs_as made are spread over. */
static size_t blocks_of_configs(const char *namespace)
{
    json_auto_t *list = ask(WINNER, 200, API_LIST, "configmaps", namespace, "", NULL),
                *blocks = json_object();
    size_t i;
    json_t *item;
    json_array_foreach(json_object_get(list, "items"), i, item)
    {
        uint64_t rv = strtoull(json_str(item, "metadata", "resourceVersion"), NULL, 10);
        mem_auto char *block = mem_printf("%lld", (long long)block_time_of_rv(rv));
        if (json_str(item, "metadata", "generateName"))
            json_object_set_new(blocks, block, json_true());
    }
    return json_object_size(blocks);
}

static void test_what_a_transient_binding_allowed_stays(void **state)
{
    (void)state;
    cut();
    grant(LOSER, "shop", "hook");
    create_configs_as(LOSER, "hook", "shop", 8);
    revoke_from(LOSER, "shop", "hook");
    heal();
    assert_int_equal(count_of("configmaps", "shop"), 9);
    assert_absent("rolebindings", "shop", "hook");
    assert_conflict(NULL, NULL);
}

static void test_forbidden_steps_do_not_break_the_order_of_others(void **state)
{
    (void)state;
    grant(WINNER, "default", "fired");
    cut();
    revoke_from(WINNER, "default", "fired");
    grant(LOSER, "shop", "hook");
    for (int i = 0; i < 12; i++) {
        create_configs_as(LOSER, "hook", "shop", 1);
        create_configs_as(LOSER, "fired", "default", 1);
    }
    revoke_from(LOSER, "shop", "hook");
    heal();
    assert_int_equal(count_of("configmaps", "shop"), 13);
    assert_int_equal(blocks_of_configs("shop"), 1);
    assert_int_equal(count_of("configmaps", "default"), 1);
    assert_int_equal(count_of("conflicts", "default"), 12);
    assert_absent("rolebindings", "shop", "hook");
}

static void test_namespaces_that_a_transient_binding_allowed_stay(void **state)
{
    (void)state;
    cut();
    grant(LOSER, "", "installer");
    for (int i = 0; i < 8; i++) {
        mem_auto char *text = mem_printf("{'metadata':{'name':'tenant-%d'}}", i);
        act_as(LOSER, "installer", NULL, 0);
        create(LOSER, "namespaces", "", text);
    }
    create_configs_as(LOSER, "installer", "shop", 1);
    patch(LOSER, "namespaces", "", "shop", "{'metadata':{'labels':{'installed':'yes'}}}");
    revoke_from(LOSER, "", "installer");
    size_t before = count_of("namespaces", "");
    heal();
    json_auto_t *shop = get(WINNER, "namespaces", "", "shop");
    assert_int_equal(count_of("namespaces", ""), before + 8);
    assert_string_equal(json_str_or_empty(shop, "metadata", "labels", "installed"), "yes");
    assert_int_equal(count_of("configmaps", "shop"), 2);
    assert_absent("clusterrolebindings", "", "installer");
    assert_conflict(NULL, NULL);
}

/* The patch has to be rebased, and is deferred because its node does not come back. */
static void test_a_revocation_waits_for_a_deferred_step(void **state)
{
    (void)state;
    grant(WINNER, "shop", "hook");
    cut();
    patch(WINNER, "configmaps", "shop", "prices", "{'data':{'w':'w'}}");
    act_as(OTHER_LOSER, "hook", NULL, 0);
    patch(OTHER_LOSER, "configmaps", "shop", "prices", "{'data':{'a':'new'}}");
    assert_true(cluster_wait(losers_agree, cluster, NULL));
    revoke_from(LOSER, "shop", "hook");
    cluster_link(cluster, LOSER, OTHER_LOSER, false);
    link_to_winners(LOSER, true);
    await_rest();
    json_auto_t *prices = get(WINNER, "configmaps", "shop", "prices");
    assert_string_equal(json_str(prices, "data", "a"), "new");
    assert_absent("rolebindings", "shop", "hook");
    assert_conflict(NULL, NULL);
}

/* ---- who waits ---- */

static bool shop_waits(struct cluster *c, void *client)
{
    (void)c;
    return !merge_gate_is_open(client, GATE_ACT, "shop");
}

static bool shop_is_settled(struct cluster *c, void *client)
{
    return !shop_waits(c, client);
}

static void test_components_wait_for_what_a_peer_announces(void **state)
{
    (void)state;
    struct client *client = api_local_client(api[WINNER].server, "admin", api_masters, 2);
    struct ledger *merging = cluster->nodes[1].ledger;
    uint64_t shop = ledger_merge_scope("shop");
    ledger_merge_announce(merging, &shop, 1);
    assert_true(cluster_wait(shop_waits, cluster, client));
    assert_true(merge_gate_is_open(client, GATE_ACT, "default"));
    ledger_merge_announce(merging, NULL, 0);
    assert_true(cluster_wait(shop_is_settled, cluster, client));
    /* It is lost in the middle. */
    ledger_merge_announce(merging, &shop, 1);
    assert_true(cluster_wait(shop_waits, cluster, client));
    cluster_link_all(cluster, 1, false);
    assert_true(cluster_wait(shop_is_settled, cluster, client));
    api_local_client_free(client);
}

static bool loser_has_orphans(struct cluster *c, void *arg)
{
    struct ledger_state state;
    (void)arg;
    ledger_state(c->nodes[LOSER].ledger, &state);
    return state.orphans && !state.switching;
}

static bool loser_has_no_orphans(struct cluster *c, void *arg)
{
    struct ledger_state state;
    (void)arg;
    ledger_state(c->nodes[LOSER].ledger, &state);
    return !state.orphans;
}

/* Progress keeps an announcement from expiring. */
static bool loser_announces_nothing(struct cluster *c, void *arg)
{
    (void)arg;
    ledger_merge_progress(c->nodes[LOSER].ledger);
    return !ledger_merge_touches(c->nodes[LOSER].ledger, "shop");
}

/* The test plays the loser's replay thread. The other loser brings the orphans in between its two passes. */
static void test_a_pass_that_ended_early_is_withdrawn_by_the_next(void **state)
{
    (void)state;
    struct api_orphans o = {
        .server = api[LOSER].server, .lock = PTHREAD_MUTEX_INITIALIZER, .surveyed = UINT64_MAX};
    cut();
    create_config(LOSER, "shop", "new", "1");
    assert_true(cluster_wait(losers_agree, cluster, NULL));
    replayer_stop(api[LOSER].server);
    cluster_link(cluster, LOSER, OTHER_LOSER, false);
    link_to_winners(LOSER, true);
    assert_true(cluster_wait(loser_has_orphans, cluster, NULL));
    assert_false(replayer_take_new(&o)); /* as after a further reorg: o.switches is outdated */
    assert_false(loser_announces_nothing(cluster, NULL));
    link_to_winners(OTHER_LOSER, true);
    assert_true(cluster_wait(loser_has_no_orphans, cluster, NULL));
    o.switches = ledger_switches(cluster->nodes[LOSER].ledger);
    assert_true(replayer_take_new(&o));
    assert_true(cluster_wait(loser_announces_nothing, cluster, NULL));
}

static bool owns_all(struct cluster *c, void *arg)
{
    (void)arg;
    for (char work = 0; work < 100; work++)
        if (!ledger_owns(c->nodes[WINNER].ledger, NULL, &work, 1))
            return false;
    return true;
}

static bool shares_work(struct cluster *c, void *arg)
{
    return !owns_all(c, arg);
}

static void test_others_do_the_work_of_a_busy_node(void **state)
{
    (void)state;
    const uint8_t busy[10] = {SYNC_MERGING, 2};
    assert_true(shares_work(cluster, NULL));
    for (size_t i = 1; i < NODES; i++)
        ledger_peer_sync(cluster->nodes[WINNER].ledger, cluster->nodes[i].key, busy, sizeof(busy));
    assert_true(cluster_wait(owns_all, cluster, NULL));
    assert_true(cluster_wait(shares_work, cluster, NULL)); /* none has said it again */
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static const struct CMUnitTest tests[] = {
    CASE(test_watches_see_the_result_at_once),
    CASE(test_a_node_with_half_the_branch_brings_nothing_back),
    CASE(test_steps_of_two_nodes_come_together),
    CASE(test_the_loser_created_a_namespace_again),
    CASE(test_the_winner_created_a_namespace_again),
    CASE(test_both_created_a_namespace_again),
    CASE(test_the_loser_created_a_definition_again),
    CASE(test_the_winner_created_a_definition_again),
    CASE(test_both_created_a_definition_again),
    CASE(test_a_finalizer_counts_although_the_loser_has_no_definition),
    CASE(test_new_objects_take_the_names_of_old_ones),
    CASE(test_a_merge_that_exceeds_a_block),
    CASE(test_what_a_transient_binding_allowed_stays),
    CASE(test_forbidden_steps_do_not_break_the_order_of_others),
    CASE(test_namespaces_that_a_transient_binding_allowed_stay),
    CASE(test_a_revocation_waits_for_a_deferred_step),
    CASE(test_components_wait_for_what_a_peer_announces),
    CASE(test_a_pass_that_ended_early_is_withdrawn_by_the_next),
    CASE(test_others_do_the_work_of_a_busy_node),
};

UNIT_MAIN(tests)
