/* See pod_template.h. */
#include "controller/pod_template.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/sleep.h"

json_t *pod_from_template(const json_t *owner, json_t *reference)
{
    static const char *const copied[] = {"labels", "annotations", "finalizers"};
    const json_t *template = json_at(owner, "spec", "template");
    json_t *meta = json_object();
    for (size_t i = 0; i < sizeof(copied) / sizeof(copied[0]); i++) {
        json_t *value = json_at(template, "metadata", copied[i]);
        if (value)
            json_object_set_new(meta, copied[i], json_deep_copy(value));
    }
    json_object_del(json_at(meta, "annotations"), SLEEP_ASLEEP);
    if (kube_annotation(owner, SLEEP_IDLE_AFTER))
        json_set_str(json_object_ensure(meta, "annotations"), SLEEP_ON_DEMAND_POD, "true");
    mem_auto char *prefix = mem_printf("%s-", kube_name(owner));
    json_set_str(meta, "generateName", prefix);
    json_set_str(meta, "namespace", kube_namespace(owner));
    json_object_set_new(meta, "ownerReferences", json_pack("[o]", reference));
    return json_pack("{ss ss so so}", "apiVersion", "v1", "kind", "Pod", "metadata", meta, "spec",
                     json_deep_copy(json_at(template, "spec")));
}

void pod_template_hash(char out[POD_TEMPLATE_HASH_MAX], const json_t *template, int64_t collisions)
{
    static const char alphabet[] = "bcdfghjklmnpqrstvwxz2456789";
    mem_auto char *text = json_dumps(template, JSON_COMPACT | JSON_SORT_KEYS);
    uint64_t h = fnv64_step(fnv64_text(FNV64_START, text ?: ""), (uint64_t)collisions);
    h ^= h >> 32;
    int n = 10;
    for (int i = 0; i < n; i++, h /= sizeof(alphabet) - 1)
        out[i] = alphabet[h % (sizeof(alphabet) - 1)];
    out[n] = '\0';
}
