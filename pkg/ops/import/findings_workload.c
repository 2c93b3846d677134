/* See findings.h: pods, and the workloads that create them, which rely on the nodes of k3s. */
#include "import/findings_internal.h"

#include "base/buf.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "object/selector/selector.h"

/* ---- labels of nodes ---- */

/* An instance type other than "k3s" is a cloud's. */
static bool is_set_by_k3s(const char *label, const json_t *value)
{
    return matches(label, "node-role.kubernetes.io/@(control-plane|master|etcd)") ||
           (matches(label, "@(node|beta).kubernetes.io/instance-type") &&
            matches(json_string_value(value), "k3s"));
}

/* Whether a node has such labels. Before any node has registered, nothing can be said. */
static bool is_met(const struct finder *f, const json_t *label_selector)
{
    const json_t *nodes = finder_list(f, "nodes"), *node;
    struct selector *selector = NULL;
    struct err err;
    size_t i;
    if (selector_from_object(&selector, label_selector, &err))
        return true;
    bool met = selector_empty(selector) || (f->cluster && !json_array_size(nodes));
    json_array_foreach(nodes, i, node) met |=
        selector_matches_labels(selector, json_at(node, "metadata", "labels"));
    selector_free(selector);
    return met;
}

/* The requirements of a nodeSelector and a term that are about k3s' labels, as a new label selector. */
static json_t *k3s_requirements(const json_t *node_selector, const json_t *term)
{
    json_t *labels = json_object(), *expressions = json_array(), *each;
    const char *name;
    size_t i;
    json_object_foreach((json_t *)node_selector, name, each)
    {
        if (is_set_by_k3s(name, each))
            json_object_set(labels, name, each);
    }
    json_array_foreach(json_at(term, "matchExpressions"), i, each)
    {
        if (is_set_by_k3s(json_str(each, "key"), json_array_get(json_at(each, "values"), 0)))
            json_array_append(expressions, each);
    }
    return json_pack("{so so}", "matchLabels", labels, "matchExpressions", expressions);
}

void find_node_labels(const struct finder *f)
{
    const json_t *spec = json_at(finder_pod(f->object), "spec");
    const json_t *terms = json_at(spec, "affinity", "nodeAffinity",
                                  "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms");
    buf_auto struct buf text = BUF_INIT;
    if (!terms && !json_at(spec, "nodeSelector"))
        return;
    for (size_t i = 0; i == 0 || i < json_array_size(terms); i++) {
        json_auto_t *wanted = k3s_requirements(json_at(spec, "nodeSelector"), json_array_get(terms, i));
        if (is_met(f, wanted))
            return;
        if (i == 0)
            selector_write(&text, wanted);
    }
    finder_add(
        f, "it selects nodes of k3s by %s, which matches no node here: change the selector, or label a node",
        buf_str(&text));
}

/* ---- the runtime ---- */

void find_host_paths(const struct finder *f)
{
    const json_t *volumes = json_at(finder_pod(f->object), "spec", "volumes"), *volume;
    size_t i;
    json_array_foreach(volumes, i, volume)
    {
        const char *path = json_str(volume, "hostPath", "path");
        if (matches(path, "@(?(/var)/run|/var/lib/rancher|/etc/rancher)/k3s?(/*)"))
            finder_add(
                f,
                "the hostPath %s belongs to k3s: use the path that katena has for it, or remove the volume",
                path);
    }
}

void find_bandwidth(const struct finder *f)
{
    const json_t *pod = finder_pod(f->object);
    if (!kube_annotation(pod, "kubernetes.io/ingress-bandwidth") &&
        !kube_annotation(pod, "kubernetes.io/egress-bandwidth"))
        return;
    const json_t *nodes = finder_list(f, "nodes");
    if (!json_array_size(nodes) || kube_annotation(json_array_get(nodes, 0), NETWORK_LINK))
        finder_add(f,
                   "katena's pod network does not limit bandwidth: for that, start the nodes with --disable "
                   "network and install a CNI plugin that does");
}

/* ---- replacements for bundled components, which k3s was started without ---- */

void find_second_provider(const struct finder *f)
{
    bool storage = finder_has_image(f->object, "local-path-provisioner");
    bool balancer = finder_has_image(f->object, "metallb?(/|-)controller");
    const json_t *nodes = storage || balancer ? finder_list(f, "nodes") : NULL, *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (storage ? needs_copies_met(node) : kube_annotation(node, NETWORK_BALANCER) != NULL) {
            finder_add(f, "katena has this function too: start all nodes with --disable %s",
                       storage ? "storage" : "loadbalancer");
            return;
        }
    }
}
