/* Writes in the middle of a reorg that has rolled back earlier writes to the same object. */
#include "switch_guards.h"

static struct api_request patch_of(const char *content_type, const char *body)
{
    struct api_request request = request_of(API_PATCH, "serviceaccounts", "default", "a", body);
    request.content_type = content_type;
    return request;
}

static struct api_request append(const char *body)
{
    return patch_of("application/json-patch+json", body);
}

#define APPEND(name) "[{\"op\":\"add\",\"path\":\"/imagePullSecrets/-\",\"value\":{\"name\":\"" name "\"}}]"

static json_t *stored(void)
{
    struct api_request request = request_of(API_GET, "serviceaccounts", "default", "a", NULL);
    struct api_response *response = api_run(t->loser->server, &request);
    assert_int_equal(response->status, 200);
    json_t *object = json_loads(buf_str(&response->body), 0, NULL);
    api_response_free(response);
    return object;
}

static void test_an_append_follows_the_earlier_ones(void **state)
{
    (void)state;
    make("serviceaccounts", "default", "{" NAMED("a") ",\"imagePullSecrets\":[{\"name\":\"1\"}]}");
    switch_cut(t);
    expect(200, append(APPEND("2")));
    expect_after_switch(200, append(APPEND("3")));
    json_auto_t *object = stored();
    mem_auto char *list = json_dumps(json_at(object, "imagePullSecrets"), JSON_COMPACT);
    assert_string_equal(list, "[{\"name\":\"1\"},{\"name\":\"2\"},{\"name\":\"3\"}]");
}

static void test_a_removed_field_does_not_come_back(void **state)
{
    (void)state;
    const char *type = "application/merge-patch+json";
    make("serviceaccounts", "default", "{" NAMED("a") "}");
    switch_cut(t);
    expect(200, patch_of(type, "{\"metadata\":{\"labels\":{\"debug\":\"on\"}}}"));
    expect_after_switch(200, patch_of(type, "{\"metadata\":{\"labels\":{\"debug\":null}}}"));
    json_auto_t *object = stored();
    assert_null(json_at(object, "metadata", "labels", "debug"));
}

static const struct CMUnitTest tests[] = {
    TEST(test_an_append_follows_the_earlier_ones),
    TEST(test_a_removed_field_does_not_come_back),
};

UNIT_MAIN(tests)
