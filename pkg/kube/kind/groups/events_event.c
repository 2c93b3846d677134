/* Events in events.k8s.io. They are stored as Events of the core group, whose rules also apply. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

static const struct {
    const char *here, *stored;
} names[] = {
    {"regarding", "involvedObject"},
    {"note", "message"},
    {"reportingController", "reportingComponent"},
    {"deprecatedSource", "source"},
    {"deprecatedFirstTimestamp", "firstTimestamp"},
    {"deprecatedLastTimestamp", "lastTimestamp"},
    {"deprecatedCount", "count"},
};

static void rename_member(json_t *object, const char *from, const char *to)
{
    json_t *value = json_object_get(object, from);
    if (!value)
        return;
    json_object_set(object, to, value);
    json_object_del(object, from);
}

static void store(json_t *object)
{
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        rename_member(object, names[i].here, names[i].stored);
}

static void show(json_t *object)
{
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        rename_member(object, names[i].stored, names[i].here);
}

static void check_series(struct field_errors *errors, const json_t *series)
{
    const struct where *at = AT(NULL, "series");
    if (!json_is_object(series))
        return;
    if (int_at(series, "count") < 2)
        error_invalid_text(errors, AT(at, "count"), "", "should be at least 2");
    if (!*text_at(series, "lastObservedTime"))
        error_required(errors, AT(at, "lastObservedTime"), "");
}

/* What only the older form of events has. */
static void check_unset(struct field_errors *errors, const json_t *object)
{
    const json_t *source = json_object_get(object, "source");
    const struct {
        const char *name;
        bool set;
    } old[] = {
        {"firstTimestamp", *text_at(object, "firstTimestamp")},
        {"lastTimestamp", *text_at(object, "lastTimestamp")},
        {"count", int_at(object, "count") != 0},
        {"source", *text_at(source, "component") || *text_at(source, "host")},
    };
    for (size_t i = 0; i < sizeof(old) / sizeof(*old); i++)
        if (old[i].set)
            error_invalid_text(errors, AT(NULL, old[i].name), "", "needs to be unset");
}

static void check_new(struct field_errors *errors, const json_t *object)
{
    static const char *const types[] = {"Normal", "Warning", NULL};
    const char *type = text_at(object, "type");
    check_series(errors, json_object_get(object, "series"));
    if (!*text_at(object, "eventTime"))
        error_required(errors, AT(NULL, "eventTime"), "");
    if (!is_one_of(type, types)) {
        mem_auto char *detail = mem_printf("has invalid value: %s", type);
        error_invalid_text(errors, AT(NULL, "type"), "", detail);
    }
    check_unset(errors, object);
}

/* Findings name the field as this group does, though it is stored under another name. */
static void check_reporter(struct field_errors *errors, const json_t *object, const json_t *old)
{
    check_immutable(errors, AT(NULL, "reportingController"), json_object_get(object, "reportingComponent"),
                    json_object_get(old, "reportingComponent"), "field is immutable");
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *series = json_object_get(object, "series");
    const json_t *old_series = json_object_get(old, "series");
    check_finalizers_qualified(errors, object);
    if (!old)
        check_new(errors, object);
    else if (series && !(old_series && json_equal(series, old_series)))
        check_series(errors, series);
    if (old)
        check_reporter(errors, object, old);
}

KIND_RULES(events_event) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .store = store,
    .show = show,
};
