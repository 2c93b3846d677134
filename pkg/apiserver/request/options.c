/*
 * Validates request options: meta/v1 CreateOptions, UpdateOptions, PatchOptions, DeleteOptions and
 * ListOptions, by Kubernetes' rules. All errors are reported at once, as for an object.
 *
 * The options object of a request has no name, but is the subject of its Status: `ListOptions.meta.k8s.io ""
 * is invalid: …`.
 */
#include "request/verbs.h"

#include "base/mem.h"
#include "context/rv.h"
#include "object/quote.h"

#define REQUIRED "FieldValueRequired"
#define INVALID "FieldValueInvalid"
#define FORBIDDEN "FieldValueForbidden"
#define NOT_SUPPORTED "FieldValueNotSupported"

static int invalid(struct api_call *call, struct field_errors *errors, const char *kind)
{
    int rc = errors->count ? call_invalid_other(call, errors, "meta.k8s.io", kind, "") : 0;
    field_errors_free(errors);
    return rc;
}

static void check_dry_run(struct field_errors *errors, const char *unknown)
{
    if (unknown)
        field_errors_add(errors, NOT_SUPPORTED, "dryRun",
                         "Unsupported value: [\"%.200s\"]: supported values: \"All\"", unknown);
}

/* Printable, and short enough for managedFields. */
static void check_manager(struct field_errors *errors, const char *manager)
{
    if (!manager)
        return;
    if (strlen(manager) > VERBS_MANAGER_MAX)
        field_errors_add(errors, "FieldValueTooLong", "fieldManager",
                         "Too long: may not be more than %d bytes", VERBS_MANAGER_MAX);
    for (size_t i = 0; manager[i]; i++) {
        if ((unsigned char)manager[i] >= ' ' && manager[i] != 0x7f)
            continue;
        mem_auto char *shown = quote_text(manager);
        field_errors_add(errors, INVALID, "fieldManager",
                         "Invalid value: %s: invalid character U+%04X (at position %zu)", shown,
                         (unsigned)manager[i], i);
    }
}

static void check_write(struct field_errors *errors, const struct api_request *request)
{
    check_manager(errors, request->field_manager);
    check_dry_run(errors, request->dry_run_unknown);
    if (request->field_validation_unknown)
        field_errors_add(
            errors, NOT_SUPPORTED, "fieldValidation",
            "Unsupported value: \"%.200s\": supported values: \"\", \"Ignore\", \"Strict\", \"Warn\"",
            request->field_validation_unknown);
}

static void check_patch(struct field_errors *errors, const struct api_call *call)
{
    const struct api_request *request = call->request;
    bool apply = content_is(call, PATCH_APPLY);
    if (apply && !*(request->field_manager ?: ""))
        field_errors_add(errors, REQUIRED, "fieldManager", "Required value: is required for apply patch");
    if (!apply && request->force_set)
        field_errors_add(errors, FORBIDDEN, "force", "Forbidden: may not be specified for non-apply patch");
}

#define MATCH "resourceVersionMatch"

static void forbid(struct field_errors *errors, const char *field, const char *why)
{
    field_errors_add(errors, FORBIDDEN, field, "Forbidden: %s", why);
}

static void check_list(struct field_errors *errors, const struct api_request *request)
{
    const char *match = request->resource_version_match ?: "";
    const char *version = request->resource_version ?: "";
    bool exact = !strcmp(match, "Exact");
    if (*match && !*version)
        forbid(errors, MATCH, "resourceVersionMatch is forbidden unless resourceVersion is provided");
    if (*match && *(request->continue_token ?: ""))
        forbid(errors, MATCH, "resourceVersionMatch is forbidden when continue is provided");
    if (*match && !exact && strcmp(match, "NotOlderThan") != 0)
        field_errors_add(errors, NOT_SUPPORTED, MATCH,
                         "Unsupported value: \"%.200s\": supported values: \"Exact\", \"NotOlderThan\", \"\"",
                         match);
    if (exact && !strcmp(version, "0"))
        forbid(errors, MATCH, "resourceVersionMatch \"exact\" is forbidden for resourceVersion \"0\"");
    if (request->send_initial_events_set)
        forbid(errors, "sendInitialEvents", "sendInitialEvents is forbidden for list");
}

static void check_watch(struct field_errors *errors, const struct api_request *request)
{
    const char *match = request->resource_version_match ?: "";
    bool not_older = !strcmp(match, "NotOlderThan");
    if (request->send_initial_events_set && !not_older)
        forbid(errors, MATCH, "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan");
    if (*match && !request->send_initial_events_set)
        forbid(errors, MATCH,
               "resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided");
    if (*match && !not_older)
        field_errors_add(errors, NOT_SUPPORTED, MATCH,
                         "Unsupported value: \"%.200s\": supported values: \"NotOlderThan\"", match);
    if (*match && *(request->continue_token ?: ""))
        forbid(errors, MATCH, "resourceVersionMatch is forbidden when continue is provided");
}

/* A resourceVersion is a text to clients, but one that was handed out here is a number. */
static int check_version(struct api_call *call)
{
    uint64_t rv;
    const char *version = call->request->resource_version ?: "";
    if (!*version || rv_parse(version, &rv))
        return 0;
    bool digits = !version[strspn(version, "0123456789")];
    return err_set(&call->err, ERR_BAD_REQUEST,
                   "invalid resource version: resourceVersion: Invalid value: \"%.64s\": strconv.ParseUint: "
                   "parsing \"%.64s\": %s",
                   version, version, digits ? "value out of range" : "invalid syntax");
}

int options_check(struct api_call *call)
{
    static const char *const kinds[] = {
        [API_GET] = "GetOptions",       [API_LIST] = "ListOptions",
        [API_WATCH] = "ListOptions",    [API_CREATE] = "CreateOptions",
        [API_UPDATE] = "UpdateOptions", [API_PATCH] = "PatchOptions",
        [API_DELETE] = "DeleteOptions", [API_DELETE_COLLECTION] = "ListOptions",
    };
    const struct api_request *request = call->request;
    struct field_errors errors = {0};
    switch (request->verb) {
    case API_PATCH:
        check_patch(&errors, call);
        check_write(&errors, request);
        break;
    case API_CREATE:
    case API_UPDATE:
        check_write(&errors, request);
        break;
    case API_LIST:
    case API_DELETE_COLLECTION:
        check_list(&errors, request);
        break;
    case API_WATCH:
        check_watch(&errors, request);
        break;
    case API_GET:
    case API_DELETE: /* options_check_delete, once the body is read */
        break;
    }
    int rc = invalid(call, &errors, kinds[request->verb]);
    return rc ? rc : check_version(call);
}

static void check_propagation(struct field_errors *errors, const struct api_request *request,
                              const json_t *body)
{
    const char *policy = json_str(body, "propagationPolicy") ?: request->propagation_policy;
    if (!policy)
        return;
    if (json_is_boolean(json_object_get(body, "orphanDependents")) || request->orphan_dependents_set)
        field_errors_add(
            errors, INVALID, "propagationPolicy",
            "Invalid value: \"%.64s\": orphanDependents and deletionPropagation cannot be both set", policy);
    if (strcmp(policy, "Background") != 0 && strcmp(policy, "Foreground") != 0 &&
        strcmp(policy, "Orphan") != 0)
        field_errors_add(errors, NOT_SUPPORTED, "propagationPolicy",
                         "Unsupported value: \"%.64s\": supported values: \"Foreground\", \"Background\", "
                         "\"Orphan\", \"nil\"",
                         policy);
}

int options_check_delete(struct api_call *call, const json_t *body)
{
    struct field_errors errors = {0};
    const char *unknown = call->request->dry_run_unknown;
    size_t i;
    const json_t *value;
    json_array_foreach(json_object_get(body, "dryRun"), i, value)
    {
        if (strcmp(json_or_empty_(value), "All") != 0)
            unknown = json_or_empty_(value);
    }
    check_propagation(&errors, call->request, body);
    check_dry_run(&errors, unknown);
    return invalid(call, &errors, "DeleteOptions");
}
