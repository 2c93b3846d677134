/* Validates the spec of a Job, except for its selector and its policies. */
#include "kind/groups/batch_job.h"

#include "codec/json.h"

#include <string.h>

/* What a cluster can keep track of, with the indexes of pods in one status. */
#define PARALLELISM_MAX 100000
#define COMPLETIONS_MANY 100000
#define OF_MANY_MAX 10000
#define MANAGER_MAX 63

static void check_counts_of_job(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const names[] = {"parallelism",
                                        "completions",
                                        "activeDeadlineSeconds",
                                        "backoffLimit",
                                        "ttlSecondsAfterFinished",
                                        "backoffLimitPerIndex",
                                        "maxFailedIndexes"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        check_not_negative(errors, AT(at, names[i]), json_object_get(spec, names[i]));
}

static void check_many(struct field_errors *errors, const struct where *at, const json_t *spec,
                       const char *name)
{
    if (int_at(spec, name) > OF_MANY_MAX)
        error_invalid_int(errors, AT(at, name), int_at(spec, name),
                          "must be less than or equal to 10000 when completions are above 100000 and used "
                          "with backoff limit per index");
}

/* Limits on the failures of single indexes. */
static void check_index_limits(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *failed = json_object_get(spec, "maxFailedIndexes");
    int64_t completions = int_at(spec, "completions"), max = json_integer_value(failed);
    if (failed && max > completions)
        error_invalid_int(errors, AT(at, "maxFailedIndexes"), max,
                          "must be less than or equal to completions");
    if (failed && max > COMPLETIONS_MANY)
        error_invalid_int(errors, AT(at, "maxFailedIndexes"), max, "must be less than or equal to 100000");
    if (!json_object_get(spec, "backoffLimitPerIndex") || completions <= COMPLETIONS_MANY)
        return;
    if (!failed)
        error_required(errors, AT(at, "maxFailedIndexes"),
                       "must be specified when completions is above 100000");
    check_many(errors, at, spec, "parallelism");
    check_many(errors, at, spec, "maxFailedIndexes");
}

static void check_mode(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const modes[] = {"Indexed", "NonIndexed", NULL};
    const char *mode = text_at(spec, "completionMode");
    const json_t *limit = json_object_get(spec, "backoffLimitPerIndex");
    if (json_object_get(spec, "maxFailedIndexes") && !limit)
        error_required(errors, AT(at, "backoffLimitPerIndex"), "when maxFailedIndexes is specified");
    if (*mode && !is_one_of(mode, modes))
        error_not_supported(errors, AT(at, "completionMode"), mode, modes);
    if (strcmp(mode, "Indexed") != 0) {
        if (limit)
            error_invalid(errors, AT(at, "backoffLimitPerIndex"), limit, "requires indexed completion mode");
        return;
    }
    if (!json_object_get(spec, "completions"))
        error_required(errors, AT(at, "completions"), "when completion mode is Indexed");
    if (int_at(spec, "parallelism") > PARALLELISM_MAX)
        error_invalid_int(errors, AT(at, "parallelism"), int_at(spec, "parallelism"),
                          "must be less than or equal to 100000 when completion mode is Indexed");
    check_index_limits(errors, at, spec);
}

static void check_restart_policy(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const ending[] = {"OnFailure", "Never", NULL};
    const struct where *template = AT(at, "template"), *pod = AT(template, "spec");
    const char *policy = json_str_or_empty(spec, "template", "spec", "restartPolicy");
    if (!*policy || !strcmp(policy, "Always"))
        error_required(errors, AT(pod, "restartPolicy"), "valid values: \"OnFailure\", \"Never\"");
    else if (!is_one_of(policy, ending))
        error_not_supported(errors, AT(pod, "restartPolicy"), policy, ending);
    else if (json_object_get(spec, "podFailurePolicy") && strcmp(policy, "Never") != 0)
        error_invalid_text(errors, AT(pod, "restartPolicy"), policy,
                           "only \"Never\" is supported when podFailurePolicy is specified");
}

static void check_replacement(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const both[] = {"Failed", "TerminatingOrFailed", NULL};
    const char *policy = text_at(spec, "podReplacementPolicy");
    const char *const *allowed =
        json_object_get(spec, "podFailurePolicy") ? (const char *const[]){"Failed", NULL} : both;
    if (*policy && !is_one_of(policy, allowed))
        error_not_supported(errors, AT(at, "podReplacementPolicy"), policy, allowed);
}

static void check_manager(struct field_errors *errors, const struct where *at, const char *manager)
{
    struct name_faults faults = {0};
    const char *slash = strchr(manager, '/');
    if (strlen(manager) > MANAGER_MAX)
        error_too_long(errors, at, MANAGER_MAX);
    if (!slash || slash == manager || !slash[1] || !name_check_label_key(&faults, manager))
        error_invalid_text(errors, at, manager, "must be a domain-prefixed path (such as \"acme.io/foo\")");
}

void check_job_spec(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    check_counts_of_job(errors, at, spec);
    if (json_object_get(spec, "managedBy"))
        check_manager(errors, AT(at, "managedBy"), text_at(spec, "managedBy"));
    check_mode(errors, at, spec);
    check_failure_policy(errors, at, spec);
    check_success_policy(errors, at, spec);
    check_replacement(errors, at, spec);
    check_pod_template(errors, AT(at, "template"), json_object_get(spec, "template"));
    check_restart_policy(errors, at, spec);
}
