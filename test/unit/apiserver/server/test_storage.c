/* What the API adds to claims and volumes, and what it refuses. */
#include "api_fixture.h"

#define CLAIM(spec)                                                                                   \
    "{\"metadata\":{\"name\":\"data\"},\"spec\":{\"accessModes\":[\"ReadWriteOnce\"],\"resources\":{" \
    "\"requests\":{\"storage\":\"1Gi\"}}" spec "}}"

static void restart(struct api_fixture *f)
{
    api_fixture_stop(f);
    api_fixture_start(f);
}

/* Deleted, it stays away; while there is one, claims get it. */
static void test_default_class(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *claim = api_ok(&f, 201, API_CREATE, "persistentvolumeclaims", "default", "", CLAIM(""));
    assert_string_equal(json_str(claim, "spec", "storageClassName"), "local-path");
    assert_string_equal(json_str(claim, "status", "phase"), "Pending");
    assert_string_equal(json_string_value(json_array_get(json_at(claim, "metadata", "finalizers"), 0)),
                        "kubernetes.io/pvc-protection");
    json_decref(claim);
    api_do(&f, 200, API_DELETE, "storageclasses", "", "local-path", "");
    restart(&f);
    api_do(&f, 404, API_GET, "storageclasses", "", "local-path", "");
    claim = api_ok(&f, 201, API_CREATE, "persistentvolumeclaims", "kube-public", "", CLAIM(""));
    assert_null(json_at(claim, "spec", "storageClassName"));
    json_decref(claim);
    api_fixture_close(&f);
}

static void resize(struct api_fixture *f, int status, const char *size)
{
    json_t *claim = api_ok(f, 200, API_GET, "persistentvolumeclaims", "default", "data", "");
    json_set_str(json_at(claim, "spec", "resources", "requests"), "storage", size);
    mem_auto char *text = json_dumps(claim, 0);
    json_decref(claim);
    api_do(f, status, API_UPDATE, "persistentvolumeclaims", "default", "data", text);
}

static void allow_expansion(struct api_fixture *f, bool is_allowed)
{
    json_auto_t *class = api_ok(f, 200, API_GET, "storageclasses", "", "local-path", "");
    json_object_set_new(class, "allowVolumeExpansion", json_boolean(is_allowed));
    mem_auto char *text = json_dumps(class, 0);
    api_do(f, 200, API_UPDATE, "storageclasses", "", "local-path", text);
}

static void test_growing(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *claim = api_ok(&f, 201, API_CREATE, "persistentvolumeclaims", "default", "", CLAIM(""));
    resize(&f, 422, "2Gi"); /* it has no volume yet */
    json_object_set_new(claim, "status",
                        json_pack("{ss s{ss}}", "phase", "Bound", "capacity", "storage", "1Gi"));
    mem_auto char *text = json_dumps(claim, 0);
    json_decref(claim);
    api_do(&f, 200, API_UPDATE, "persistentvolumeclaims/status", "default", "data", text);
    allow_expansion(&f, false);
    resize(&f, 403, "2Gi");
    allow_expansion(&f, true);
    resize(&f, 200, "2Gi");
    resize(&f, 422, "1Gi"); /* what it has is no less */
    resize(&f, 200, "1500Mi");
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_default_class),
    cmocka_unit_test(test_growing),
};
UNIT_MAIN(tests)
