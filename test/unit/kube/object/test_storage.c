/* Which volume a claim gets, and which class. */
#include "json_text.h"

#include "codec/json.h"
#include "object/storage.h"
#include "base/mem.h"

#define CLAIM(spec)                                                                      \
    "{'metadata':{'name':'c','namespace':'n','uid':'u'},'spec':{'storageClassName':'s'," \
    "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'2Gi'}}" spec "}}"
#define VOLUME(name, size, spec)                                              \
    "{'metadata':{'name':'" name "','labels':{'at':'" name                    \
    "'}},'status':{'phase':'Available'},'spec':{'capacity':{'storage':'" size \
    "'},'accessModes':['ReadWriteOnce','ReadOnlyMany'],'storageClassName':'s'" spec "}}"

static void expect(const char *claim_text, const char *volumes_text, bool kept_only, const char *name)
{
    json_auto_t *claim = jq("%s", claim_text), *volumes = jq("[%s]", volumes_text);
    const json_t *best = storage_best(claim, volumes, kept_only, NULL, NULL);
    assert_string_equal(json_str_or_empty(best, "metadata", "name"), name);
}

static void test_smallest_that_is_large_enough(void **state)
{
    (void)state;
    expect(CLAIM(",'dataSourceRef':{'apiGroup':'katena.io','kind':'ClaimSnapshot','name':'s'}"),
           VOLUME("a", "2Gi", ""), false, "");
    expect(CLAIM(""), VOLUME("a", "1Gi", "") "," VOLUME("b", "9Gi", "") "," VOLUME("c", "3Gi", ""), false,
           "c");
    expect(CLAIM(""), VOLUME("b", "3Gi", "") "," VOLUME("a", "3Gi", ""), false, "a");
    expect(CLAIM(""), VOLUME("a", "1Gi", ""), false, "");
}

static void test_what_must_fit(void **state)
{
    (void)state;
    expect(CLAIM(",'selector':{'matchLabels':{'at':'b'}}"), VOLUME("a", "2Gi", "") "," VOLUME("b", "3Gi", ""),
           false, "b");
    expect(CLAIM(",'volumeMode':'Block'"), VOLUME("a", "2Gi", ""), false, "");
    expect(CLAIM(",'volumeMode':'Block'"), VOLUME("a", "2Gi", ",'volumeMode':'Block'"), false, "a");
    expect(CLAIM(""), VOLUME("a", "2Gi", ",'claimRef':{'name':'d','namespace':'n'}"), false, "");
    json_auto_t *claim = jq(CLAIM("")), *volume = jq(VOLUME("a", "2Gi", ""));
    assert_null(storage_misfit(volume, claim));
    json_set_str(json_object_get(volume, "spec"), "storageClassName", "t");
    assert_string_equal(storage_misfit(volume, claim), "storageClassName does not match");
    json_array_append_new(json_at(claim, "spec", "accessModes"), json_string("ReadWriteMany"));
    json_set_str(json_object_get(volume, "spec"), "storageClassName", "s");
    assert_string_equal(storage_misfit(volume, claim), "incompatible accessMode");
}

/* What its user has kept for the claim comes first, though it may be larger, or of another class. */
static void test_one_that_is_kept_for_it(void **state)
{
    (void)state;
    static const char volumes[] =
        VOLUME("a", "2Gi", "") "," VOLUME("b", "9Gi", ",'claimRef':{'name':'c','namespace':'n'}");
    expect(CLAIM(""), volumes, false, "b");
    expect(CLAIM(""), volumes, true, "b");
    expect(CLAIM(""), VOLUME("a", "2Gi", ""), true, "");
    expect(CLAIM(""), VOLUME("b", "9Gi", ",'claimRef':{'name':'c','namespace':'n','uid':'before'}"), true,
           "");
}

#define CLASS(name, time, is_default)                                             \
    "{'metadata':{'name':'" name "','creationTimestamp':'2026-01-01T00:00:0" time \
    "Z','annotations':{'" STORAGE_DEFAULT_CLASS "':'" is_default "'}}}"

static void test_newest_default_class(void **state)
{
    (void)state;
    json_auto_t *classes = jq("[" CLASS("a", "1", "true") "," CLASS("c", "2", "true") "," CLASS(
        "b", "2", "true") "," CLASS("d", "3", "false") "]");
    assert_string_equal(json_str(storage_default_class(classes), "metadata", "name"), "b");
    json_array_clear(classes);
    assert_null(storage_default_class(classes));
}

static void test_claims_of_a_pod(void **state)
{
    (void)state;
    json_auto_t *pod =
        jq("{'metadata':{'name':'p'},'spec':{'volumes':[{'name':'a','emptyDir':{}},"
           "{'name':'b','persistentVolumeClaim':{'claimName':'data'}},{'name':'c','ephemeral':{}}]}}");
    assert_true(storage_pod_uses(pod, "data"));
    assert_true(storage_pod_uses(pod, "p-c"));
    assert_false(storage_pod_uses(pod, "a"));
}

static void test_spellings_of_a_mount_path(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"/a/b", "/a/b"}, {"/a/b/", "/a/b"}, {"a//b", "/a/b"}, {"./a/./.b", "/a/.b"}, {"/", "/"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *mount = jq("{'mountPath':'%s'}", cases[i][0]);
        mem_auto char *path = storage_mount_path(mount);
        assert_string_equal(path, cases[i][1]);
    }
}

static void test_spellings_of_mount_options(void **state)
{
    (void)state;
    json_auto_t *wanted = jq("['hard','vers=4']"),
                *by_field = jq("{'spec':{'mountOptions':['hard','vers=4']}}");
    json_auto_t *by_annotation = jq("{'metadata':{'annotations':{'volume.beta.kubernetes.io/mount-options':"
                                    "'hard, vers=4'}},'spec':{'mountOptions':['soft']}}");
    json_auto_t *one = storage_mount_options(by_field), *other = storage_mount_options(by_annotation);
    assert_true(json_equal(one, wanted));
    assert_true(json_equal(other, wanted));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_smallest_that_is_large_enough),
    cmocka_unit_test(test_what_must_fit),
    cmocka_unit_test(test_one_that_is_kept_for_it),
    cmocka_unit_test(test_newest_default_class),
    cmocka_unit_test(test_claims_of_a_pod),
    cmocka_unit_test(test_spellings_of_a_mount_path),
    cmocka_unit_test(test_spellings_of_mount_options),
};
UNIT_MAIN(tests)
