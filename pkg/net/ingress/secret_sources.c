/* See secret_sources.h. */
#include "ingress/secret_sources.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/acme/record.h"
#include "ingress/filter/nginx.h"
#include "ingress/gateway/plan.h"
#include "ingress/settings.h"
#include "ingress/traefik/values.h"

static void add_key(json_t *keys, const char *namespace, const char *name)
{
    mem_auto char *key = name ? mem_printf("%s/%s", namespace, name) : NULL;
    if (key)
        json_object_set_new(keys, key, json_true());
}

static void add_names(json_t *keys, const json_t *object, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        add_key(keys, kube_namespace(object), json_string_value(json_array_get(names, i)));
}

static void add_references(json_t *keys, const json_t *object, const json_t *references)
{
    for (size_t i = 0; i < json_array_size(references); i++)
        add_key(keys, kube_namespace(object), json_str(json_array_get(references, i), "secretName"));
}

/* The value is NAME or NAMESPACE/NAME, but the ingress reads no Secret of another namespace. */
static void add_annotated(json_t *keys, const json_t *ingress, const char *annotation)
{
    const char *secret = kube_annotation(ingress, annotation), *slash = secret ? strchr(secret, '/') : NULL;
    add_key(keys, kube_namespace(ingress), slash ? slash + 1 : secret);
}

/* ---- certificates ---- */

static void ingress_certificates(json_t *keys, const json_t *ingress)
{
    add_references(keys, ingress, json_at(ingress, "spec", "tls"));
}

static void default_certificate(json_t *keys, const json_t *configmap)
{
    json_auto_t *settings = ingress_settings_read(configmap, NULL);
    json_object_set_new(keys, json_str_or_empty(settings, SETTING_DEFAULT_CERTIFICATE), json_true());
}

static void gateway_certificates(json_t *keys, const json_t *gateway)
{
    const json_t *listener, *reference;
    size_t i, k;
    json_array_foreach(json_at(gateway, "spec", "listeners"), i, listener)
    {
        json_array_foreach(json_at(listener, "tls", "certificateRefs"), k, reference) add_key(
            keys, json_str(reference, "namespace") ?: kube_namespace(gateway), json_str(reference, "name"));
    }
}

static void router_certificate(json_t *keys, const json_t *router)
{
    if (!json_bool_at(router, "spec", "tls", "passthrough"))
        add_key(keys, kube_namespace(router), json_str(router, "spec", "tls", "secretName"));
}

static void add_store(json_t *keys, const json_t *object, const json_t *spec)
{
    add_references(keys, object, json_at(spec, "certificates"));
    add_key(keys, kube_namespace(object), json_str(spec, "defaultCertificate", "secretName"));
}

static void store_certificates(json_t *keys, const json_t *store)
{
    if (!strcmp(kube_name(store), TRAEFIK_STORE))
        add_store(keys, store, json_at(store, "spec"));
}

static void chart_certificates(json_t *keys, const json_t *config)
{
    json_auto_t *values = traefik_values_read(config);
    add_store(keys, config, json_at(values, "tlsStore"));
}

bool ingress_secret_is_from_acme(const char *name, const json_t *secret)
{
    return secret ? kube_label(secret, ACME_SECRET_LABEL) != NULL
                  : !strncmp(name, ACME_SECRET_PREFIX, strlen(ACME_SECRET_PREFIX));
}

/* ---- users ---- */

static void ingress_users(json_t *keys, const json_t *ingress)
{
    add_annotated(keys, ingress, NGINX_ANNOTATION "auth-secret");
}

static void middleware_users(json_t *keys, const json_t *middleware)
{
    add_key(keys, kube_namespace(middleware), json_str(middleware, "spec", "basicAuth", "secret"));
}

/* ---- CAs ---- */

static void ingress_cas(json_t *keys, const json_t *ingress)
{
    add_annotated(keys, ingress, NGINX_CLIENT_CA);
}

static void option_cas(json_t *keys, const json_t *option)
{
    add_names(keys, option, json_at(option, "spec", "clientAuth", "secretNames"));
}

static void chart_cas(json_t *keys, const json_t *config)
{
    json_auto_t *values = traefik_values_read(config);
    const char *name;
    const json_t *spec;
    json_object_foreach(json_at(values, "tlsOptions"), name, spec)
        add_names(keys, config, json_at(spec, "clientAuth", "secretNames"));
}

json_t *ingress_transport_cas(const json_t *transport)
{
    json_t *names = json_array(), *entry;
    size_t i;
    json_array_extend(names, json_at(transport, "spec", "rootCAsSecrets"));
    json_array_foreach(json_at(transport, "spec", "rootCAs"), i, entry)
        json_array_append(names, json_at(entry, "secret"));
    return names;
}

static void transport_cas(json_t *keys, const json_t *transport)
{
    json_auto_t *names = ingress_transport_cas(transport);
    add_names(keys, transport, names);
}

/* clang-format off */
#define OF_TRAEFIK(use, resource, fn) \
    {use, "traefik.io", resource, .add = fn}, {use, "traefik.containo.us", resource, .add = fn}
#define OF_CHART(use, fn) \
    {use, "helm.cattle.io", "helmchartconfigs", .add = fn, TRAEFIK_CONFIG_NAMESPACE, TRAEFIK_CONFIG_NAME}
/* clang-format on */

const struct ingress_secret_source ingress_secret_sources[] = {
    {INGRESS_SECRET_CERTIFICATE, "networking.k8s.io", "ingresses", .add = ingress_certificates},
    {INGRESS_SECRET_CERTIFICATE, "", "configmaps", .add = default_certificate, INGRESS_SETTINGS_NAMESPACE,
     INGRESS_SETTINGS_NAME},
    {INGRESS_SECRET_CERTIFICATE, GATEWAY_GROUP, "gateways", .add = gateway_certificates, .by_grant = true},
    OF_TRAEFIK(INGRESS_SECRET_CERTIFICATE, "ingressroutes", router_certificate),
    OF_TRAEFIK(INGRESS_SECRET_CERTIFICATE, "ingressroutetcps", router_certificate),
    OF_TRAEFIK(INGRESS_SECRET_CERTIFICATE, "tlsstores", store_certificates),
    OF_CHART(INGRESS_SECRET_CERTIFICATE, chart_certificates),
    {INGRESS_SECRET_USERS, "networking.k8s.io", "ingresses", .add = ingress_users},
    OF_TRAEFIK(INGRESS_SECRET_USERS, "middlewares", middleware_users),
    {INGRESS_SECRET_CAS, "networking.k8s.io", "ingresses", .add = ingress_cas},
    OF_TRAEFIK(INGRESS_SECRET_CAS, "tlsoptions", option_cas),
    OF_TRAEFIK(INGRESS_SECRET_CAS, "serverstransports", transport_cas),
    OF_CHART(INGRESS_SECRET_CAS, chart_cas),
    {0},
};
