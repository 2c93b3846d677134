/* The history of a template. */
#include "json_text.h"
#include "unit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/apps/revision_plan.h"

static json_t *owner_of(const char *image)
{
    return jq("{'metadata':{'name':'d','namespace':'n','uid':'u1','annotations':{'kubernetes.io/"
              "change-cause':'why'}},"
              "'spec':{'revisionHistoryLimit':1,'template':{'spec':{'image':'%s','a':1},'metadata':"
              "{'labels':{'app':'d'}}}}}",
              image);
}

/* Plans, and keeps the current revision among revisions as if it were written. */
static json_t *advance(const char *image, json_t *revisions)
{
    json_auto_t *owner = owner_of(image);
    struct revision_plan plan;
    revision_plan(&plan, owner, REVISION_HASH_LABEL, revisions, json_object());
    json_t *current = json_incref(plan.current);
    json_array_clear(revisions);
    json_array_extend(revisions, plan.old);
    json_array_append(revisions, current);
    revision_plan_free(&plan);
    return current;
}

static void test_each_template_has_a_revision(void **state)
{
    (void)state;
    json_auto_t *revisions = json_array();
    json_auto_t *first = advance("v1", revisions), *second = advance("v2", revisions),
                *same = advance("v2", revisions);
    assert_int_equal(json_int_or(0, first, "revision"), 1);
    assert_int_equal(json_int_or(0, second, "revision"), 2);
    assert_true(json_equal(second, same));
    assert_string_not_equal(revision_hash(first), revision_hash(second));
    assert_string_equal(kube_annotation(first, "kubernetes.io/change-cause"), "why");
    assert_string_equal(kube_label(first, "app"), "d");
    mem_auto char *data = json_dumps(json_object_get(first, "data"), JSON_COMPACT);
    assert_string_equal(
        data, "{\"spec\":{\"template\":{\"$patch\":\"replace\",\"metadata\":{\"labels\":{\"app\":\"d\"}},"
              "\"spec\":{\"a\":1,\"image\":\"v1\"}}}}");
}

static void test_a_template_that_is_back_is_the_newest(void **state)
{
    (void)state;
    json_auto_t *revisions = json_array();
    json_auto_t *first = advance("v1", revisions), *second = advance("v2", revisions),
                *back = advance("v1", revisions);
    assert_string_equal(kube_name(back), kube_name(first));
    assert_int_equal(json_int_or(0, back, "revision"), 3);
    assert_int_equal(json_array_size(revisions), 2);
    assert_true(json_equal(json_array_get(revisions, 0), second));
}

static void test_a_name_that_is_taken(void **state)
{
    (void)state;
    json_auto_t *owner = owner_of("v1"), *none = json_array();
    struct revision_plan before, after;
    revision_plan(&before, owner, REVISION_HASH_LABEL, none, json_object());
    json_object_set_new(owner, "status", jq("{'collisionCount':1}"));
    revision_plan(&after, owner, REVISION_HASH_LABEL, none, json_object());
    assert_string_not_equal(kube_name(before.current), kube_name(after.current));
    revision_plan_free(&before);
    revision_plan_free(&after);
}

static void test_old_ones_go_unless_a_pod_is_of_them(void **state)
{
    (void)state;
    json_auto_t *revisions = json_array(), *pods = json_array(), *owner = owner_of("v4");
    json_auto_t *first = advance("v1", revisions);
    static const char *const later[] = {"v2", "v3", "v4"};
    for (size_t i = 0; i < 3; i++)
        json_decref(advance(later[i], revisions));
    struct revision_plan plan;
    revision_plan(&plan, owner, REVISION_HASH_LABEL, revisions, json_object());
    json_auto_t *surplus = revision_surplus(&plan, owner, pods);
    assert_int_equal(json_array_size(surplus), 2);
    assert_string_equal(kube_name(json_array_get(surplus, 0)), kube_name(first));
    json_array_append_new(
        pods, jq("{'metadata':{'labels':{'controller-revision-hash':'%s'}}}", revision_hash(first)));
    json_auto_t *rest = revision_surplus(&plan, owner, pods);
    assert_int_equal(json_array_size(rest), 2);
    assert_string_not_equal(kube_name(json_array_get(rest, 0)), kube_name(first));
    revision_plan_free(&plan);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_each_template_has_a_revision),
    cmocka_unit_test(test_a_template_that_is_back_is_the_newest),
    cmocka_unit_test(test_a_name_that_is_taken),
    cmocka_unit_test(test_old_ones_go_unless_a_pod_is_of_them),
};
UNIT_MAIN(tests)
