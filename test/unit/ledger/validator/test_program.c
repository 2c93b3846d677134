/* What nodes say of their programs. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "validator/program.h"

#include <stdio.h>

static void test_kinds_beside_the_first_release(void **state)
{
    (void)state;
    mem_auto struct program *program = mem_zalloc(sizeof(*program));
    program->level = 1;
    assert_true(program_add_kind(program, "", "pods"));
    assert_true(program_add_kind(program, "apps", "deployments"));
    assert_string_equal(program->kinds, "");
    assert_int_equal(program_kind_count(program->kinds), 0);
    assert_true(program_add_kind(program, "", "podtemplates"));
    assert_true(program_add_kind(program, "apps", "daemonsets"));
    assert_true(program_add_kind(program, "apps", "statefulsets"));
    assert_true(program_add_kind(program, "apps", "statefulsets"));
    assert_true(program_add_kind(program, "batch", "jobs"));
    assert_string_equal(program->kinds, ":podtemplates apps:daemonsets,statefulsets batch:jobs");
    assert_int_equal(program_kind_count(program->kinds), 4);
    assert_true(program_serves(program->kinds, "apps", "statefulsets"));
    assert_true(program_serves(program->kinds, "apps", "daemonsets"));
    assert_true(program_serves(program->kinds, "batch", "jobs"));
    assert_true(program_serves(program->kinds, "", "podtemplates"));
    assert_false(program_serves(program->kinds, "", "jobs"));
    assert_false(program_serves(program->kinds, "apps", "jobs"));
    assert_false(program_serves(program->kinds, "apps", "daemon"));
    assert_false(program_serves(program->kinds, "batch", "cronjobs"));
    assert_true(program_serves("", "rbac.authorization.k8s.io", "roles"));
    assert_true(program_serves("", "", "configmaps"));
    assert_false(program_serves("", "apps", "statefulsets"));
}

static void test_no_room(void **state)
{
    (void)state;
    mem_auto struct program *program = mem_zalloc(sizeof(*program));
    char resource[32];
    unsigned i = 0;
    do
        snprintf(resource, sizeof(resource), "things%u", i++);
    while (program_add_kind(program, "example.com", resource));
    assert_true(i > 100);
    assert_int_equal(program_kind_count(program->kinds), i - 1);
    assert_false(program_serves(program->kinds, "example.com", resource));
}

static void assert_dumped(const char *text, const char *wanted)
{
    mem_auto struct program *program = mem_zalloc(sizeof(*program));
    json_auto_t *value = json_loads(text, 0, NULL);
    program_parse(program, value);
    json_auto_t *dumped = program_dump(program);
    mem_auto char *got = dumped ? json_dumps(dumped, JSON_COMPACT | JSON_SORT_KEYS) : mem_strdup("");
    assert_string_equal(got, wanted);
}

/* Whatever a later program says there, the object holds. */
static void test_what_cannot_be_read_is_not_said(void **state)
{
    (void)state;
    assert_dumped("{\"level\":1,\"version\":\"0.2.0\"}", "{\"level\":1,\"version\":\"0.2.0\"}");
    assert_dumped("{\"kinds\":\"batch:jobs\",\"level\":7,\"more\":[]}",
                  "{\"kinds\":\"batch:jobs\",\"level\":7,\"version\":\"\"}");
    assert_dumped("{\"level\":0}", "");
    assert_dumped("{\"level\":-1}", "");
    assert_dumped("{\"level\":\"1\"}", "");
    assert_dumped("[\"level\"]", "");
    mem_auto char *kinds = mem_alloc(PROGRAM_KINDS_MAX + 1);
    memset(kinds, 'a', PROGRAM_KINDS_MAX);
    kinds[PROGRAM_KINDS_MAX] = '\0';
    mem_auto char *text = mem_printf("{\"level\":1,\"kinds\":\"%s\"}", kinds);
    assert_dumped(text, "");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_kinds_beside_the_first_release),
    cmocka_unit_test(test_no_room),
    cmocka_unit_test(test_what_cannot_be_read_is_not_said),
};
UNIT_MAIN(tests)
