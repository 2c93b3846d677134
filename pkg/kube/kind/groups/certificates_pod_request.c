/* PodCertificateRequests. Admission checks their key and their certificate, and who may sign. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_certificates.h"
#include "kind/validate/validate_conditions.h"

#include "codec/json.h"

#define UID_MAX 128
#define CHAIN_MAX (100 * 1024)

static const char *const outcomes[] = {"Issued", "Denied", "Failed", NULL};

static void check_uid(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const char *uid = text_at(spec, at->name);
    if (!*uid)
        error_invalid_text(errors, at, uid, "must not be empty");
    else if (strlen(uid) > UID_MAX)
        error_too_long(errors, at, UID_MAX);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const references[][2] = {
        {"podName", "podUID"}, {"serviceAccountName", "serviceAccountUID"}, {"nodeName", "nodeUID"}};
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(object, "spec");
    if (old)
        return;
    check_pod_certificate(errors, at, spec, "unverifiedUserAnnotations");
    for (size_t i = 0; i < sizeof(references) / sizeof(*references); i++) {
        check_name(errors, AT(at, references[i][0]), text_at(spec, references[i][0]),
                   name_check_dns_subdomain);
        check_uid(errors, AT(at, references[i][1]), spec);
    }
}

/* "Pending" without one. */
static const char *outcome_of(const json_t *object)
{
    return json_str(json_array_get(json_at(object, "status", "conditions"), 0), "type") ?: "Pending";
}

static void check_outcome(struct field_errors *errors, const struct where *at, const json_t *conditions)
{
    static const char *const only_true[] = {"True", NULL};
    const struct where *first = AT_INDEX(at, 0);
    if (json_array_size(conditions) > 1)
        error_too_many(errors, at, json_array_size(conditions), 1);
    check_enum(errors, AT(first, "type"), text_at(json_array_get(conditions, 0), "type"), outcomes);
    check_enum(errors, AT(first, "status"), text_at(json_array_get(conditions, 0), "status"), only_true);
}

/* A request gets one outcome, and only one that is issued gets more. */
static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const of_issued[] = {"certificateChain", "notBefore", "beginRefreshAt", "notAfter"};
    const struct where *at = AT(NULL, "status");
    const json_t *status = json_at(object, "status"), *conditions = json_at(status, "conditions");
    bool issued = !strcmp(outcome_of(object), "Issued");
    if (is_one_of(outcome_of(old), outcomes)) {
        if (!json_equal(status, json_at(old, "status")))
            error_forbidden(errors, at, "immutable after PodCertificateRequest is issued, denied, or failed");
        return;
    }
    check_status_conditions(errors, object, old);
    if (json_array_size(conditions))
        check_outcome(errors, AT(at, "conditions"), conditions);
    for (size_t i = 0; i < sizeof(of_issued) / sizeof(*of_issued); i++) {
        if (issued && !*text_at(status, of_issued[i]))
            error_required(errors, AT(at, of_issued[i]), "must be set when the certificate is issued");
        else if (!issued && *text_at(status, of_issued[i]))
            error_forbidden(errors, AT(at, of_issued[i]), "may be set only with the condition Issued");
    }
    if (json_string_length(json_at(status, "certificateChain")) > (size_t)CHAIN_MAX)
        error_too_long(errors, AT(at, "certificateChain"), CHAIN_MAX);
}

static json_t *cell_outcome(const struct table__call *call)
{
    return json_string(outcome_of(call->object));
}

static const struct table__function cells[] = {{"outcome", cell_outcome}, {0}};

KIND_RULES(certificates_pod_request) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .status = validate_status,
    .cells = cells,
    .stay_apart = true, /* a certificate is for the key of one request */
};
