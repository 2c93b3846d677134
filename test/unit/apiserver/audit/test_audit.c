/* Policies, and the files of the audit log. */
#include "json_text.h"
#include "scratch.h"

#include "audit/audit.h"
#include "audit/policy.h"

#include <glob.h>
#include <limits.h>

#define POLICY "{'apiVersion':'audit.k8s.io/v1','kind':'Policy','rules':[{%s}]}"

static void test_what_a_rule_matches(void **state)
{
    (void)state;
    static const char *const groups[] = {"dev"};
    static const struct {
        const char *rule, *path;
        bool matches;
    } cases[] = {
        {"'users':['jane'],'userGroups':['dev'],'verbs':['get'],'namespaces':['n']", NULL, true},
        {"'userGroups':['ops']", NULL, false},
        {"'resources':[{'resources':['pods']}]", NULL, false},
        {"'resources':[{'resources':['pods/*']}]", NULL, true},
        {"'resources':[{'resources':['*/log'],'resourceNames':['p']}]", NULL, true},
        {"'resources':[{'group':'apps'}]", NULL, false},
        {"'resources':[{}]", "/api", false},
        {"'nonResourceURLs':['*']", NULL, false},
        {"'nonResourceURLs':['/api*']", "/apis", true},
        {"'nonResourceURLs':['/api']", "/apis", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *policy = jq("{'rules':[{'level':'Request',%s}]}", cases[i].rule);
        struct rbac_attributes request = {"jane", groups, 1,   "get", "",
                                          "pods", "log",  "n", "p",   cases[i].path};
        if (audit_policy_judge(policy, &request).level != (cases[i].matches ? AUDIT_REQUEST : AUDIT_NONE))
            fail_msg("%s", cases[i].rule);
    }
}

static void test_a_misspelt_policy_is_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"'level':'None','user':['x']", "rules[0]: unknown field \"user\""},
        {"'level':'None','users':'x'", "rules[0]: users: expected a list"},
        {"'level':'All'", "rules[0]: level: unsupported value \"All\""},
        {"", "rules[0]: has no level"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *policy = jq(POLICY, cases[i][0]);
        struct err err;
        assert_int_equal(audit_policy_check(policy, &err), ERR_INVALID);
        assert_string_equal(err.message, cases[i][1]);
    }
}

static void test_a_full_file_makes_the_oldest_go(void **state)
{
    (void)state;
    struct scratch dir;
    scratch_make(&dir);
    struct audit_options options = {scratch_file(&dir, "policy"), scratch_file(&dir, "a.log"), "1", "1",
                                    NULL};
    const char *oldest = scratch_file(&dir, "a-2001-01-01T00-00-00.000.log");
    json_auto_t *policy = jq(POLICY, "'level':'Metadata'"), *event = json_sprintf("%600000s", "");
    struct audit *audit = NULL;
    struct err err;
    glob_t found;
    json_dump_file(policy, options.policy_file, 0);
    json_dump_file(policy, oldest, 0);
    assert_int_equal(audit_open(&audit, &options, &err), 0);
    audit_write(audit, event);
    audit_write(audit, event);
    audit_close(audit);
    assert_int_equal(glob(scratch_file(&dir, "a-*"), 0, NULL, &found), 0);
    assert_int_equal(found.gl_pathc, 1);
    assert_string_not_equal(found.gl_pathv[0], oldest);
    globfree(&found);
    scratch_remove(&dir);
}

/* Writes more than 1 MiB next to 100 rotated files, and returns how many of those are left. */
static size_t old_files_left(const char *max_age)
{
    struct scratch dir;
    scratch_make(&dir);
    struct audit_options options = {scratch_file(&dir, "policy"), scratch_file(&dir, "a.log"), "1", NULL,
                                    max_age};
    json_auto_t *policy = jq(POLICY, "'level':'Metadata'"), *event = json_sprintf("%600000s", "");
    struct audit *audit = NULL;
    struct err err;
    glob_t found = {0};
    char name[PATH_MAX];
    json_dump_file(policy, options.policy_file, 0);
    for (int i = 0; i < 100; i++) {
        snprintf(name, sizeof(name), "%.*s-2001-01-01T00-00-00.%03d.log", (int)strlen(options.path) - 4,
                 options.path, i);
        json_dump_file(policy, name, 0);
    }
    assert_int_equal(audit_open(&audit, &options, &err), 0);
    audit_write(audit, event);
    audit_write(audit, event);
    audit_close(audit);
    glob(scratch_file(&dir, "a-2001-*"), 0, NULL, &found);
    size_t count = found.gl_pathc;
    globfree(&found);
    scratch_remove(&dir);
    return count;
}

static void test_more_files_stay_if_an_age_is_named(void **state)
{
    (void)state;
    assert_int_equal(old_files_left(NULL), 9);
    assert_int_equal(old_files_left("60"), 99);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_more_files_stay_if_an_age_is_named),
    cmocka_unit_test(test_what_a_rule_matches),
    cmocka_unit_test(test_a_misspelt_policy_is_refused),
    cmocka_unit_test(test_a_full_file_makes_the_oldest_go),
};
UNIT_MAIN(tests)
