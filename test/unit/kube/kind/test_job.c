/* Defaults of Jobs, what the server adds to a new one, and which updates it takes. */
#include "json_text.h"
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/kind.h"
#include "object/registry.h"

#include <string.h>

static const struct schema_kind *job_kind(void)
{
    return registry_by_kind("batch", "v1", "Job");
}

/* A Job as it is stored; takes spec over. */
static json_t *stored(json_t *spec)
{
    json_t *job =
        jq("{'metadata':{'name':'x','namespace':'default','uid':'u','resourceVersion':'1'},'spec':{"
           "'template':{'spec':{'restartPolicy':'Never','containers':[{'name':'c','image':'v1'}]}}},"
           "'status':{}}");
    json_object_update_new(json_object_get(job, "spec"), spec);
    defaults_apply(job_kind(), job);
    kind_rules(job_kind())->create(job, 0);
    return job;
}

static void expect_number(const json_t *job, const char *name, int64_t expected)
{
    assert_int_equal(json_int_or(-1, job, "spec", name), expected);
}

static void test_defaults_depend_on_each_other(void **state)
{
    (void)state;
    json_auto_t *plain = stored(jq("{}"));
    expect_number(plain, "parallelism", 1);
    expect_number(plain, "completions", 1);
    expect_number(plain, "backoffLimit", 6);
    assert_string_equal(json_str(plain, "spec", "podReplacementPolicy"), "TerminatingOrFailed");
    json_auto_t *parallel = stored(jq("{'parallelism':2}"));
    expect_number(parallel, "completions", -1);
    json_auto_t *policy = stored(jq("{'podFailurePolicy':{'rules':[]},'backoffLimitPerIndex':1}"));
    expect_number(policy, "backoffLimit", INT32_MAX);
    assert_string_equal(json_str(policy, "spec", "podReplacementPolicy"), "Failed");
}

static void test_a_selector_by_hand_stays(void **state)
{
    (void)state;
    json_auto_t *job = stored(jq("{'manualSelector':true,'selector':{'matchLabels':{'a':'b'}}}"));
    json_auto_t *expected = jq("{'matchLabels':{'a':'b'}}");
    assert_true(json_equal(json_at(job, "spec", "selector"), expected));
    assert_null(json_at(job, "spec", "template", "metadata", "labels"));
}

/* Updates a Job of this spec by further members, and compares the findings. */
static void update(const char *expected, json_t *spec, json_t *status, json_t *change)
{
    json_auto_t *old = stored(spec);
    json_object_set_new(old, "status", status);
    json_auto_t *now = json_deep_copy(old);
    json_object_update_recursive(json_object_get(now, "spec"), change);
    json_decref(change);
    struct field_errors errors = {0};
    validate_object(job_kind(), now, old, &errors);
    struct buf fields buf_auto = BUF_INIT;
    for (size_t i = 0; i < errors.count; i++)
        buf_printf(&fields, "%s%s", i ? " " : "", errors.items[i].field);
    field_errors_free(&errors);
    assert_string_equal(buf_str(&fields), expected);
}

static void test_what_an_update_may_change(void **state)
{
    (void)state;
    update("", jq("{}"), jq("{}"), jq("{'parallelism':3,'backoffLimit':1,'suspend':true}"));
    update("spec.completions", jq("{}"), jq("{}"), jq("{'completions':3}"));
    update("spec.template", jq("{}"), jq("{}"), jq("{'template':{'spec':{'nodeSelector':{'a':'b'}}}}"));
    update("", jq("{'suspend':true}"), jq("{}"), jq("{'template':{'spec':{'nodeSelector':{'a':'b'}}}}"));
    update("spec.template", jq("{'suspend':true}"), jq("{'startTime':'2026-01-01T00:00:00Z'}"),
           jq("{'template':{'spec':{'nodeSelector':{'a':'b'}}}}"));
    update("spec.template", jq("{'suspend':true}"),
           jq("{'active':1,'conditions':[{'type':'Suspended','status':'True'}]}"),
           jq("{'template':{'spec':{'nodeSelector':{'a':'b'}}}}"));
    update("spec.template", jq("{'suspend':true}"), jq("{}"), jq("{'template':{'spec':{'hostname':'a'}}}"));
    update("spec.managedBy", jq("{}"), jq("{}"), jq("{'managedBy':'acme.io/foo'}"));
}

static void test_indexed_jobs_grow_and_shrink(void **state)
{
    (void)state;
    static const char spec[] = "{'completionMode':'Indexed','completions':2,'parallelism':2}";
    update("", jq("%s", spec), jq("{}"), jq("{'completions':3,'parallelism':3}"));
    update("spec.completions", jq("%s", spec), jq("{}"), jq("{'completions':3}"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_defaults_depend_on_each_other),
    cmocka_unit_test(test_a_selector_by_hand_stays),
    cmocka_unit_test(test_what_an_update_may_change),
    cmocka_unit_test(test_indexed_jobs_grow_and_shrink),
};
UNIT_MAIN(tests)
