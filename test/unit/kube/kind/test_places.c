/*
 * The order of merged lists against the plain way to it, an insertion sort that searches the lists; and how
 * the work grows with the input, counted in calls to jansson.
 */
#include "unit.h"

#include "base/buf.h"
#include "codec/json.h"
#include "kind/semantics.h"
#include "object/patch/patch.h"
#include "object/patch/places.h"
#include "object/registry.h"

#include <dlfcn.h>
#include <stdlib.h>

/* ---- counting ---- */

static size_t calls;

/* These stand before those of the library, which do the work. */
json_t *json_array_get(const json_t *array, size_t index)
{
    static json_t *(*real)(const json_t *, size_t);
    if (!real)
        *(void **)&real = dlsym(RTLD_NEXT, "json_array_get");
    calls++;
    return real(array, index);
}

json_t *json_object_get(const json_t *object, const char *key)
{
    static json_t *(*real)(const json_t *, const char *);
    if (!real)
        *(void **)&real = dlsym(RTLD_NEXT, "json_object_get");
    calls++;
    return real(object, key);
}

/* Twice the input may cost little more than twice the work. */
static void check_growth(size_t (*work)(int count))
{
    size_t once = work(500), twice = work(1000);
    if (twice > 2 * once + once / 5)
        fail_msg("%zu calls for 500 items, %zu for 1000", once, twice);
}

/* ---- the plain way ---- */

static long list_index(const json_t *list, const json_t *item, const char *merge_key)
{
    size_t i;
    json_t *other;
    if (merge_key)
        item = json_object_get(item, merge_key);
    json_array_foreach(list, i, other)
    {
        const json_t *key = merge_key ? json_object_get(other, merge_key) : other;
        if (json_equal(key, item) || (!key && !item))
            return (long)i;
    }
    return -1;
}

static void plain_sort(json_t *list, const json_t *order, const char *merge_key)
{
    for (size_t i = 1; i < json_array_size(list); i++) {
        json_t *item = json_incref(json_array_get(list, i));
        long at = list_index(order, item, merge_key);
        size_t to = i;
        for (; to > 0; to--) {
            long before = list_index(order, json_array_get(list, to - 1), merge_key);
            if (at >= 0 && before >= 0 && at >= before)
                break;
        }
        json_array_remove(list, i);
        json_array_insert_new(list, to, item);
    }
}

static json_t *plain_order(const json_t *merged, const json_t *wanted, const json_t *live,
                           const char *merge_key)
{
    json_auto_t *right = json_array(), *left = json_array();
    json_t *all = json_array(), *item;
    size_t i, j = 0;
    json_array_foreach(merged, i, item)
        json_array_append(list_index(wanted, item, merge_key) >= 0 ? right : left, item);
    plain_sort(right, wanted, merge_key);
    plain_sort(left, live, merge_key);
    for (i = 0; i < json_array_size(left) || j < json_array_size(right);) {
        json_t *l = json_array_get(left, i), *r = json_array_get(right, j);
        long li = l ? list_index(live, l, merge_key) : -1, ri = r ? list_index(live, r, merge_key) : -1;
        bool take_left = !r || (l && li >= 0 && ri >= 0 && li < ri);
        json_array_append(all, take_left ? l : r);
        i += take_left;
        j += !take_left;
    }
    return all;
}

/* Up to seven of nine elements, some of them twice, some without a key. */
static json_t *random_list(unsigned *seed, bool maps)
{
    json_t *list = json_array();
    for (int n = rand_r(seed) % 8; n > 0; n--) {
        json_t *key = json_integer(rand_r(seed) % 9);
        json_array_append_new(list, !maps               ? key
                                    : rand_r(seed) % 20 ? json_pack("{s:o, s:i}", "k", key, "n", n)
                                                        : json_pack("{s:o}", "other", key));
    }
    return list;
}

static void test_order_is_that_of_the_plain_way(void **state)
{
    (void)state;
    for (unsigned run = 0; run < 20000; run++) {
        unsigned seed = run;
        const char *key = run % 2 ? "k" : NULL;
        json_auto_t *merged = random_list(&seed, key), *wanted = random_list(&seed, key),
                    *live = random_list(&seed, key);
        json_auto_t *expected = plain_order(merged, wanted, live, key);
        json_auto_t *found = places_order(merged, wanted, live, key);
        if (!json_equal(expected, found))
            fail_msg("seed %u", run);
    }
}

/* ---- work ---- */

/* A Deployment with count variables, or a patch that names them in reverse order. */
static json_t *variables(int count, bool reversed)
{
    json_t *env = json_array();
    for (int i = 0; i < count; i++) {
        char name[16];
        snprintf(name, sizeof(name), "V%d", reversed ? count - 1 - i : i);
        json_array_append_new(env, json_pack("{s:s, s:s}", "name", name, "value", "x"));
    }
    json_t *container = json_pack("{s:s, s:o}", "name", "c", "env", env);
    if (reversed) {
        json_t *order = json_array();
        size_t i;
        json_t *item;
        json_array_foreach(env, i, item)
            json_array_append_new(order, json_pack("{s:O}", "name", json_object_get(item, "name")));
        json_object_set_new(container, "$setElementOrder/env", order);
    }
    return json_pack("{s:{s:{s:{s:[o]}}}}", "spec", "template", "spec", "containers", container);
}

static size_t reorder(int count)
{
    json_auto_t *object = variables(count, false), *patch = variables(count, true), *out = NULL;
    struct err err = {0};
    calls = 0;
    if (patch_strategic(registry_by_kind("apps", "v1", "Deployment")->message, object, patch, &out, &err))
        fail_msg("%s", err.message);
    size_t work = calls;
    const json_t *container = json_array_get(json_at(out, "spec", "template", "spec", "containers"), 0);
    assert_int_equal(json_array_size(json_at(container, "env")), count);
    assert_string_equal(
        json_str(json_array_get(json_at(container, "env"), 1), "name"),
        json_str(
            json_array_get(
                json_at(json_array_get(json_at(patch, "spec", "template", "spec", "containers"), 0), "env"),
                1),
            "name"));
    return work;
}

static size_t check_object(const char *group, const char *kind, const json_t *object, size_t errors_min)
{
    struct field_errors errors = {0};
    json_auto_t *warnings = json_array();
    const struct schema_kind *schema = registry_by_kind(group, "v1", kind);
    calls = 0;
    validate_object(schema, object, NULL, &errors);
    warnings_collect(schema, object, NULL, warnings);
    size_t work = calls;
    assert_true(errors.count + errors.more >= errors_min);
    field_errors_free(&errors);
    return work;
}

/* Ports of one number with a host port each, which nothing is wrong with. */
static size_t container_ports(int count)
{
    json_t *ports = json_array();
    for (int i = 1; i <= count; i++)
        json_array_append_new(
            ports, json_pack("{s:i, s:i, s:s}", "containerPort", 80, "hostPort", i, "protocol", "TCP"));
    json_auto_t *pod = json_pack("{s:{s:s}, s:{s:[{s:s, s:o}]}}", "metadata", "name", "p", "spec",
                                 "containers", "name", "c", "ports", ports);
    return check_object("", "Pod", pod, 0);
}

static size_t service_ports(int count)
{
    json_t *ports = json_array();
    for (int i = 1; i <= count; i++) {
        char name[16];
        snprintf(name, sizeof(name), "p%d", i);
        json_array_append_new(ports, json_pack("{s:s, s:i, s:i, s:s}", "name", name, "port", i, "nodePort", i,
                                               "protocol", "TCP"));
    }
    json_auto_t *service = json_pack("{s:{s:s}, s:{s:s, s:o}}", "metadata", "name", "p", "spec", "type",
                                     "NodePort", "ports", ports);
    return check_object("", "Service", service, 0);
}

static size_t taints(int count)
{
    json_t *list = json_array();
    for (int i = 0; i < count; i++) {
        char key[16];
        snprintf(key, sizeof(key), "k%d", i);
        json_array_append_new(list, json_pack("{s:s, s:s}", "key", key, "effect", "NoSchedule"));
    }
    json_auto_t *node = json_pack("{s:{s:s}, s:{s:o}}", "metadata", "name", "n", "spec", "taints", list);
    return check_object("", "Node", node, 0);
}

static size_t spread_constraints(int count)
{
    json_t *list = json_array();
    for (int i = 0; i < count; i++) {
        char key[16];
        snprintf(key, sizeof(key), "k%d", i);
        json_array_append_new(list, json_pack("{s:i, s:s, s:s}", "maxSkew", 1, "topologyKey", key,
                                              "whenUnsatisfiable", "DoNotSchedule"));
    }
    json_auto_t *pod = json_pack("{s:{s:s}, s:{s:[{s:s}], s:o}}", "metadata", "name", "p", "spec",
                                 "containers", "name", "c", "topologySpreadConstraints", list);
    return check_object("", "Pod", pod, 0);
}

/* Each takes the place of one of as many volumes. */
static size_t claim_templates(int count)
{
    json_t *templates = json_array(), *volumes = json_array();
    for (int i = 0; i < count; i++) {
        char name[16];
        snprintf(name, sizeof(name), "v%d", i);
        json_array_append_new(templates, json_pack("{s:{s:s}}", "metadata", "name", name));
        json_array_append_new(volumes, json_pack("{s:s}", "name", name));
    }
    json_auto_t *set = json_pack("{s:{s:s}, s:{s:o, s:{s:{s:o}}}}", "metadata", "name", "s", "spec",
                                 "volumeClaimTemplates", templates, "template", "spec", "volumes", volumes);
    return check_object("apps", "StatefulSet", set, 0);
}

/* A pod as it was, with as many of each as may change. */
static size_t updated_pod(int count)
{
    json_t *tolerations = json_array(), *gates = json_array(), *finalizers = json_array();
    for (int i = 0; i < count; i++) {
        char name[24];
        snprintf(name, sizeof(name), "example/k%d", i);
        json_array_append_new(tolerations, json_pack("{s:s, s:s}", "key", name, "operator", "Exists"));
        json_array_append_new(gates, json_pack("{s:s}", "name", name));
        json_array_append_new(finalizers, json_string(name));
    }
    json_auto_t *pod =
        json_pack("{s:{s:s, s:s, s:o}, s:{s:[{s:s}], s:o, s:o}}", "metadata", "name", "p",
                  "deletionTimestamp", "2026-01-01T00:00:00Z", "finalizers", finalizers, "spec", "containers",
                  "name", "c", "tolerations", tolerations, "schedulingGates", gates);
    struct field_errors errors = {0};
    calls = 0;
    validate_object(registry_by_kind("", "v1", "Pod"), pod, pod, &errors);
    size_t work = calls;
    field_errors_free(&errors);
    return work;
}

static size_t updated_ephemeral_containers(int count)
{
    json_t *list = json_array();
    for (int i = 0; i < count; i++) {
        char name[16];
        snprintf(name, sizeof(name), "c%d", i);
        json_array_append_new(list, json_pack("{s:s}", "name", name));
    }
    json_auto_t *pod =
        json_pack("{s:{s:s}, s:{s:o}}", "metadata", "name", "p", "spec", "ephemeralContainers", list);
    struct field_errors errors = {0};
    calls = 0;
    validate_subresource(registry_by_kind("", "v1", "Pod"), "ephemeralcontainers", pod, pod, &errors);
    size_t work = calls;
    field_errors_free(&errors);
    return work;
}

static void test_work_grows_with_the_input(void **state)
{
    (void)state;
    check_growth(reorder);
    check_growth(container_ports);
    check_growth(service_ports);
    check_growth(taints);
    check_growth(spread_constraints);
    check_growth(claim_templates);
    check_growth(updated_pod);
    check_growth(updated_ephemeral_containers);
}

/* The first thousand errors are told, and how many more there are. */
static void test_errors_are_capped(void **state)
{
    (void)state;
    json_t *labels = json_object();
    for (int i = 0; i < FIELD_ERRORS_MAX + 500; i++) {
        char name[16];
        snprintf(name, sizeof(name), "-%d", i);
        json_set_str(labels, name, "");
    }
    json_auto_t *object = json_pack("{s:{s:s, s:o}}", "metadata", "name", "p", "labels", labels);
    struct field_errors errors = {0};
    validate_object(registry_by_kind("", "v1", "ConfigMap"), object, NULL, &errors);
    assert_int_equal(errors.count, FIELD_ERRORS_MAX);
    assert_true(errors.more >= 500);
    char more[32];
    snprintf(more, sizeof(more), ", and %zu more]", errors.more);
    char *message = field_errors_message(&errors, "", "ConfigMap", "p");
    assert_non_null(strstr(message, more));
    free(message);
    field_errors_free(&errors);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_order_is_that_of_the_plain_way),
    cmocka_unit_test(test_work_grows_with_the_input),
    cmocka_unit_test(test_errors_are_capped),
};

UNIT_MAIN(tests)
