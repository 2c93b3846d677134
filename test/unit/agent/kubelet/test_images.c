/* Names of images, and the credentials for their registries. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "image/image_plan.h"
#include "image/image_name.h"
#include "kubelet/pull_credentials.h"

#include <sodium.h>

static void expect_repository(const char *name, const char *wanted)
{
    char *got mem_auto = image_name_repository(name);
    assert_string_equal(got, wanted);
}

static void test_repositories(void **state)
{
    (void)state;
    expect_repository("nginx", "docker.io/library/nginx");
    expect_repository("nginx:1.27", "docker.io/library/nginx");
    expect_repository("grafana/grafana:latest", "docker.io/grafana/grafana");
    expect_repository("images.example/a/b:1@sha256:00", "images.example/a/b");
    expect_repository("localhost/a", "localhost/a");
    expect_repository("registry:5000/a", "registry:5000/a");
}

static void expect_full(const char *name, const char *wanted)
{
    char *got mem_auto = image_name_full(name);
    assert_string_equal(got, wanted);
}

static void test_full_names(void **state)
{
    (void)state;
    expect_full("nginx", "docker.io/library/nginx:latest");
    expect_full("grafana/grafana:1", "docker.io/grafana/grafana:1");
    expect_full("registry:5000/a", "registry:5000/a:latest");
    expect_full("registry:5000/a@sha256:00", "registry:5000/a@sha256:00");
    expect_full("images.example/a/b:1@sha256:00", "images.example/a/b@sha256:00");
}

static void expect_problem(const char *name, const char *wanted)
{
    char *got mem_auto = image_name_problem(name);
    if (!wanted)
        assert_null(got);
    else
        assert_string_equal(got, wanted);
}

static void test_problems_of_names(void **state)
{
    (void)state;
    expect_problem("nginx", NULL);
    expect_problem("Registry.example:5000/a/b__c:V1.0-x", NULL);
    expect_problem("a@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", NULL);
    expect_problem("Nginx:1", "invalid reference format: repository name (library/Nginx) must be lowercase");
    expect_problem("", "invalid reference format");
    expect_problem("a b", "invalid reference format");
    expect_problem("nginx:", "invalid reference format");
    expect_problem("https://example.com/a", "invalid reference format");
}

/* A Secret with a member of its data. */
static void add_secret(json_t *secrets, const char *member, const char *text)
{
    size_t max = sodium_base64_encoded_len(strlen(text), sodium_base64_VARIANT_ORIGINAL);
    char *encoded mem_auto = mem_alloc(max);
    sodium_bin2base64(encoded, max, (const unsigned char *)text, strlen(text),
                      sodium_base64_VARIANT_ORIGINAL);
    json_array_append_new(secrets, json_pack("{s:{s:s}}", "data", member, encoded));
}

/* wanted: "user:password" of each, with spaces between. */
static void expect_credentials(const json_t *secrets, const char *image, const char *wanted)
{
    json_auto_t *list = pull_credentials(secrets, image);
    struct buf got buf_auto = BUF_INIT;
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item)
        buf_printf(&got, "%s%s:%s", i ? " " : "", json_str(item, "username"), json_str(item, "password"));
    assert_string_equal(buf_str(&got), wanted);
}

static void test_credentials(void **state)
{
    (void)state;
    json_auto_t *secrets = json_array();
    add_secret(secrets, ".dockerconfigjson",
               "{\"auths\":{\"images.example\":{\"username\":\"ann\",\"password\":\"1\"},"
               "\"https://images.example/team\":{\"auth\":\"Ym9iOjI6Mw==\"},\"images.example/none\":{},"
               "\"*.example.com:5000\":{\"username\":\"eve\",\"password\":\"4\"}}}");
    add_secret(secrets, ".dockercfg",
               "{\"https://index.docker.io/v1/\":{\"username\":\"hub\",\"password\":\"5\",\"email\":\"x\"}}");
    add_secret(secrets, ".dockerconfigjson", "no JSON");
    json_array_append_new(secrets, json_pack("{s:{s:s}}", "data", ".dockercfg", "no base64"));
    expect_credentials(secrets, "images.example/other/a:1", "ann:1");
    expect_credentials(secrets, "images.example/team/a:1", "bob:2:3 ann:1");
    expect_credentials(secrets, "r.example.com:5000/a", "eve:4");
    expect_credentials(secrets, "r.s.example.com:5000/a", "");
    expect_credentials(secrets, "r.example.com/a", "");
    expect_credentials(secrets, "nginx", "hub:5");
    expect_credentials(secrets, "docker.io/a/b", "hub:5");
    expect_credentials(secrets, "quay.io/a/b", "");
}

static void test_one_image_has_one_name(void **state)
{
    (void)state;
    expect_repository("docker.io/nginx", "docker.io/library/nginx");
    expect_repository("index.docker.io/shop/web:1", "docker.io/shop/web");
}

static void add_pull(json_t *pulls, const char *id, const char *proof)
{
    json_auto_t *pull = json_pack("{ss ss ss* ss* s[s*]}", "name", "r/a:1", "repository", "r/a", "id", id,
                                  "digest", id, "proofs", proof);
    image_pulls_add(pulls, pull);
}

static void test_who_may_use_what_was_pulled(void **state)
{
    (void)state;
    json_auto_t *pulls = json_array(), *ann = json_pack("[s]", "ann");
    const struct image_use by_tag = {"r/a:1", "r/a", "old", true}, by_id = {"old", "", "old", false},
                           imported = {"r/b:1", "r/b", "old", true};
    assert_true(image_pulls_permit(pulls, &by_tag, NULL));
    add_pull(pulls, NULL, NULL);
    assert_false(image_pulls_permit(pulls, &by_tag, ann));
    assert_null(image_pulls_find(pulls, "r/a:1"));
    add_pull(pulls, "old", "ann");
    add_pull(pulls, "old", "bob");
    add_pull(pulls, "new", IMAGE_ANYBODY);
    assert_true(image_pulls_permit(pulls, &by_tag, ann));
    assert_true(image_pulls_permit(pulls, &by_id, ann));
    assert_false(image_pulls_permit(pulls, &by_id, NULL));
    assert_true(image_pulls_permit(pulls, &imported, NULL));
    assert_string_equal(json_str(image_pulls_find(pulls, "r/a:1"), "id"), "new");
    assert_string_equal(json_str(image_pulls_find(pulls, "r/a@old"), "id"), "old");
    assert_null(image_pulls_find(pulls, "r/b@old"));
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_repositories),           cmocka_unit_test(test_full_names),
        cmocka_unit_test(test_problems_of_names),      cmocka_unit_test(test_credentials),
        cmocka_unit_test(test_one_image_has_one_name), cmocka_unit_test(test_who_may_use_what_was_pulled),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
