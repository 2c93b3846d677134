/* Deletes PodCertificateRequests after a quarter of an hour: their kubelets keep what was issued, or ask
 * again. Keys: "namespace/name". */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "helpers/certificates.h"

#define TTL_US INT64_C(900000000)

static void on_event(struct controller *self, const struct watched *kind, enum client_event event,
                     const json_t *object)
{
    if (kind == self->own && event == CLIENT_ADDED)
        controller_add_object(self, object);
}

static int sync_request(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    mem_auto char *key = mem_strdup(in->key);
    json_auto_t *request = NULL;
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    int rc = client_get(self->client, &kube_pod_certificate_requests, namespace, name, &request, err);
    int64_t left_us = kube_created(request) + TTL_US - in->now_us;
    if (!rc && left_us > 0) {
        *again_us = left_us;
    } else if (!rc) {
        json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(request));
        rc = client_delete(self->client, &kube_pod_certificate_requests, namespace, name, options, err);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

const struct controller_type pod_certificate_ttl_controller = {
    .name = "podcertificaterequest-cleaner",
    .account = "podcertificaterequestcleaner",
    .size = sizeof(struct controller),
    .kind = &kube_pod_certificate_requests,
    .metadata_only = true,
    .event = on_event,
    .sync = sync_request,
};
