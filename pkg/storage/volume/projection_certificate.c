/*
 * The projection podCertificate; see projection.h. Its state is a file on the pod's tmpfs for tokens, so that
 * it outlasts a restart of the kubelet, and no key reaches the disk:
 *
 *   key, chain, refreshAt, notAfter   the certificate in use
 *   pending {key, stub}               the key for the next one, which is stored before it is requested
 *
 * A request is named after its key, so it is never made twice. One that is denied stays until it is deleted
 * for its age, which limits the rate of requests.
 */
#include "volume/projection.h"

#include "base/file.h"
#include "base/fingerprint.h"
#include "base/mem.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/certificates.h"
#include "pki/pod_key.h"

#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define POLL_MAX_US (60 * SECOND_US)
#define OVERDUE_US (600 * SECOND_US)

static int uid_of(const struct volume_context *context, const struct client_resource *resource,
                  const char *namespace, const char *name, json_t *spec, const char *member, struct err *err)
{
    json_auto_t *object = NULL;
    int rc = client_get(context->client, resource, namespace, name, &object, err);
    json_set_str(spec, member, kube_uid(object));
    return rc;
}

static int send_request(const struct volume_context *context, const json_t *source, const char *name,
                        json_t *stub, struct err *err)
{
    const json_t *pod = context->fields->pod;
    const char *namespace = kube_namespace(pod),
               *account = json_str_or_empty(pod, "spec", "serviceAccountName");
    json_auto_t *spec = json_pack("{sO* sO* sO* sO ss ss ss ss}", "signerName", json_at(source, "signerName"),
                                  "maxExpirationSeconds", json_at(source, "maxExpirationSeconds"),
                                  "unverifiedUserAnnotations", json_at(source, "userAnnotations"),
                                  "stubPKCS10Request", stub, "podName", kube_name(pod), "podUID",
                                  kube_uid(pod), "serviceAccountName", account, "nodeName", context->node);
    json_auto_t *request =
        json_pack("{s{ss s[{ss ss ss ss}]} sO}", "metadata", "name", name, "ownerReferences", "apiVersion",
                  "v1", "kind", "Pod", "name", kube_name(pod), "uid", kube_uid(pod), "spec", spec);
    int rc = uid_of(context, &kube_serviceaccounts, namespace, account, spec, "serviceAccountUID", err);
    if (!rc)
        rc = uid_of(context, &kube_nodes, NULL, context->node, spec, "nodeUID", err);
    return rc
               ?: client_create(context->client, &kube_pod_certificate_requests, namespace, request, NULL,
                                err);
}

static int store(const char *file, const json_t *state, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, state);
    return file_replace(file, text.data, text.len, err);
}

static int make_key(const json_t *source, const char *file, json_t *state, struct err *err)
{
    buf_auto struct buf key = BUF_INIT, stub = BUF_INIT;
    int rc = pod_key_make(json_str_or_empty(source, "keyType"), &key, &stub, err);
    if (rc)
        return rc;
    json_object_set_new(state, "pending", json_pack("{ss ss}", "key", buf_str(&key), "stub", buf_str(&stub)));
    return store(file, state, err);
}

static void take_certificate(json_t *state, const json_t *request)
{
    const json_t *status = json_at(request, "status");
    json_object_set(state, "key", json_at(state, "pending", "key"));
    json_object_set(state, "chain", json_at(status, "certificateChain"));
    json_set_int(state, "refreshAt", kube_time(json_str(status, "beginRefreshAt")));
    json_set_int(state, "notAfter", kube_time(json_str(status, "notAfter")));
    json_object_del(state, "pending");
}

/* 0 once there is a new certificate; ERR_TIMEOUT while the signer has not answered. */
static int advance(const struct volume_context *context, const json_t *source, const char *file,
                   json_t *state, struct err *err)
{
    if (!json_at(state, "pending") && make_key(source, file, state, err))
        return err->code;
    json_t *stub = json_at(state, "pending", "stub");
    json_auto_t *request = NULL;
    char name[FINGERPRINT_MAX];
    fingerprint(name, json_or_empty_(stub), json_string_length(stub));
    int rc = client_get(context->client, &kube_pod_certificate_requests, kube_namespace(context->fields->pod),
                        name, &request, err);
    if (rc == ERR_NOT_FOUND)
        rc = send_request(context, source, name, stub, err);
    else if (!rc && !json_equal(json_at(request, "spec", "stubPKCS10Request"), stub))
        rc = err_set(err, ERR_EXISTS, "PodCertificateRequest \"%s\" is for another key", name);
    if (rc)
        return rc;
    if (kube_condition(request, "Issued")) {
        take_certificate(state, request);
        return store(file, state, err);
    }
    const json_t *refusal = kube_condition(request, "Denied") ?: kube_condition(request, "Failed");
    if (refusal)
        return err_set(err, ERR_FORBIDDEN, "PodCertificateRequest \"%s\" is %s: %s: %s", name,
                       json_str_or_empty(refusal, "type"), json_str_or_empty(refusal, "reason"),
                       json_str_or_empty(refusal, "message"));
    return err_set(err, ERR_TIMEOUT, "the signer %s has not answered PodCertificateRequest \"%s\"",
                   json_str_or_empty(source, "signerName"), name);
}

/* The pod keeps its certificate meanwhile. */
static void retry_refresh(const struct volume_context *context, const json_t *state, const struct err *why)
{
    int64_t late_us = context->now_us - json_int_or(0, state, "refreshAt");
    bool expired = context->now_us >= json_int_or(0, state, "notAfter");
    projection_refresh_at(context, context->now_us + MIN(MAX(late_us, SECOND_US), POLL_MAX_US));
    if (context->events && (expired || late_us >= OVERDUE_US))
        event_record(context->events, context->fields->pod, EVENT_WARNING,
                     expired ? "CertificateExpired" : "CertificateOverdueForRefresh",
                     "The pod's certificate could not be refreshed: %s", why->message);
}

static int renew(const struct volume_context *context, const json_t *source, const char *file, json_t *state,
                 struct err *err)
{
    struct err why;
    int rc = advance(context, source, file, state, &why);
    if (rc && !json_at(state, "chain")) {
        *context->waiting = rc == ERR_TIMEOUT;
        return err_set(err, rc, "%s", why.message);
    }
    if (rc)
        retry_refresh(context, state, &why);
    return 0;
}

static int add_files(struct payload *payload, const struct volume_context *context, const json_t *source,
                     const json_t *state, unsigned mode, struct err *err)
{
    const char *key = json_str_or_empty(state, "key"), *chain = json_str_or_empty(state, "chain");
    mem_auto char *both = mem_printf("%s%s", key, chain);
    const char *const files[][2] = {
        {"credentialBundlePath", both}, {"keyPath", key}, {"certificateChainPath", chain}};
    int rc = 0;
    for (size_t i = 0; !rc && i < sizeof(files) / sizeof(*files); i++) {
        const char *path = json_str_or_empty(source, files[i][0]);
        if (*path)
            rc = projection_add_credential(payload, context, path, files[i][1], mode, err);
    }
    return rc;
}

/* Projections that are the same in everything share a certificate. */
static char *state_file(const struct volume_context *context, const json_t *source)
{
    buf_auto struct buf text = BUF_INIT;
    char hash[FINGERPRINT_MAX];
    json_dump_buf(&text, source);
    fingerprint(hash, text.data, text.len);
    return mem_printf("%s/tokens/certificate-%s", context->pod_dir, hash);
}

int projection_add_certificate(struct payload *payload, const struct volume_context *context,
                               const json_t *source, unsigned mode, struct err *err)
{
    mem_auto char *file = state_file(context, source);
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *state =
        (file_read(&text, file, NULL) ? NULL : json_parse(text.data, text.len, NULL)) ?: json_object();
    if (context->now_us >= json_int_or(0, state, "refreshAt") && renew(context, source, file, state, err))
        return err->code;
    /* A certificate may be due already when it arrives. */
    int64_t due_us = json_int_or(0, state, "refreshAt");
    projection_refresh_at(context, due_us > context->now_us ? due_us : context->now_us + POLL_MAX_US);
    return add_files(payload, context, source, state, mode, err);
}
