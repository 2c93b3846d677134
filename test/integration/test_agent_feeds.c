/* What a server sends to the cache of an agent, and when it takes something out of it. */
#include "agents_fixture.h"

#define SECRET "secrets/default/barn"
#define DIGEST "0123456789abcdef" /* of no object */

/* The keys of the cached objects of a feed, sorted and each followed by a space; valid until the next call.
 */
static const char *cached(struct agent *a, const char *feed)
{
    static char text[512];
    size_t count, len = 0;
    pthread_mutex_lock(&a->lock);
    mem_auto const char **keys = json_sorted_keys(json_object_ensure(a->cache, feed), &count);
    *text = '\0';
    for (size_t i = 0; i < count; i++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s ", keys[i]);
    pthread_mutex_unlock(&a->lock);
    return text;
}

/* Valid until the test ends. */
static const json_t *cached_object(struct agent *a, const char *feed, const char *key)
{
    pthread_mutex_lock(&a->lock);
    const json_t *object = json_at(a->cache, feed, key);
    pthread_mutex_unlock(&a->lock);
    return object;
}

/* Takes the digests of the agent's copies, which may be NULL. Returns whether the server has accepted it. */
static bool subscribe(struct agent *a, const char *feed, json_t *have)
{
    size_t synced = agent_count(a, feed, "synced"), refused = agent_count(a, feed, "refused");
    agent_send_takes(a, json_pack("{ss so*}", "subscribe", feed, "have", have));
    await(agent_count(a, feed, "synced") > synced || agent_count(a, feed, "refused") > refused);
    return agent_count(a, feed, "refused") == refused;
}

static void assert_feed(struct agent *a, const char *feed, const char *keys)
{
    assert_true(subscribe(a, feed, NULL));
    assert_string_equal(cached(a, feed), keys);
}

static void touch(const char *resource, const char *name)
{
    static int count;
    admin_patch(&api, resource, name, "{'metadata':{'labels':{'touched':'%d'}}}", ++count);
}

static void test_an_agent_gets_its_own_pods_and_a_summary_of_the_others(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    assert_feed(barn, AGENT_OWN_PODS, "default/barn ");
    const json_t *pod = cached_object(barn, AGENT_OWN_PODS, "default/barn");
    assert_non_null(json_at(json_array_get(json_at(pod, "spec", "containers"), 0), "env"));
    assert_feed(barn, "pods", "default/barn default/shed ");
    assert_json(json_at(cached_object(barn, "pods", "default/shed"), "spec"),
                "{'nodeName':'shed','containers':[{'ports':[]}]}");
    assert_feed(barn, "nodes", "barn shed ");
    assert_null(json_at(cached_object(barn, "nodes", "shed"), "status", "capacity"));
    assert_feed(barn, "nodes//barn", "barn ");
    assert_non_null(json_at(cached_object(barn, "nodes//barn", "barn"), "status", "capacity"));
    assert_false(subscribe(barn, "nodes//shed", NULL));
    assert_false(subscribe(barn, "pods/default/shed", NULL));

    add_pod("second", "barn");
    await(!strcmp(cached(barn, AGENT_OWN_PODS), "default/barn default/second "));
    admin_delete(&api, "pods", "barn");
    await(!strcmp(cached(barn, AGENT_OWN_PODS), "default/second "));
}

static void test_an_agent_gets_only_the_secrets_of_its_pods(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    assert_feed(barn, SECRET, "default/barn ");
    admin_patch(&api, "secrets", "barn", "{'data':{'key':'Mg=='}}");
    await(!strcmp(json_str(cached_object(barn, SECRET, "default/barn"), "data", "key"), "Mg=="));

    assert_false(subscribe(barn, "secrets/default/shed", NULL));
    assert_false(subscribe(barn, "configmaps/default/shed", NULL));
    assert_false(subscribe(barn, "secrets", NULL));
    admin_delete(&api, "secrets", "barn");
    await(!*cached(barn, SECRET));
    assert_int_equal(agent_count(barn, "secrets/default/shed", "object"), 0);
    assert_int_equal(agent_count(barn, "secrets/default/shed", "synced"), 0);
}

static void test_an_agent_loses_a_secret_with_the_pod_that_needed_it(void **state)
{
    (void)state;
    add_pod("second", "barn");
    struct agent *barn = agent_connect("barn");
    assert_feed(barn, SECRET, "default/barn ");
    assert_feed(barn, "configmaps/default/barn", "default/barn ");
    assert_feed(barn, "secrets/default/second", "default/second ");
    assert_feed(barn, "services", "default/kubernetes ");
    admin_delete(&api, "pods", "barn");
    touch("secrets", "barn");
    await(agent_count(barn, SECRET, "refused"));
    assert_int_equal(agent_count(barn, SECRET, "object"), 1);

    touch("secrets", "barn");
    touch("secrets", "second");
    await(agent_count(barn, "secrets/default/second", "object") == 2);
    agent_send(barn, "{'recheck':true}");
    await(agent_count(barn, "configmaps/default/barn", "refused"));
    agent_ping(barn);
    assert_int_equal(agent_count(barn, SECRET, "refused"), 1);
    assert_string_equal(cached(barn, "secrets/default/second"), "default/second ");
    assert_string_equal(cached(barn, "services"), "default/kubernetes ");
}

static void test_each_object_of_a_list_is_authorized(void **state)
{
    (void)state;
    admin_create(&api, "ingresses",
                 "{'metadata':{'name':'web'},'spec':{'defaultBackend':{'service':{'name':'web','port':"
                 "{'number':80}}}}}");
    label_node("shed", AGENT_ALLOW_INGRESS);
    struct agent *barn = agent_connect("barn"), *shed = agent_connect("shed");
    assert_feed(barn, "ingresses", "");
    assert_int_equal(agent_count(barn, "ingresses", "deleted"), 0); /* which would reveal the name */
    assert_feed(shed, "ingresses", "default/web ");
    assert_feed(shed, "middlewares.traefik.io", ""); /* whose definition is missing */

    admin_patch(&api, "nodes", "shed", "{'metadata':{'labels':null}}");
    touch("ingresses", "web");
    await(!*cached(shed, "ingresses"));
}

static json_t *digest_of(const json_t *object)
{
    char digest[AGENT_DIGEST_MAX];
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, object);
    agent_digest(digest, text.data, text.len);
    return json_string(digest);
}

static void test_after_a_reconnect_only_the_differences_are_sent(void **state)
{
    (void)state;
    static const char *const keys[] = {"default/barn", "default/changed", "default/deleted"};
    add_pod("changed", "barn");
    add_pod("deleted", "barn");
    struct agent *before = agent_connect("barn");
    json_t *have = json_object();
    assert_true(subscribe(before, AGENT_OWN_PODS, NULL));
    for (size_t i = 0; i < 3; i++)
        json_object_set_new(have, keys[i], digest_of(cached_object(before, AGENT_OWN_PODS, keys[i])));
    touch("pods", "changed");
    admin_delete(&api, "pods", "deleted");
    add_pod("new", "barn");

    struct agent *barn = agent_connect("barn");
    assert_true(subscribe(barn, AGENT_OWN_PODS, have));
    assert_string_equal(cached(barn, AGENT_OWN_PODS), "default/changed default/new ");
    assert_int_equal(agent_count(barn, AGENT_OWN_PODS, "deleted"), 1);
    assert_json(agent_last(barn, "deleted"), "'default/deleted'");
}

static void test_a_feed_sends_only_changes_of_its_content_until_it_is_ended(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    assert_feed(barn, "pods", "default/barn default/shed ");
    assert_feed(barn, SECRET, "default/barn ");
    agent_send(barn, "{'unsubscribe':'" SECRET "'}");
    agent_ping(barn);
    touch("secrets", "barn");
    admin_patch(&api, "pods/status", "shed", "{'status':{'message':'not in the summary'}}");
    touch("pods", "barn");
    await(json_at(cached_object(barn, "pods", "default/barn"), "metadata", "labels", "touched"));
    assert_int_equal(agent_count(barn, "pods", "object"), 3);
    assert_int_equal(agent_count(barn, SECRET, "object"), 1);
}

static void test_malformed_subscriptions_are_refused(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    assert_false(subscribe(barn, "deployments", NULL));
    assert_json(agent_last(barn, "refused"), "'" AGENT_FEED_INVALID "'");
    assert_false(subscribe(barn, "services", jq("{'default/a':'short'}")));
    assert_false(subscribe(barn, "services", jq("{'%*s':'" DIGEST "'}", KUBE_KEY_MAX, "long")));
    assert_false(subscribe(barn, "services", jq("['" DIGEST "']")));
    assert_false(subscribe(barn, SECRET, jq("{'default/a':'" DIGEST "','default/b':'" DIGEST "'}")));
    assert_true(subscribe(barn, SECRET, jq("{'default/barn':'" DIGEST "'}")));
}

/* ---- merges ---- */

/* Returns when a feed has found the merge gate closed, and found it so again. */
static void await_pause(struct agent *a)
{
    await(situation.gate_refusals >= 2);
    agent_ping(a);
}

static void begin_merge(const char *scope)
{
    situation.gate_refusals = 0;
    situation.merging = scope;
}

/* A merge removes objects until it has replayed them, and the agent would stop the pod. */
static void test_a_pod_stays_on_the_agent_until_a_merge_has_ended(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    assert_feed(barn, AGENT_OWN_PODS, "default/barn ");
    assert_feed(barn, "pods", "default/barn default/shed ");
    begin_merge("default");
    add_pod("second", "barn");
    await(!strcmp(cached(barn, AGENT_OWN_PODS), "default/barn default/second "));
    admin_delete(&api, "pods", "barn");
    add_pod("third", "barn");
    await(!strcmp(cached(barn, "pods"), "default/second default/shed default/third "));
    await_pause(barn);
    assert_string_equal(cached(barn, AGENT_OWN_PODS), "default/barn default/second ");

    situation.merging = "other";
    await(!strcmp(cached(barn, AGENT_OWN_PODS), "default/second default/third "));
    assert_int_equal(agent_count(barn, AGENT_OWN_PODS, "object"), 3);
}

static void test_a_secret_stays_on_the_agent_until_a_merge_has_ended(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    assert_feed(barn, SECRET, "default/barn ");
    begin_merge(GATE_LOCAL);
    admin_delete(&api, "pods", "barn");
    agent_send(barn, "{'recheck':true}");
    await_pause(barn);
    assert_string_equal(cached(barn, SECRET), "default/barn ");
    situation.merging = NULL;
    await(agent_count(barn, SECRET, "refused"));
}

static void test_an_agent_that_connects_during_a_merge_keeps_its_pods(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    begin_merge(GATE_LOCAL);
    assert_feed(barn, SECRET, "default/barn "); /* which takes nothing from it */
    agent_send(barn, "{'subscribe':'" AGENT_OWN_PODS "','have':{'default/missing':'" DIGEST "'}}");
    await_pause(barn);
    assert_null(agent_last(barn, "deleted"));
    assert_int_equal(agent_count(barn, AGENT_OWN_PODS, "synced"), 0);
    situation.merging = NULL;
    await(agent_count(barn, AGENT_OWN_PODS, "synced"));
    assert_json(agent_last(barn, "deleted"), "'default/missing'");
}

/* ---- volumes, policies and upgrades ---- */

static void test_an_agent_gets_the_volumes_in_which_it_takes_part(void **state)
{
    (void)state;
    add_volume("local-own", STORAGE_LOCAL, "barn", NULL);
    add_volume("local-other", STORAGE_LOCAL, "node", NULL);
    add_volume("primary", STORAGE_KEPT, "barn", NULL);
    add_volume("replica", STORAGE_KEPT, "node", jq("{'on':{'barn':{}}}"));
    add_volume("unrelated", STORAGE_KEPT, "node", NULL);
    add_volume("mirror-own", STORAGE_MIRRORED, "barn", NULL);
    add_volume("mirror-other", STORAGE_MIRRORED, "node", NULL);
    struct agent *barn = agent_connect("barn"), *shed = agent_connect("shed");
    assert_feed(barn, "persistentvolumes", "local-own mirror-own primary replica ");
    assert_feed(barn, "persistentvolumes//mirror-other", "mirror-other ");
    label_node("shed", AGENT_ALLOW_REPLICAS);
    await(shed->ended);
    assert_feed(agent_connect("shed"), "persistentvolumes", "primary replica unrelated ");

    admin_patch(&api, "persistentvolumes", "replica",
                "{'metadata':{'annotations':{'" STORAGE_COPIES "':null}}}");
    await(!strcmp(cached(barn, "persistentvolumes"), "local-own mirror-own primary "));
}

/* Whether the last state before the first object of the feed has "default" as Strict. */
static bool knows_policy_first(const char *feed)
{
    struct agent *barn = agent_connect("barn");
    const json_t *state = NULL, *message;
    assert_json(json_at(agent_last(barn, "state"), "policies"), "{}");
    assert_true(subscribe(barn, feed, NULL));
    pthread_mutex_lock(&barn->lock);
    for (size_t i = 0; (message = json_array_get(barn->messages, i)) && !json_at(message, "object"); i++)
        state = json_at(message, "state") ?: state;
    pthread_mutex_unlock(&barn->lock);
    return json_int_or(-1, state, "policies", "default") == PARTITION_STRICT;
}

static void test_the_partition_policy_arrives_before_a_pod_or_a_replicated_volume(void **state)
{
    (void)state;
    situation.strict = "default";
    add_volume("local", STORAGE_LOCAL, "barn", NULL);
    add_volume("replicated", STORAGE_KEPT, "barn", NULL);
    add_volume("mirrored", STORAGE_MIRRORED, "barn", NULL);
    assert_true(knows_policy_first(AGENT_OWN_PODS));
    assert_true(knows_policy_first("persistentvolumes//replicated"));
    assert_true(knows_policy_first("persistentvolumes//mirrored"));
    assert_false(knows_policy_first("persistentvolumes//local"));
    assert_false(knows_policy_first("pods"));
}

static void test_an_agent_gets_an_upgrade_order_without_the_progress_of_others(void **state)
{
    (void)state;
    const char *feed = "configmaps/kube-system/katena-update";
    admin_create(&api, "configmaps",
                 "{'metadata':{'namespace':'kube-system','name':'katena-update'},"
                 "'data':{'version':'9','agent.barn':'ready','agent.shed':'ready'}}");
    struct agent *barn = agent_connect("barn");
    assert_true(subscribe(barn, feed, NULL));
    assert_json(json_at(cached_object(barn, feed, "kube-system/katena-update"), "data"),
                "{'version':'9','agent.barn':'ready'}");
}

static const struct CMUnitTest tests[] = {
    AGENTS_CASE(test_an_agent_gets_its_own_pods_and_a_summary_of_the_others),
    AGENTS_CASE(test_an_agent_gets_only_the_secrets_of_its_pods),
    AGENTS_CASE(test_an_agent_loses_a_secret_with_the_pod_that_needed_it),
    AGENTS_CASE(test_each_object_of_a_list_is_authorized),
    AGENTS_CASE(test_after_a_reconnect_only_the_differences_are_sent),
    AGENTS_CASE(test_a_feed_sends_only_changes_of_its_content_until_it_is_ended),
    AGENTS_CASE(test_malformed_subscriptions_are_refused),
    AGENTS_CASE(test_a_pod_stays_on_the_agent_until_a_merge_has_ended),
    AGENTS_CASE(test_a_secret_stays_on_the_agent_until_a_merge_has_ended),
    AGENTS_CASE(test_an_agent_that_connects_during_a_merge_keeps_its_pods),
    AGENTS_CASE(test_an_agent_gets_the_volumes_in_which_it_takes_part),
    AGENTS_CASE(test_the_partition_policy_arrives_before_a_pod_or_a_replicated_volume),
    AGENTS_CASE(test_an_agent_gets_an_upgrade_order_without_the_progress_of_others),
};
SHARED_MAIN(tests, agents_open_server, agents_close_server)
