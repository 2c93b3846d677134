/* Who owns which fields of what the API makes, and what becomes of fields when a Service changes its type. */
#include "api_fixture.h"

static const json_t *owned_by_first(const json_t *object)
{
    return json_at(json_array_get(json_at(object, "metadata", "managedFields"), 0), "fieldsV1");
}

/* What admission and allocation add belongs to nobody, as in Kubernetes. */
static void test_ownership_is_of_what_was_sent(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *pod = api_ok(
        &f, 201, API_CREATE, "pods", "default", "",
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"containers\":[{\"name\":\"a\",\"image\":\"b\"}]}}");
    assert_non_null(json_at(pod, "spec", "tolerations"));
    assert_non_null(json_at(owned_by_first(pod), "f:spec", "f:containers"));
    assert_non_null(json_at(owned_by_first(pod), "f:spec", "f:enableServiceLinks"));
    assert_null(json_at(owned_by_first(pod), "f:spec", "f:tolerations"));
    assert_null(json_at(owned_by_first(pod), "f:spec", "f:serviceAccountName"));
    assert_null(json_at(owned_by_first(pod), "f:spec", "f:volumes"));
    json_decref(pod);

    json_t *service = api_ok(&f, 201, API_CREATE, "services", "default", "",
                             "{\"metadata\":{\"name\":\"s\"},\"spec\":{\"ports\":[{\"port\":80}]}}");
    assert_non_null(json_at(service, "spec", "clusterIP"));
    assert_non_null(json_at(owned_by_first(service), "f:spec", "f:ports"));
    assert_null(json_at(owned_by_first(service), "f:spec", "f:clusterIP"));
    json_decref(service);

    json_t *secret = api_ok(&f, 201, API_CREATE, "secrets", "default", "",
                            "{\"metadata\":{\"name\":\"s\"},\"stringData\":{\"k\":\"v\"}}");
    assert_non_null(json_at(owned_by_first(secret), "f:data", "f:k"));
    assert_null(json_at(owned_by_first(secret), "f:stringData"));
    json_decref(secret);
    api_fixture_close(&f);
}

/* An update owns what it sends as well, and not the addresses that the cluster gives anew. */
static void test_ownership_of_allocated_fields(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "services", "default", "",
           "{\"metadata\":{\"name\":\"s\"},\"spec\":{\"ports\":[{\"port\":80}]}}");
    f.extra.content_type = "application/merge-patch+json";
    json_t *service = api_ok(&f, 200, API_PATCH, "services", "default", "s",
                             "{\"spec\":{\"type\":\"NodePort\",\"clusterIP\":null}}");
    const json_t *spec = json_at(owned_by_first(service), "f:spec");
    assert_non_null(json_at(service, "spec", "clusterIP"));
    assert_non_null(json_at(json_array_get(json_at(service, "spec", "ports"), 0), "nodePort"));
    assert_non_null(json_object_get(spec, "f:type"));
    assert_null(json_object_get(spec, "f:clusterIP"));
    assert_null(json_at(spec, "f:ports", "k:{\"port\":80,\"protocol\":\"TCP\"}", "f:nodePort"));
    json_decref(service);
    api_fixture_close(&f);
}

static size_t managers_after(struct api_fixture *f, const char *patch)
{
    f->extra.content_type = "application/merge-patch+json";
    json_t *map = api_ok(f, 200, API_PATCH, "configmaps", "default", "a", patch);
    size_t count = json_array_size(json_at(map, "metadata", "managedFields"));
    json_decref(map);
    return count;
}

/* Clients give up all ownership by one empty entry; what they send else is no list of managers, and passed
 * over. */
static void test_ownership_is_given_up(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "configmaps", "default", "",
           "{\"metadata\":{\"name\":\"a\"},\"data\":{\"k\":\"v\"}}");
    assert_int_equal(managers_after(&f, "{\"metadata\":{\"managedFields\":[{\"operation\":\"x\"}]}}"), 1);
    assert_int_equal(managers_after(&f, "{\"metadata\":{\"managedFields\":[]}}"), 1);
    assert_int_equal(managers_after(&f, "{\"metadata\":{\"managedFields\":[{}]}}"), 0);
    f.extra.content_type = "application/apply-patch+yaml";
    f.extra.field_manager = "me";
    api_fails(&f, 409, "Apply failed with 1 conflict: conflict with \"before-first-apply\" using v1: .data.k",
              API_PATCH, "configmaps", "default", "a",
              "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {k: w}}");
    api_fixture_close(&f);
}

static json_t *apply_scale(struct api_fixture *f, int status, int replicas, bool force)
{
    char body[160];
    snprintf(body, sizeof(body),
             "{apiVersion: autoscaling/v1, kind: Scale, metadata: {name: r}, spec: {replicas: %d}}",
             replicas);
    f->extra.content_type = "application/apply-patch+yaml";
    f->extra.field_manager = "scaler";
    f->extra.force = force;
    return api_ok(f, status, API_PATCH, "replicasets/scale", "default", "r", body);
}

static void test_scale_is_applied(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "replicasets", "default", "",
           "{\"metadata\":{\"name\":\"r\"},\"spec\":{\"replicas\":1,\"selector\":{\"matchLabels\":{\"a\":"
           "\"b\"}},"
           "\"template\":{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":{\"containers\":[{\"name\":\"c\","
           "\"image\":\"i\"}]}}}}");
    json_decref(apply_scale(&f, 409, 3, false));
    json_t *scale = apply_scale(&f, 200, 3, true);
    assert_string_equal(json_str(scale, "kind"), "Scale");
    assert_int_equal(json_int_or(0, scale, "spec", "replicas"), 3);
    json_decref(scale);
    json_t *set = api_ok(&f, 200, API_GET, "replicasets", "default", "r", NULL);
    const json_t *entry = json_array_get(json_at(set, "metadata", "managedFields"), 0);
    assert_string_equal(json_str(entry, "manager"), "scaler");
    assert_string_equal(json_str(entry, "subresource"), "scale");
    assert_int_equal(json_int_or(0, set, "spec", "replicas"), 3);
    json_decref(set);
    f.extra.content_type = "application/apply-patch+yaml";
    f.extra.field_manager = "scaler";
    json_auto_t *unnamed = api_ok(&f, 200, API_PATCH, "replicasets/scale", "default", "r",
                                  "{apiVersion: autoscaling/v1, kind: Scale, spec: {replicas: 4}}");
    assert_int_equal(json_int_or(0, unnamed, "spec", "replicas"), 4);
    api_fixture_close(&f);
}

/* Each entry of the object as "manager", with "/subresource", and with "@" if it has a time. */
static void assert_owners(struct api_fixture *f, const char *resource, const char *name, const char *wanted)
{
    json_auto_t *object = api_ok(f, 200, API_GET, resource, "default", name, NULL);
    buf_auto struct buf text = BUF_INIT;
    size_t i;
    json_t *entry;
    json_array_foreach(json_at(object, "metadata", "managedFields"), i, entry)
        buf_printf(&text, "%s%s%s%s%s", i ? " " : "", json_str(entry, "manager"),
                   json_at(entry, "subresource") ? "/" : "", json_str_or_empty(entry, "subresource"),
                   json_at(entry, "time") ? "@" : "");
    assert_string_equal(buf_str(&text), wanted);
}

static void patch_as(struct api_fixture *f, const char *manager, int status, const char *resource,
                     const char *body)
{
    f->extra.content_type =
        strstr(body, "apiVersion") ? "application/apply-patch+yaml" : "application/merge-patch+json";
    f->extra.field_manager = manager;
    api_do(f, status, API_PATCH, resource, "default", "r", body);
}

#define SET_WITH(replicas)                                                                                \
    "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r}, spec: {" replicas                       \
    "selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: " \
    "c, image: i}]}}}}"

static void test_replicas_are_handed_over(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    patch_as(&f, "app", 201, "replicasets", SET_WITH("replicas: 1, "));
    patch_as(&f, "same", 200, "replicasets/scale", "{\"spec\":{\"replicas\":1}}");
    assert_owners(&f, "replicasets", "r", "app@");
    patch_as(&f, "hpa", 200, "replicasets/scale", "{\"spec\":{\"replicas\":2}}");
    assert_owners(&f, "replicasets", "r", "app@ hpa/scale");
    patch_as(&f, "app", 409, "replicasets", SET_WITH("replicas: 1, "));
    f.extra.content_type = "application/apply-patch+yaml";
    f.extra.field_manager = "other";
    api_fails(&f, 409,
              "Apply failed with 1 conflict: conflict with \"hpa\" with subresource \"scale\" using "
              "autoscaling/v1: .spec.replicas",
              API_PATCH, "replicasets/scale", "default", "r",
              "{apiVersion: autoscaling/v1, kind: Scale, metadata: {name: r}, spec: {replicas: 3}}");
    patch_as(&f, "app", 200, "replicasets", SET_WITH(""));
    assert_owners(&f, "replicasets", "r", "app@ hpa/scale");

    /* A Scale of 0 lacks the field, and one without owners is not tracked. */
    patch_as(&f, "hpa", 200, "replicasets/scale", "{\"spec\":{\"replicas\":0}}");
    patch_as(&f, "hpa", 200, "replicasets/scale", "{\"spec\":{\"replicas\":4}}");
    assert_owners(&f, "replicasets", "r", "app@");
    json_decref(apply_scale(&f, 200, 5, false));
    assert_owners(&f, "replicasets", "r", "scaler/scale app@");
    patch_as(&f, "scaler", 200, "replicasets/scale",
             "{apiVersion: autoscaling/v1, kind: Scale, metadata: {name: r}, spec: {}}");
    assert_owners(&f, "replicasets", "r", "app@");
    json_auto_t *set = api_ok(&f, 200, API_GET, "replicasets", "default", "r", NULL);
    assert_int_equal(json_int_or(0, set, "spec", "replicas"), 5);

    json_decref(apply_scale(&f, 200, 6, false));
    patch_as(&f, "scaler", 200, "replicasets/scale",
             "{apiVersion: autoscaling/v1, kind: Scale, metadata: {name: r}}");
    json_auto_t *emptied = api_ok(&f, 200, API_GET, "replicasets", "default", "r", NULL);
    assert_int_equal(json_int_or(-1, emptied, "spec", "replicas"), 0);
    api_fixture_close(&f);
}

static json_t *patch_service(struct api_fixture *f, const char *patch)
{
    f->extra.content_type = "application/merge-patch+json";
    return api_ok(f, 200, API_PATCH, "services", "default", "s", patch);
}

static void test_service_changes_its_type(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_decref(api_ok(
        &f, 201, API_CREATE, "services", "default", "",
        "{\"metadata\":{\"name\":\"s\"},\"spec\":{\"type\":\"LoadBalancer\",\"ports\":[{\"port\":80}]}}"));
    json_t *service = patch_service(&f, "{\"spec\":{\"type\":\"NodePort\"}}");
    assert_string_equal(json_str(service, "spec", "externalTrafficPolicy"), "Cluster");
    assert_null(json_at(service, "spec", "allocateLoadBalancerNodePorts"));
    json_decref(service);
    service = patch_service(&f, "{\"spec\":{\"type\":\"ClusterIP\"}}");
    assert_null(json_at(service, "spec", "externalTrafficPolicy"));
    assert_null(json_at(json_array_get(json_at(service, "spec", "ports"), 0), "nodePort"));
    json_decref(service);
    service = patch_service(&f, "{\"spec\":{\"type\":\"ExternalName\",\"externalName\":\"a.example\"}}");
    assert_null(json_at(service, "spec", "clusterIP"));
    json_decref(service);

    /* What the client asks for itself is refused rather than dropped. */
    f.extra.content_type = "application/merge-patch+json";
    api_fails(
        &f, 422,
        "Service \"s\" is invalid: spec.externalTrafficPolicy: Invalid value: \"Local\": may only be set for "
        "externally-accessible services",
        API_PATCH, "services", "default", "s",
        "{\"spec\":{\"type\":\"ClusterIP\",\"externalName\":null,\"externalTrafficPolicy\":\"Local\"}}");
    api_fixture_close(&f);
}

static void assert_families(json_t *service, const char *policy, size_t count)
{
    assert_string_equal(json_str(service, "spec", "ipFamilyPolicy"), policy);
    assert_int_equal(json_array_size(json_at(service, "spec", "ipFamilies")), count);
    json_decref(service);
}

/* The cluster has one family. */
static void test_a_mere_name_has_both_families(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    assert_families(api_ok(&f, 201, API_CREATE, "services", "default", "",
                           "{\"metadata\":{\"name\":\"s\"},\"spec\":{\"clusterIP\":\"None\"}}"),
                    "RequireDualStack", 2);
    assert_families(patch_service(&f, "{\"spec\":{\"selector\":{\"a\":\"b\"}}}"), "RequireDualStack", 1);
    assert_families(patch_service(&f, "{\"spec\":{\"selector\":null}}"), "RequireDualStack", 2);
    assert_families(patch_service(&f, "{\"spec\":{\"ipFamilyPolicy\":\"SingleStack\"}}"), "SingleStack", 1);
    assert_families(patch_service(&f, "{\"spec\":{\"ipFamilyPolicy\":null}}"), "SingleStack", 1);
    assert_families(
        patch_service(&f, "{\"spec\":{\"ipFamilyPolicy\":\"PreferDualStack\",\"selector\":{\"a\":\"b\"}}}"),
        "PreferDualStack", 1);
    assert_families(patch_service(&f, "{\"spec\":{\"selector\":null}}"), "PreferDualStack", 1);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_ownership_is_of_what_was_sent),
    cmocka_unit_test(test_ownership_of_allocated_fields),
    cmocka_unit_test(test_ownership_is_given_up),
    cmocka_unit_test(test_scale_is_applied),
    cmocka_unit_test(test_replicas_are_handed_over),
    cmocka_unit_test(test_service_changes_its_type),
    cmocka_unit_test(test_a_mere_name_has_both_families),
};

UNIT_MAIN(tests)
