/* The certificates that Gateways ask for by ACME. They are ordered as for an Ingress that has only spec.tls.
 */
#include "ingress/gateway/plan_internal.h"

#include "base/mem.h"
#include "ingress/gateway/addresses.h"

static json_t *tls_entries(struct planning *p, const json_t *gateway)
{
    json_t *entries = json_array(), *listener;
    size_t i;
    json_array_foreach(json_at(gateway, "spec", "listeners"), i, listener)
    {
        const json_t *ref = json_array_get(json_at(listener, "tls", "certificateRefs"), 0);
        const char *host = json_str_or_empty(listener, "hostname"), *own = kube_namespace(gateway);
        if (strcmp(json_str_or_empty(listener, "protocol"), "HTTPS") != 0)
            continue;
        if (ref && *host && hostname_is_valid(host) && !strcmp(json_str(ref, "namespace") ?: own, own))
            json_array_append_new(
                entries, json_pack("{s[s] ss}", "hosts", host, "secretName", json_str_or_empty(ref, "name")));
        else
            planning_fault(p, "CertificateOrderFailed",
                           "no certificate is ordered for the listener %s: it needs a hostname, and a Secret "
                           "in the namespace of the Gateway",
                           json_str_or_empty(listener, "name"));
    }
    return entries;
}

static void order_for(struct planning *p, const json_t *gateway)
{
    planning_take_up(p, INGRESS_GATEWAYS, gateway);
    if (gateway_has_own_address(p->world, gateway)) {
        planning_fault(
            p, "CertificateOrderFailed",
            "no certificate is ordered for a Gateway with an address of its own: use cert-manager");
        return;
    }
    json_auto_t *entries = tls_entries(p, gateway);
    p->tls = entries;
    if (planning_charge(p, "served", planning_certificates_cost(p), p->limit))
        planning_add_certificates(p);
    else
        planning_fault(p, "TooLarge", "no certificate is ordered: " PLANNING_TOO_LARGE);
    p->tls = NULL;
}

void planning_order_for_gateways(struct planning *p)
{
    json_t *const *objects = p->world->objects;
    size_t count;
    mem_auto const char **keys = planning_keys_by_age(objects[INGRESS_GATEWAYS], &count);
    for (size_t i = 0; i < count; i++) {
        const json_t *gateway = json_object_get(objects[INGRESS_GATEWAYS], keys[i]);
        if (gateway_is_ours(gateway, objects[INGRESS_GATEWAY_CLASSES]) && ingress_asks_for_acme(gateway))
            order_for(p, gateway);
    }
}
