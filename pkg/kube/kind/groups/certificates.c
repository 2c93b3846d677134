/* CertificateSigningRequests. Admission checks the contents of their request and their certificate. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_certificates.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"

#define EXPIRATION_S_MIN 600

static const char *const verdicts[] = {"Approved", "Denied", "Failed", NULL};

static void keep_spec(json_t *object, const json_t *live)
{
    json_object_set(object, "spec", json_object_get(live, "spec"));
}

static void check_usages(struct field_errors *errors, const struct where *at, const json_t *usages)
{
    static const char *const known[] = {"any",
                                        "cert sign",
                                        "client auth",
                                        "code signing",
                                        "content commitment",
                                        "crl sign",
                                        "data encipherment",
                                        "decipher only",
                                        "digital signature",
                                        "email protection",
                                        "encipher only",
                                        "ipsec end system",
                                        "ipsec tunnel",
                                        "ipsec user",
                                        "key agreement",
                                        "key encipherment",
                                        "microsoft sgc",
                                        "netscape sgc",
                                        "ocsp signing",
                                        "s/mime",
                                        "server auth",
                                        "signing",
                                        "timestamping",
                                        NULL};
    json_auto_t *seen = json_object();
    size_t i;
    const json_t *usage;
    if (!json_array_size(usages))
        error_required(errors, at, "");
    json_array_foreach(usages, i, usage)
    {
        check_enum(errors, AT_INDEX(at, i), json_or_empty_(usage), known);
        if (pair_occurs(seen, json_or_empty_(usage), ""))
            error_duplicate(errors, AT_INDEX(at, i), usage);
    }
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec");
    check_usages(errors, AT(at, "usages"), json_object_get(spec, "usages"));
    if (!old) /* it stays as it was accepted */
        check_signer_name(errors, AT(at, "signerName"), text_at(spec, "signerName"));
    if (json_int_or(EXPIRATION_S_MIN, spec, "expirationSeconds") < EXPIRATION_S_MIN)
        error_invalid_int(errors, AT(at, "expirationSeconds"), int_at(spec, "expirationSeconds"),
                          "may not specify a duration less than 600 seconds (10 minutes)");
}

/* ---- approval and status ---- */

static void take_approval(json_t *object, const json_t *sent)
{
    static const char *const taken[] = {"labels", "annotations"};
    json_t *metadata = json_object_get(object, "metadata");
    json_object_set_new(object, "status",
                        json_pack("{sO* sO*}", "conditions", json_at(sent, "status", "conditions"),
                                  "certificate", json_at(object, "status", "certificate")));
    for (size_t i = 0; i < sizeof(taken) / sizeof(*taken); i++) {
        json_object_del(metadata, taken[i]);
        json_object_set(metadata, taken[i], json_at(sent, "metadata", taken[i]));
    }
}

static void check_conditions(struct field_errors *errors, const struct where *at, const json_t *object)
{
    static const char *const any[] = {"False", "True", "Unknown", NULL};
    static const char *const only_true[] = {"True", NULL};
    json_auto_t *seen = json_object();
    size_t i;
    const json_t *condition;
    json_array_foreach(json_at(object, "status", "conditions"), i, condition)
    {
        const struct where *item = AT_INDEX(at, i);
        const char *type = text_at(condition, "type");
        if (!*type)
            error_required(errors, AT(item, "type"), "");
        check_enum(errors, AT(item, "status"), text_at(condition, "status"),
                   is_one_of(type, verdicts) ? only_true : any);
        if (pair_occurs(seen, type, ""))
            error_duplicate_text(errors, AT(item, "type"), type);
    }
    if (table__condition(object, "Approved") && table__condition(object, "Denied"))
        error_invalid_text(errors, at, "Denied", "Approved and Denied conditions are mutually exclusive");
}

/* A verdict stays, and only an approval gives one other than Failed. */
static void check_verdicts(struct field_errors *errors, const json_t *object, const json_t *old,
                           bool approving)
{
    const struct where *status = AT(NULL, "status"), *at = AT(status, "conditions");
    check_conditions(errors, at, object);
    for (const char *const *type = verdicts; *type; type++) {
        const json_t *now = table__condition(object, *type), *before = table__condition(old, *type);
        if (now ? approving || !strcmp(*type, "Failed") || json_equal(now, before) : !before)
            continue;
        mem_auto char *detail = mem_printf("updates may not %s a condition of type \"%s\"",
                                           !now     ? "remove"
                                           : before ? "modify"
                                                    : "add",
                                           *type);
        error_forbidden(errors, at, detail);
    }
}

static void validate_approval(struct field_errors *errors, const json_t *object, const json_t *old)
{
    check_verdicts(errors, object, old, true);
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "status");
    const char *issued = json_str_or_empty(old, "status", "certificate");
    check_verdicts(errors, object, old, false);
    if (*issued && strcmp(issued, json_str_or_empty(object, "status", "certificate")) != 0)
        error_forbidden(errors, AT(at, "certificate"), "updates may not modify existing certificate content");
}

static const struct kind_part parts[] = {
    {.subresource = "approval", .take = take_approval, .validate = validate_approval}, {0}};

/* ---- columns ---- */

static json_t *cell_duration(const struct table__call *call)
{
    char text[TIMEFMT_MAX] = "<none>";
    if (call->values[0])
        timefmt_age(text, json_integer_value(call->values[0]));
    return json_string(text);
}

static json_t *cell_verdict(const struct table__call *call)
{
    const json_t *object = call->object;
    return json_sprintf("%s%s%s",
                        table__condition(object, "Denied")     ? "Denied"
                        : table__condition(object, "Approved") ? "Approved"
                                                               : "Pending",
                        table__condition(object, "Failed") ? ",Failed" : "",
                        *json_str_or_empty(object, "status", "certificate") ? ",Issued" : "");
}

static const struct table__function cells[] = {
    {"duration", cell_duration}, {"verdict", cell_verdict}, {NULL, NULL}};

KIND_RULES(certificates) = {
    .name = name_check_path_segment,
    .update = keep_spec,
    .parts = parts,
    .validate = validate,
    .status = validate_status,
    .cells = cells,
    .stay_apart = true, /* the approval of one request is none of another */
};
