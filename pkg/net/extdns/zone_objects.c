/* What a zone's worker reads from the API and writes to it; see zone_internal.h. */
#include "extdns/zone_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/event_once.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "extdns/request_plan.h"

#define KEY_BYTES_MAX 1024
#define EVENTS_PER_NAMESPACE_MAX 20

/* The UID of kube-system identifies a cluster, also after a restore. */
static int read_owner_id(struct zone_worker *z, const json_t *zone, struct err *err)
{
    const char *given = json_str_or_empty(zone, "spec", "ownerID");
    json_auto_t *system = NULL;
    int rc = client_get(z->client, &kube_namespaces, NULL, "kube-system", &system, err);
    if (!rc)
        z->owner_id = *given ? mem_strdup(given) : mem_printf("%s/%s", kube_uid(system), z->name);
    return rc;
}

/* The entry has a fixed name, so that a DNSZone cannot sign with a Secret that has another purpose. */
static int read_key(struct zone_worker *z, struct zone_pass *pass, struct err *err)
{
    buf_auto struct buf text = BUF_INIT, key = BUF_INIT;
    json_auto_t *secret = NULL;
    int rc = client_get(z->client, &kube_secrets, ZONE_SECRET_NAMESPACE,
                        json_str_or_empty(z->zone, "spec", "tsig", "secretName"), &secret, err);
    pass->has_key = base64_decode(&text, json_str_or_empty(secret, "data", "tsig-secret")) &&
                    base64_decode(&key, buf_str(&text)) && key.len && key.len <= KEY_BYTES_MAX;
    if (pass->has_key) {
        buf_clear(&text);
        base64_encode(&text, key.data, key.len);
        free(z->secret);
        z->secret = buf_steal(&text);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int zone_read(struct zone_worker *z, struct zone_pass *pass, struct err *err)
{
    json_t *zone = NULL;
    int rc = client_list(z->client, &extdns_zones, NULL, NULL, NULL, &pass->zones, err);
    if (rc)
        return rc;
    for (size_t i = 0; i < json_array_size(pass->zones); i++)
        if (!strcmp(kube_name(json_array_get(pass->zones, i)), z->name))
            zone = json_array_get(pass->zones, i);
    if (!zone || (z->zone && strcmp(kube_uid(zone), kube_uid(z->zone)) != 0))
        return err_set(err, ERR_GONE, "the DNSZone %s was deleted", z->name);
    rc = z->owner_id ? 0 : read_owner_id(z, zone, err);
    if (rc)
        return rc;
    zone_remember(&z->zone, json_incref(zone));
    return read_key(z, pass, err);
}

static json_t *note_labels(void *namespaces, json_t *namespace)
{
    json_object_set_new(namespaces, kube_name(namespace),
                        json_deep_copy(json_at(namespace, "metadata", "labels")));
    return NULL;
}

int zone_read_requests(const struct zone_worker *z, struct zone_pass *pass, struct err *err)
{
    json_auto_t *sources = NULL, *services = NULL, *none = NULL, *namespaces = json_object();
    int rc = client_list_picked(z->client, &extdns_ingresses, request_source_of_ingress, NULL, &sources, err);
    if (!rc)
        rc = client_list_picked(z->client, &kube_services, request_source_of_service, NULL, &services, err);
    if (!rc && json_at(z->zone, "spec", "namespaceSelector"))
        rc = client_list_picked(z->client, &kube_namespaces, note_labels, namespaces, &none, err);
    if (rc)
        return rc;
    json_array_extend(sources, services);
    const struct request_world world = {z->zone, pass->zones, namespaces, sources};
    pass->publisher.view.requests = request_plan(&world, pass->warnings);
    return 0;
}

/* Takes the patch over. It applies only to the version that the pass has read. */
static int patch_zone(const struct zone_worker *z, const char *subresource, json_t *changes, struct err *err)
{
    json_auto_t *patch = changes;
    json_object_set(json_object_ensure(patch, "metadata"), "resourceVersion",
                    json_at(z->zone, "metadata", "resourceVersion"));
    return client_patch(z->client, &extdns_zones, subresource, NULL, z->name, CLIENT_PATCH_MERGE, patch, NULL,
                        err);
}

int zone_write_status(const struct zone_worker *z, const struct zone_report *report, struct err *err)
{
    json_auto_t *status = status_plan(z->zone, report, clock_wall_us());
    if (kube_equal(status, json_at(z->zone, "status")))
        return 0;
    return patch_zone(z, "status", json_pack("{sO}", "status", status), err);
}

int zone_remove_finalizer(const struct zone_worker *z, struct err *err)
{
    if (!kube_has_finalizer(z->zone, DNS_ZONE_FINALIZER))
        return 0;
    json_t *finalizers = json_copy(json_at(z->zone, "metadata", "finalizers"));
    for (size_t i = json_array_size(finalizers); i-- > 0;)
        if (!strcmp(json_or_empty_(json_array_get(finalizers, i)), DNS_ZONE_FINALIZER))
            json_array_remove(finalizers, i);
    return patch_zone(z, NULL, json_pack("{s{so}}", "metadata", "finalizers", finalizers), err);
}

static json_t *event_of(const json_t *warning)
{
    const json_t *object = json_at(warning, "object");
    mem_auto char *reason = mem_printf("DNS%s", json_str_or_empty(warning, "reason"));
    const struct event_once about = {"dns-zone-controller", reason, json_str(object, "apiVersion"),
                                     json_str(object, "kind"), object};
    return event_once_new(&about, json_str_or_empty(warning, "message"), clock_wall_us());
}

void zone_write_events(struct zone_worker *z, const json_t *warnings)
{
    json_auto_t *counts = json_object();
    json_t *recorded = json_object();
    struct err err;
    for (size_t i = 0; i < json_array_size(warnings) && !*reconciler_stopping(z->reconciler); i++) {
        json_auto_t *event = event_of(json_array_get(warnings, i));
        const char *namespace = kube_namespace(event), *name = kube_name(event);
        int64_t count = json_int_or(0, counts, namespace);
        if (count == EVENTS_PER_NAMESPACE_MAX)
            continue;
        json_set_int(counts, namespace, count + 1);
        int rc = set_has(z->recorded, name)
                     ? 0
                     : client_create(z->client, &kube_events, namespace, event, NULL, &err);
        if (!rc || rc == ERR_EXISTS)
            set_add(recorded, name);
    }
    zone_remember(&z->recorded, recorded);
}
