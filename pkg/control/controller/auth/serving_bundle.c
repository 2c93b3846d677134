/* Publishes the CAs of the API servers as a ClusterTrustBundle. One key: its name. */
#include "controller/manager_internal.h"

#include "codec/json.h"
#include "helpers/certificates.h"

#define NAME "kubernetes.io:kube-apiserver-serving:katena"

static void on_event(struct controller *self, const struct watched *kind, enum client_event event,
                     const json_t *object)
{
    /* That namespace always exists, so the controller hears of it when it starts. */
    bool starts =
        kind->id == KIND_NAMESPACE && event == CLIENT_ADDED && !strcmp(kube_name(object), "kube-system");
    if (self->options->ca_pem && (starts || (kind == self->own && !strcmp(kube_name(object), NAME))))
        controller_add(self, NAME);
}

static int sync_bundle(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    (void)again_us;
    json_auto_t *spec =
        json_pack("{ss ss}", "signerName", SERVING_SIGNER, "trustBundle", self->options->ca_pem);
    json_auto_t *bundle = NULL;
    int rc = client_get(self->client, &kube_trust_bundles, NULL, in->key, &bundle, err);
    if (rc == ERR_NOT_FOUND) {
        bundle = json_pack("{s{ss} sO}", "metadata", "name", in->key, "spec", spec);
        return client_create(self->client, &kube_trust_bundles, NULL, bundle, NULL, err);
    }
    if (rc || json_equal(json_at(bundle, "spec"), spec) || kube_deleting(bundle))
        return rc;
    json_object_set(bundle, "spec", spec);
    return client_update(self->client, &kube_trust_bundles, NULL, bundle, NULL, err);
}

const struct controller_type serving_bundle_controller = {
    .name = "serving-trust-bundle",
    .account = "kube-apiserver-serving-clustertrustbundle-publisher",
    .size = sizeof(struct controller),
    .kind = &kube_trust_bundles,
    .metadata_only = true,
    .event = on_event,
    .sync = sync_bundle,
};
