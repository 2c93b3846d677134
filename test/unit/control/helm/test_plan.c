/* What Helm is told. What it makes of that, e2e/tests/controllers/helmchart.sh sees. */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helm/plan.h"

static int get_secret(void *secret, const struct client_resource *resource, const char *name, json_t **out,
                      struct err *err)
{
    *out = json_incref(secret);
    return secret ? 0 : err_set(err, ERR_NOT_FOUND, "%s %s not found", resource->resource, name);
}

/* The arguments behind those that are always there, or the error. */
static void assert_told(const char *spec, json_t *secret, const char *wanted)
{
    json_auto_t *chart = jq("{'metadata':{'name':'r'},'spec':{%s}}", spec);
    const struct helm_input in = {.chart = chart, .data_dir = "/data", .get = get_secret, .arg = secret};
    buf_auto struct buf text = BUF_INIT;
    struct helm_plan plan;
    struct err err;
    int rc = helm_plan_make(&plan, &in, &err);
    for (size_t i = 4; i < json_array_size(plan.arguments); i++)
        buf_printf(&text, "%s%s", text.len ? " " : "", json_or_empty_(json_array_get(plan.arguments, i)));
    helm_plan_free(&plan);
    assert_string_equal(rc ? err.message : buf_str(&text), wanted);
}

static void test_arguments(void **state)
{
    json_auto_t *login = jq("{'metadata':{'name':'s'},'data':{'username':'YQ==','password':'Yg=='}}");
    (void)state;
    assert_told(
        "'chart':'oci://a','set':{'a':1,'b':'1','c':'true','d':'x,y\\\\,z','e':'{x,y}'}", NULL,
        "--set=a=1 --set-string=b=1 --set=c=true --set-string=d=x\\,y\\,z --set-string=e={x,y} -- r oci://a");
    assert_told("'chart':'stable/a','repo':'https://b','version':'1','repoCA':'c','authSecret':{'name':'s'}",
                login, "--version=1 --ca-file=ca.crt -- r repo/a");
    assert_told("'chart':'https://%{KUBERNETES_API}%/static/charts/a.tgz'", NULL,
                "-- r /data/static/charts/a.tgz");
    assert_told("'chart':'https://%{KUBERNETES_API}%/static/a-1%2Bb.tgz?x'", NULL,
                "-- r /data/static/a-1+b.tgz");
    assert_told("'chart':'https://%{KUBERNETES_API}%/static/%2e%2e/a'", NULL,
                "chart does not refer to a file in the directory static");
    assert_told("'chartContent':'?'", NULL, "chartContent is not base64");
    assert_told("'valuesSecrets':[{'name':'s','keys':['k']}]", NULL, "secrets s not found");
    assert_told("'valuesSecrets':[{'name':'s','keys':['k']}]", login, "Secret s has no key k");
    assert_told("'chart':'oci://a','valuesSecrets':[{'name':'s','keys':['k'],'ignoreUpdates':true}]", NULL,
                "-- r oci://a");
}

/* Whether a revision in this state, made from the color red in version 1 of a Secret, is that of this chart.
 */
static bool is_deployed(const char *status, const char *spec, const char *color, int version)
{
    static const char chart[] =
        "{'metadata':{'name':'r'},'spec':{%s,'valuesSecrets':[{'name':'s','keys':['k']}]}}",
                      secret[] = "{'metadata':{'resourceVersion':'%d'},'data':{'k':'%s'}}";
    json_auto_t *first = jq(chart, "'chart':'oci://a'"), *first_secret = jq(secret, 1, "cmVk");
    json_auto_t *second = jq(chart, spec), *second_secret = jq(secret, version, color);
    struct helm_plan before, now;
    struct err err;
    assert_int_equal(
        helm_plan_make(&before, &(struct helm_input){.chart = first, .get = get_secret, .arg = first_secret},
                       &err),
        0);
    assert_int_equal(
        helm_plan_make(&now, &(struct helm_input){.chart = second, .get = get_secret, .arg = second_secret},
                       &err),
        0);
    json_auto_t *plain = jq("[{'revision':1,'status':'%s','description':'%s'}]", status, before.description);
    json_auto_t *rolled_back =
        jq("[{'revision':1,'description':'%s'},{'revision':2,'description':'Rollback to 1'},"
           "{'revision':3,'description':'Upgrade complete'},"
           "{'revision':4,'status':'%s','description':'Rollback to 2'}]",
           before.description, status);
    json_auto_t *retried = jq("[{'revision':1,'status':'superseded','description':'%s'},"
                              "{'revision':2,'status':'failed','description':'Rollback r failed: refused'},"
                              "{'revision':3,'status':'pending-rollback','description':'Rollback to 1'}]",
                              before.description);
    bool deployed = helm_matching_revision(&now, plain) == 1;
    assert_int_equal(helm_matching_revision(&now, rolled_back), deployed ? 4 : 0);
    assert_int_equal(helm_matching_revision(&before, retried), 1);
    json_set_str(json_array_get(retried, 1), "description", "Upgrade r failed: refused");
    assert_int_equal(helm_matching_revision(&before, retried), 0);
    json_set_str(json_array_get(rolled_back, 3), "description", "Rollback to 3");
    assert_int_equal(helm_matching_revision(&now, rolled_back), 0);
    assert_int_equal(helm_matching_revision(&now, NULL), 0);
    helm_plan_free(&before);
    helm_plan_free(&now);
    return deployed;
}

static void test_a_release_with_the_same_specs_and_values_is_not_upgraded(void **state)
{
    (void)state;
    assert_true(is_deployed("deployed", "'chart':'oci://a'", "cmVk", 2));
    assert_false(is_deployed("uninstalled", "'chart':'oci://a'", "cmVk", 1));
    assert_false(is_deployed("deployed", "'chart':'oci://b'", "cmVk", 1));
    assert_false(is_deployed("deployed", "'chart':'oci://a'", "Ymx1ZQ==", 2));
}

static enum helm_repair repair(const char *policy, const char *reason, const char *release)
{
    json_auto_t *chart = jq("{'spec':{'failurePolicy':'%s'}}", policy);
    json_object_set_new(chart, "status", helm_status(chart, "node", reason, "", NULL, 0));
    return helm_repair(&(struct helm_input){.chart = chart}, release);
}

static void test_a_release_is_uninstalled_only_where_that_is_asked_for(void **state)
{
    (void)state;
    assert_int_equal(repair("", "InstallFailed", "failed"), HELM_GO_ON);
    assert_int_equal(repair("abort", "InstallFailed", "failed"), HELM_LEAVE);
    assert_int_equal(repair("reinstall", "InstallFailed", "failed"), HELM_UNINSTALL);
    assert_int_equal(repair("reinstall", "InstallFailed", "deployed"), HELM_GO_ON);
    assert_int_equal(repair("reinstall", HELM_AT_WORK, "failed"), HELM_GO_ON);
    assert_int_equal(repair("reinstall", HELM_AT_WORK, "pending-upgrade"), HELM_ROLL_BACK);
    assert_int_equal(repair("", HELM_AT_WORK, "pending-install"), HELM_UNINSTALL);
    json_auto_t *adopting = jq("{'spec':{'takeOwnership':true}}");
    assert_int_equal(helm_repair(&(struct helm_input){.chart = adopting}, "pending-install"), HELM_GO_ON);
}

static void test_any_stored_timeout_gives_a_usable_one(void **state)
{
    static const struct {
        const char *text;
        int64_t seconds;
    } cases[] = {{"1.5h", 5400}, {"90s", 90},  {"300", 300},
                 {"soon", 300},  {"-1s", 300}, {"2000000h", 604800}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *chart = jq("{'spec':{'timeout':'%s'}}", cases[i].text);
        assert_int_equal(helm_step_us(chart), cases[i].seconds * 1000000);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_any_stored_timeout_gives_a_usable_one),
    cmocka_unit_test(test_arguments),
    cmocka_unit_test(test_a_release_with_the_same_specs_and_values_is_not_upgraded),
    cmocka_unit_test(test_a_release_is_uninstalled_only_where_that_is_asked_for),
};
UNIT_MAIN(tests)
