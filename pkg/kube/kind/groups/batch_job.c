/* Jobs. */
#include "kind/groups/batch_job.h"
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "object/indexes.h"

#include <string.h>

#define PREFIX "batch.kubernetes.io/"
#define BACKOFF_LIMIT 6

/* ---- Defaults and preparation ---- */

static void default_int(json_t *spec, const char *name, int64_t value)
{
    if (!json_object_get(spec, name))
        json_set_int(spec, name, value);
}

static void default_false(json_t *spec, const char *name)
{
    if (!json_object_get(spec, name))
        json_object_set_new(spec, name, json_false());
}

static void set_defaults(json_t *job)
{
    json_t *spec = json_object_ensure(job, "spec");
    if (!json_object_get(spec, "parallelism"))
        default_int(spec, "completions", 1); /* with a parallelism alone, the first success ends it */
    default_int(spec, "parallelism", 1);
    default_int(spec, "backoffLimit",
                json_object_get(spec, "backoffLimitPerIndex") ? INT32_MAX : BACKOFF_LIMIT);
    default_text(spec, "completionMode", "NonIndexed");
    /* "" is refused, except from a CronJob that was stored with it. */
    if (!json_at(spec, "podReplacementPolicy") ||
        json_array_size(json_at(job, "metadata", "ownerReferences")))
        default_text(spec, "podReplacementPolicy",
                     json_object_get(spec, "podFailurePolicy") ? "Failed" : "TerminatingOrFailed");
    default_false(spec, "suspend");
    default_false(spec, "manualSelector");
    json_t *labels = json_at(spec, "template", "metadata", "labels");
    json_t *metadata = json_object_ensure(job, "metadata");
    if (!json_object_size(labels) || json_object_size(json_object_get(metadata, "labels")))
        return;
    /* A new Job shares them until it is complete, and so has those that its pods are given. */
    json_object_set_new(metadata, "labels",
                        json_object_get(metadata, "uid") ? json_deep_copy(labels) : json_incref(labels));
}

/* The labels that pods get from a Job that chooses them itself. */
static const struct {
    const char *name, *of; /* the member of metadata */
} given_labels[] = {
    {"controller-uid", "uid"},
    {PREFIX "controller-uid", "uid"},
    {"job-name", "name"},
    {PREFIX "job-name", "name"},
};
#define GIVEN_LABELS (sizeof(given_labels) / sizeof(given_labels[0]))

static void select_own_pods(json_t *job)
{
    json_t *spec = json_object_get(job, "spec"), *metadata = json_object_get(job, "metadata");
    json_t *template = json_object_ensure(spec, "template");
    json_t *labels = json_object_ensure(json_object_ensure(template, "metadata"), "labels");
    for (size_t i = 0; i < GIVEN_LABELS; i++)
        if (!json_object_get(labels, given_labels[i].name))
            json_set_str(labels, given_labels[i].name, text_at(metadata, given_labels[i].of));
    json_t *chosen = json_object_ensure(json_object_ensure(spec, "selector"), "matchLabels");
    if (!json_object_get(chosen, PREFIX "controller-uid"))
        json_set_str(chosen, PREFIX "controller-uid", text_at(metadata, "uid"));
}

/* A Job without labels of its own has those of its pods. */
static void create(json_t *job, int64_t now_us)
{
    (void)now_us;
    if (!json_bool_at(job, "spec", "manualSelector"))
        select_own_pods(job);
    json_t *metadata = json_object_get(job, "metadata"), *own = json_object_get(metadata, "labels");
    json_t *labels = json_at(job, "spec", "template", "metadata", "labels");
    if (json_object_size(labels) && (own == labels || !json_object_size(own)))
        json_object_set_new(metadata, "labels", json_deep_copy(labels));
}

/* ---- Validation ---- */

static void check_given_labels(struct field_errors *errors, const json_t *job, const json_t *template)
{
    const struct where *spec = AT(NULL, "spec"), *template_at = AT(spec, "template");
    const struct where *metadata = AT(template_at, "metadata"), *labels_at = AT(metadata, "labels");
    const json_t *labels = json_at(template, "metadata", "labels");
    for (size_t i = 0; i < GIVEN_LABELS; i++) {
        const char *wanted = json_str_or_empty(job, "metadata", given_labels[i].of);
        const json_t *value = json_object_get(labels, given_labels[i].name);
        mem_auto char *detail = mem_printf("must be '%s'", wanted);
        if (!value)
            error_required(errors, AT_KEY(labels_at, given_labels[i].name), detail);
        else if (strcmp(json_or_empty_(value), wanted) != 0)
            error_invalid(errors, AT_KEY(labels_at, given_labels[i].name), labels, detail);
    }
}

/* A selector that was not made by hand finds what the given labels say, and so no other Job's pods. */
static void check_own_selector(struct field_errors *errors, const json_t *job, const json_t *spec)
{
    const struct where *at = AT(NULL, "spec");
    struct selector *selector = NULL;
    if (!json_object_get(spec, "selector") || json_bool_at(spec, "manualSelector"))
        return;
    check_given_labels(errors, job, json_object_get(spec, "template"));
    json_auto_t *given = json_object();
    for (size_t i = 0; i < GIVEN_LABELS; i++)
        json_set_str(given, given_labels[i].name, json_str_or_empty(job, "metadata", given_labels[i].of));
    if (!selector_from_object(&selector, json_object_get(spec, "selector"), NULL) &&
        !selector_matches_labels(selector, given))
        error_invalid(errors, AT(at, "selector"), json_object_get(spec, "selector"),
                      "`selector` not auto-generated");
    selector_free(selector);
}

static void check_selector(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *value = json_object_get(spec, "selector");
    struct selector *selector = NULL;
    if (value)
        check_label_selector(errors, AT(at, "selector"), value);
    else
        error_required(errors, AT(at, "selector"), "");
    if (value && !selector_from_object(&selector, value, NULL))
        check_selected(errors, AT(at, "template"), json_object_get(spec, "template"), selector);
    selector_free(selector);
}

static void remove_resources(json_t *containers)
{
    for (size_t i = 0; i < json_array_size(containers); i++)
        json_object_del(json_array_get(containers, i), "resources");
}

/* A copy of the template without what may change while the Job is suspended. */
static json_t *fixed_template(const json_t *template, bool suspended)
{
    json_t *copy = json_deep_copy(template);
    if (!suspended)
        return copy;
    json_t *spec = json_object_get(copy, "spec"), *affinity = json_object_get(spec, "affinity");
    json_object_del(json_object_get(copy, "metadata"), "labels");
    json_object_del(json_object_get(copy, "metadata"), "annotations");
    if (!json_object_size(json_object_get(copy, "metadata")))
        json_object_del(copy, "metadata");
    static const char *const places[] = {"nodeSelector", "tolerations", "schedulingGates"};
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++)
        json_object_del(spec, places[i]);
    json_object_del(affinity, "nodeAffinity");
    if (!json_object_size(affinity))
        json_object_del(spec, "affinity");
    remove_resources(json_object_get(spec, "initContainers"));
    remove_resources(json_object_get(spec, "containers"));
    return copy;
}

/* A Job that has run is suspended once the controller has seen that, and has stopped its pods. */
static bool is_suspended(const json_t *job)
{
    bool seen = !strcmp(text_at(table__condition(job, "Suspended"), "status"), "True");
    return json_bool_at(job, "spec", "suspend") && !json_int_or(0, job, "status", "active") &&
           (seen || !json_at(job, "status", "startTime"));
}

static void check_template_update(struct field_errors *errors, const json_t *spec, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *before = json_object_get(old, "spec"), *template = json_object_get(spec, "template");
    json_auto_t *a = fixed_template(template, is_suspended(old));
    json_auto_t *b = fixed_template(json_object_get(before, "template"), is_suspended(old));
    if (!json_equal(a, b))
        error_invalid(errors, AT(at, "template"), template, "field is immutable");
}

/* The size of a Job whose pods have indexes may change, together with its parallelism. */
static void check_completions_update(struct field_errors *errors, const json_t *spec, const json_t *before)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *now = json_object_get(spec, "completions"), *then = json_object_get(before, "completions");
    bool indexed = !strcmp(text_at(spec, "completionMode"), "Indexed");
    if (!indexed || !now || !then)
        check_immutable(errors, AT(at, "completions"), now, then, "field is immutable");
    else if (!json_equal(now, then) && int_at(spec, "parallelism") != int_at(spec, "completions"))
        error_invalid(errors, AT(at, "completions"), now,
                      "can only be modified in tandem with spec.parallelism");
}

static void check_update(struct field_errors *errors, const json_t *spec, const json_t *old)
{
    static const char *const fixed[] = {"selector",      "completionMode",       "podFailurePolicy",
                                        "successPolicy", "backoffLimitPerIndex", "managedBy"};
    const struct where *at = AT(NULL, "spec");
    const json_t *before = json_object_get(old, "spec");
    check_completions_update(errors, spec, before);
    check_template_update(errors, spec, old);
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
        check_immutable(errors, AT(at, fixed[i]), json_object_get(spec, fixed[i]),
                        json_object_get(before, fixed[i]), "field is immutable");
}

/* Pods with indexes have the Job's name and their index as their host name. */
static void check_host_names(struct field_errors *errors, const json_t *job, const json_t *spec)
{
    const char *name = json_str_or_empty(job, "metadata", "name");
    if (strcmp(text_at(spec, "completionMode"), "Indexed") != 0 || int_at(spec, "completions") <= 0)
        return;
    mem_auto char *last = mem_printf("%s-%lld", name, (long long)int_at(spec, "completions") - 1);
    if (name_check_dns_label(&(struct name_faults){0}, last))
        return;
    mem_auto char *detail = mem_printf("will not able to create pod with invalid DNS label: %s", last);
    error_invalid_text(errors, AT(AT(NULL, "metadata"), "name"), name, detail);
}

static void validate(struct field_errors *errors, const json_t *job, const json_t *old)
{
    const json_t *spec = json_object_get(job, "spec");
    const struct where *at = AT(NULL, "spec");
    check_own_selector(errors, job, spec);
    check_job_spec(errors, at, spec);
    check_selector(errors, at, spec);
    if (old)
        check_update(errors, spec, old);
    else
        check_host_names(errors, job, spec);
}

/* unless: why this Job can have no such indexes; NULL: it can. */
static void check_indexes(struct field_errors *errors, const json_t *job, const json_t *old, const char *name,
                          const char *unless)
{
    const struct where *at = AT(AT(NULL, "status"), name);
    const json_t *value = json_at(job, "status", name), *completions = json_at(job, "spec", "completions");
    struct indexes set indexes_auto = {0};
    struct err err = {0};
    if (!value || json_equal(value, json_at(old, "status", name)))
        return;
    if (unless) {
        error_invalid(errors, at, value, unless);
    } else if (indexes_parse(&set, json_or_empty_(value), json_integer_value(completions), &err)) {
        mem_auto char *detail = mem_printf("error parsing %s: %s", name, err.message);
        error_invalid(errors, at, value, detail);
    }
}

static void validate_status(struct field_errors *errors, const json_t *job, const json_t *old)
{
    static const char *const counts[] = {"active", "succeeded", "failed", "ready", "terminating"};
    const struct where *at = AT(NULL, "status");
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++)
        check_not_negative(errors, AT(at, counts[i]), json_at(job, "status", counts[i]));
    bool indexed = !strcmp(json_str_or_empty(job, "spec", "completionMode"), "Indexed");
    check_indexes(errors, job, old, "completedIndexes",
                  indexed ? NULL : "cannot set non-empty completedIndexes when non-indexed completion mode");
    check_indexes(errors, job, old, "failedIndexes",
                  json_at(job, "spec", "backoffLimitPerIndex")
                      ? NULL
                      : "cannot set non-null failedIndexes when backoffLimitPerIndex is null");
}

/* ---- Columns ---- */

static bool is_true(const json_t *job, const char *type)
{
    return !strcmp(json_str_or_empty(table__condition(job, type), "status"), "True");
}

static json_t *cell_status(const struct table__call *call)
{
    const json_t *job = call->object;
    return json_string(is_true(job, "Complete")                        ? "Complete"
                       : is_true(job, "Failed")                        ? "Failed"
                       : json_at(job, "metadata", "deletionTimestamp") ? "Terminating"
                       : is_true(job, "Suspended")                     ? "Suspended"
                       : is_true(job, "FailureTarget")                 ? "FailureTarget"
                       : is_true(job, "SuccessCriteriaMet")            ? "SuccessCriteriaMet"
                                                                       : "Running");
}

static json_t *cell_completions(const struct table__call *call)
{
    long long succeeded = (long long)json_int_or(0, call->object, "status", "succeeded");
    long long parallelism = (long long)json_int_or(0, call->object, "spec", "parallelism");
    const json_t *completions = json_at(call->object, "spec", "completions");
    if (completions)
        return json_sprintf("%lld/%lld", succeeded, (long long)json_integer_value(completions));
    return parallelism > 1 ? json_sprintf("%lld/1 of %lld", succeeded, parallelism)
                           : json_sprintf("%lld/1", succeeded);
}

static json_t *cell_duration(const struct table__call *call)
{
    int64_t start_us, end_us = call->now_us;
    char text[TIMEFMT_MAX];
    if (!timefmt_parse(json_str_or_empty(call->object, "status", "startTime"), &start_us))
        return json_string("");
    timefmt_parse(json_str_or_empty(call->object, "status", "completionTime"), &end_us);
    timefmt_age(text, (end_us - start_us) / 1000000);
    return json_string(text);
}

static const struct table__function cells[] = {
    {"job_status", cell_status},
    {"job_completions", cell_completions},
    {"job_duration", cell_duration},
    {NULL, NULL},
};

KIND_RULES(batch_job) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .create = create,
    .validate = validate,
    .status = validate_status,
    .warn = warn_of_template,
    .cells = cells,
    .leaves_dependents = true,
};
