/* CustomResourceDefinitions. Their schemas are validated in crd_schema.c. */
#include "kind/custom/crd_schema.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/custom/custom.h"
#include "kind/validate/validate_webhook.h"
#include "object/custom/crd_status.h"

#include <ctype.h>
#include <string.h>

#define SELECTABLE_MAX 8
#define VERSIONS_MAX 256
#define API_VERSION_MAX 255
#define WARNING_MAX 256
#define APPROVAL_RULE "protected groups must have approval annotation \"" CRD_APPROVAL "\""
#define APPROVAL_LINK ", see https://github.com/kubernetes/enhancements/pull/1111"

static bool lists(const json_t *list, const char *member, const char *text)
{
    size_t i;
    json_t *item;
    json_array_foreach(
        list, i, item) if (!strcmp(member ? text_at(item, member) : json_or_empty_(item), text)) return true;
    return false;
}

/* ---- what is written ---- */

static void note_storage_version(json_t *object)
{
    size_t i;
    json_t *version;
    json_array_foreach(json_at(object, "spec", "versions"), i, version)
    {
        if (!json_bool_at(version, "storage"))
            continue;
        json_t *status =
            json_deep_copy(json_object_ensure(object, "status")); /* the live object has it, too */
        json_t *stored = json_array_ensure(status, "storedVersions");
        if (!lists(stored, NULL, text_at(version, "name")))
            json_array_append_new(stored, json_string(text_at(version, "name")));
        json_object_set_new(object, "status", status);
        return;
    }
}

static void defaults(json_t *object)
{
    json_t *spec = json_object_ensure(object, "spec"), *names = json_object_ensure(spec, "names");
    mem_auto char *lower = mem_strdup(text_at(names, "kind")), *list = mem_printf("%sList", lower);
    for (char *c = lower; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    if (*lower) {
        default_text(names, "singular", lower);
        default_text(names, "listKind", list);
    }
    if (!json_object_get(spec, "conversion"))
        json_object_set_new(spec, "conversion", json_pack("{s:s}", "strategy", "None"));
    /* With an empty list nothing would keep the storage version in the spec once another one follows it. */
    if (json_object_get(object, "status") && !json_array_size(json_at(object, "status", "storedVersions")))
        note_storage_version(object);
}

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    json_object_set_new(object, "status",
                        json_pack("{s:{s:s,s:s}}", "acceptedNames", "plural", "", "kind", ""));
    note_storage_version(object);
}

static void update(json_t *object, const json_t *live)
{
    (void)live;
    note_storage_version(object);
}

/* ---- versions ---- */

static bool check_path(struct field_errors *errors, const struct where *at, const char *path)
{
    if (!*path)
        error_required(errors, at, "");
    else if (*path != '.')
        error_invalid_text(errors, at, path, "must be a simple json path starting with .");
    return *path == '.';
}

static void check_subresources(struct field_errors *errors, const struct where *at, const json_t *version)
{
    static const struct {
        const char *name, *detail;
        bool in_spec, in_status;
    } paths[] = {
        {"specReplicasPath", "should be a json path under .spec", true, false},
        {"statusReplicasPath", "should be a json path under .status", false, true},
        {"labelSelectorPath", "should be a json path under either .spec or .status", true, true},
    };
    const json_t *scale = json_at(version, "subresources", "scale");
    for (size_t i = 0; scale && i < sizeof(paths) / sizeof(paths[0]); i++) {
        const struct where *here = AT(AT(at, "scale"), paths[i].name);
        const char *path = text_at(scale, paths[i].name);
        bool optional = paths[i].in_spec && paths[i].in_status;
        if ((*path || !optional) && check_path(errors, here, path) &&
            !(paths[i].in_spec && !strncmp(path, ".spec.", 6)) &&
            !(paths[i].in_status && !strncmp(path, ".status.", 8)))
            error_invalid_text(errors, here, path, paths[i].detail);
    }
}

static void check_columns(struct field_errors *errors, const struct where *at, const json_t *version)
{
    static const char *const types[] = {"boolean", "date", "integer", "number", "string", NULL};
    static const char *const formats[] = {"",      "byte",  "date",  "date-time", "double",
                                          "float", "int32", "int64", "password",  NULL};
    size_t i;
    json_t *column;
    json_array_foreach(json_object_get(version, "additionalPrinterColumns"), i, column)
    {
        const struct where *here = AT_INDEX(at, i);
        if (!*text_at(column, "name"))
            error_required(errors, AT(here, "name"), "");
        if (!is_one_of(text_at(column, "type"), types))
            error_invalid_text(errors, AT(here, "type"), text_at(column, "type"),
                               "must be one of boolean,date,integer,number,string");
        if (!is_one_of(text_at(column, "format"), formats))
            error_invalid_text(errors, AT(here, "format"), text_at(column, "format"),
                               "must be one of byte,date,date-time,double,float,int32,int64,password");
        check_path(errors, AT(here, "JSONPath"), text_at(column, "jsonPath"));
    }
}

/* Why objects cannot be selected by a path; NULL: they can. */
static const char *unselectable(const json_t *schema, const char *path)
{
    static const char *const types[] = {"string", "boolean", "integer", NULL};
    if (strchr(path, '['))
        return "is an invalid path: array notation is not allowed";
    if (!strncmp(path, ".metadata.", strlen(".metadata.")))
        return "must not point to fields in metadata";
    for (size_t len; *path; path += 1 + len) {
        len = strcspn(path + 1, ".");
        const json_t *property = json_object_getn(json_object_get(schema, "properties"), path + 1, len);
        schema = property ? property : json_object_get(schema, "additionalProperties");
    }
    if (!schema)
        return "is an invalid path: does not refer to a valid field";
    return is_one_of(text_at(schema, "type"), types)
               ? NULL
               : "must point to a field of type string, boolean or integer. Enum string fields and strings "
                 "with formats are allowed.";
}

static void check_selectable(struct field_errors *errors, const struct where *at, const json_t *version)
{
    json_auto_t *seen = json_object();
    size_t i;
    json_t *field;
    json_array_foreach(json_object_get(version, "selectableFields"), i, field)
    {
        const struct where *here = AT(AT_INDEX(at, i), "jsonPath");
        const char *path = text_at(field, "jsonPath");
        const char *why = check_path(errors, here, path)
                              ? unselectable(json_at(version, "schema", "openAPIV3Schema"), path)
                              : NULL;
        if (why)
            error_invalid_text(errors, here, path, why);
        if (pair_occurs(seen, path, ""))
            error_duplicate_text(errors, here, path);
    }
    if (json_object_size(seen) > SELECTABLE_MAX)
        error_too_many(errors, at, json_object_size(seen), SELECTABLE_MAX);
}

static void check_schema(struct field_errors *errors, const struct where *at, const json_t *version)
{
    const json_t *schema = json_at(version, "schema", "openAPIV3Schema");
    if (schema)
        crd_schema_check(errors, AT(at, "openAPIV3Schema"), schema,
                         json_at(version, "subresources", "status") != NULL);
}

/* Kubernetes tells of a part that all versions have alike once, as of a member of the spec. */
static void check_parts(struct field_errors *errors, const struct where *at, const json_t *versions)
{
    static const struct {
        const char *name, *shared;
        void (*check)(struct field_errors *errors, const struct where *at, const json_t *version);
    } parts[] = {
        {"schema", "validation", check_schema},
        {"subresources", "subresources", check_subresources},
        {"additionalPrinterColumns", "additionalPrinterColumns", check_columns},
        {"selectableFields", "selectableFields", check_selectable},
    };
    const json_t *first = json_array_get(versions, 0);
    for (size_t p = 0; p < sizeof(parts) / sizeof(parts[0]); p++) {
        const char *name = parts[p].name;
        bool alike = true;
        size_t i;
        json_t *version;
        json_array_foreach(versions, i, version) alike &=
            json_equal(json_object_get(version, name), json_object_get(first, name));
        if (alike)
            parts[p].check(errors, AT(at, parts[p].shared), first);
        else
            json_array_foreach(versions, i, version) parts[p].check(
                errors, AT(AT_INDEX(AT(at, "versions"), i), name), version);
    }
}

/* It becomes a header. */
static void check_warning(struct field_errors *errors, const struct where *at, const char *text,
                          bool deprecated)
{
    const char *why = NULL;
    if (!deprecated)
        why = "can only be set for deprecated versions";
    else if (!*text)
        why = "must not be an empty string";
    else if (strlen(text) > WARNING_MAX)
        why = "must be <= 256 characters long";
    for (const char *c = text; *c && !why; c++)
        if (iscntrl((unsigned char)*c))
            why = "must only contain printable UTF-8 characters";
    if (why)
        error_invalid_text(errors, at, text, why);
}

static void check_versions(struct field_errors *errors, const struct where *at, const json_t *versions,
                           const char *group)
{
    json_auto_t *names = json_array(), *seen = json_object();
    size_t i, storing = 0;
    json_t *version;
    json_array_foreach(versions, i, version)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(version, "name"), *warning = json_str(version, "deprecationWarning");
        if (check_name(errors, AT(here, "name"), name, name_check_dns1035_label) &&
            strlen(group) + 1 + strlen(name) > API_VERSION_MAX)
            error_invalid_text(errors, AT(here, "name"), name,
                               "must make an apiVersion of at most 255 characters");
        if (!json_at(version, "schema", "openAPIV3Schema"))
            error_required(errors, AT(here, "schema.openAPIV3Schema"), "");
        if (warning)
            check_warning(errors, AT(here, "deprecationWarning"), warning,
                          json_bool_at(version, "deprecated"));
        storing += json_bool_at(version, "storage");
        json_array_append_new(names, json_string(name));
        json_object_set_new(seen, name, json_true());
    }
    if (json_array_size(names) > VERSIONS_MAX)
        error_too_many(errors, at, json_array_size(names), VERSIONS_MAX);
    if (json_object_size(seen) != json_array_size(names))
        error_invalid(errors, at, names, "must contain unique version names");
    if (storing != 1)
        error_invalid(errors, at, names, "must have exactly one version marked as storage version");
}

static void check_stored_versions(struct field_errors *errors, const json_t *object)
{
    size_t i;
    json_t *stored;
    json_array_foreach(json_at(object, "status", "storedVersions"), i, stored)
    {
        const char *name = json_or_empty_(stored);
        if (lists(json_at(object, "spec", "versions"), "name", name))
            continue;
        mem_auto char *detail =
            mem_printf("missing from spec.versions; %s was previously a storage version, and must remain in "
                       "spec.versions until a storage migration ensures no data remains persisted in %s and "
                       "removes %s from status.storedVersions",
                       name, name, name);
        error_invalid(errors, AT_INDEX(AT(NULL, "status.storedVersions"), i), stored, detail);
    }
}

/* ---- the whole ---- */

static void check_names(struct field_errors *errors, const struct where *at, const json_t *names,
                        bool required)
{
    static const char *const single[] = {"plural", "singular", "kind", "listKind", NULL};
    static const char *const several[] = {"shortNames", "categories", NULL};
    size_t i;
    json_t *item;
    for (const char *const *member = single; *member; member++) {
        const char *name = text_at(names, *member);
        if (*name && strcasestr(*member, "kind"))
            check_kind_name(errors, AT(at, *member), name);
        else if (*name || required)
            check_required_name(errors, AT(at, *member), name, name_check_dns1035_label);
    }
    for (const char *const *member = several; *member; member++)
        json_array_foreach(json_object_get(names, *member), i, item)
            check_name(errors, AT_INDEX(AT(at, *member), i), json_or_empty_(item), name_check_dns1035_label);
    if (*text_at(names, "kind") && !strcmp(text_at(names, "kind"), text_at(names, "listKind")))
        error_invalid_text(errors, AT(at, "listKind"), text_at(names, "kind"),
                           "kind and listKind may not be the same");
}

static void check_conversion(struct field_errors *errors, const struct where *at, const json_t *conversion)
{
    static const char *const strategies[] = {"None", "Webhook", NULL};
    const json_t *webhook = json_object_get(conversion, "webhook"),
                 *config = json_object_get(webhook, "clientConfig");
    const struct where *config_at = AT(at, "webhookClientConfig");
    check_enum(errors, AT(at, "strategy"), text_at(conversion, "strategy"), strategies);
    if (strcmp(text_at(conversion, "strategy"), "Webhook") != 0) {
        if (json_object_size(webhook))
            error_forbidden(errors, config_at, "should not be set when strategy is not set to Webhook");
        return;
    }
    if (config)
        check_client_config(errors, config_at, config);
    else
        error_required(errors, config_at, "required when strategy is set to Webhook");
    check_review_versions(errors, AT(at, "conversionReviewVersions"),
                          json_object_get(webhook, "conversionReviewVersions"));
}

static void check_spec(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const scopes[] = {"Cluster", "Namespaced", NULL};
    const char *group = text_at(spec, "group");
    check_required_name(errors, AT(at, "group"), group, name_check_dns_subdomain);
    if (*group && !strchr(group, '.'))
        error_invalid_text(errors, AT(at, "group"), group, "should be a domain with at least one dot");
    check_enum(errors, AT(at, "scope"), text_at(spec, "scope"), scopes);
    check_versions(errors, AT(at, "versions"), json_object_get(spec, "versions"), group);
    check_names(errors, AT(at, "names"), json_object_get(spec, "names"), true);
    check_parts(errors, at, json_object_get(spec, "versions"));
    check_conversion(errors, AT(at, "conversion"), json_object_get(spec, "conversion"));
    if (json_bool_at(spec, "preserveUnknownFields"))
        error_invalid(errors, AT(at, "preserveUnknownFields"), json_true(),
                      "cannot set to true, set " X_PRESERVE " to true in spec.versions[*].schema instead");
}

static void check_approval(struct field_errors *errors, const json_t *object)
{
    const struct where *at = AT_KEY(AT(NULL, "metadata.annotations"), CRD_APPROVAL);
    if (crd_approval(object) == CRD_APPROVAL_MISSING)
        error_required(errors, at, APPROVAL_RULE APPROVAL_LINK);
    if (crd_approval(object) == CRD_APPROVAL_INVALID)
        error_invalid(errors, at, json_at(object, "metadata", "annotations", CRD_APPROVAL),
                      APPROVAL_RULE
                      " with either a URL or a reason starting with \"unapproved\"" APPROVAL_LINK);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *spec = json_object_get(object, "spec"), *before = json_object_get(old, "spec");
    const char *name = json_str_or_empty(object, "metadata", "name");
    mem_auto char *wanted =
        mem_printf("%s.%s", json_str_or_empty(spec, "names", "plural"), text_at(spec, "group"));
    if (!old && strcmp(name, wanted) != 0)
        error_invalid_text(errors, AT(NULL, "metadata.name"), name,
                           "must be spec.names.plural+\".\"+spec.group");
    if (!json_equal(spec, before)) {
        check_spec(errors, AT(NULL, "spec"), spec);
        check_stored_versions(errors, object);
    }
    if (crd_status_established(old)) {
        check_immutable(errors, AT(NULL, "spec.scope"), json_at(spec, "scope"), json_at(before, "scope"),
                        "field is immutable");
        check_immutable(errors, AT(NULL, "spec.names.kind"), json_at(spec, "names", "kind"),
                        json_at(before, "names", "kind"), "field is immutable");
    }
    check_approval(errors, object);
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    check_names(errors, AT(NULL, "status.acceptedNames"), json_at(object, "status", "acceptedNames"), false);
}

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    const json_t *versions = json_at(object, "spec", "versions");
    size_t i;
    json_t *version;
    if (!json_equal(versions, json_at(old, "spec", "versions")))
        json_array_foreach(versions, i, version)
            crd_schema_warn(out, json_at(version, "schema", "openAPIV3Schema"));
}

bool custom_is_definition(const struct resource_key *key)
{
    return !strcmp(key->group, CRD_GROUP);
}

KIND_RULES(apiextensions_crd) = {
    .name = name_check_dns_subdomain,
    .defaults = defaults,
    .create = create,
    .update = update,
    .validate = validate,
    .enumerates = true,
    .any_finalizers = true,
    .status = validate_status,
    .warn = warn,
    .finalizer = CRD_FINALIZER,
};
