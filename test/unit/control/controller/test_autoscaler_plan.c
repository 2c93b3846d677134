/* What autoscalers decide. Each pod requests one processor. */
#include "json_text.h"

#include "client/kube.h"
#include "codec/json.h"
#include "controller/autoscaling/autoscaler_plan.h"

#define CPU "{'type':'Resource','resource':{'name':'cpu','target':{'averageUtilization':50}}}"
#define QUEUE(target) "{'type':'External','external':{'metric':{'name':'q'},'target':{" target "}}}"
#define AT_ONCE "'stabilizationWindowSeconds':0,'policies':[{'type':'Pods','value':99,'periodSeconds':1}]"
#define FREE "{'scaleUp':{" AT_ONCE "},'scaleDown':{" AT_ONCE "}}"

static struct {
    json_t *autoscaler, *history;
    const char *queue; /* the external metric; NULL: it fails */
    int64_t at_s;
    bool news;
} t;

static int end(void **state)
{
    (void)state;
    json_decref(t.autoscaler);
    json_decref(t.history);
    memset(&t, 0, sizeof(t));
    return 0;
}

static void begin(const char *metrics, const char *behavior)
{
    end(NULL);
    t.history = json_object();
    t.autoscaler = jq("{'metadata':{'namespace':'n'},'spec':{'maxReplicas':10,'metrics':[%s]}}", metrics);
    if (behavior)
        json_object_set_new(json_at(t.autoscaler, "spec"), "behavior", jq("%s", behavior));
}

/* A digit: uses so many tenths. ?: has no figure. s: starts, and uses much. */
static void add_pod(json_t *pods, json_t *usage, char what)
{
    size_t n = json_array_size(pods);
    json_array_append_new(
        pods, jq("{'metadata':{'name':'p%zu'},'spec':{'containers':[{'resources':{'requests':{'cpu':'1'}}}]},"
                 "'status':{'phase':'Running','startTime':'2026-01-01T00:00:00Z','conditions':[{'type':'"
                 "Ready','status':'%s'}]}}",
                 n, what == 's' ? "False" : "True"));
    if (what != '?')
        json_array_append_new(
            json_array_ensure(usage, "items"),
            jq("{'metadata':{'name':'p%zu','namespace':'n'},'containers':[{'usage':{'cpu':'%c00m'}}]}", n,
               what == 's' ? '9' : what));
}

/* The replicas after a look at these pods, 15 seconds later. */
static int64_t look(const char *uses)
{
    json_auto_t *pods = json_array(), *usage = json_object();
    json_auto_t *scale =
        jq("{'spec':{'replicas':%zu},'status':{'replicas':%zu}}", strlen(uses), strlen(uses));
    for (const char *p = uses; *p; p++)
        add_pod(pods, usage, *p);
    json_auto_t *answers =
        json_pack("[Oo]", usage, t.queue ? jq("{'items':[{'value':'%s'}]}", t.queue) : json_string("gone"));
    t.at_s += 15;
    struct autoscaler_view view = {
        t.autoscaler, scale, pods, answers, t.history, kube_time("2026-01-01T00:01:00Z"), t.at_s * 1000000};
    struct autoscaler_plan plan;
    autoscaler_plan_init(&plan, &view);
    if (!autoscaler_plan_bounds(&plan, &view))
        autoscaler_plan_metrics(&plan, &view);
    if (plan.rescale)
        autoscaler_plan_done(&plan, &view);
    int64_t replicas = plan.rescale ? plan.replicas : (int64_t)strlen(uses);
    t.news = autoscaler_status_is_news(t.autoscaler, plan.status);
    json_object_set(t.autoscaler, "status", plan.status);
    autoscaler_plan_free(&plan);
    return replicas;
}

#define assert_reason(type, reason) \
    assert_string_equal(json_str_or_empty(kube_condition(t.autoscaler, type), "reason"), reason)

static void test_follows_use_and_is_damped_by_unknown_pods(void **state)
{
    (void)state;
    static const struct {
        const char *uses;
        int replicas;
    } cases[] = {{"99", 4},   {"56", 2},       {"1111", 1},        {"111?", 3}, {"9??", 3},
                 {"999s", 6}, {"9ss", 3},      {"11s", 1},         {"ss", 2},   {"", 0},
                 {"00", 1},   {"9999999", 10}, {"55555555555", 10}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        begin(CPU, FREE);
        assert_int_equal(look(cases[i].uses), cases[i].replicas);
    }
    begin(CPU, "{'scaleUp':{'tolerance':'50m'," AT_ONCE "}}");
    assert_int_equal(look("56"), 3);
}

static void test_scales_to_zero_and_back(void **state)
{
    (void)state;
    begin(CPU "," QUEUE("'value':'10'"), FREE);
    json_set_int(json_at(t.autoscaler, "spec"), "minReplicas", 0);
    t.queue = "25";
    assert_int_equal(look(""), 0);
    assert_reason("ScalingActive", "ScalingDisabled");
    t.queue = "0";
    assert_int_equal(look("0"), 1);
    assert_reason("ScaledToZero", "ScaledToZero");
    assert_int_equal(look("0"), 0);
    assert_int_equal(look(""), 0);
    json_object_clear(t.history);
    t.queue = "25";
    assert_int_equal(look(""), 3);
    t.queue = "10";
    assert_int_equal(look("555"), 3);
    assert_reason("ScaledToZero", "NotScaledToZero");
    assert_int_equal(look(""), 0); /* paused by a user */
}

static void test_goes_down_after_five_minutes(void **state)
{
    (void)state;
    begin(CPU, NULL);
    while (t.at_s < 300)
        assert_int_equal(look("111"), 3);
    assert_reason("AbleToScale", "ScaleDownStabilized");
    assert_int_equal(look("111"), 1);
}

static void test_policies_bound_a_period(void **state)
{
    (void)state;
    begin(CPU,
          "{'scaleDown':{'selectPolicy':'Disabled'," AT_ONCE "},'scaleUp':{'selectPolicy':'Min','policies':["
          "{'type':'Pods','value':4,'periodSeconds':15},{'type':'Percent','value':50,'periodSeconds':30}]}}");
    assert_int_equal(look("99"), 3);
    assert_int_equal(look("999"), 3);
    assert_reason("ScalingLimited", "ScaleUpLimit");
    assert_int_equal(look("999"), 5);
    assert_int_equal(look("00000"), 5);
    assert_reason("ScalingLimited", "ScaleDownLimit");
}

static void test_the_highest_metric_decides_and_an_unknown_one_holds(void **state)
{
    (void)state;
    begin(CPU "," QUEUE("'averageValue':'10'"), FREE);
    assert_int_equal(look("99"), 4);
    assert_int_equal(look("111"), 3);
    assert_reason("ScalingActive", "FailedGetExternalMetric");
    t.queue = "61";
    assert_int_equal(look("111"), 7);
    begin(CPU "," QUEUE("'value':'1m'"), NULL);
    t.queue = "9E";
    assert_int_equal(look("111"), 6);
}

static void test_a_little_change_is_no_news(void **state)
{
    (void)state;
    begin(CPU, NULL);
    look("55555");
    look("55556");
    assert_false(t.news);
    look("55554");
    assert_true(t.news);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_follows_use_and_is_damped_by_unknown_pods, end),
    cmocka_unit_test_teardown(test_scales_to_zero_and_back, end),
    cmocka_unit_test_teardown(test_goes_down_after_five_minutes, end),
    cmocka_unit_test_teardown(test_policies_bound_a_period, end),
    cmocka_unit_test_teardown(test_the_highest_metric_decides_and_an_unknown_one_holds, end),
    cmocka_unit_test_teardown(test_a_little_change_is_no_news, end),
};
UNIT_MAIN(tests)
