/* CertificateSigningRequests: approves those of kubelets, signs what is approved, and deletes old ones. Keys:
 * their names. */
#include "controller/manager_internal.h"

#include "codec/json.h"
#include "controller/auth/certificate_plan.h"

static const struct client_resource requests = {"certificates.k8s.io", "v1", "certificatesigningrequests"};
static const struct client_resource reviews = {"authorization.k8s.io", "v1", "subjectaccessreviews"};

#define REVIEW_AGAIN_US 30000000LL /* the right to an approval may be given later */

static void certificate_event(struct controller *self, const struct watched *kind, enum client_event event,
                              const json_t *object)
{
    if (kind == self->own && event != CLIENT_DELETED)
        controller_add(self, kube_name(object));
}

static void add_condition(json_t *request, const char *type, const char *reason, const char *message)
{
    json_array_append_new(
        json_array_ensure(json_object_ensure(request, "status"), "conditions"),
        json_pack("{ss ss ss ss}", "type", type, "status", "True", "reason", reason, "message", message));
}

static const char *find_refusal(struct controller *self, const json_t *request, const json_t *subject)
{
    const struct certificate_signer *signer = &self->options->signer;
    const char *refusal = certificate_refusal(request, subject), *node = certificate_node(subject);
    if (refusal || !node)
        return refusal;
    if (client_liveness(self->client, node) != CLIENT_LIVENESS_UNKNOWN)
        return "a member of the cluster has this name";
    return signer->confines_kubelets(signer->arg)
               ? NULL
               : "some nodes run a release before 0.2.0, which would let a kubelet read all Secrets";
}

/* A kubelet renews its own certificate. Anybody else gets one only for a node that is not there yet. */
static int approve(struct controller *self, json_t *request, const json_t *subject, struct err *err)
{
    const json_t *spec = json_object_get(request, "spec");
    bool own = json_equal(json_at(spec, "username"), json_at(subject, "user"));
    if (certificate_refusal(request, subject))
        return 0;
    int rc = own ? ERR_NOT_FOUND
                 : client_get(self->client, &kube_nodes, NULL, certificate_node(subject), NULL, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    json_auto_t *answer = NULL;
    json_auto_t *review =
        json_pack("{s{sO* sO* s{ss ss ss ss}}}", "spec", "user", json_at(spec, "username"), "groups",
                  json_at(spec, "groups"), "resourceAttributes", "verb", "create", "group", requests.group,
                  "resource", requests.resource, "subresource", own ? "selfnodeclient" : "nodeclient");
    rc = client_create(self->client, &reviews, NULL, review, &answer, err);
    if (rc || !json_bool_at(answer, "status", "allowed"))
        return rc;
    add_condition(request, "Approved", "AutoApproved",
                  "Automatically approved: the requester is authorized for this kubelet certificate.");
    return client_update(self->client, &requests, "approval", request, NULL, err);
}

static int sign(struct controller *self, json_t *request, const json_t *subject, struct err *err)
{
    const struct certificate_signer *signer = &self->options->signer;
    const char *refusal = find_refusal(self, request, subject);
    buf_auto struct buf issued = BUF_INIT;
    if (refusal || signer->issue(signer->arg, json_str_or_empty(request, "spec", "request"),
                                 certificate_lifetime_s(request), &issued, err))
        add_condition(request, "Failed", "SignerValidationFailure", refusal ?: err->message);
    else
        json_set_str(json_object_get(request, "status"), "certificate", buf_str(&issued));
    return client_update(self->client, &requests, "status", request, NULL, err);
}

static int certificate_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                            struct err *err)
{
    const struct certificate_signer *signer = &self->options->signer;
    json_auto_t *request = NULL;
    int rc = client_get(self->client, &requests, NULL, in->key, &request, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    *again_us = certificate_end_us(request) - in->now_us;
    if (*again_us <= 0) {
        json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(request));
        return client_delete(self->client, &requests, NULL, in->key, options, err);
    }
    enum certificate_step step = certificate_step(request);
    if (step == CERTIFICATE_WAIT || !signer->read)
        return 0;
    json_auto_t *subject = signer->read(json_str_or_empty(request, "spec", "request"), err);
    if (step == CERTIFICATE_SIGN)
        return sign(self, request, subject, err);
    *again_us = REVIEW_AGAIN_US;
    return approve(self, request, subject, err);
}

const struct controller_type certificate_controller = {
    .name = "certificate",
    .account = "certificate-controller",
    .size = sizeof(struct controller),
    .kind = &requests,
    .event = certificate_event,
    .sync = certificate_sync,
};
