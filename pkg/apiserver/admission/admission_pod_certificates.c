/* Admission of ClusterTrustBundles and PodCertificateRequests: their certificates, and who may write them. */
#include "admission/admission.h"

#include "client/kube.h"
#include "pki/pod_key.h"
#include "pki/trust_bundle.h"

#define MINUTE_S INT64_C(60)
#define CLOCK_SKEW_S (5 * MINUTE_S)
#define REFRESH_MARGIN_S (10 * MINUTE_S)
#define LIFETIME_MIN_S (60 * MINUTE_S)

static int invalid(struct api_call *call, const json_t *object, const char *field, const char *detail)
{
    return call_invalid_field(call, kube_name(object), "FieldValueInvalid", field, "Invalid value: %s",
                              detail);
}

int admission_trust_bundle(struct api_call *call, json_t *bundle)
{
    const char *pem = json_str_or_empty(bundle, "spec", "trustBundle");
    struct err why;
    if (call->live && !strcmp(pem, json_str_or_empty(call->live, "spec", "trustBundle")))
        return 0;
    return trust_bundle_check(pem, &why) ? invalid(call, bundle, "spec.trustBundle", why.message) : 0;
}

static bool keeps(const struct api_call *call, const json_t *bundle, const char *part, const char *member)
{
    const json_t *now = json_at(bundle, part, member), *before = json_at(call->live, part, member);
    return now == before || json_equal(now, before);
}

/* Pods select bundles by their labels. Owners and finalizers are left to the garbage collector. */
int admission_trust_bundle_attest(struct api_call *call, json_t *bundle)
{
    const char *signer = json_str_or_empty(bundle, "spec", "signerName");
    bool same = call->live && keeps(call, bundle, "spec", "trustBundle") &&
                keeps(call, bundle, "metadata", "labels") && keeps(call, bundle, "metadata", "annotations");
    if (!*signer || same || admission_may_use_signer(call, "attest", signer))
        return 0;
    return call_forbidden(call, kube_name(bundle), "user not permitted to attest for signerName \"%s\"",
                          signer);
}

int admission_pod_certificate_request(struct api_call *call, json_t *request)
{
    struct err why;
    return pod_key_check_request(json_str_or_empty(request, "spec", "stubPKCS10Request"), &why)
               ? invalid(call, request, "spec.stubPKCS10Request", why.message)
               : 0;
}

static int64_t seconds_at(const json_t *request, const char *member)
{
    return kube_time(json_str(request, "status", member)) / 1000000;
}

static int check_times(struct api_call *call, const json_t *request, struct pod_key_validity valid)
{
    int64_t lifetime_s = valid.not_after_s - valid.not_before_s;
    int64_t refresh_s = seconds_at(request, "beginRefreshAt");
    if (seconds_at(request, "notBefore") != valid.not_before_s)
        return invalid(call, request, "status.notBefore", "must be that of the leaf certificate");
    if (seconds_at(request, "notAfter") != valid.not_after_s)
        return invalid(call, request, "status.notAfter", "must be that of the leaf certificate");
    if (llabs(valid.not_before_s - call->now_us / 1000000) >= CLOCK_SKEW_S)
        return invalid(call, request, "status.notBefore", "must be within 5 minutes of the server's time");
    if (lifetime_s < LIFETIME_MIN_S || lifetime_s > json_int_or(0, request, "spec", "maxExpirationSeconds"))
        return invalid(call, request, "status.certificateChain",
                       "the leaf certificate's lifetime must be from 1 hour to spec.maxExpirationSeconds");
    if (refresh_s < valid.not_before_s + REFRESH_MARGIN_S || refresh_s > valid.not_after_s - REFRESH_MARGIN_S)
        return invalid(call, request, "status.beginRefreshAt",
                       "must be at least 10 minutes after notBefore and before notAfter");
    return 0;
}

int admission_pod_certificate_status(struct api_call *call, json_t *request)
{
    const char *signer = json_str_or_empty(request, "spec", "signerName");
    struct pod_key_validity valid;
    struct err why;
    if (kube_equal(json_at(request, "status"), json_at(call->live, "status")))
        return 0;
    if (!admission_may_use_signer(call, "sign", signer))
        return call_invalid_field(call, kube_name(request), "FieldValueForbidden", "spec.signerName",
                                  "Forbidden: User \"%s\" is not permitted to \"sign\" for signer \"%s\"",
                                  call->request->user.name, signer);
    if (!kube_condition(request, "Issued"))
        return 0;
    if (pod_key_check_chain(json_str_or_empty(request, "spec", "stubPKCS10Request"),
                            json_str_or_empty(request, "status", "certificateChain"), &valid, &why))
        return invalid(call, request, "status.certificateChain", why.message);
    return check_times(call, request, valid);
}
