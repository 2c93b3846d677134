/* Who may see and undo a change. The controllers run. */
#include "undo_fixture.h"

static void test_a_change_that_one_may_not_read_cannot_be_found(void **state)
{
    (void)state;
    json_auto_t *since = from_now();
    session = ns;
    struct change of_config = user_creates(&configs, config("a", "stays"));
    struct change of_secret = user_creates(&secrets, named("password"));
    become_tenant();
    assert_int_equal(call(undo_plan, json_incref(since)), ERR_NOT_FOUND);
    grant(ALL_VERBS, "'configmaps'");
    grant("'delete'", "'secrets'");
    assert_int_equal(call(undo_plan, by_id(of_secret)), ERR_NOT_FOUND);
    assert_int_equal(call(undo_plan, of_object("secrets", "password")), ERR_NOT_FOUND);
    assert_int_equal(call(undo_plan, of_object("configmaps", "never")), ERR_NOT_FOUND);
    assert_int_equal(call(undo_plan, by_id(of_config)), ERR_FORBIDDEN);
    assert_null(strstr(error.message, "password"));
}

static void test_each_write_of_a_plan_needs_its_permission(void **state)
{
    static const char *const two_of_three[] = {"'create','update'", "'create','delete'", "'update','delete'",
                                               "'create','update','delete'"};
    (void)state;
    for (size_t i = 0; i < 4; i++) {
        undo_begin(state);
        user_creates(&configs, config("edited", "old"));
        user_creates(&configs, config("deleted", "old"));
        session = ns;
        user_creates(&configs, config("added", "new"));
        user_sets("edited", "new");
        struct change change = user_deletes(&configs, "deleted");
        json_t *request = plan(by_id(change));
        assert_string_equal(json_str(result, "change", "user"), "admin");
        grant(READ, "'configmaps'");
        grant(two_of_three[i], "'configmaps'");
        become_tenant();
        assert_int_equal(call(undo_apply, request), i < 3 ? ERR_FORBIDDEN : 0);
        assert_int_equal(audited, i < 3 ? 0 : 3);
    }
    assert_null(json_at(result, "change", "user"));
    assert_config("edited", "old");
}

static void test_what_a_controller_owns_is_left_to_it_without_a_permission(void **state)
{
    (void)state;
    user_creates(&configs, config("owner", "old"));
    user_creates(&secrets, owned_by(&configs, "owner", named("password")));
    grant(ALL_VERBS, "'configmaps'");
    become_tenant();
    user_deletes(&configs, "owner");
    eventually(!exists(&secrets, ns, "password"));
    undo(json_object());
    assert_steps("create owner; ");
    assert_string_equal(json_str(result, "change", "user"), "tenant");
    assert_contains(json_str_or_empty(result, "warning"), "left to their controllers");
    assert_false(exists(&secrets, ns, "password"));
}

static void test_a_new_tenant_of_a_name_gets_nothing_of_the_old_namespace(void **state)
{
    (void)state;
    user_creates(&secrets, named("password"));
    json_auto_t *since = from_now();
    struct change change = user_deletes(&secrets, "password");
    user_deletes(&kube_namespaces, ns);
    eventually(!exists(&kube_namespaces, NULL, ns));
    undo(by_id(change));
    assert_steps("conflict password; ");

    user_creates(&kube_namespaces, named(ns));
    json_decref(plan(by_id(change)));
    assert_contains(json_str_or_empty(result, "warning"), "its present users will get these objects");
    grant(ALL_VERBS, "'*'");
    become_tenant();
    user_creates(&configs, config("own", "new"));
    assert_int_equal(call(undo_plan, by_id(change)), ERR_NOT_FOUND);
    assert_int_equal(call(undo_plan, json_incref(since)), ERR_BAD_REQUEST);
}

static void test_lists_have_only_what_one_may_read(void **state)
{
    (void)state;
    user_creates(&configs, config("elsewhere", ""));
    grant(READ, "'configmaps'");
    enter_namespace();
    grant(READ, "'configmaps'");
    session = ns;
    user_creates(&configs, config("back", ""));
    user_creates(&configs, config("missing", ""));
    session = NULL;
    user_deletes(&configs, "back");
    user_deletes(&configs, "missing");
    create(&configs, ns, config("back", ""));
    user_creates(&secrets, named("password"));
    user_deletes(&secrets, "password");

    ok(call(undo_list_deleted, jq("{'namespace':'%s'}", ns)));
    assert_listed("items", "user", "admin password; admin missing; ");
    become_tenant();
    ok(call(undo_list_deleted, jq("{'namespace':'%s'}", ns)));
    assert_listed("items", "user", " missing; ");
    ok(call(undo_list_changes, jq("{'namespace':'%s'}", ns)));
    assert_listed("items", "verb", "delete missing; delete back; create missing; ");
}

static const struct CMUnitTest tests[] = {
    UNDO_TEST(test_a_change_that_one_may_not_read_cannot_be_found),
    UNDO_TEST(test_each_write_of_a_plan_needs_its_permission),
    UNDO_TEST(test_what_a_controller_owns_is_left_to_it_without_a_permission),
    UNDO_TEST(test_a_new_tenant_of_a_name_gets_nothing_of_the_old_namespace),
    UNDO_TEST(test_lists_have_only_what_one_may_read),
};
UNDO_MAIN(tests, cluster_open, cluster_close)
