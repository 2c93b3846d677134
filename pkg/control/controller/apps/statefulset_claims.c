/* See statefulset_claims.h. */
#include "controller/apps/statefulset_claims.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

static char *claim_name(const json_t *set, const json_t *template, int64_t number)
{
    return mem_printf("%s-%s-%lld", kube_name(template), kube_name(set), (long long)number);
}

static json_t *claim_of(const json_t *set, const json_t *template, int64_t number)
{
    json_t *claim = json_deep_copy(template), *metadata = json_object_ensure(claim, "metadata");
    mem_auto char *name = claim_name(set, template, number);
    json_set_str(claim, "apiVersion", "v1");
    json_set_str(claim, "kind", "PersistentVolumeClaim");
    json_object_del(claim, "status");
    json_set_str(metadata, "name", name);
    json_set_str(metadata, "namespace", kube_namespace(set));
    json_object_update(json_object_ensure(metadata, "labels"),
                       json_at(set, "spec", "selector", "matchLabels"));
    return claim;
}

json_t *statefulset_claims(const json_t *set, int64_t number)
{
    json_t *claims = json_array();
    size_t i;
    json_t *template;
    json_array_foreach(json_at(set, "spec", "volumeClaimTemplates"), i, template)
        json_array_append_new(claims, claim_of(set, template, number));
    return claims;
}

void statefulset_mount(const json_t *set, int64_t number, json_t *pod)
{
    json_auto_t *claims = json_object();
    size_t i;
    json_t *template;
    json_array_foreach(json_at(set, "spec", "volumeClaimTemplates"), i, template)
    {
        mem_auto char *claim = claim_name(set, template, number);
        json_set_str(claims, kube_name(template), claim);
    }
    storage_mount_claims(json_object_get(pod, "spec"), claims);
}

/* ---- what becomes of them ---- */

static bool deletes(const json_t *set, const char *when)
{
    return !strcmp(json_str_or_empty(set, "spec", "persistentVolumeClaimRetentionPolicy", when), "Delete");
}

static bool is_same(const json_t *a, const json_t *b)
{
    return !strcmp(json_str_or_empty(a, "uid"), json_str_or_empty(b, "uid"));
}

json_t *statefulset_claim_owners(const json_t *set, const json_t *claim, const json_t *reference,
                                 const json_t *pod_reference, bool surplus)
{
    json_t *owners = json_array(), *owner;
    bool taken = false;
    size_t i;
    json_array_foreach(json_at(claim, "metadata", "ownerReferences"), i, owner)
    {
        if (is_same(owner, reference) || is_same(owner, pod_reference))
            continue;
        taken |= json_bool_at(owner, "controller");
        json_array_append(owners, owner);
    }
    const json_t *wanted = surplus && deletes(set, "whenScaled") ? pod_reference
                           : deletes(set, "whenDeleted")         ? reference
                                                                 : NULL;
    if (wanted && !taken)
        json_array_append(owners, (json_t *)wanted);
    return owners;
}

bool statefulset_claim_goes(const json_t *claim, const char *pod)
{
    const json_t *owner = kube_controller(claim);
    return kube_deleting(claim) || (!strcmp(json_str_or_empty(owner, "kind"), "Pod") &&
                                    !strcmp(json_str_or_empty(owner, "name"), pod));
}
