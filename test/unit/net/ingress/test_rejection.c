/*
 * The search for the objects that haproxy rejects. The planner lets none through that is known, so the check
 * here rejects a word. e2e/tests/ingress/ingress-isolation.sh has the real haproxy do that.
 */
#include "world.h"

#include "ingress/rejection.h"

#define WORD "poison"

static struct ingress_rejections rejections;
static int checks, outcome; /* outcome: of all checks, unless it is 0 */

static int check(void *arg, const struct haproxy_setup *setup, struct err *err)
{
    json_auto_t *files = haproxy_config_files(setup, "admin");
    (void)arg;
    checks++;
    if (outcome)
        return err_set(err, outcome, "it fails anyway");
    return strstr(json_str(files, HAPROXY_CONFIG), WORD) ? err_set(err, ERR_INVALID, "unknown keyword") : 0;
}

static int prepare(void **state)
{
    json_decref(rejections.objects);
    rejections = (struct ingress_rejections){.check = check};
    outcome = 0;
    return begin(state);
}

/* Returns the number of checks. */
static int replan(bool suspected)
{
    checks = 0;
    rejections.suspected = suspected;
    ingress_plan_free(&plan);
    ingress_plan_make_accepted(&plan, &world, &rejections);
    return checks;
}

static void put_redirect(const char *namespace, int number, const char *target)
{
    mem_auto char *name = mem_printf("%s%d", namespace, number),
                  *annotation = mem_printf(NGINX "permanent-redirect':'/%s'", target),
                  *spec = mem_printf(
                      "'rules':[{'host':'%s','http':{'paths':[{'path':'/','backend':" WEB "}]}}]", name);
    put_in(namespace, name, 2000 + number, annotation, spec);
}

static void test_only_the_rejected_objects_are_blocked(void **state)
{
    (void)state;
    for (int i = 0; i < 64; i++)
        put_redirect("n", i, i == 0 || i == 40 ? WORD : "fine");
    assert_int_equal(replan(false), 0);
    assert_in_range(replan(true), 1, 16);
    assert_int_equal(json_object_size(rejections.objects), 2);
    assert_string_equal(json_str(rejections.objects, "n/n40"),
                        "haproxy rejects its configuration: unknown keyword");
    assert_string_equal(backend_of("http:n0/"), INGRESS_UNAVAILABLE);
    assert_false(json_bool_at(plan.carried, "n/n40"));
    assert_true(json_bool_at(plan.carried, "n/n41"));

    assert_int_equal(replan(false), 0);
    assert_string_equal(backend_of("http:n40/"), INGRESS_UNAVAILABLE);
    put_redirect("n", 40, "fine");
    assert_in_range(replan(false), 1, 5);
    assert_true(json_bool_at(plan.carried, "n/n40"));
    assert_false(json_bool_at(plan.carried, "n/n0"));
}

static void test_a_rejected_route_is_not_accepted(void **state)
{
    (void)state;
    put(INGRESS_GATEWAY_CLASSES,
        jq("{'metadata':{'name':'c'},'spec':{'controllerName':'katena.io/gateway'}}"));
    put(INGRESS_GATEWAYS, jq("{'metadata':{'namespace':'n','name':'g'},'spec':{'gatewayClassName':'c','"
                             "listeners':[{'name':'a','port':80,'protocol':'HTTP'}]}}"));
    for (int i = 0; i < 2; i++)
        put(INGRESS_HTTP_ROUTES,
            jq("{'metadata':{'namespace':'n','name':'r%d'},'spec':{'parentRefs':[{'name':'g'}],'rules':[{'"
               "matches':[{'headers':[{'name':'%s','value':'a'}]}]}]}}",
               i, i ? "fine" : WORD));
    replan(true);
    assert_int_equal(json_object_size(rejections.objects), 1);
    for (int i = 0; i < 2; i++) {
        const json_t *parent = json_array_get(json_at(plan.gateway.parents[0], i ? "n/r1" : "n/r0"), 0);
        assert_string_equal(json_str(json_array_get(json_at(parent, "conditions"), 0), "status"),
                            i ? "True" : "False");
    }
}

static void test_one_namespace_cannot_prolong_the_search(void **state)
{
    (void)state;
    for (int i = 0; i < 100; i++)
        put_redirect("o", i, WORD);
    put_redirect("n", 50, "fine");
    assert_in_range(replan(true), 1, 40);
    assert_int_equal(json_object_size(rejections.objects), 100);
    assert_true(json_bool_at(plan.carried, "n/n50"));
}

static void test_no_object_is_blamed_for_a_broken_haproxy(void **state)
{
    (void)state;
    put_redirect("n", 0, "fine");
    outcome = ERR_TIMEOUT;
    replan(true);
    assert_true(json_bool_at(plan.carried, "n/n0"));
    outcome = ERR_INVALID;
    assert_int_equal(replan(true), 2);
    assert_true(json_bool_at(plan.carried, "n/n0"));
}

#undef CASE
#define CASE(test) cmocka_unit_test_setup_teardown(test, prepare, end)
static const struct CMUnitTest tests[] = {
    CASE(test_only_the_rejected_objects_are_blocked),
    CASE(test_a_rejected_route_is_not_accepted),
    CASE(test_one_namespace_cannot_prolong_the_search),
    CASE(test_no_object_is_blamed_for_a_broken_haproxy),
};
UNIT_MAIN(tests)
