/* StatefulSets. */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

/* ---- Defaults ---- */

static void default_int(json_t *object, const char *name, int64_t value)
{
    if (!json_object_get(object, name))
        json_set_int(object, name, value);
}

static void default_strategy(json_t *strategy)
{
    if (!*text_at(strategy, "type")) {
        json_set_str(strategy, "type", "RollingUpdate");
        json_object_ensure(strategy, "rollingUpdate");
    }
    json_t *rolling = json_object_get(strategy, "rollingUpdate");
    if (!rolling || strcmp(text_at(strategy, "type"), "RollingUpdate") != 0)
        return;
    default_int(rolling, "partition", 0);
    default_int(rolling, "maxUnavailable", 1);
}

/* Kubernetes shows the templates as if they were claims. */
static void complete_claims(const json_t *templates)
{
    size_t i;
    json_t *template;
    json_array_foreach(templates, i, template)
    {
        json_set_str(template, "apiVersion", "v1");
        json_set_str(template, "kind", "PersistentVolumeClaim");
        default_text(json_object_ensure(template, "status"), "phase", "Pending");
    }
}

static void set_defaults(json_t *object)
{
    json_t *spec = json_object_ensure(object, "spec");
    json_t *retention = json_object_ensure(spec, "persistentVolumeClaimRetentionPolicy");
    default_text(retention, "whenDeleted", "Retain");
    default_text(retention, "whenScaled", "Retain");
    default_strategy(json_object_ensure(spec, "updateStrategy"));
    complete_claims(json_object_get(spec, "volumeClaimTemplates"));
}

static void create(json_t *object, int64_t now_us)
{
    begin_without_replicas(object, now_us);
    json_set_int(json_object_get(object, "status"), "availableReplicas", 0);
}

/* ---- Validation ---- */

static void check_management(struct field_errors *errors, const struct where *at, const char *policy)
{
    static const char *const policies[] = {"OrderedReady", "Parallel", NULL};
    if (!is_one_of(policy, policies))
        error_invalid_text(errors, at, policy, "must be 'OrderedReady' or 'Parallel'");
}

static void check_rolling_update(struct field_errors *errors, const struct where *at, const json_t *rolling)
{
    const json_t *unavailable = json_object_get(rolling, "maxUnavailable");
    const struct where *unavailable_at = AT(at, "maxUnavailable");
    check_not_negative(errors, AT(at, "partition"), json_object_get(rolling, "partition"));
    if (!unavailable)
        return;
    check_share(errors, unavailable_at, unavailable);
    if (!share_number(unavailable))
        error_invalid(errors, unavailable_at, unavailable, "cannot be 0");
    if (share_percent(unavailable) > 100)
        error_invalid(errors, unavailable_at, unavailable, "must not be greater than 100%");
}

/* As Kubernetes shows these two: by the names that they have inside it. */
static json_t *shown_rolling(const json_t *rolling)
{
    return rolling ? json_pack("{sI sO?}", "Partition", (json_int_t)int_at(rolling, "partition"),
                               "MaxUnavailable", json_object_get(rolling, "maxUnavailable"))
                   : json_null();
}

static json_t *shown_strategy(const json_t *strategy)
{
    return json_pack("{ss so}", "Type", text_at(strategy, "type"), "RollingUpdate",
                     shown_rolling(json_object_get(strategy, "rollingUpdate")));
}

static void check_strategy(struct field_errors *errors, const struct where *at, const json_t *strategy)
{
    const char *type = text_at(strategy, "type");
    const json_t *rolling = json_object_get(strategy, "rollingUpdate");
    if (!strcmp(type, "RollingUpdate")) {
        check_rolling_update(errors, AT(at, "rollingUpdate"), rolling);
    } else if (strcmp(type, "OnDelete") != 0) {
        json_auto_t *shown = shown_strategy(strategy);
        error_invalid(errors, at, shown, "must be 'RollingUpdate' or 'OnDelete'");
    } else if (rolling) {
        json_auto_t *shown = shown_rolling(rolling);
        error_invalid(errors, AT(at, "rollingUpdate"), shown,
                      "only allowed for updateStrategy 'RollingUpdate'");
    }
}

static void check_retention(struct field_errors *errors, const struct where *at, const json_t *retention)
{
    static const char *const policies[] = {"Retain", "Delete", NULL};
    static const char *const names[] = {"whenDeleted", "whenScaled"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (!is_one_of(text_at(retention, names[i]), policies))
            error_not_supported(errors, AT(at, names[i]), text_at(retention, names[i]), policies);
}

static void check_selector(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *value = json_object_get(spec, "selector");
    const struct where *selector_at = AT(at, "selector");
    struct selector *selector = NULL;
    if (!value) {
        error_required(errors, selector_at, "");
        return;
    }
    check_label_selector(errors, selector_at, value);
    if (selector_from_object(&selector, value, NULL))
        return;
    if (selector_empty(selector))
        error_invalid(errors, selector_at, value, "empty selector is invalid for statefulset");
    else
        check_selected(errors, AT(at, "template"), json_object_get(spec, "template"), selector);
    selector_free(selector);
}

/* A copy of the template of pods with the volumes that they get from claims. */
static json_t *with_claims(const json_t *spec)
{
    json_t *template = json_deep_copy(json_object_get(spec, "template"));
    json_auto_t *claims = json_object();
    size_t i;
    json_t *claim;
    json_array_foreach(json_object_get(spec, "volumeClaimTemplates"), i, claim)
    {
        const char *name = json_str_or_empty(claim, "metadata", "name");
        json_set_str(claims, name, name);
    }
    if (json_object_size(claims))
        storage_mount_claims(json_object_ensure(template, "spec"), claims);
    return template;
}

static void check_template(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const struct where *claims = AT(at, "volumeClaimTemplates");
    size_t i;
    json_t *claim;
    json_array_foreach(json_object_get(spec, "volumeClaimTemplates"), i, claim)
    {
        const struct where *here = AT_INDEX(claims, i);
        check_claim_spec(errors, AT(here, "spec"), json_object_get(claim, "spec"));
    }
    json_auto_t *template = with_claims(spec);
    json_object_del(json_at(template, "spec"), "hostname"); /* the controller sets these */
    json_object_del(json_at(template, "spec"), "subdomain");
    check_kept_template(errors, AT(at, "template"), template, "StatefulSet");
}

static void check_spec(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const struct where *ordinals = AT(at, "ordinals");
    const char *service = text_at(spec, "serviceName");
    check_management(errors, AT(at, "podManagementPolicy"), text_at(spec, "podManagementPolicy"));
    check_strategy(errors, AT(at, "updateStrategy"), json_object_get(spec, "updateStrategy"));
    check_retention(errors, AT(at, "persistentVolumeClaimRetentionPolicy"),
                    json_object_get(spec, "persistentVolumeClaimRetentionPolicy"));
    check_not_negative(errors, AT(at, "replicas"), json_object_get(spec, "replicas"));
    check_not_negative(errors, AT(at, "minReadySeconds"), json_object_get(spec, "minReadySeconds"));
    check_not_negative(errors, AT(ordinals, "start"), json_at(spec, "ordinals", "start"));
    if (*service)
        check_name(errors, AT(at, "serviceName"), service, name_check_dns_label);
    check_selector(errors, at, spec);
    check_template(errors, at, spec);
}

/* ---- Updates ---- */

/* Whether the specs differ in what is decided once and for all. */
static bool has_moved(const json_t *spec, const json_t *old)
{
    static const char *const free_to_change[] = {"replicas",
                                                 "ordinals",
                                                 "template",
                                                 "updateStrategy",
                                                 "revisionHistoryLimit",
                                                 "persistentVolumeClaimRetentionPolicy",
                                                 "minReadySeconds"};
    json_auto_t *now = json_copy((json_t *)spec), *before = json_copy((json_t *)old);
    for (size_t i = 0; i < sizeof(free_to_change) / sizeof(free_to_change[0]); i++) {
        json_object_del(now, free_to_change[i]);
        json_object_del(before, free_to_change[i]);
    }
    return !json_equal(now, before);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec");
    const json_t *claims = json_object_get(spec, "volumeClaimTemplates");
    check_spec(errors, at, spec);
    for (size_t i = 0; !old && i < json_array_size(claims); i++)
        check_new_claim_spec(errors, AT(AT_INDEX(AT(at, "volumeClaimTemplates"), i), "spec"),
                             json_at(json_array_get(claims, i), "spec"));
    if (old && has_moved(spec, json_object_get(old, "spec")))
        error_forbidden(errors, at,
                        "updates to statefulset spec for fields other than 'replicas', 'ordinals', "
                        "'template', 'updateStrategy', 'revisionHistoryLimit', "
                        "'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden");
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const names[] = {
        "replicas",          "readyReplicas",      "currentReplicas", "updatedReplicas",
        "availableReplicas", "observedGeneration", "collisionCount",  NULL};
    static const char *const parts[] = {"readyReplicas", "currentReplicas", "updatedReplicas",
                                        "availableReplicas", NULL};
    const json_t *status = json_object_get(object, "status");
    const struct where *at = AT(NULL, "status");
    check_counts(errors, status, names, parts);
    if (int_at(status, "collisionCount") < json_int_or(0, old, "status", "collisionCount"))
        error_invalid_int(errors, AT(at, "collisionCount"), int_at(status, "collisionCount"),
                          "cannot be decremented");
}

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *claims = json_at(object, "spec", "volumeClaimTemplates");
    warn_of_template(out, object, old);
    for (size_t i = 0; i < json_array_size(claims); i++)
        warn_of_claim_spec(out, AT_INDEX(AT(at, "volumeClaimTemplates"), i),
                           json_at(json_array_get(claims, i), "spec"));
    if (json_int_or(0, object, "spec", "revisionHistoryLimit") < 0)
        warn_at(out, AT(at, "revisionHistoryLimit"),
                "a negative value retains all historical revisions; a value >= 0 is recommended");
}

KIND_RULES(apps_stateful_set) = {
    .name = name_check_dns_label,
    .defaults = set_defaults,
    .create = create,
    .validate = validate,
    .status = validate_status,
    .warn = warn,
};
