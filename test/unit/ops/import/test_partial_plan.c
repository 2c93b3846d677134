/* What a partial restore does with each object. */
#include "unit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "import/partial_plan.h"

/* An object of the namespace shop; members is JSON with single quotes. */
static json_t *object(const char *name, const char *members)
{
    mem_auto char *text = mem_printf("{'metadata': {'namespace': 'shop', 'name': '%s'}, %s}", name, members);
    for (char *quote; (quote = strchr(text, '\''));)
        *quote = '"';
    json_t *parsed = json_loads(text, 0, NULL);
    assert_non_null(parsed);
    return parsed;
}

static const struct partial_names same = {NULL, "", "shop"}, moved = {NULL, "", "copy"};

static void a_copy_takes_no_address_of_the_original(void **state)
{
    json_auto_t *service =
                    object("web", "'spec': {'clusterIP': '10.43.0.9', 'ports': [{'nodePort': 30080}]}"),
                *headless = object("db", "'spec': {'clusterIP': 'None'}"),
                *expected = json_pack("{s[{}]}", "ports");
    json_auto_t *back = partial_object("services", service, &same),
                *copy = partial_object("services", service, &moved),
                *headless_copy = partial_object("services", headless, &moved);
    (void)state;
    assert_true(json_equal(back, service));
    assert_true(json_equal(json_at(copy, "spec"), expected));
    assert_string_equal(json_str(headless_copy, "spec", "clusterIP"), "None");
}

static void a_copied_binding_names_the_copied_accounts(void **state)
{
    json_auto_t *binding = object("b", "'subjects': [{'namespace': 'shop'}, {'namespace': 'ci'}]"),
                *copy = partial_object("rolebindings.rbac.authorization.k8s.io", binding, &moved),
                *expected = json_pack("[{ss} {ss}]", "namespace", "copy", "namespace", "ci");
    (void)state;
    assert_true(json_equal(json_at(copy, "subjects"), expected));
}

static void claims_follow_a_renamed_stateful_set(void **state)
{
    json_auto_t *set = object("db", "'spec': {'volumeClaimTemplates': [{'metadata': {'name': 'data'}}]}"),
                *own = object("data-db-12", "'spec': {}"), *other = object("data-db-2-0", "'spec': {}");
    const struct partial_names names = {set, "old", "shop"};
    json_auto_t *renamed = partial_object("persistentvolumeclaims", own, &names),
                *unchanged = partial_object("persistentvolumeclaims", other, &names);
    (void)state;
    assert_string_equal(kube_name(renamed), "data-old-12");
    assert_string_equal(kube_name(unchanged), "data-db-2-0");
}

static void what_would_do_harm_is_skipped(void **state)
{
    json_auto_t *job = object("j", "'status': {'conditions': [{'type': 'Complete', 'status': 'True'}]}"),
                *release = object("r", "'type': 'helm.sh/release.v1'");
    (void)state;
    assert_non_null(strstr(partial_skips("jobs.batch", job, &same), "run again"));
    assert_non_null(partial_skips("secrets", release, &moved));
    assert_null(partial_skips("secrets", release, &same));
}

static void only_content_is_compared(void **state)
{
    json_auto_t *a = object("a", "'spec': {'replicas': 0}, 'status': {'ready': 1}"),
                *b = object("a", "'spec': {'replicas': 0}"), *c = object("a", "'spec': {}");
    (void)state;
    json_set_str(json_at(b, "metadata"), "uid", "new");
    assert_true(partial_same("teas.example.com", a, b));
    assert_false(partial_same("teas.example.com", a, c));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_copy_takes_no_address_of_the_original),
    cmocka_unit_test(a_copied_binding_names_the_copied_accounts),
    cmocka_unit_test(claims_follow_a_renamed_stateful_set),
    cmocka_unit_test(what_would_do_harm_is_skipped),
    cmocka_unit_test(only_content_is_compared),
};
UNIT_MAIN(tests)
