/* See dra.h. */
#include "helpers/dra.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/placement.h"

#include <string.h>

const struct client_resource kube_deviceclasses = {DRA_GROUP, "v1", "deviceclasses"};
const struct client_resource kube_resourceclaims = {DRA_GROUP, "v1", "resourceclaims"};
const struct client_resource kube_resourceclaimtemplates = {DRA_GROUP, "v1", "resourceclaimtemplates"};
const struct client_resource kube_resourceslices = {DRA_GROUP, "v1", "resourceslices"};
const struct client_resource kube_devicetaintrules = {DRA_GROUP, "v1", "devicetaintrules"};

int dra_read_claim(struct client *client, const json_t *pod, const json_t *entry, json_t **out,
                   struct err *err)
{
    const char *name = dra_claim_name(pod, entry);
    json_auto_t *claim = NULL;
    *out = NULL;
    if (!name)
        return err_set(err, ERR_UNAVAILABLE, "ResourceClaim not created yet");
    int rc = *name ? client_get(client, &kube_resourceclaims, kube_namespace(pod), name, &claim, err) : 0;
    if (claim && !json_str(entry, "resourceClaimName") && !kube_controlled_by(claim, kube_uid(pod)))
        return err_set(err, ERR_NOT_FOUND, "ResourceClaim %s was not created for pod %s (pod is not owner)",
                       name, kube_name(pod));
    *out = json_incref(claim);
    return rc;
}

int dra_write_claim(struct client *client, const char *subresource, json_t **claim, struct err *err)
{
    json_t *answer = NULL;
    int rc = client_update(client, &kube_resourceclaims, subresource, *claim, &answer, err);
    if (!rc) {
        json_decref(*claim);
        *claim = answer;
    }
    return rc;
}

int dra_protect(struct client *client, json_t **claim, bool protect, struct err *err)
{
    if (kube_has_finalizer(*claim, DRA_FINALIZER) == protect)
        return 0;
    json_t *finalizers = json_array_ensure(json_at(*claim, "metadata"), "finalizers");
    for (size_t i = json_array_size(finalizers); i-- > 0;)
        if (!strcmp(json_or_empty_(json_array_get(finalizers, i)), DRA_FINALIZER))
            json_array_remove(finalizers, i);
    if (protect)
        json_array_append_new(finalizers, json_string(DRA_FINALIZER));
    return dra_write_claim(client, NULL, claim, err);
}

bool dra_reaches(const json_t *where, const char *node, const json_t *labels)
{
    const json_t *terms = json_at(where, "nodeSelector", "nodeSelectorTerms");
    if (json_str(where, "nodeName"))
        return !strcmp(json_str_or_empty(where, "nodeName"), node);
    for (size_t i = 0; i < json_array_size(terms); i++)
        if (placement_term_matches(json_array_get(terms, i), node, labels))
            return true;
    return !terms;
}
