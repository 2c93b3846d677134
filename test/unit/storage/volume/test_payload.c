/* The contents of projected volumes: atomic updates, paths and tokens. */
#include "json_text.h"

#include "base/mem.h"
#include "base/tree_remove.h"
#include "fake_client.h"
#include "volume/pod_user.h"
#include "volume/volume_payload.h"
#include "volume/volume_source.h"

#include <unistd.h>

static void test_the_user_of_a_token(void **state)
{
    (void)state;
    json_auto_t *one = jq("{'spec':{'securityContext':{'runAsUser':7},'containers':[{},{}]}}");
    json_auto_t *two = jq("{'spec':{'securityContext':{'runAsUser':7},'containers':[{},"
                          "{'securityContext':{'runAsUser':1337}}]}}");
    json_auto_t *own = jq("{'spec':{'containers':[{'securityContext':{'runAsUser':5}}],"
                          "'initContainers':[{'securityContext':{'runAsUser':5}}]}}");
    json_auto_t *some =
        jq("{'spec':{'containers':[{'securityContext':{'runAsUser':5}}],'initContainers':[{}]}}");
    assert_int_equal(pod_user_common(one), 7);
    assert_int_equal(pod_user_common(two), -1);
    assert_int_equal(pod_user_common(own), 5);
    assert_int_equal(pod_user_common(some), -1);
}

static char *read_all(const char *dir, const char *name)
{
    char *path mem_auto = mem_printf("%s/%s", dir, name);
    char text[256] = "";
    FILE *file = fopen(path, "r");
    if (!file)
        return NULL;
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    fclose(file);
    return mem_strdup(text);
}

static void test_payload_is_replaced_as_a_whole(void **state)
{
    (void)state;
    char dir[] = "/tmp/katena-payload-XXXXXX", first[64] = "", second[64] = "";
    struct err err;
    assert_non_null(mkdtemp(dir));
    char *data mem_auto = mem_printf("%s/..data", dir);
    struct payload payload = {.group = -1};
    payload_add(&payload, "a", "one", 3, 0644, -1, NULL);
    payload_add(&payload, "deep/b", "two", 3, 0400, -1, NULL);
    assert_int_equal(payload_write(dir, &payload, &err), 0);
    char *a = read_all(dir, "a"), *b = read_all(dir, "deep/b");
    assert_string_equal(a, "one");
    assert_string_equal(b, "two");
    assert_true(readlink(data, first, sizeof(first) - 1) > 0);
    assert_int_equal(payload_write(dir, &payload, &err), 0); /* nothing new */
    assert_true(readlink(data, second, sizeof(second) - 1) > 0);
    assert_string_equal(first, second);
    payload_free(&payload);
    free(a);
    free(b);
    payload_add(&payload, "a", "new", 3, 0644, -1, NULL);
    assert_int_equal(payload_write(dir, &payload, &err), 0);
    a = read_all(dir, "a");
    b = read_all(dir, "deep/b");
    assert_string_equal(a, "new");
    assert_null(b);
    free(a);
    payload_free(&payload);
    char *old mem_auto = mem_printf("%s/%s", dir, first);
    assert_int_not_equal(access(old, F_OK), 0);
    char *command mem_auto = mem_printf("rm -rf %s", dir);
    assert_int_equal(system(command), 0);
}

/* In how many seconds a projection wants its token anew. */
static int64_t token_due_s(const char *pod_dir, int64_t now_s, int life_s)
{
    struct fake_client *client = fake_client_new();
    char *text mem_auto =
        mem_printf("{'sources':[{'serviceAccountToken':{'path':'t','expirationSeconds':%d}}]}", life_s);
    json_auto_t *source = jq("%s", text), *pod = jq("{'metadata':{'name':'p','namespace':'n','uid':'u'}}");
    int64_t due_us = 0;
    const struct volume_context context = {.client = &client->base,
                                           .fields = &(struct fields_context){.pod = pod},
                                           .pod_dir = pod_dir,
                                           .now_us = now_s * 1000000,
                                           .due_us = &due_us};
    struct payload payload = {0};
    struct err err;
    assert_int_equal(volume_source_add(&payload, &context, "projected", source, 0644, &err), 0);
    payload_free(&payload);
    fake_client_free(client);
    return due_us / 1000000 - now_s;
}

static void test_how_long_a_token_stays(void **state)
{
    (void)state;
    char dir[] = "/tmp/katena-token-XXXXXX";
    assert_non_null(mkdtemp(dir));
    assert_int_equal(token_due_s(dir, 50000, 1000), 800);
    assert_int_equal(token_due_s(dir, 50100, 1000), 700);
    assert_int_equal(token_due_s(dir, 50100, 5000), 4000); /* another projection has its own */
    assert_int_equal(token_due_s(dir, 50800, 1000), 800);
    assert_int_equal(token_due_s(dir, 20000, 1000), 800); /* the clock was set back */
    assert_int_equal(tree_remove(dir), 0);
}

/* A container does not begin without what was to be in a volume. */
static void test_projections_that_nobody_knows(void **state)
{
    (void)state;
    struct payload payload = {0};
    struct err err;
    const struct volume_context context = {0};
    json_auto_t *source = jq("{'sources':[{'ofNextRelease':{'path':'a'}}]}");
    assert_int_equal(volume_source_add(&payload, &context, "projected", source, 0644, &err), ERR_INVALID);
    assert_string_equal(err.message, "a projection of ofNextRelease is not supported");
    payload_free(&payload);
}

static void test_payload_paths(void **state)
{
    (void)state;
    assert_true(payload_path_valid("a/b..c"));
    assert_false(payload_path_valid("/a"));
    assert_false(payload_path_valid(""));
    assert_false(payload_path_valid("a/../b"));
    assert_false(payload_path_valid("a/.."));
    assert_false(payload_path_valid("..data"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_user_of_a_token),    cmocka_unit_test(test_payload_is_replaced_as_a_whole),
    cmocka_unit_test(test_how_long_a_token_stays), cmocka_unit_test(test_projections_that_nobody_knows),
    cmocka_unit_test(test_payload_paths),
};

UNIT_MAIN(tests)
