/* See subject.h. */
#include "ingress/subject.h"

#include "base/mem.h"
#include "ingress/mirror.h"
#include "ingress/settings.h"

#include <stdio.h>
#include <string.h>

static const char *const names[INGRESS_KINDS] = {
    [INGRESS_INGRESSES] = "Ingress",
    [INGRESS_SETTINGS] = "ConfigMap",
    [INGRESS_GATEWAYS] = "Gateway",
    [INGRESS_HTTP_ROUTES] = "HTTPRoute",
    [INGRESS_GRPC_ROUTES] = "GRPCRoute",
    [INGRESS_TLS_ROUTES] = "TLSRoute",
    [INGRESS_OLD_TLS_OPTIONS] = "TLSOption",
    [INGRESS_TLS_OPTIONS] = "TLSOption",
    [INGRESS_ROUTES] = "IngressRoute",
    [INGRESS_OLD_ROUTES] = "IngressRoute",
    [INGRESS_TCP_ROUTES] = "IngressRouteTCP",
    [INGRESS_OLD_TCP_ROUTES] = "IngressRouteTCP",
    [INGRESS_UDP_ROUTES] = "IngressRouteUDP",
    [INGRESS_OLD_UDP_ROUTES] = "IngressRouteUDP",
    [INGRESS_TLS_STORES] = "TLSStore",
    [INGRESS_OLD_TLS_STORES] = "TLSStore",
    [INGRESS_TRAEFIK_CONFIG] = "HelmChartConfig",
};

const char *ingress_kind_name(enum ingress_kind kind)
{
    return names[kind];
}

char *ingress_subject(enum ingress_kind kind, const char *key)
{
    return kind == INGRESS_INGRESSES ? mem_strdup(key) : mem_printf("%s:%s", key, names[kind]);
}

static const char *kind_in(const char *subject)
{
    const char *colon = strchr(subject, ':');
    return colon ? colon + 1 : names[INGRESS_INGRESSES];
}

struct ingress_title ingress_subject_title(const char *subject)
{
    struct ingress_title title;
    snprintf(title.text, sizeof(title.text), "%s %.*s", kind_in(subject), (int)strcspn(subject, ":"),
             subject);
    return title;
}

json_t *ingress_subject_reference(const char *subject, const char *uid)
{
    mem_auto char *key = mem_strndup(subject, strcspn(subject, ":"));
    const char *slash = strchrnul(key, '/');
    enum ingress_kind kind = INGRESS_INGRESSES;
    for (enum ingress_kind k = INGRESS_KINDS; k-- > 0;)
        kind = names[k] && !strcmp(names[k], kind_in(subject)) ? k : kind;
    const struct client_resource *resource = ingress_resource_of(kind);
    return json_pack("{ss++ ss s{ss% ss ss*}}", "apiVersion", resource->group, "/", resource->version, "kind",
                     names[kind], "metadata", "namespace", key, (size_t)(slash - key), "name",
                     slash + !!*slash, "uid", uid);
}

const json_t *ingress_subject_find(const struct ingress_world *world, const char *subject,
                                   enum ingress_kind *kind)
{
    const json_t *found = NULL;
    *kind = INGRESS_SETTINGS;
    if (!*subject)
        return json_object_get(world->objects[*kind], INGRESS_SETTINGS_KEY);
    for (enum ingress_kind k = 0; k < INGRESS_KINDS && !found; k++) {
        if (names[k] && !strcmp(names[k], kind_in(subject))) {
            *kind = k;
            found = json_object_getn(world->objects[k], subject, strcspn(subject, ":"));
        }
    }
    return found;
}
