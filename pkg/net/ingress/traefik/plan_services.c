/*
 * The services of a route. Weighted TraefikServices are flattened to a list of {"namespace", "name", "port",
 * "protocol", "tls", "filters", "weight": its fraction of all requests}. See plan_internal.h.
 */
#include "ingress/traefik/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/middleware.h"

#define REFERENCES_MAX 64 /* of one route, which also ends a TraefikService that contains itself */
#define REFERENCE_BYTES 1000

struct reading {
    struct planning *p;
    json_t *services;
    bool tcp;
    int left;
    struct err *err;
};

static int read_list(struct reading *r, const char *namespace, const json_t *list, double share);

static struct planning_service service_of(const json_t *entry)
{
    const int64_t port = json_int_or(0, entry, "port");
    return (struct planning_service){
        json_str(entry, "namespace"), json_str(entry, "name"), port > 0 && port <= UINT16_MAX ? (int)port : 0,
        json_str(entry, "protocol"),  json_str(entry, "port"), json_at(entry, "tls")};
}

/* Traefik's default is version 2. */
static int read_proxy_protocol(struct reading *r, json_t *options, const json_t *asked)
{
    const json_t *version = json_at(asked, "version");
    const int64_t number = version ? json_integer_value(version) : 2;
    if (!asked || json_is_null(asked))
        return 0;
    if (traefik_check_fields(r->p, asked, " version ", "", r->err))
        return r->err->code;
    if (number != 1 && number != 2)
        return err_set(r->err, ERR_INVALID, "the version of proxyProtocol has to be 1 or 2");
    json_set_int(options, "proxyProtocol", number);
    return 0;
}

static int read_service(struct reading *r, const char *namespace, const json_t *reference, double share)
{
    const char *scheme = json_str_or_empty(reference, "scheme"), *name = json_str_or_empty(reference, "name");
    if (*scheme && strcmp(scheme, "http") != 0 && strcmp(scheme, "https") != 0 && strcmp(scheme, "h2c") != 0)
        return err_set(r->err, ERR_INVALID, "the scheme has to be http, https or h2c");
    if (json_is_false(json_at(reference, "passHostHeader")))
        planning_fault(r->p, "Unsupported", "passHostHeader has no effect without Traefik");
    json_auto_t *entry = json_pack("{ss ss sO* ss* s{} s[] sf}", "namespace", namespace, "name", name, "port",
                                   json_at(reference, "port"), "protocol",
                                   r->tcp    ? "tcp"
                                   : *scheme ? scheme
                                             : NULL,
                                   "tls", "filters", "weight", share);
    const struct planning_service service = service_of(entry);
    const json_t *transport = json_at(reference, "serversTransport");
    mem_auto char *key = mem_printf("%s/%s", namespace, name);
    if (planning_check_service(r->p, &service, r->err) ||
        (r->tcp && read_proxy_protocol(r, service.tls, json_at(reference, "proxyProtocol"))) ||
        ((share > 0 || transport) && traefik_read_transport(r->p, &service, transport, r->err)) ||
        ingress_sticky_read_cookie(json_at(entry, "filters"), json_at(reference, "sticky", "cookie"),
                                   planning_use_key(r->p, INGRESS_SERVICES, key), r->err))
        return ERR_INVALID;
    if (share > 0)
        json_array_append(r->services, entry);
    return 0;
}

/* noop@internal is for routes whose Middlewares answer all requests. */
static int read_traefik_service(struct reading *r, const char *namespace, const char *name, double share)
{
    json_t *const *objects = r->p->world->objects;
    mem_auto char *key = mem_printf("%s/%s", namespace, name);
    const json_t *object = json_object_get(objects[INGRESS_TRAEFIK_SERVICES], key)
                               ?: json_object_get(objects[INGRESS_OLD_TRAEFIK_SERVICES], key);
    const json_t *weighted = json_at(object, "spec", "weighted");
    if (!strcmp(name, "noop@internal"))
        return share > 0 ? json_array_append_new(r->services,
                                                 json_pack("{ss sf}", "namespace",
                                                           kube_namespace(r->p->ingress), "weight", share))
                         : 0;
    if (!object)
        return err_set(r->err, ERR_NOT_FOUND,
                       strchr(name, '@') ? "the service %.200s needs Traefik"
                                         : "there is no TraefikService %.200s",
                       name);
    if (traefik_check_fields(r->p, json_at(object, "spec"), " weighted ", "", r->err) ||
        traefik_check_fields(r->p, weighted, " services ", " sticky ", r->err))
        return err_wrap(r->err, "TraefikService %s", name);
    return read_list(r, namespace, json_at(weighted, "services"), share);
}

static int read_reference(struct reading *r, const char *own, const json_t *reference, double share)
{
    static const char for_tcp[] = " name namespace nativeLB nodePortLB port proxyProtocol weight ";
    static const char for_http[] =
        " kind name namespace nativeLB nodePortLB passHostHeader port scheme serversTransport sticky weight ";
    static const char ignored[] = " healthCheck passiveHealthCheck responseForwarding strategy ";
    const char *kind = json_str_or_empty(reference, "kind"),
               *namespace = json_str_or_empty(reference, "namespace");
    if (--r->left < 0)
        return err_set(r->err, ERR_TOO_LARGE, "a route may have %d services, with those of TraefikServices",
                       REFERENCES_MAX);
    if (!planning_charge(r->p, "served", REFERENCE_BYTES, r->p->limit))
        return err_set(r->err, ERR_TOO_LARGE, PLANNING_TOO_LARGE);
    if (traefik_check_fields(r->p, reference, r->tcp ? for_tcp : for_http,
                             r->tcp ? " terminationDelay " : ignored, r->err) ||
        traefik_check_reference(r->p, own, reference, r->err))
        return r->err->code;
    namespace = *namespace ? namespace : own;
    if (!strcmp(kind, "TraefikService"))
        return read_traefik_service(r, namespace, json_str_or_empty(reference, "name"), share);
    if (*kind && strcmp(kind, "Service") != 0)
        return err_set(r->err, ERR_INVALID, "the kind of a service has to be Service or TraefikService");
    return read_service(r, namespace, reference, share);
}

static double weight_of(const json_t *reference)
{
    const int64_t weight = json_int_or(1, reference, "weight");
    return weight > 0 ? (double)weight : 0;
}

static int read_list(struct reading *r, const char *namespace, const json_t *list, double share)
{
    const json_t *reference;
    double total = 0;
    size_t i;
    for (i = 0; i < json_array_size(list) && i <= REFERENCES_MAX; i++)
        total += weight_of(json_array_get(list, i));
    if (total <= 0)
        return err_set(r->err, ERR_INVALID, "it has no service with a weight");
    json_array_foreach(list, i, reference)
    {
        if (read_reference(r, namespace, reference, share * weight_of(reference) / total))
            return r->err->code;
    }
    return 0;
}

/* Traefik ignores the weight of a route's only service. */
json_t *traefik_read_services(struct planning *p, const json_t *route, bool tcp, struct err *err)
{
    json_auto_t *services = json_array();
    const json_t *list = json_at(route, "services");
    const char *namespace = kube_namespace(p->ingress);
    struct reading r = {p, services, tcp, REFERENCES_MAX, err};
    const int rc = json_array_size(list) == 1 ? read_reference(&r, namespace, json_array_get(list, 0), 1)
                                              : read_list(&r, namespace, list, 1);
    return rc ? NULL : json_incref(services);
}

/* The filters are hashed for each service, and that time counts like memory. */
json_t *traefik_add_target(struct planning *p, const json_t *services, json_t *filters, struct err *err)
{
    const int64_t bytes = (int64_t)json_dumpb(filters, NULL, 0, JSON_COMPACT);
    json_auto_t *shares = json_array();
    const json_t *entry;
    size_t i;
    err_set(err, ERR_TOO_LARGE, PLANNING_TOO_LARGE);
    json_array_foreach(services, i, entry)
    {
        const struct planning_service service = service_of(entry);
        json_auto_t *all = json_copy(filters);
        json_array_extend(all, json_at(entry, "filters"));
        mem_auto char *name =
            planning_charge(p, "served", bytes, p->limit) ? planning_add_service(p, &service, all) : NULL;
        if (!name)
            return NULL;
        json_array_append_new(shares,
                              json_pack("{ss sO}", "backend", name, "weight", json_at(entry, "weight")));
    }
    return planning_add_split(p, shares);
}
