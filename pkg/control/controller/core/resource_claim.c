/*
 * ResourceClaim cleanup: removes pods that no longer need a claim from its consumers, deallocates its devices
 * after the last one, and deletes a claim that was created for a pod that has finished. Keys: "ns/name" of
 * claims.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/dra.h"

#include <string.h>

/* It does not run, and never will. */
static bool is_done(const json_t *pod)
{
    return kube_pod_terminal(pod) || (kube_deleting(pod) && !*json_str_or_empty(pod, "spec", "nodeName"));
}

static void claim_event(struct controller *self, const struct watched *kind, enum client_event event,
                        const json_t *object)
{
    if (kind == self->own && event != CLIENT_DELETED)
        controller_add_object(self, object);
    if (kind->id != KIND_POD || !dra_entries(object) || (event != CLIENT_DELETED && !is_done(object)))
        return;
    size_t i;
    json_t *entry;
    json_array_foreach(dra_entries(object), i, entry)
    {
        const char *name = dra_claim_name(object, entry) ?: "";
        mem_auto char *key = mem_printf("%s/%s", kube_namespace(object), name);
        if (*name)
            controller_add(self, key);
    }
}

enum standing { ACTIVE, DONE, GONE };

static int look_at_pod(struct controller *self, const json_t *claim, const json_t *reference,
                       enum standing *out, struct err *err)
{
    json_auto_t *pod = NULL;
    int rc = client_get(self->client, &kube_pods, kube_namespace(claim), json_str_or_empty(reference, "name"),
                        &pod, err);
    *out = strcmp(kube_uid(pod), json_str_or_empty(reference, "uid")) != 0 ? GONE
           : is_done(pod)                                                  ? DONE
                                                                           : ACTIVE;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Consumers that are no pods are for others to remove. */
static int drop_consumers(struct controller *self, json_t *claim, struct err *err)
{
    json_t *consumers = json_at(claim, "status", "reservedFor");
    for (size_t i = json_array_size(consumers); i-- > 0;) {
        const json_t *consumer = json_array_get(consumers, i);
        enum standing standing;
        if (!dra_consumer_is_pod(consumer))
            continue;
        int rc = look_at_pod(self, claim, consumer, &standing, err);
        if (rc)
            return rc;
        if (standing != ACTIVE)
            json_array_remove(consumers, i);
    }
    return 0;
}

static size_t consumer_count(const json_t *claim)
{
    return json_array_size(json_at(claim, "status", "reservedFor"));
}

/* An allocation without the finalizer is not the scheduler's, and stays. */
static int release(struct controller *self, json_t **claim, struct err *err)
{
    size_t before = consumer_count(*claim);
    int rc = drop_consumers(self, *claim, err);
    bool unused = !consumer_count(*claim) && kube_has_finalizer(*claim, DRA_FINALIZER);
    bool frees = unused && json_at(*claim, "status", "allocation") && (before || kube_deleting(*claim));
    if (frees)
        json_object_clear(json_at(*claim, "status"));
    if (!rc && (frees || consumer_count(*claim) < before))
        rc = dra_write_claim(self->client, "status", claim, err);
    if (!rc && unused && (frees || kube_deleting(*claim)))
        rc = dra_protect(self->client, claim, false, err);
    return rc;
}

/* With a pod that is gone, the garbage collector takes it. */
static int remove_if_spent(struct controller *self, const json_t *claim, struct err *err)
{
    const json_t *owner = kube_controller(claim);
    enum standing standing;
    if (consumer_count(claim) || kube_deleting(claim) || !kube_annotation(claim, DRA_ENTRY) ||
        strcmp(json_str_or_empty(owner, "kind"), "Pod") != 0)
        return 0;
    int rc = look_at_pod(self, claim, owner, &standing, err);
    if (rc || standing != DONE)
        return rc;
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(claim));
    return client_delete(self->client, &kube_resourceclaims, kube_namespace(claim), kube_name(claim), options,
                         err);
}

static int claim_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    (void)again_us;
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *claim = NULL;
    int rc = client_get(self->client, &kube_resourceclaims, namespace, name, &claim, err);
    if (!rc)
        rc = release(self, &claim, err);
    if (!rc)
        rc = remove_if_spent(self, claim, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

const struct controller_type resource_claim_controller = {
    .name = "resource-claim",
    .account = "resource-claim-controller",
    .size = sizeof(struct controller),
    .kind = &kube_resourceclaims,
    .metadata_only = true,
    .event = claim_event,
    .sync = claim_sync,
};
