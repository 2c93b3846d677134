/* See subject.h. */
#include "ingress/subject.h"

#include "base/mem.h"
#include "ingress/settings.h"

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
    [INGRESS_TRAEFIK_CONFIG] = "HelmChartConfig",
};

const char *ingress_kind_name(enum ingress_kind kind)
{
    return names[kind];
}

char *ingress_subject(enum ingress_kind kind, const char *key)
{
    return kind == INGRESS_INGRESSES ? mem_strdup(key) : mem_printf("%s %s", names[kind], key);
}

const json_t *ingress_subject_find(const struct ingress_world *world, const char *subject,
                                   enum ingress_kind *kind)
{
    const size_t len = strcspn(subject, " ");
    const json_t *found = NULL;
    *kind = *subject ? INGRESS_INGRESSES : INGRESS_SETTINGS;
    if (!subject[len])
        return json_object_get(world->objects[*kind], *subject ? subject : INGRESS_SETTINGS_KEY);
    for (enum ingress_kind k = 0; k < INGRESS_KINDS && !found; k++) {
        if (names[k] && strlen(names[k]) == len && !strncmp(names[k], subject, len)) {
            *kind = k;
            found = json_object_get(world->objects[k], subject + len + 1);
        }
    }
    return found;
}
