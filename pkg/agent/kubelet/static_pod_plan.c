/* See static_pod_plan.h. Name, owner and annotations are those of Kubernetes' mirror pods, which kubectl
 * drain leaves alone. */
#include "kubelet/static_pod_plan.h"

#include "base/hex.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/yaml.h"

#include <sodium.h>
#include <string.h>

#define ANNOTATION_FILE "katena.io/static-pod"
#define ANNOTATION_MIRROR "kubernetes.io/config.mirror"

const char *static_pod_file(const json_t *pod)
{
    /* A template that was copied from a static pod has its annotations, too. */
    const json_t *owner = kube_controller(pod);
    if (owner && strcmp(json_str_or_empty(owner, "kind"), "Node") != 0)
        return NULL;
    return kube_annotation(pod, ANNOTATION_FILE);
}

bool static_pod_same(const json_t *a, const json_t *b)
{
    return !strcmp(kube_name(a), kube_name(b)) && !strcmp(kube_namespace(a), kube_namespace(b)) &&
           json_equal(json_at(a, "metadata", "annotations", ANNOTATION_MIRROR),
                      json_at(b, "metadata", "annotations", ANNOTATION_MIRROR));
}

/* Comments and the order of members make no other pod. */
static void annotate(json_t *pod, const char *file)
{
    uint8_t digest[crypto_generichash_BYTES_MIN];
    char hash[2 * sizeof(digest) + 1];
    buf_auto struct buf text = BUF_INIT;
    json_put_identity(&text, pod);
    crypto_generichash(digest, sizeof(digest), (const unsigned char *)text.data, text.len, NULL, 0);
    hex_encode(hash, digest, sizeof(digest));
    json_t *annotations = json_object_ensure(json_object_get(pod, "metadata"), "annotations");
    json_object_set_new(annotations, ANNOTATION_FILE, json_string(file));
    json_set_str(annotations, ANNOTATION_MIRROR, hash);
    json_set_str(annotations, "kubernetes.io/config.hash", hash);
    json_set_str(annotations, "kubernetes.io/config.source", "file");
}

static void give_to(json_t *pod, const json_t *node)
{
    json_t *metadata = json_object_get(pod, "metadata"), *spec = json_object_get(pod, "spec");
    json_t *owner = kube_controller_ref("v1", "Node", node);
    json_object_del(owner, "blockOwnerDeletion");
    json_object_set_new(metadata, "ownerReferences", json_pack("[o]", owner));
    json_object_set_new(metadata, "name", json_sprintf("%s-%s", kube_name(pod), kube_name(node)));
    if (!*kube_namespace(pod))
        json_set_str(metadata, "namespace", "default");
    json_set_str(spec, "nodeName", kube_name(node));
    json_array_append_new(json_array_ensure(spec, "tolerations"),
                          json_pack("{ss ss}", "operator", "Exists", "effect", "NoExecute"));
}

json_t *static_pod_new(const char *file, const char *text, size_t len, const json_t *node, struct err *err)
{
    json_auto_t *documents = yaml_parse_all(text, len, err);
    if (!documents)
        return NULL;
    json_t *pod = json_array_get(documents, 0);
    if (json_array_size(documents) != 1 || strcmp(json_str_or_empty(pod, "kind"), "Pod") != 0 ||
        !*kube_name(pod) || !json_is_object(json_object_get(pod, "spec"))) {
        err_set(err, ERR_INVALID, "it must contain one Pod, with a name and a spec");
        return NULL;
    }
    pod = json_deep_copy(pod); /* aliases of YAML may share values */
    annotate(pod, file);
    give_to(pod, node);
    return pod;
}
