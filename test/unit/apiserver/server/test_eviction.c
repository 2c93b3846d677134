/* Evictions and the disruption budgets that allow them. */
#include "api_fixture.h"
#include "json_text.h"

#define REFUSED "Cannot evict pod as it would violate the pod's disruption budget."

static const char eviction[] = "{}";

static void make_pod(struct api_fixture *f, const char *name, const char *phase, const char *ready)
{
    json_auto_t *pod =
        jq("{'metadata':{'name':'%s','labels':{'app':'web'}},'spec':{'nodeName':'n','containers':"
           "[{'name':'c','image':'i'}]}}",
           name);
    json_auto_t *status =
        jq("{'status':{'phase':'%s','conditions':[{'type':'Ready','status':'%s'}]}}", phase, ready);
    mem_auto char *body = json_dumps(pod, 0), *change = json_dumps(status, 0);
    api_do(f, 201, API_CREATE, "pods", "default", "", body);
    f->extra.content_type = "application/merge-patch+json";
    api_do(f, 200, API_PATCH, "pods/status", "default", name, change);
}

static void set_status(struct api_fixture *f, const char *name, int allowed, int healthy, int desired)
{
    json_auto_t *status = jq("{'status':{'observedGeneration':1,'disruptionsAllowed':%d,'currentHealthy':%d,"
                             "'desiredHealthy':%d,'expectedPods':%d}}",
                             allowed, healthy, desired, healthy);
    mem_auto char *change = json_dumps(status, 0);
    f->extra.content_type = "application/merge-patch+json";
    api_do(f, 200, API_PATCH, "poddisruptionbudgets/status", "default", name, change);
}

static void make_budget(struct api_fixture *f, const char *name, const char *spec)
{
    json_auto_t *budget = jq("{'metadata':{'name':'%s'},'spec':%s}", name, spec);
    mem_auto char *body = json_dumps(budget, 0);
    api_do(f, 201, API_CREATE, "poddisruptionbudgets", "default", "", body);
}

static void open_with_budget(struct api_fixture *f, const char *spec)
{
    api_fixture_open(f);
    make_budget(f, "b", spec);
}

static void evicts(struct api_fixture *f, const char *pod)
{
    api_do(f, 201, API_CREATE, "pods/eviction", "default", pod, eviction);
    json_auto_t *left = api_ok(f, 200, API_GET, "pods", "default", pod, NULL);
    assert_non_null(json_at(left, "metadata", "deletionTimestamp"));
}

static void refuses(struct api_fixture *f, const char *pod, const char *cause, int retry_after_s)
{
    json_auto_t *status = api_ok(f, 429, API_CREATE, "pods/eviction", "default", pod, eviction);
    assert_string_equal(json_str(status, "message"), REFUSED);
    assert_string_equal(json_str(status, "reason"), "TooManyRequests");
    assert_int_equal(json_int_or(0, status, "details", "retryAfterSeconds"), retry_after_s);
    const json_t *first = json_array_get(json_at(status, "details", "causes"), 0);
    assert_string_equal(json_str(first, "reason"), "DisruptionBudget");
    assert_string_equal(json_str(first, "message"), cause);
}

static void test_a_budget_is_used_up(void **state)
{
    (void)state;
    struct api_fixture f;
    open_with_budget(&f, "{'minAvailable':1,'selector':{'matchLabels':{'app':'web'}}}");
    make_pod(&f, "p", "Running", "True");
    make_pod(&f, "q", "Running", "True");
    refuses(&f, "p", "The disruption budget b is still being processed by the server.", 10);
    set_status(&f, "b", 1, 2, 1);
    evicts(&f, "p");
    json_auto_t *budget = api_ok(&f, 200, API_GET, "poddisruptionbudgets", "default", "b", NULL);
    assert_int_equal(json_int_or(-1, budget, "status", "disruptionsAllowed"), 0);
    assert_non_null(json_at(budget, "status", "disruptedPods", "p"));
    assert_string_equal(json_str(json_array_get(json_at(budget, "status", "conditions"), 0), "reason"),
                        "InsufficientPods");
    json_auto_t *pod = api_ok(&f, 200, API_GET, "pods", "default", "p", NULL);
    const json_t *target = json_array_get(json_at(pod, "status", "conditions"), 1);
    assert_string_equal(json_str(target, "type"), "DisruptionTarget");
    assert_string_equal(json_str(target, "reason"), "EvictionByEvictionAPI");

    set_status(&f, "b", 0, 1, 1);
    refuses(&f, "q", "The disruption budget b needs 1 healthy pods and has 1 currently", 0);
    evicts(&f, "p"); /* it goes already */
    api_do(&f, 201, API_CREATE, "pods/eviction", "default", "p",
           "{\"apiVersion\":\"policy/v1beta1\",\"kind\":\"Eviction\"}"); /* as kubectl 1.20 has it */
    api_fixture_close(&f);
}

static void test_what_costs_nothing(void **state)
{
    (void)state;
    struct api_fixture f;
    open_with_budget(&f, "{'maxUnavailable':0,'selector':{}}");
    make_pod(&f, "pending", "Pending", "False");
    make_pod(&f, "done", "Succeeded", "False");
    make_pod(&f, "failed", "Failed", "False");
    evicts(&f, "pending");
    api_do(&f, 201, API_CREATE, "pods/eviction", "default", "done", eviction);
    api_do(&f, 201, API_CREATE, "pods/eviction", "default", "failed", eviction);
    api_do(&f, 404, API_GET, "pods", "default", "done", NULL); /* nothing is left to end */
    make_pod(&f, "sick", "Running", "False");
    set_status(&f, "b", 0, 1, 2);
    refuses(&f, "sick", "The disruption budget b needs 2 healthy pods and has 1 currently", 0);
    set_status(&f, "b", 0, 2, 2);
    evicts(&f, "sick");
    api_fixture_close(&f);
}

static void test_unhealthy_pods_may_always_go(void **state)
{
    (void)state;
    struct api_fixture f;
    open_with_budget(&f, "{'minAvailable':2,'selector':{},'unhealthyPodEvictionPolicy':'AlwaysAllow'}");
    make_pod(&f, "sick", "Running", "False");
    make_pod(&f, "well", "Running", "True");
    set_status(&f, "b", 0, 1, 2);
    evicts(&f, "sick");
    refuses(&f, "well", "The disruption budget b needs 2 healthy pods and has 1 currently", 0);
    api_fixture_close(&f);
}

static void test_dry_runs_and_preconditions_take_nothing(void **state)
{
    (void)state;
    struct api_fixture f;
    open_with_budget(&f, "{'minAvailable':1,'selector':{}}");
    make_pod(&f, "p", "Running", "True");
    set_status(&f, "b", 1, 2, 1);
    api_do(&f, 201, API_CREATE, "pods/eviction", "default", "p",
           "{\"deleteOptions\":{\"dryRun\":[\"All\"]}}");
    api_do(&f, 409, API_CREATE, "pods/eviction", "default", "p",
           "{\"deleteOptions\":{\"preconditions\":{\"uid\":\"x\"}}}");
    api_fails(&f, 400, "name in URL does not match name in Eviction object", API_CREATE, "pods/eviction",
              "default", "p", "{\"metadata\":{\"name\":\"q\"}}");
    json_auto_t *budget = api_ok(&f, 200, API_GET, "poddisruptionbudgets", "default", "b", NULL);
    assert_int_equal(json_int_or(-1, budget, "status", "disruptionsAllowed"), 1);
    set_status(&f, "b", 0, 1, 1);
    api_do(&f, 429, API_CREATE, "pods/eviction", "default", "p",
           "{\"deleteOptions\":{\"dryRun\":[\"All\"]}}");
    json_auto_t *pod = api_ok(&f, 200, API_GET, "pods", "default", "p", NULL);
    assert_null(json_at(pod, "metadata", "deletionTimestamp"));
    api_fixture_close(&f);
}

static void test_which_budgets_count(void **state)
{
    (void)state;
    struct api_fixture f;
    open_with_budget(&f, "{'maxUnavailable':0}"); /* without a selector it is for none */
    make_budget(&f, "other", "{'maxUnavailable':0,'selector':{'matchLabels':{'app':'db'}}}");
    make_pod(&f, "p", "Running", "True");
    make_pod(&f, "q", "Running", "True");
    evicts(&f, "p");
    make_budget(&f, "c", "{'maxUnavailable':1,'selector':{}}");
    make_budget(&f, "d",
                "{'maxUnavailable':1,'selector':{'matchExpressions':[{'key':'app','operator':'Exists'}]}}");
    api_fails(
        &f, 500,
        "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.",
        API_CREATE, "pods/eviction", "default", "q", eviction);
    api_fixture_close(&f);
}

struct attempt {
    struct api_fixture *f;
    const char *pod;
    int status;
};

static void *evict_one(void *arg)
{
    struct attempt *a = arg;
    struct api_request request = {.user = a->f->user,
                                  .verb = API_CREATE,
                                  .kind = api_kind("pods"),
                                  .subresource = "eviction",
                                  .namespace = "default",
                                  .name = a->pod,
                                  .body = eviction,
                                  .body_len = strlen(eviction),
                                  .grace_period_s = -1,
                                  .user_agent = "unit/1.0"};
    struct api_response *response = api_run(a->f->server, &request);
    a->status = response->status;
    api_response_free(response);
    return NULL;
}

/* However the requests meet, one of them gets the last disruption. */
static void test_the_last_disruption_goes_once(void **state)
{
    (void)state;
    enum { PODS = 8 };
    struct api_fixture f;
    open_with_budget(&f, "{'minAvailable':1,'selector':{}}");
    char names[PODS][8];
    struct attempt attempts[PODS];
    pthread_t threads[PODS];
    for (int i = 0; i < PODS; i++) {
        snprintf(names[i], sizeof(names[i]), "p%d", i);
        make_pod(&f, names[i], "Running", "True");
        attempts[i] = (struct attempt){&f, names[i], 0};
    }
    set_status(&f, "b", 3, PODS, PODS - 3);
    for (int i = 0; i < PODS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, evict_one, &attempts[i]), 0);
    int evicted = 0;
    for (int i = 0; i < PODS; i++) {
        pthread_join(threads[i], NULL);
        assert_true(attempts[i].status == 201 || attempts[i].status == 429);
        evicted += attempts[i].status == 201;
    }
    assert_int_equal(evicted, 3);
    api_fixture_close(&f);
}

static void merge(struct api_fixture *f, const char *resource, const char *namespace, const char *name,
                  json_t *patch)
{
    mem_auto char *text = json_dumps(patch, 0);
    json_decref(patch);
    f->extra.content_type = "application/merge-patch+json";
    api_do(f, 200, API_PATCH, resource, namespace, name, text);
}

static void create(struct api_fixture *f, const char *resource, const char *namespace, json_t *object)
{
    mem_auto char *text = json_dumps(object, 0);
    json_decref(object);
    api_do(f, 201, API_CREATE, resource, namespace, "", text);
}

static void assert_eviction(struct api_fixture *f, bool cordoned, const char *reason, int status)
{
    merge(f, "nodes", "", "n", jq("{'spec':{'unschedulable':%s}}", cordoned ? "true" : "false"));
    merge(f, "persistentvolumeclaims/status", "default", "data",
          jq("{'status':{'conditions':[{'type':'Mirrored','status':'True','reason':'%s'}]}}", reason));
    api_do(f, status, API_CREATE, "pods/eviction", "default", "db",
           "{\"deleteOptions\":{\"dryRun\":[\"All\"]}}");
}

static void test_a_drain_waits_until_a_mirrored_volume_can_move(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    create(&f, "nodes", "", jq("{'metadata':{'name':'n'}}"));
    create(&f, "persistentvolumeclaims", "default",
           jq("{'metadata':{'name':'data'},'spec':{'accessModes':['ReadWriteOnce'],"
              "'resources':{'requests':{'storage':'1Gi'}}}}"));
    create(&f, "pods", "default",
           jq("{'metadata':{'name':'db'},'spec':{'nodeName':'n','containers':[{'name':'c','image':'i'}],"
              "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'data'}}]}}"));
    assert_eviction(&f, true, "Verifying", 201);
    merge(&f, "pods/status", "default", "db", jq("{'status':{'phase':'Running'}}"));
    assert_eviction(&f, true, "Verifying", 429);
    assert_eviction(&f, true, "Resyncing", 429);
    assert_eviction(&f, false, "Verifying", 201);
    assert_eviction(&f, true, "NoReplica", 201);
    assert_eviction(&f, true, "InSync", 201);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_drain_waits_until_a_mirrored_volume_can_move),
    cmocka_unit_test(test_a_budget_is_used_up),
    cmocka_unit_test(test_what_costs_nothing),
    cmocka_unit_test(test_unhealthy_pods_may_always_go),
    cmocka_unit_test(test_dry_runs_and_preconditions_take_nothing),
    cmocka_unit_test(test_which_budgets_count),
    cmocka_unit_test(test_the_last_disruption_goes_once),
};
UNIT_MAIN(tests)
