/* LimitRanges: what new pods get, and which are refused. */
#include "api_fixture.h"

#include "admission/limits.h"

static void make_range(struct api_fixture *f, const char *name, const char *limits)
{
    mem_auto char *text =
        mem_printf("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"limits\":[%s]}}", name, limits);
    json_decref(api_ok(f, 201, API_CREATE, "limitranges", "default", "", text));
}

static char *pod_text(const char *name, const char *resources)
{
    return mem_printf(
        "{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\","
        "\"resources\":%s}]}}",
        name, resources);
}

static void refused(struct api_fixture *f, const char *resources, const char *why)
{
    mem_auto char *text = pod_text("p", resources);
    mem_auto char *message = mem_printf("pods \"p\" is forbidden: %s", why);
    api_fails(f, 403, message, API_CREATE, "pods", "default", "", text);
}

static const json_t *container_of(const json_t *pod, const char *list)
{
    return json_array_get(json_at(pod, "spec", list), 0);
}

static void test_containers_get_what_they_lack(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make_range(&f, "a",
               "{\"type\":\"Container\",\"default\":{\"memory\":\"64Mi\",\"cpu\":\"1\"},"
               "\"defaultRequest\":{\"cpu\":\"100m\"}}");
    json_t *pod = api_ok(&f, 201, API_CREATE, "pods", "default", "",
                         "{\"metadata\":{\"name\":\"p\"},\"spec\":{"
                         "\"initContainers\":[{\"name\":\"i\",\"image\":\"i\"}],"
                         "\"containers\":[{\"name\":\"c\",\"image\":\"i\","
                         "\"resources\":{\"limits\":{\"cpu\":\"2\"}}}]}}");
    assert_string_equal(json_str_or_empty(pod, "metadata", "annotations", "kubernetes.io/limit-ranger"),
                        "LimitRanger plugin set: memory request for container c; memory limit for container "
                        "c; cpu, memory request for init container i; cpu, memory limit for init container "
                        "i");
    const json_t *c = container_of(pod, "containers"), *i = container_of(pod, "initContainers");
    assert_string_equal(json_str_or_empty(c, "resources", "requests", "cpu"), "2"); /* as its limit */
    assert_string_equal(json_str_or_empty(c, "resources", "requests", "memory"), "64Mi");
    assert_string_equal(json_str_or_empty(i, "resources", "requests", "cpu"), "100m");
    assert_string_equal(json_str_or_empty(i, "resources", "limits", "cpu"), "1");
    assert_string_equal(json_str_or_empty(pod, "status", "qosClass"), "Burstable");
    json_decref(pod);
    /* Other namespaces have ranges of their own. */
    mem_auto char *text = pod_text("p", "{}");
    pod = api_ok(&f, 201, API_CREATE, "pods", "kube-system", "", text);
    assert_null(json_at(pod, "metadata", "annotations"));
    json_decref(pod);
    api_fixture_close(&f);
}

static void test_bounds_of_containers(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make_range(&f, "a",
               "{\"type\":\"Container\",\"min\":{\"cpu\":\"100m\"},\"max\":{\"cpu\":\"1\"},"
               "\"maxLimitRequestRatio\":{\"cpu\":\"4\"}}");
    refused(&f, "{\"requests\":{\"cpu\":\"50m\"},\"limits\":{\"cpu\":\"200m\"}}",
            "minimum cpu usage per Container is 100m, but request is 50m");
    refused(&f, "{\"requests\":{\"cpu\":\"500m\"},\"limits\":{\"cpu\":\"1500m\"}}",
            "maximum cpu usage per Container is 1, but limit is 1500m");
    refused(&f, "{\"requests\":{\"cpu\":\"100m\"},\"limits\":{\"cpu\":\"500m\"}}",
            "cpu max limit to request ratio per Container is 4, but provided ratio is 5.000000");
    refused(
        &f, "{\"requests\":{\"cpu\":\"50m\"},\"limits\":{\"cpu\":\"2\"}}",
        "[minimum cpu usage per Container is 100m, but request is 50m, maximum cpu usage per Container is "
        "1, but limit is 2, cpu max limit to request ratio per Container is 4, but provided ratio is "
        "40.000000]");
    mem_auto char *text = pod_text("p", "{}");
    json_auto_t *pod = api_ok(&f, 201, API_CREATE, "pods", "default", "", text);
    /* A pod that is there may have been made under other bounds. */
    make_range(&f, "b", "{\"type\":\"Container\",\"max\":{\"cpu\":\"10m\"}}");
    json_set_str(json_object_ensure(json_object_get(pod, "metadata"), "labels"), "a", "b");
    char *changed = json_dumps(pod, 0);
    json_decref(api_ok(&f, 200, API_UPDATE, "pods", "default", "p", changed));
    free(changed);
    api_fixture_close(&f);
}

static void test_bounds_of_pods(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make_range(&f, "a", "{\"type\":\"Pod\",\"min\":{\"memory\":\"8Mi\"},\"max\":{\"memory\":\"64Mi\"}}");
    refused(&f, "{}",
            "[minimum memory usage per Pod is 8Mi.  No request is specified, maximum memory usage per Pod is "
            "64Mi.  No limit is specified]");
    api_fails(&f, 403, "pods \"p\" is forbidden: maximum memory usage per Pod is 64Mi, but limit is 80Mi",
              API_CREATE, "pods", "default", "",
              "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"containers\":["
              "{\"name\":\"c\",\"image\":\"i\",\"resources\":{\"requests\":{\"memory\":\"1Mi\"},"
              "\"limits\":{\"memory\":\"40Mi\"}}},"
              "{\"name\":\"d\",\"image\":\"i\",\"resources\":{\"requests\":{\"memory\":\"8Mi\"},"
              "\"limits\":{\"memory\":\"40Mi\"}}}]}}");
    mem_auto char *text = pod_text("p", "{\"limits\":{\"memory\":\"64Mi\"}}");
    json_decref(api_ok(&f, 201, API_CREATE, "pods", "default", "", text));
    api_fixture_close(&f);
}

static void check_claim(const json_t *range, const char *requests, const char *expected)
{
    json_auto_t *claim =
        json_pack("{s:{s:{s:o}}}", "spec", "resources", "requests", json_loads(requests, 0, NULL));
    buf_auto struct buf why = BUF_INIT;
    limits_check(&why, range, "persistentvolumeclaims", claim);
    assert_string_equal(buf_str(&why), expected);
}

static void test_bounds_of_claims(void **state)
{
    (void)state;
    json_auto_t *range = json_loads("{\"spec\":{\"limits\":[{\"type\":\"Pod\",\"max\":{\"cpu\":\"1\"}},"
                                    "{\"type\":\"PersistentVolumeClaim\",\"min\":{\"storage\":\"1Gi\"},"
                                    "\"max\":{\"storage\":\"2Gi\"}}]}}",
                                    0, NULL);
    check_claim(range, "{\"storage\":\"2Gi\"}", "");
    check_claim(range, "{\"storage\":\"1Mi\"}",
                "minimum storage usage per PersistentVolumeClaim is 1Gi, but request is 1Mi");
    check_claim(range, "{\"storage\":\"3Gi\"}",
                "maximum storage usage per PersistentVolumeClaim is 2Gi, but request is 3Gi");
}

static char *claim_text(json_t *claim, const char *name, const char *value)
{
    json_set_str(json_object_ensure(json_object_get(claim, "metadata"), "labels"), name, value);
    return json_dumps(claim, 0);
}

static void test_claims_are_checked_whenever_they_change(void **state)
{
    (void)state;
    static const char text[] =
        "{\"metadata\":{\"name\":\"data\",\"finalizers\":[\"example.com/hold\"]},\"spec\":{"
        "\"accessModes\":[\"ReadWriteOnce\"],\"resources\":{\"requests\":{\"storage\":\"3Gi\"}}}}";
    static const char why[] = "persistentvolumeclaims \"data\" is forbidden: maximum storage usage per "
                              "PersistentVolumeClaim is 2Gi, but request is 3Gi";
    struct api_fixture f;
    api_fixture_open(&f);
    json_auto_t *claim = api_ok(&f, 201, API_CREATE, "persistentvolumeclaims", "default", "", text);
    make_range(&f, "a", "{\"type\":\"PersistentVolumeClaim\",\"max\":{\"storage\":\"2Gi\"}}");
    char *changed = claim_text(claim, "a", "b");
    api_fails(&f, 403, why, API_UPDATE, "persistentvolumeclaims", "default", "data", changed);
    free(changed);
    /* One that is deleted is let go. */
    api_do(&f, 200, API_DELETE, "persistentvolumeclaims", "default", "data", NULL);
    json_auto_t *going = api_ok(&f, 200, API_GET, "persistentvolumeclaims", "default", "data", NULL);
    changed = claim_text(going, "a", "b");
    api_do(&f, 200, API_UPDATE, "persistentvolumeclaims", "default", "data", changed);
    free(changed);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_containers_get_what_they_lack),
    cmocka_unit_test(test_bounds_of_containers),
    cmocka_unit_test(test_bounds_of_pods),
    cmocka_unit_test(test_bounds_of_claims),
    cmocka_unit_test(test_claims_are_checked_whenever_they_change),
};

UNIT_MAIN(tests)
