/* See ingress_identity.h. */
#include "helpers/ingress_identity.h"

#include "codec/json.h"
#include "object/selector/selector.h"

#include <string.h>

static bool selects(const json_t *label_selector, const json_t *labels)
{
    struct selector *selector = NULL;
    struct err err;
    bool selected =
        !selector_from_object(&selector, label_selector, &err) && selector_matches_labels(selector, labels);
    selector_free(selector);
    return selected;
}

enum ingress_selection ingress_selected(const json_t *pod_selector)
{
    json_auto_t *labels = json_pack("{ss ss}", "app.kubernetes.io/name", "traefik",
                                    "app.kubernetes.io/instance", "traefik-" INGRESS_IDENTITY_NAMESPACE);
    if (!pod_selector)
        return INGRESS_AMONG_OTHERS;
    if (!selects(pod_selector, labels))
        return INGRESS_NOT_SELECTED;
    return selects(pod_selector, NULL) ? INGRESS_AMONG_OTHERS : INGRESS_BY_LABEL;
}

enum ingress_selection ingress_selected_by_peer(const json_t *peer, const char *policy_namespace,
                                                const json_t *labels)
{
    const json_t *namespaces = json_at(peer, "namespaceSelector");
    bool there =
        namespaces ? selects(namespaces, labels) : !strcmp(policy_namespace, INGRESS_IDENTITY_NAMESPACE);
    return there && !json_at(peer, "ipBlock") ? ingress_selected(json_at(peer, "podSelector"))
                                              : INGRESS_NOT_SELECTED;
}
