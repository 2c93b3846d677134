/*
 * What Kubernetes finds in objects, as data: a file of cases/ holds an object of a kind that is fine, and
 * what becomes of it when one value is another one. `message` is what stands behind `is invalid: ` in the
 * answer, or `warnings` what a valid object is warned of.
 *
 * With a `verb`, the object is prepared as for a "create", or as an "update" or a "status" update of the one
 * that is fine, or of that with the values of `was`, which nobody has judged. `gives` has values by their
 * paths.
 */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/form.h"
#include "kind/kind.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

/* Sets the value at a path such as "spec/ports/0/port"; objects and lists on the way are made. */
static void set_at(json_t *object, const char *path, json_t *value)
{
    mem_auto char *names = mem_strdup(path);
    char *save = NULL;
    char *name = strtok_r(names, "/", &save);
    for (char *next; (next = strtok_r(NULL, "/", &save)); name = next) {
        bool list = *next >= '0' && *next <= '9';
        json_t *child = json_is_array(object) ? json_array_get(object, strtoul(name, NULL, 10))
                                              : json_object_get(object, name);
        if (list ? !json_is_array(child) : !json_is_object(child)) {
            child = list ? json_array() : json_object();
            if (json_is_array(object))
                json_array_append_new(object, child);
            else
                json_object_set_new(object, name, child);
        }
        object = child;
    }
    size_t index = strtoul(name, NULL, 10);
    if (json_is_object(object))
        json_object_set(object, name, value);
    else if (index < json_array_size(object))
        json_array_set(object, index, value);
    else
        json_array_append(object, value);
}

static json_t *with_values(const json_t *base, json_t *values)
{
    json_t *object = json_deep_copy(base), *value;
    const char *path;
    json_object_foreach(values, path, value)
    {
        json_auto_t *copy = json_deep_copy(value);
        set_at(object, path, copy);
    }
    return object;
}

/* The steps are in the order in which the verbs take them. */
static json_t *read_object(const struct schema_kind *kind, const json_t *sent, const char *verb,
                           const json_t *old)
{
    const struct kind_rules *rules = kind_rules(schema_stored(kind));
    struct err err = {0};
    json_t *object = NULL;
    if (decode_json(kind->message, sent, &object, NULL, &err))
        fail_msg("%s: %s", kind->kind, err.message);
    form_store(kind, &object);
    if (!strcmp(verb, "update") && json_object_get(old, "status"))
        json_object_set(object, "status", json_object_get(old, "status"));
    if (!strcmp(verb, "update") && rules->update)
        rules->update(object, old);
    defaults_apply(schema_stored(kind), object);
    if (!strcmp(verb, "create") && rules->create) {
        json_set_str(json_object_get(object, "metadata"), "uid", "u");
        rules->create(object, 0);
    }
    return object;
}

static bool gives(const json_t *object, json_t *values)
{
    json_auto_t *expected = with_values(object, values);
    return json_equal(object, expected);
}

static char *findings(const struct schema_kind *kind, const json_t *object, const char *verb,
                      const json_t *old)
{
    struct field_errors errors = {0};
    if (!strcmp(verb, "status"))
        validate_subresource(kind, verb, object, old, &errors);
    else
        validate_object(kind, object, old, &errors);
    mem_auto char *message = field_errors_message(&errors, kind->group, kind->kind, "x");
    field_errors_free(&errors);
    const char *found = strstr(message, "is invalid: ");
    return mem_strdup(found ? found + strlen("is invalid: ") : "");
}

/* Returns whether all is as it should be, and tells of it if not. */
static bool check(const struct schema_kind *kind, const json_t *base, const json_t *test)
{
    const char *verb = json_str_or_empty(test, "verb");
    json_auto_t *sent = with_values(base, json_object_get(test, "was"));
    json_auto_t *old = *verb && strcmp(verb, "create") != 0 ? read_object(kind, sent, "", NULL) : NULL;
    set_at(sent, json_str(test, "at"), json_object_get(test, "value"));
    json_auto_t *object = read_object(kind, sent, verb, old);
    mem_auto char *found = findings(kind, object, verb, old);
    json_auto_t *warnings = json_array();
    warnings_collect(kind, object, old, warnings);
    const json_t *expected = json_object_get(test, "warnings");
    bool warned = !expected || json_equal(warnings, expected);
    if (!strcmp(found, json_str_or_empty(test, "message")) && warned &&
        gives(object, json_object_get(test, "gives")))
        return true;
    mem_auto char *value = json_dumps(json_object_get(test, "value"), JSON_ENCODE_ANY);
    mem_auto char *texts = json_dumps(warnings, 0), *whole = json_dumps(object, 0);
    print_error("%s %s = %s\n want %s\n got  %s\n warnings %s\n in %s\n", kind->kind, json_str(test, "at"),
                value, json_str_or_empty(test, "message"), found, texts, whole);
    return false;
}

static void test_objects_are_judged_as_by_kubernetes(void **state)
{
    (void)state;
    glob_t found;
    size_t wrong = 0, i;
    json_t *test;
    assert_int_equal(glob(KATENA_SOURCE_DIR "/test/unit/kube/kind/cases/*.json", 0, NULL, &found), 0);
    for (size_t n = 0; n < found.gl_pathc; n++) {
        json_auto_t *file = json_load_file(found.gl_pathv[n], 0, NULL);
        const json_t *object = json_object_get(file, "object");
        const char *version = json_str_or_empty(object, "apiVersion");
        const char *slash = strchr(version, '/');
        mem_auto char *group = mem_strndup(version, slash ? (size_t)(slash - version) : 0);
        const struct schema_kind *kind =
            registry_by_kind(group, slash ? slash + 1 : version, json_str_or_empty(object, "kind"));
        assert_non_null(kind);
        json_array_foreach(json_object_get(file, "cases"), i, test) wrong += !check(kind, object, test);
        assert_true(i > 0);
    }
    globfree(&found);
    assert_int_equal(wrong, 0);
}

/* A kind that has a file of rules has one of cases, too; what is stored as another kind, with its group. */
static void test_rules_have_cases(void **state)
{
    (void)state;
    for (size_t i = 0; i < registry_count(); i++) {
        const char *kind = registry_at(i)->kind;
        const char *group = registry_at(i)->stored ? registry_at(i)->group : "";
        mem_auto char *path = mem_printf(KATENA_SOURCE_DIR "/test/unit/kube/kind/cases/%s%s%s.json", kind,
                                         *group ? "." : "", group);
        if (kind_rules(registry_at(i))->validate && access(path, R_OK) != 0)
            fail_msg("%s is validated, and %s is not there", kind, path);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_objects_are_judged_as_by_kubernetes),
    cmocka_unit_test(test_rules_have_cases),
};
UNIT_MAIN(tests)
