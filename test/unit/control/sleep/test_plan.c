/* When a workload falls asleep and wakes. */
#include "json_text.h"

#include "codec/json.h"
#include "sleep/sleep_plan.h"

#define MINUTE (60 * SLEEP_SECOND)

static json_t *workload(const char *reason)
{
    return jq("{'metadata':{'namespace':'t','generation':3,'annotations':{'katena.io/idle-after':'10m'}},"
              "'spec':{'replicas':2,'template':{'metadata':{'labels':{'app':'web'}}}},"
              "'status':{'observedGeneration':3,'replicas':2,'updatedReplicas':2,'availableReplicas':2,"
              "'conditions':[{'type':'Asleep','reason':'%s'}]}}",
              reason);
}

static void assert_bound(const char *spec, const char *backend, const char *refusal)
{
    json_auto_t *w = workload("Active"),
                *services = jq("{'a':{'metadata':{'name':'a'},'spec':{'selector':{'app':'web'},%s}},"
                               "'b':{'spec':{'selector':{'app':'db'}}},'c':{'spec':{}}}",
                               spec);
    json_auto_t *ingresses = jq("{'i':{'spec':{'defaultBackend':{'service':{'name':'%s'}}}}}", backend);
    json_auto_t *bound = sleep_plan_bind(w, services, ingresses);
    assert_int_equal(json_array_size(json_at(bound, "services")), !refusal);
    assert_non_null(strstr(json_str(bound, "refusal") ?: "-", refusal ?: "-"));
}

static void test_services_that_can_wake_it(void **state)
{
    (void)state;
    assert_bound("'clusterIP':'10.43.0.9'", "a", NULL);
    assert_bound("'clusterIP':'None'", "b", "No Service");
    assert_bound("'clusterIP':'None'", "a", "backend of an Ingress");
    assert_bound("'type':'ExternalName'", "b", "No Service");
    assert_bound("'externalTrafficPolicy':'Local'", "b", "spec.externalTrafficPolicy");
    assert_bound("'internalTrafficPolicy':'Local'", "b", "spec.internalTrafficPolicy");
    assert_bound("'publishNotReadyAddresses':true", "b", "spec.publishNotReadyAddresses");
}

static bool is_refused_as_sticky(int replicas, const char *of_service, const char *of_ingress)
{
    json_auto_t
        *w = workload("Active"),
        *services = jq("{'a':{'metadata':{'name':'a','annotations':{%s}},'spec':{'selector':{'app':'web'}}}}",
                       of_service),
        *ingresses =
            jq("{'i':{'metadata':{'annotations':{%s}},'spec':{'defaultBackend':{'service':{'name':'a'}}}}}",
               of_ingress);
    json_set_int(json_at(w, "spec"), "replicas", replicas);
    json_auto_t *bound = sleep_plan_bind(w, services, ingresses);
    const bool refused = strstr(json_str_or_empty(bound, "refusal"), "sticky sessions");
    assert_int_equal(json_array_size(json_at(bound, "services")), !refused);
    return refused;
}

static void test_sticky_sessions_keep_several_replicas_awake(void **state)
{
    static const char affinity[] = "'nginx.ingress.kubernetes.io/affinity':'cookie'";
    (void)state;
    assert_true(is_refused_as_sticky(2, "", affinity));
    assert_true(is_refused_as_sticky(2, "'traefik.ingress.kubernetes.io/service.sticky.cookie':'true'", ""));
    assert_false(is_refused_as_sticky(1, "", affinity));
    assert_false(is_refused_as_sticky(2, "", ""));
}

static void test_a_refused_workload_keeps_its_other_services(void **state)
{
    json_auto_t *w = workload("Idle");
    json_auto_t *services = jq("{'a':{'spec':{'selector':{'app':'web'},'publishNotReadyAddresses':true}},"
                               "'b':{'spec':{'selector':{'app':'web'}}}}");
    json_auto_t *bound = sleep_plan_bind(w, services, NULL), *expected = jq("['t/b']");
    (void)state;
    assert_non_null(json_str(bound, "refusal"));
    assert_true(json_equal(json_at(bound, "services"), expected));
}

static void test_a_service_for_labels_outside_the_template(void **state)
{
    json_auto_t *w = workload("Active"), *pods = jq("[{'metadata':{'labels':{'app':'web','role':'a'}}}]");
    json_auto_t *services = jq("[{'spec':{'selector':{'app':'web'}}},{'spec':{'selector':{'role':'b'}}},"
                               "{'spec':{'selector':{'role':'a'},'clusterIP':'None'}}]");
    (void)state;
    assert_null(sleep_plan_untracked(w, services, pods));
    json_array_append_new(services, jq("{'metadata':{'name':'primary'},'spec':{'selector':{'role':'a'}}}"));
    assert_string_equal(sleep_plan_untracked(w, services, pods), "primary");
}

static bool sleeps_under(const char *version, const char *kind)
{
    json_auto_t *pod = jq("{'metadata':{'annotations':{'katena.io/asleep':'Memory'},"
                          "'ownerReferences':[{'apiVersion':'%s','kind':'%s','controller':true}]}}",
                          version, kind);
    return sleep_pod_is_asleep(pod);
}

static void test_only_pods_of_workloads_sleep(void **state)
{
    (void)state;
    assert_true(sleeps_under("apps/v1", "StatefulSet"));
    assert_false(sleeps_under("apps/v1", "DaemonSet"));
    assert_false(sleeps_under("example.com/v1", "StatefulSet"));
}

static void test_it_falls_asleep_in_two_steps(void **state)
{
    json_auto_t *active = workload("Active"), *draining = workload("FallingAsleep");
    struct sleep_facts facts = {active, .unchanged_us = 4 * MINUTE, .idle_us = 7 * MINUTE};
    (void)state;
    assert_int_equal(sleep_plan_idle(&facts).again_us, 6 * MINUTE);
    facts.unchanged_us = 10 * MINUTE;
    assert_int_equal(sleep_plan_idle(&facts).again_us, 3 * MINUTE);
    facts.idle_us = INT64_MAX;
    assert_true(sleep_plan_idle(&facts).ask);
    assert_int_equal(sleep_plan_answered(active, MINUTE).again_us, 9 * MINUTE);
    assert_string_equal(sleep_plan_answered(active, 10 * MINUTE).reason, "FallingAsleep");
    assert_true(sleep_plan_idle(&(struct sleep_facts){.workload = draining}).ask);
    assert_string_equal(sleep_plan_answered(draining, 0).reason, "Active");
    assert_string_equal(sleep_plan_answered(draining, 10 * MINUTE).reason, "Idle");
    json_set_int(json_at(active, "status"), "availableReplicas", 1);
    assert_false(sleep_plan_idle(&facts).ask);
}

static void test_what_wakes_it(void **state)
{
    json_auto_t *asleep = workload("Idle"), *draining = workload("FallingAsleep");
    struct sleep_facts facts = {asleep, .idle_us = 10 * MINUTE, .has_endpoints = true};
    (void)state;
    assert_int_equal(sleep_plan_wake(&facts), SLEEP_NEVER);
    facts.idle_us = MINUTE; /* after a merge */
    assert_int_equal(sleep_plan_wake(&facts), 0);
    facts.holds = true;
    assert_int_equal(sleep_plan_wake(&facts), SLEEP_STOPPING_US);
    facts.workload = draining;
    assert_int_equal(sleep_plan_wake(&facts), 0);
    facts = (struct sleep_facts){asleep, .holds = true, .refusal = "no Service"};
    assert_int_equal(sleep_plan_wake(&facts), 0);
    assert_string_equal(sleep_plan_idle(&facts).reason, "Refused");

    assert_false(sleep_condition_is_stale(asleep));
    json_set_int(json_at(asleep, "metadata"), "generation", 4);
    assert_true(sleep_condition_is_stale(asleep));
    assert_false(sleep_plan_gates(asleep));
}

static void test_an_unreachable_node_does_not_restart_the_timer(void **state)
{
    json_auto_t *active = workload("Active"), *waiting = workload("NodeUnreachable"),
                *asleep = workload("Idle");
    (void)state;
    assert_false(sleep_plan_restarts_timer(active, waiting));
    assert_true(sleep_plan_restarts_timer(asleep, active));
}

static void test_a_service_names_the_images_of_its_workloads(void **state)
{
    json_auto_t *workloads = jq(
        "{'1':{'services':['a/web','a/"
        "both'],'object':{'spec':{'template':{'spec':{'containers':[{'image':'web'}],"
        "'initContainers':[{'image':'init'}],'volumes':[{'emptyDir':{}},{'image':{'reference':'data'}}]}}}}},"
        "'2':{'services':['a/both'],'object':{'spec':{'template':{'spec':{'containers':[{'image':'cache'},"
        "{'image':'web'}]}}}}}}");
    json_auto_t *services = sleep_plan_services(workloads);
    (void)state;
    assert_int_equal(json_object_size(services), 2);
    assert_string_equal(json_str_or_empty(services, "a/web"), "data init web");
    assert_string_equal(json_str_or_empty(services, "a/both"), "cache data init web");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_service_names_the_images_of_its_workloads),
    cmocka_unit_test(test_services_that_can_wake_it),
    cmocka_unit_test(test_sticky_sessions_keep_several_replicas_awake),
    cmocka_unit_test(test_a_refused_workload_keeps_its_other_services),
    cmocka_unit_test(test_a_service_for_labels_outside_the_template),
    cmocka_unit_test(test_only_pods_of_workloads_sleep),
    cmocka_unit_test(test_it_falls_asleep_in_two_steps),
    cmocka_unit_test(test_what_wakes_it),
    cmocka_unit_test(test_an_unreachable_node_does_not_restart_the_timer),
};
UNIT_MAIN(tests)
