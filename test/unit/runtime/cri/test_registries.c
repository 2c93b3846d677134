/* registries.yaml: its mistakes, its rewrites, and what containerd gets of it. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "cri/registries.h"
#include "cri/registries_render.h"

static json_t *parse(const char *text, bool no_default)
{
    json_auto_t *mistakes = json_array();
    json_t *registries = registries_parse(text, strlen(text), no_default, mistakes);
    assert_string_equal(json_or_empty_(json_array_get(mistakes, 0)), "");
    return registries;
}

static void expect_mistake(const char *text, const char *expected)
{
    json_auto_t *mistakes = json_array();
    json_decref(registries_parse(text, strlen(text), false, mistakes));
    const char *first = json_or_empty_(json_array_get(mistakes, 0));
    if (!strstr(first, expected) || strstr(first, "hunter2") || json_array_size(mistakes) != 1)
        fail_msg("%s\ngives \"%s\", not only \"%s\"", text, first, expected);
}

static void test_mistakes(void **state)
{
    (void)state;
    expect_mistake("mirrors: [a]", "mirrors: must be a map");
    expect_mistake("mirrors: {a.test: {endpoints: []}}", "mirrors: a.test: endpoints: unknown key");
    expect_mistake("mirrors: {a.test: {endpoint: b.test}}", "must be a list");
    expect_mistake("mirrors: {a.test: {endpoint: ['https://u:hunter2@b.test']}}",
                   "entry 1 must have the form");
    expect_mistake("mirrors: {'..': {}}", "the name must be");
    expect_mistake("mirrors: {a.test: {endpoint: [b], rewrite: {'(': x}}}", "missing closing )");
    expect_mistake("configs: {a.test: {auth: {username: u, password: [a]}}}", "must be a string");
    expect_mistake("configs: {a.test: {auth: {auth: hunter2}}}", "in base64");
    expect_mistake("configs: {'*': {auth: {username: u, password: hunter2}}}", "every registry");
    expect_mistake("configs: {a.test: {tls: {insecure_skip_verify: 'true'}}}", "true or false");
}

static void expect_path(const json_t *registries, const char *repository, const char *path)
{
    mem_auto char *alias = registries_route(registries, repository).alias;
    assert_true(registries_is_alias(alias));
    assert_string_equal(strchr(alias, '/') + 1, path);
}

static void test_what_k3s_takes(void **state)
{
    (void)state;
    static const char text[] =
        "mirrors: {a.test: {endpoint: [b], rewrite: {team: own$1}}}\n"
        "configs: {b: {auth: {username: no, password: 0123}, tls: {insecure_skip_verify: yes}}}";
    json_auto_t *mistakes = json_array(), *registries = registries_parse(text, strlen(text), false, mistakes);
    assert_int_equal(json_array_size(mistakes), 0);
    assert_string_equal(json_str(registries, "configs", "b", "auth", "username"), "no");
    assert_string_equal(json_str(registries, "configs", "b", "auth", "password"), "0123");
    assert_true(json_bool_at(registries, "configs", "b", "tls", "insecure_skip_verify"));
    expect_path(registries, "a.test/team/c", "own/c");
}

static void test_rewrites(void **state)
{
    (void)state;
    json_auto_t *registries = parse("mirrors: {b.test: null, '*': {endpoint: [m.test], rewrite: {"
                                    "'^a/(.*)': 'x/${1}y', '^(?P<team>b)/': '$team-', '-': _}}}",
                                    true);
    expect_path(registries, "docker.io/a/p-q", "x/p-qy");
    expect_path(registries, "docker.io/b/p", "b-p");
    expect_path(registries, "docker.io/c/p-q-r", "c/p_q_r");
    expect_path(registries, "docker.io/c/p", "c/p");
    struct registry_route route = registries_route(registries, "b.test/a/p");
    assert_null(route.alias);
    assert_false(route.direct);
}

static void test_rendering(void **state)
{
    (void)state;
    json_auto_t *registries =
        parse("mirrors: {'*': {endpoint: ['localhost:5000', 'm.test/v2/hub']}}\n"
              "configs: {'*': {tls: {insecure_skip_verify: true}}, 'localhost:5000': null,\n"
              " 'https://index.docker.io/v2': {auth: {username: u, password: 'a\"b'}}}",
              false);
    json_auto_t *files = registries_render_hosts(registries);
    buf_auto struct buf logins = BUF_INIT;
    assert_string_equal(
        strchr(json_str_or_empty(files, "docker.io"), '\n') + 1,
        "[host]\n[host.\"http://localhost:5000/v2\"]\ncapabilities = [\"pull\", \"resolve\"]\n"
        "[host.\"https://m.test/v2/hub\"]\ncapabilities = [\"pull\", \"resolve\"]\n"
        "override_path = true\nskip_verify = true\n");
    assert_non_null(strstr(json_str_or_empty(files, "_default"), "skip_verify = true\n[host]\n"));
    registries_render_logins(&logins, registries, "cri");
    assert_string_equal(buf_str(&logins), "[cri.registry.configs.\"registry-1.docker.io\".auth]\n"
                                          "  username = \"u\"\n  password = \"a\\\"b\"\n");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_mistakes),
    cmocka_unit_test(test_rewrites),
    cmocka_unit_test(test_what_k3s_takes),
    cmocka_unit_test(test_rendering),
};

UNIT_MAIN(tests)
