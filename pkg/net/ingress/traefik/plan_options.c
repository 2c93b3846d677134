/*
 * What Traefik applies to Ingresses that do not ask for it: the settings of its entry points, and the
 * TLSOption "default". See plan_internal.h.
 */
#include "ingress/traefik/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/middleware.h"
#include "ingress/settings.h"
#include "ingress/subject.h"
#include "ingress/traefik/values.h"

#define DEFAULT_OPTION "default"

/* ---- entry points ---- */

/* The list is for the peer of the connection, which has the depth 0, also if that is a trusted proxy. */
static void add_source_ranges(struct planning *p)
{
    json_t *networks = json_at(p->traefik, "networks");
    if (!ingress_filter_add(p->asks.filters, FILTER_ALLOW, json_pack("{sO}", "networks", networks), NULL))
        json_set_int(json_array_get(p->asks.filters, 0), "depth", 0);
}

/* Gives the entry point "filters" and their "digest", or blocks it. */
static void resolve_entry_point(struct planning *p, const char *name)
{
    json_t *entry = json_object_ensure(p->traefik, name);
    json_auto_t *filters = json_array();
    buf_auto struct buf text = BUF_INIT;
    char digest[FINGERPRINT_MAX];
    struct err err;
    p->asks = (struct ingress_annotations){.filters = filters};
    add_source_ranges(p);
    if (planning_add_shared_middlewares(p, json_at(entry, "middlewares"), &err) && !json_at(entry, "blocked"))
        json_object_set_new(entry, "blocked", planning_text("%s", err.message));
    p->asks.filters = NULL;
    if (json_at(entry, "blocked")) {
        planning_fault(p, "Refused", "the entry point %s is blocked: %s", name, json_str(entry, "blocked"));
    } else if (json_array_size(filters)) {
        json_dump_buf(&text, filters);
        fingerprint(digest, text.data, text.len);
        json_object_set(entry, "filters", filters);
        json_set_str(entry, "digest", digest);
    }
}

/* ---- TLSOptions ---- */

static bool is_one_of(const char *word, const char *words)
{
    mem_auto char *spaced = mem_printf(" %s ", word);
    return strstr(words, spaced);
}

static int read_client_auth(struct planning *p, json_t *requirement, const json_t *auth, struct err *err)
{
    const json_t *secrets = json_at(auth, "secretNames");
    const char *type = json_str_or_empty(auth, "clientAuthType");
    if (kube_equal(auth, NULL) || is_one_of(type, " NoClientCert RequestClientCert VerifyClientCertIfGiven "))
        return 0; /* a client without a certificate is admitted */
    if (*type && strcmp(type, "RequireAndVerifyClientCert") != 0)
        return err_set(err, ERR_INVALID,
                       "clientAuthType %.60s is not supported: use RequireAndVerifyClientCert", type);
    return planning_require_client_ca(p, requirement, secrets, false, err);
}

static int read_tls_option(struct planning *p, json_t *requirement, json_t *spec, struct err *err)
{
    static const char harmless[] =
        " alpnProtocols cipherSuites curvePreferences disableSessionTickets maxVersion "
        "preferServerCipherSuites sniStrict ";
    const char *name, *version = json_str_or_empty(spec, "minVersion");
    const json_t *value;
    json_object_foreach(spec, name, value)
    {
        if (kube_equal(value, NULL) || is_one_of(name, " clientAuth minVersion "))
            continue;
        if (!is_one_of(name, harmless))
            return err_set(err, ERR_INVALID, "%.60s may restrict access, and needs Traefik", name);
        planning_fault(p, "Unsupported", "%s has no effect without Traefik", name);
    }
    if (!strcmp(version, "VersionTLS13"))
        json_object_set_new(requirement, "tls13", json_true());
    return read_client_auth(p, requirement, json_at(spec, "clientAuth"), err);
}

/* The object at hand defines it. Adds its requirement to the index, by its name in references. */
static void add_tls_option(struct planning *p, const char *name, json_t *spec)
{
    const char *namespace = kube_namespace(p->ingress);
    const bool by_admin = ingress_is_admin_namespace(p->plan->settings, namespace);
    mem_auto char *id = ingress_middleware_id(namespace, name);
    json_auto_t *requirement = json_object();
    struct err err;
    if (read_tls_option(p, requirement, spec, &err)) {
        json_object_set_new(requirement, "blocked",
                            planning_text("TLSOption %s/%s: %s", namespace, name, err.message));
        planning_fault(p, "Refused", "HTTPS is blocked for the Ingresses that it applies to: %s",
                       err.message);
    }
    planning_merge_requirement(json_object_ensure(json_object_ensure(p->tls_options, id), namespace),
                               requirement);
    if (strcmp(name, DEFAULT_OPTION) != 0)
        return;
    if (!by_admin && json_object_size(requirement))
        planning_fault(
            p, "Unsupported",
            "it applies only to the Ingresses of its namespace, unless the setting " SETTING_ADMIN_NAMESPACES
            " lists that");
    planning_merge_requirement(json_object_ensure(p->default_options, by_admin ? "" : namespace),
                               requirement);
}

static void add_tls_options(struct planning *p, enum ingress_kind kind)
{
    size_t count;
    mem_auto const char **keys = planning_keys_by_age(p->world->objects[kind], &count);
    for (size_t i = 0; i < count; i++) {
        planning_take_up(p, kind, json_object_get(p->world->objects[kind], keys[i]));
        add_tls_option(p, kube_name(p->ingress), json_at(p->ingress, "spec"));
    }
}

void planning_read_traefik(struct planning *p)
{
    const json_t *config = json_at(p->world->objects[INGRESS_TRAEFIK_CONFIG], TRAEFIK_CONFIG_KEY);
    const char *name;
    json_t *spec;
    if (config) {
        planning_take_up(p, INGRESS_TRAEFIK_CONFIG, config);
        json_object_update_new(p->traefik, traefik_values_read(config));
        for (size_t i = 0; i < 2; i++)
            resolve_entry_point(p, traefik_entry_points[i]);
        traefik_check_entry_points(p);
        json_object_foreach(json_at(p->traefik, "tlsOptions"), name, spec) add_tls_option(p, name, spec);
    }
    add_tls_options(p, INGRESS_OLD_TLS_OPTIONS);
    add_tls_options(p, INGRESS_TLS_OPTIONS);
}

/* "a-b-c" may be a/b-c or a-b/c. As with Middlewares, no other namespace can stand in for the own one. */
static const json_t *find_tls_option(const struct planning *p, const char *reference, const char *own)
{
    const char *provider = strchrnul(reference, '@'), *namespace;
    json_t *candidates = json_object_getn(p->tls_options, reference, (size_t)(provider - reference));
    mem_auto char *own_prefix = ingress_middleware_id(own, "");
    const json_t *requirement;
    if (strcmp(provider, TRAEFIK_PROVIDER) != 0)
        return NULL;
    if (json_object_get(candidates, own))
        return json_object_get(candidates, own);
    json_object_foreach(candidates, namespace, requirement)
    {
        if (ingress_is_admin_namespace(p->plan->settings, namespace) ||
            (json_object_size(candidates) == 1 && strncmp(reference, own_prefix, strlen(own_prefix)) != 0))
            return requirement;
    }
    return NULL;
}

static void merge_named(const struct planning *p, json_t *requirement, const char *reference, const char *own)
{
    const json_t *found = find_tls_option(p, reference, own);
    json_auto_t *missing =
        found ? NULL
              : json_pack("{so}", "blocked", planning_text("there is no single TLSOption %.200s", reference));
    planning_merge_requirement(requirement, found ?: missing);
}

static bool names_other_option(const char *reference)
{
    return reference && *reference && strcmp(reference, DEFAULT_OPTION) != 0;
}

/* Traefik gives such a router the default option, whatever its entry point names. */
static bool has_tls_settings(const json_t *ingress)
{
    static const char prefix[] = TRAEFIK_ANNOTATION "router.tls";
    const char *name;
    json_t *value;
    json_object_foreach(json_at(ingress, "metadata", "annotations"), name, value)
    {
        if (!strncmp(name, prefix, strlen(prefix)))
            return true;
    }
    return false;
}

void planning_merge_default_option(const struct planning *p, json_t *requirement)
{
    planning_merge_requirement(requirement, json_object_get(p->default_options, ""));
    planning_merge_requirement(requirement, json_object_get(p->default_options, kube_namespace(p->ingress)));
}

bool planning_merge_tls_option(const struct planning *p, json_t *requirement)
{
    const char *own = kube_annotation(p->ingress, TRAEFIK_TLS_OPTIONS),
               *namespace = kube_namespace(p->ingress),
               *of_entry = json_str(p->traefik, "websecure", "options");
    if (names_other_option(own)) {
        merge_named(p, requirement, own, namespace);
        return true;
    }
    if (!planning_is_for_traefik(p))
        return false;
    if (names_other_option(of_entry))
        merge_named(p, requirement, of_entry, TRAEFIK_CONFIG_NAMESPACE);
    if (!names_other_option(of_entry) || has_tls_settings(p->ingress))
        planning_merge_requirement(requirement, json_object_get(p->default_options, ""));
    if (json_object_size(requirement))
        json_object_set_new(requirement, "byAdmin", json_true());
    planning_merge_requirement(requirement, json_object_get(p->default_options, namespace));
    return false;
}

/* ---- Ingresses ---- */

/* An Ingress that has only been given katena's class must not lose its protection by that. */
bool planning_is_for_traefik(const struct planning *p)
{
    const char *class = ingress_class_of(p->ingress) ?: "traefik";
    const char *controller = json_str(p->world->objects[INGRESS_CLASSES], "traefik", "spec", "controller");
    return strstr(class, "traefik") ||
           (!strstr(class, "nginx") && !strcmp(controller ?: INGRESS_CONTROLLER, INGRESS_CONTROLLER));
}

void planning_choose_entry_points(struct planning *p)
{
    const bool names_some = *(kube_annotation(p->ingress, TRAEFIK_ANNOTATION "router.entrypoints") ?: "");
    const bool has_default =
        json_bool_at(p->traefik, "web", "asDefault") || json_bool_at(p->traefik, "websecure", "asDefault");
    bool *const served[] = {&p->asks.http, &p->asks.https};
    if (!planning_is_for_traefik(p) || json_at(p->ingress, "ports") || (!p->asks.http && !p->asks.https))
        return;
    for (size_t i = 0; i < 2; i++) {
        const json_t *entry = json_at(p->traefik, traefik_entry_points[i]);
        *served[i] &= !json_bool_at(entry, "hidden") &&
                      (names_some || !has_default || json_bool_at(entry, "asDefault"));
    }
    p->asks.redirects |= p->asks.https && json_bool_at(p->traefik, "web", "redirects");
    p->asks.redirects &= !json_bool_at(p->traefik, "web", "hidden");
    if (!p->asks.http && !p->asks.https)
        json_set_str(p->asks.unmet, "HelmChartConfig " TRAEFIK_CONFIG_KEY,
                     "leaves it no exposed entry point");
}
