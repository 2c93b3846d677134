/* The projection clusterTrustBundle; see projection.h. */
#include "volume/projection.h"

#include "codec/json.h"
#include "helpers/certificates.h"
#include "object/selector/selector.h"
#include "pki/trust_bundle.h"

static int collect_named(json_t *anchors, struct client *client, const char *name, struct err *err)
{
    json_auto_t *bundle = NULL;
    int rc = client_get(client, &kube_trust_bundles, NULL, name, &bundle, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return trust_bundle_collect(anchors, json_str_or_empty(bundle, "spec", "trustBundle"), err);
}

/* Without a selector nothing matches. The list has none, so that an agent can answer it from its cache. */
static int collect_selected(json_t *anchors, struct client *client, const json_t *source, struct err *err)
{
    const json_t *labels = json_at(source, "labelSelector");
    struct selector *selector = NULL;
    json_auto_t *bundles = NULL;
    if (!labels)
        return 0;
    int rc = selector_from_object(&selector, labels, err)
                 ?: client_list(client, &kube_trust_bundles, NULL, NULL, NULL, &bundles, err);
    for (size_t i = 0; !rc && i < json_array_size(bundles); i++) {
        const json_t *bundle = json_array_get(bundles, i);
        if (json_equal(json_at(bundle, "spec", "signerName"), json_at(source, "signerName")) &&
            selector_matches_labels(selector, json_at(bundle, "metadata", "labels")))
            rc = trust_bundle_collect(anchors, json_str_or_empty(bundle, "spec", "trustBundle"), err);
    }
    selector_free(selector);
    return rc;
}

int projection_add_trust_bundle(struct payload *payload, const struct volume_context *context,
                                const json_t *source, unsigned mode, struct err *err)
{
    const char *name = json_str(source, "name"), *path = json_str_or_empty(source, "path");
    json_auto_t *anchors = json_object();
    buf_auto struct buf pem = BUF_INIT;
    if (!payload_path_valid(path))
        return err_set(err, ERR_INVALID, "invalid path \"%s\" of a trust bundle", path);
    int rc = name ? collect_named(anchors, context->client, name, err)
                  : collect_selected(anchors, context->client, source, err);
    if (rc)
        return rc;
    if (!json_object_size(anchors) && !json_bool_at(source, "optional"))
        return name ? err_set(err, ERR_NOT_FOUND, "ClusterTrustBundle \"%s\" not found", name)
                    : err_set(
                          err, ERR_NOT_FOUND,
                          "the combination of signerName and labelSelector matched zero ClusterTrustBundles");
    trust_bundle_write(&pem, anchors);
    return payload_add(payload, path, buf_str(&pem), pem.len, mode, -1, err);
}
