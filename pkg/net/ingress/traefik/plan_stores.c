/* The certificates of the TLSStore "default". Hosts get them by the names that they have. */
#include "ingress/traefik/plan_internal.h"

#include "base/mem.h"
#include "ingress/settings.h"
#include "ingress/traefik/values.h"

#include <stdio.h>

/* False, after a fault: it cannot be used. */
static bool add_certificate(struct planning *p, const json_t *reference, char key[KUBE_KEY_MAX])
{
    const json_t *found = NULL;
    struct err err;
    snprintf(key, KUBE_KEY_MAX, "%s/%s", kube_namespace(p->ingress),
             json_str_or_empty(reference, "secretName"));
    if (planning_load_certificate(p, key, &found, &err))
        planning_fault(p, "BadCertificate", "Secret %s: %s", key, err.message);
    else
        json_object_set(json_object_ensure(p->plan->certificates, key), "pem", json_at(found, "pem"));
    return found;
}

static void add_store(struct planning *p, const json_t *spec)
{
    const json_t *fallback = json_at(spec, "defaultCertificate"), *reference;
    char key[KUBE_KEY_MAX];
    struct err err;
    size_t i;
    if (traefik_check_fields(p, spec, " certificates defaultCertificate ", " defaultGeneratedCert ", &err))
        planning_fault(p, "Unsupported", "%s", err.message);
    json_array_foreach(json_at(spec, "certificates"), i, reference) add_certificate(p, reference, key);
    if (!fallback || !add_certificate(p, fallback, key))
        return;
    const char *other = json_str(p->plan->settings, SETTING_DEFAULT_CERTIFICATE);
    if (!ingress_is_admin_namespace(p->plan->settings, kube_namespace(p->ingress)))
        planning_fault(p, "Unsupported",
                       "defaultCertificate serves only the hosts that it names, unless the "
                       "setting " SETTING_ADMIN_NAMESPACES " lists its namespace");
    else if (other && strcmp(other, key) != 0)
        planning_fault(p, "Conflict", "the default certificate is already Secret %s", other);
    else
        json_set_str(p->plan->settings, SETTING_DEFAULT_CERTIFICATE, key);
}

void planning_add_tls_stores(struct planning *p)
{
    json_t *const *objects = p->world->objects;
    for (enum ingress_kind kind = INGRESS_TLS_STORES; kind <= INGRESS_OLD_TLS_STORES; kind++) {
        size_t count;
        mem_auto const char **keys = planning_keys_by_age(objects[kind], &count);
        for (size_t i = 0; i < count; i++) {
            planning_take_up(p, kind, json_object_get(objects[kind], keys[i]));
            if (strcmp(kube_name(p->ingress), TRAEFIK_STORE) != 0)
                planning_fault(p, "Unsupported", "only the TLSStore " TRAEFIK_STORE " has an effect");
            else if (!planning_is_rejected(p))
                add_store(p, json_at(p->ingress, "spec"));
        }
    }
    if (json_at(p->traefik, "tlsStore")) {
        planning_take_up(p, INGRESS_TRAEFIK_CONFIG,
                         json_object_get(objects[INGRESS_TRAEFIK_CONFIG], TRAEFIK_CONFIG_KEY));
        add_store(p, json_at(p->traefik, "tlsStore"));
    }
}
