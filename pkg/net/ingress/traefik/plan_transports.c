/*
 * How a route verifies the certificates of its pods, which a ServersTransport says. See plan_internal.h.
 * Without a server name and CAs, Traefik wants a public certificate for the pod's IP address, which pods do
 * not have.
 */
#include "ingress/traefik/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/middleware.h"
#include "ingress/secret_sources.h"
#include "object/dns_names.h"

#define DEFAULT_TRANSPORT "default@internal"
#define NAMESPACE_MAX 63

static const json_t *find_by_key(const struct planning *p, const char *key)
{
    return json_object_get(p->world->objects[INGRESS_TRANSPORTS], key)
               ?: json_object_get(p->world->objects[INGRESS_OLD_TRANSPORTS], key);
}

/* "a-b-c@kubernetescrd" may be a/b-c or a-b/c. NULL unless exactly one exists. */
static const json_t *find_by_id(const struct planning *p, const char *id, size_t len)
{
    mem_auto char *key = mem_strndup(id, len);
    const json_t *found = NULL;
    for (size_t i = 0; i < len && i <= NAMESPACE_MAX; i++) {
        if (key[i] != '-')
            continue;
        key[i] = '/';
        const json_t *one = find_by_key(p, key);
        key[i] = '-';
        if (one && found)
            return NULL;
        found = found ?: one;
    }
    return found;
}

static const json_t *find_transport(const struct planning *p, const char *namespace, const char *name,
                                    struct err *err)
{
    json_auto_t *reference = json_pack("{ss}", "name", name);
    mem_auto char *key = mem_printf("%s/%s", namespace, name);
    const char *provider = strchrnul(name, '@');
    if (traefik_check_reference(p, namespace, reference, err))
        return NULL;
    const json_t *found = strcmp(provider, TRAEFIK_PROVIDER) ? find_by_key(p, key)
                                                             : find_by_id(p, name, (size_t)(provider - name));
    if (!found)
        err_set(err, ERR_NOT_FOUND, "there is no single ServersTransport %.200s", name);
    return found;
}

static int read_cas(struct planning *p, json_t *tls, const json_t *transport, struct err *err)
{
    json_auto_t *secrets = ingress_transport_cas(transport);
    char id[FINGERPRINT_MAX];
    if (!json_at(tls, "serverName") || !json_array_size(secrets))
        return err_set(err, ERR_INVALID,
                       "it needs a serverName and rootCAs in Secrets, or insecureSkipVerify");
    if (planning_read_cas(p, id, kube_namespace(transport), secrets, false, err))
        return err->code;
    json_set_str(tls, "ca", id);
    return 0;
}

static int read_spec(struct planning *p, json_t *tls, const json_t *transport, struct err *err)
{
    const json_t *spec = json_at(transport, "spec");
    const char *server_name = json_str_or_empty(spec, "serverName");
    if (traefik_check_fields(p, spec, " disableHTTP2 insecureSkipVerify rootCAs rootCAsSecrets serverName ",
                             " forwardingTimeouts maxIdleConnsPerHost ", err))
        return err->code;
    if (*server_name && !dns_name_is_host(server_name))
        return err_set(err, ERR_INVALID, "serverName has to be a DNS name in lower case");
    if (*server_name)
        json_set_str(tls, "serverName", server_name);
    if (json_bool_at(spec, "disableHTTP2"))
        json_object_set_new(tls, "disableHTTP2", json_true());
    return json_bool_at(spec, "insecureSkipVerify") ? 0 : read_cas(p, tls, transport, err);
}

int traefik_read_transport(struct planning *p, const struct planning_service *service, const json_t *name,
                           struct err *err)
{
    const bool secure = planning_service_has_tls(p, service);
    if (kube_equal(name, NULL) || !strcmp(json_or_empty_(name), DEFAULT_TRANSPORT))
        return !secure || json_bool_at(p->traefik, "insecureSkipVerify")
                   ? 0
                   : err_set(err, ERR_INVALID,
                             "the Service %s is reached by HTTPS, so it needs a serversTransport with its CA "
                             "or with insecureSkipVerify",
                             service->name);
    const json_t *transport = find_transport(p, service->namespace, json_or_empty_(name), err);
    if (!transport)
        return err->code;
    if (!secure && json_at(transport, "spec", "forwardingTimeouts"))
        planning_fault(p, "Unsupported", "forwardingTimeouts has no effect without Traefik");
    return secure && read_spec(p, service->tls, transport, err)
               ? err_wrap(err, "ServersTransport %s", kube_name(transport))
               : 0;
}
