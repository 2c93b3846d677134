/*
 * Creates a pod's ResourceClaims from its templates, and reserves claims for a pod that was bound to its node
 * without the scheduler. Keys: "ns/name" of pods, and "ns/" for all pods of a namespace.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/json_size.h"
#include "helpers/csi.h"
#include "helpers/dra.h"

#include <string.h>

#define CLAIMS_BYTES_MAX ((size_t)1 << 20) /* of all that one pod gets from one template */

static bool has_claims(const json_t *pod)
{
    return dra_entries(pod) && kube_pod_active(pod);
}

static void pod_claims_event(struct controller *self, const struct watched *kind, enum client_event event,
                             const json_t *object)
{
    if (kind->id == KIND_POD && event != CLIENT_DELETED && has_claims(object))
        controller_add_object(self, object);
    if (kind->id != KIND_OTHER || strcmp(kind->resource.group, DRA_GROUP) != 0 || !kind->kind->namespaced)
        return;
    bool for_one = kube_annotation(object, DRA_ENTRY);
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(object),
                                    for_one ? json_str_or_empty(kube_controller(object), "name") : "");
    controller_add(self, key);
}

static bool is_for_all(const char *key)
{
    return key[strlen(key) - 1] == '/';
}

static int add_all(struct controller *self, const char *namespace, struct err *err)
{
    json_auto_t *pods = NULL;
    int rc = client_list(self->client, &kube_pods, namespace, NULL, NULL, &pods, err);
    for (size_t i = 0; i < json_array_size(pods); i++)
        if (has_claims(json_array_get(pods, i)))
            controller_add_object(self, json_array_get(pods, i));
    return rc;
}

/* The same on each node and each side of a cut. */
static char *name_for(const json_t *pod, const char *entry)
{
    mem_auto char *seed = mem_printf("%s/%s", kube_uid(pod), entry), *digest = csi_digest("", seed);
    char *name = mem_printf("%.36s-%.17s-%.8s", kube_name(pod), entry, digest);
    for (char *dot; (dot = strchr(name, '.'));)
        *dot = '-';
    return name;
}

static size_t template_uses(const json_t *pod, const json_t *template)
{
    size_t uses = 0;
    for (size_t i = 0; i < json_array_size(dra_entries(pod)); i++)
        uses += !strcmp(json_str_or_empty(json_array_get(dra_entries(pod), i), "resourceClaimTemplateName"),
                        kube_name(template));
    return uses;
}

static int create(struct controller *self, const json_t *pod, const json_t *entry, const char *name,
                  struct err *err)
{
    json_auto_t *template = NULL;
    int rc = client_get(self->client, &kube_resourceclaimtemplates, kube_namespace(pod),
                        json_str_or_empty(entry, "resourceClaimTemplateName"), &template, err);
    if (rc)
        return rc;
    size_t uses = template_uses(pod, template);
    if (uses > 1 && uses * json_size_of(json_at(template, "spec")).memory > CLAIMS_BYTES_MAX)
        return err_set(err, ERR_TOO_LARGE, "%zu claims from the template %s would take more than %zu MiB",
                       uses, kube_name(template), CLAIMS_BYTES_MAX >> 20);
    json_t *metadata = json_object_ensure(json_object_ensure(template, "spec"), "metadata");
    json_t *annotations = json_object_ensure(metadata, "annotations");
    json_set_str(annotations, DRA_ENTRY, json_str_or_empty(entry, "name"));
    json_auto_t *claim = json_pack(
        "{ss ss s{ss sO* sO s[o]} sO*}", "apiVersion", DRA_GROUP "/v1", "kind", "ResourceClaim", "metadata",
        "name", name, "labels", json_at(metadata, "labels"), "annotations", annotations, "ownerReferences",
        kube_controller_ref("v1", "Pod", pod), "spec", json_at(template, "spec", "spec"));
    return client_create(self->client, &kube_resourceclaims, kube_namespace(pod), claim, NULL, err);
}

static int make_claim(struct controller *self, const json_t *pod, const json_t *entry, struct err *err)
{
    mem_auto char *name = name_for(pod, json_str_or_empty(entry, "name"));
    json_auto_t *there = NULL;
    int rc = client_get(self->client, &kube_resourceclaims, kube_namespace(pod), name, &there, err);
    if (rc == ERR_NOT_FOUND)
        rc = create(self, pod, entry, name, err);
    if (rc && rc != ERR_EXISTS)
        event_record_kind(self->events, "v1", "Pod", pod, EVENT_WARNING, "FailedResourceClaimCreation",
                          "PodResourceClaim %s: %s", json_str_or_empty(entry, "name"), err->message);
    if (rc || !strcmp(dra_claim_name(pod, entry) ?: "", name))
        return rc;
    json_auto_t *patch = json_pack("{s{ss} s{s[{ss ss}]}}", "metadata", "uid", kube_uid(pod), "status",
                                   "resourceClaimStatuses", "name", json_str_or_empty(entry, "name"),
                                   "resourceClaimName", name);
    return client_patch(self->client, &kube_pods, "status", kube_namespace(pod), kube_name(pod),
                        CLIENT_PATCH_STRATEGIC, patch, NULL, err);
}

static int serve(struct controller *self, const json_t *pod, const json_t *entry, struct err *err)
{
    json_auto_t *claim = NULL;
    int rc = dra_read_claim(self->client, pod, entry, &claim, err);
    if (rc && json_str(entry, "resourceClaimTemplateName") &&
        (rc == ERR_NOT_FOUND || !dra_claim_name(pod, entry)))
        return make_claim(self, pod, entry, err);
    if (!*json_str_or_empty(pod, "spec", "nodeName") || !json_at(claim, "status", "allocation") ||
        kube_deleting(claim) || dra_reserved_for(claim, kube_uid(pod)))
        return rc;
    dra_reserve(claim, pod);
    return dra_write_claim(self->client, "status", &claim, err);
}

static int pod_claims_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                           struct err *err)
{
    (void)again_us;
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    if (!*name)
        return add_all(self, namespace, err);
    json_auto_t *pod = NULL;
    int rc = client_get(self->client, &kube_pods, namespace, name, &pod, err);
    for (size_t i = 0; !rc && has_claims(pod) && i < json_array_size(dra_entries(pod)); i++)
        rc = serve(self, pod, json_array_get(dra_entries(pod), i), err);
    return rc == ERR_NOT_FOUND ? 0 : rc; /* what comes later is an event */
}

const struct controller_type pod_claims_controller = {
    .name = "pod-claims",
    .component = "resource_claim",
    .account = "resource-claim-controller",
    .size = sizeof(struct controller),
    .kind = &kube_resourceclaimtemplates,
    .keys = &kube_pods,
    .metadata_only = true,
    .event = pod_claims_event,
    .sync = pod_claims_sync,
    .shared = is_for_all,
};
