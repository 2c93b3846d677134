/* What an agent can subscribe to and ask for, and how much it is sent of other nodes' pods. */
#include "unit.h"

#include "agents/feed_plan.h"
#include "codec/json.h"
#include "json_text.h"

static void secrets_are_fed_only_by_name(void **state)
{
    (void)state;
    static const char *const refused[] = {"secrets",         "secrets/a/",      "secrets//b",
                                          "secrets/a/b,c=d", "secrets/a/b/c",   "secrets/../b",
                                          "nodes/a/b",       "serviceaccounts", ""};
    struct agent_feed feed;
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++)
        assert_false(agent_feed_parse(&feed, refused[i]));
    assert_true(agent_feed_parse(&feed, "secrets/a/b.c"));
    assert_string_equal(feed.name, "b.c");
}

static bool shows(const char *id, const char *word)
{
    json_auto_t *pod = json_pack("{s{ss s{ss} s{ss}} s{s[{ss s[{ss}] s[{ss}]}]} s{ss}}", "metadata",
                                 "resourceVersion", "private", "labels", "app", "label", "annotations", "a",
                                 "private", "spec", "containers", "image", "private", "env", "value",
                                 "private", "ports", "name", "http", "status", "message", "private");
    buf_auto struct buf text = BUF_INIT;
    struct agent_feed feed;
    assert_true(agent_feed_parse(&feed, id));
    json_auto_t *content = feed_content(&feed, pod);
    json_dump_buf(&text, content);
    return strstr(buf_str(&text), word);
}

static void other_pods_are_reduced(void **state)
{
    (void)state;
    assert_true(shows("pods", "\"label\"") && shows("pods", "http"));
    assert_false(shows("pods", "private") || shows("nodes", "private"));
    assert_true(shows(AGENT_OWN_PODS, "private"));
}

static void only_the_claims_of_other_pods_are_shown_of_their_volumes(void **state)
{
    (void)state;
#define CLAIM "{'name':'a','persistentVolumeClaim':{'claimName':'data'}}"
    json_auto_t *pod = jq("{'spec':{'volumes':[" CLAIM ",{'name':'b','secret':{'secretName':'private'}},"
                          "{'name':'c','ephemeral':{'volumeClaimTemplate':{}}}]}}");
    json_auto_t *expected = jq("[" CLAIM ",{'name':'c','ephemeral':{}}]");
    struct agent_feed feed;
    assert_true(agent_feed_parse(&feed, "pods"));
    json_auto_t *content = feed_content(&feed, pod);
    assert_true(json_equal(json_at(content, "spec", "volumes"), expected));
}

static int decode(struct client_request request)
{
    request.resource = kube_nodes;
    json_auto_t *value = agent_api_encode(&request);
    return agent_api_decode(&request, value, NULL);
}

static void requests_are_those_that_http_could_express(void **state)
{
    (void)state;
    assert_int_equal(decode((struct client_request){.verb = CLIENT_GET, .name = "a"}), 0);
    assert_int_equal(decode((struct client_request){.verb = CLIENT_GET, .namespace = "n", .name = "a"}),
                     ERR_BAD_REQUEST);
    assert_int_equal(decode((struct client_request){.verb = CLIENT_LIST, .name = "a"}), ERR_BAD_REQUEST);
    assert_int_equal(decode((struct client_request){.verb = CLIENT_DELETE}), ERR_BAD_REQUEST);
    assert_int_equal(decode((struct client_request){.verb = CLIENT_GET, .name = "a/b"}), ERR_BAD_REQUEST);
    assert_int_equal(decode((struct client_request){.verb = CLIENT_PATCH, .name = "a"}), ERR_BAD_REQUEST);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(secrets_are_fed_only_by_name),
    cmocka_unit_test(other_pods_are_reduced),
    cmocka_unit_test(only_the_claims_of_other_pods_are_shown_of_their_volumes),
    cmocka_unit_test(requests_are_those_that_http_could_express),
};
UNIT_MAIN(tests)
