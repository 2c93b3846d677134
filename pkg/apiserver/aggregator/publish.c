/* The aggregator's writes: local APIServices, the authentication configuration, and APIService conditions. */
#include "aggregator/aggregator_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "kind/groups/api_service.h"
#include "pki/rotation.h"

#define MANAGED "kube-aggregator.kubernetes.io/automanaged"
#define CONFIG_MAP "extension-apiserver-authentication"

/* An APIService for each group version, by its name. That of the metrics is left for a chart to make. */
static json_t *local_services(const struct kind_set *kinds)
{
    json_t *all = json_object();
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        mem_auto char *name = mem_printf("%s.%s", kind->version, kind->group);
        if (kind->hidden || json_object_get(all, name) || api_service_may_take_over(kind->group))
            continue;
        bool built_in = api_service_stays_local(kind->group, kind->version);
        json_object_set_new(all, name,
                            json_pack("{s{ss s{ss}} s{ss ss si si}}", "metadata", "name", name, "labels",
                                      MANAGED, built_in ? "onstart" : "true", "spec", "group", kind->group,
                                      "version", kind->version, "groupPriorityMinimum",
                                      built_in ? API_SERVICE_BUILT_IN_PRIORITY : API_SERVICE_CUSTOM_PRIORITY,
                                      "versionPriority",
                                      built_in ? API_SERVICE_BUILT_IN_VERSION_PRIORITY
                                               : API_SERVICE_CUSTOM_VERSION_PRIORITY));
    }
    return all;
}

static int create_all(struct client *client, json_t *services, struct err *err)
{
    mem_auto struct client_call *calls = mem_calloc(json_object_size(services), sizeof(*calls));
    size_t count = 0;
    const char *name;
    const json_t *service;
    json_object_foreach(services, name, service)
    {
        calls[count++] = (struct client_call){
            .request = {.verb = CLIENT_CREATE, .resource = aggregator__services, .body = service},
            .no_out = true};
    }
    client_do_all(client, calls, count);
    for (size_t i = 0; i < count; i++)
        if (calls[i].err.code)
            return err_set(err, calls[i].err.code, "%s", calls[i].err.message);
    return 0;
}

int aggregator__publish_local(struct api_aggregator *a, const json_t *services, struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(a->client);
    json_auto_t *missing = local_services(kinds);
    size_t i;
    const json_t *service;
    json_array_foreach(services, i, service)
    {
        /* Only those of custom resources go: another program may have more built in. */
        bool served = json_object_del(missing, kube_name(service)) == 0;
        bool goes = !served && !strcmp(json_str_or_empty(service, "metadata", "labels", MANAGED), "true") &&
                    !json_at(service, "spec", "service");
        if (goes && client_delete(a->client, &aggregator__services, NULL, kube_name(service), NULL, err))
            return err->code;
    }
    return json_object_size(missing) ? create_all(a->client, missing, err) : 0;
}

int aggregator__publish_authentication(struct api_aggregator *a, struct err *err)
{
    int rc = aggregator__credentials(a, err);
    if (rc)
        return rc;
    json_auto_t *map = json_pack("{s{ss ss}}", "metadata", "namespace", "kube-system", "name", CONFIG_MAP),
                *old = NULL;
    json_t *data = json_object_ensure(map, "data");
    json_set_str(data, "client-ca-file", pki_trusted_cas(a->server->pki));
    json_set_str(data, "requestheader-client-ca-file", a->ca_pem);
    json_set_str(data, "requestheader-allowed-names", "[\"" AGGREGATOR_USER "\"]");
    json_set_str(data, "requestheader-username-headers", "[\"X-Remote-User\"]");
    json_set_str(data, "requestheader-uid-headers", "[\"X-Remote-Uid\"]");
    json_set_str(data, "requestheader-group-headers", "[\"X-Remote-Group\"]");
    json_set_str(data, "requestheader-extra-headers-prefix", "[\"X-Remote-Extra-\"]");
    struct err why;
    if (client_get(a->client, &kube_configmaps, "kube-system", CONFIG_MAP, &old, &why))
        return client_create(a->client, &kube_configmaps, "kube-system", map, NULL, err);
    return json_equal(json_at(old, "data"), data)
               ? 0
               : client_update(a->client, &kube_configmaps, NULL, map, NULL, err);
}

int aggregator__publish_condition(struct api_aggregator *a, json_t *service, json_t *condition,
                                  struct err *err)
{
    if (!api_service_set_available(service, condition, clock_wall_us()))
        return 0;
    return client_update(a->client, &aggregator__services, "status", service, NULL, err);
}
