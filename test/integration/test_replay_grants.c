/* A merge gives nobody rights that neither side gave. */
#include "replay_controllers.h"

#define RULES(resource) "'rules':[{'apiGroups':[''],'verbs':['get'],'resources':['" resource "']}]"
#define ROLE(resource) "{'metadata':{'name':'r'}," RULES(resource) "}"
#define USER(name) "{'kind':'User','name':'" name "'}"
#define BINDING(kind, role, user) \
    "{'metadata':{'name':'b'},'roleRef':{'kind':'" kind "','name':'" role "'},'subjects':[" USER(user) "]}"

static void change(struct api_fixture *side, const char *resource, const char *name, const char *text)
{
    json_auto_t *body = jq("%s", text);
    mem_auto char *json = json_dumps(body, 0);
    side->extra.content_type = "application/merge-patch+json";
    api_do(side, 200, API_PATCH, resource, "default", name, json);
}

static void assert_intern_gets(const char *resource, bool allowed)
{
    const struct api_user before = s.winner.user;
    s.winner.user = (struct api_user){.name = "intern", .uid = ""};
    api_do(&s.winner, allowed ? 404 : 403, API_GET, resource, "default", "none", NULL);
    s.winner.user = before;
}

static void make_wide_role(struct api_fixture *side)
{
    create(side, "roles", ROLE("secrets"));
    make(side, "clusterrolebindings", "", BINDING("ClusterRole", "cluster-admin", "bob"));
}

static void test_both_sides_create_the_role(void **state)
{
    (void)state;
    cut(NULL);
    create(&s.winner, "roles", ROLE("secrets"));
    create(&s.loser, "roles", ROLE("pods"));
    create(&s.loser, "rolebindings", BINDING("Role", "r", "intern"));
    heal();
    assert_intern_gets("secrets", false);
    assert_conflicts(2);
    end();
}

static void test_both_sides_create_the_same_role(void **state)
{
    (void)state;
    cut(NULL);
    create(&s.winner, "roles", ROLE("pods"));
    create(&s.loser, "roles", ROLE("pods"));
    create(&s.loser, "rolebindings", BINDING("Role", "r", "intern"));
    heal();
    assert_intern_gets("pods", true);
    assert_conflicts(0);
    end();
}

static void narrow_and_grant(const char *narrower)
{
    const struct api_user admin = s.loser.user;
    if (narrower)
        act_as(narrower);
    change(&s.loser, "roles", "r", "{" RULES("pods") "}");
    s.loser.user = admin;
    create(&s.loser, "rolebindings", BINDING("Role", "r", "intern"));
    heal();
    assert_intern_gets("secrets", false);
}

static void test_a_narrowing_is_kept(void **state)
{
    (void)state;
    cut(make_wide_role);
    create(&s.winner, "configmaps", "{'metadata':{'name':'other'}}");
    narrow_and_grant(NULL);
    assert_intern_gets("pods", true);
    end();
}

static void test_a_narrowing_loses_a_conflict(void **state)
{
    (void)state;
    cut(make_wide_role);
    change(&s.winner, "roles", "r", "{" RULES("*") "}");
    narrow_and_grant(NULL);
    assert_conflicts(2);
    end();
}

static void test_a_narrowing_is_forbidden(void **state)
{
    (void)state;
    cut(make_wide_role);
    api_do(&s.winner, 200, API_DELETE, "clusterrolebindings", "", "b", NULL);
    narrow_and_grant("bob");
    assert_conflicts(2);
    end();
}

static void test_both_sides_create_the_binding(void **state)
{
    (void)state;
    cut(NULL);
    create(&s.winner, "rolebindings", BINDING("ClusterRole", "cluster-admin", "boss"));
    create(&s.loser, "rolebindings", BINDING("ClusterRole", "view", "boss"));
    change(&s.loser, "rolebindings", "b", "{'subjects':[" USER("boss") "," USER("intern") "]}");
    heal();
    assert_intern_gets("secrets", false);
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_both_sides_create_the_role), cmocka_unit_test(test_both_sides_create_the_same_role),
    cmocka_unit_test(test_a_narrowing_is_kept),        cmocka_unit_test(test_a_narrowing_loses_a_conflict),
    cmocka_unit_test(test_a_narrowing_is_forbidden),   cmocka_unit_test(test_both_sides_create_the_binding),
};

UNIT_MAIN(tests)
