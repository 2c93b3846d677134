/* See devices.h. */
#include "scheduler/devices_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

/* *open: one has no devices yet. */
static int read_own(struct client *client, const json_t *pod, json_t *own, bool *open, struct err *err)
{
    json_auto_t *seen = json_object();
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(dra_entries(pod)); i++) {
        json_auto_t *claim = NULL;
        rc = dra_read_claim(client, pod, json_array_get(dra_entries(pod), i), &claim, err);
        if (!claim || json_object_get(seen, kube_name(claim)))
            continue;
        json_object_set_new(seen, kube_name(claim), json_true());
        json_array_append(own, claim);
        *open |= !json_at(claim, "status", "allocation");
    }
    return rc;
}

int sched_devices_read(struct sched_devices **out, struct client *client, const json_t *pod, struct err *err)
{
    *out = NULL;
    if (!dra_entries(pod))
        return 0;
    json_auto_t *own = json_array(), *claims = NULL, *classes = NULL, *slices = NULL, *rules = NULL;
    bool open = false;
    int rc = read_own(client, pod, own, &open, err);
    if (rc == ERR_NOT_FOUND) {
        *out = sched_devices_new(pod, &(struct sched_device_objects){0});
        (*out)->refusal = mem_strdup(err->message);
        return 0;
    }
    if (!rc && open)
        rc = client_list(client, &kube_resourceclaims, NULL, NULL, NULL, &claims, err);
    if (!rc && open)
        rc = client_list(client, &kube_deviceclasses, NULL, NULL, NULL, &classes, err);
    if (!rc && open)
        rc = client_list(client, &kube_resourceslices, NULL, NULL, NULL, &slices, err);
    if (!rc && open)
        rc = client_list(client, &kube_devicetaintrules, NULL, NULL, NULL, &rules, err);
    if (!rc)
        *out = sched_devices_new(
            pod, &(struct sched_device_objects){own, claims, classes, slices, rules, clock_wall_us()});
    return rc;
}

int sched_devices_write(const struct sched_devices *d, struct client *client, const json_t *assigned,
                        struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(assigned); i++) {
        json_auto_t *claim = json_deep_copy(json_array_get(d->objects.own, i));
        json_t *status = json_at(json_array_get(assigned, i), "status");
        if (json_equal(status, json_at(claim, "status")))
            continue;
        if (!json_at(claim, "status", "allocation"))
            rc = dra_protect(client, &claim, true, err);
        json_object_set(claim, "status", status);
        if (!rc)
            rc = dra_write_claim(client, "status", &claim, err);
    }
    return rc;
}

static void unreserve(json_t *claim, const json_t *pod)
{
    json_t *consumers = json_at(claim, "status", "reservedFor");
    for (size_t i = json_array_size(consumers); i-- > 0;)
        if (!strcmp(json_str_or_empty(json_array_get(consumers, i), "uid"), kube_uid(pod)))
            json_array_remove(consumers, i);
}

/* The pods that share a claim whose binding has failed leave it one by one. */
int sched_devices_give_back(const struct sched_devices *d, struct client *client, const json_t *pod,
                            struct err *err)
{
    int rc = 0;
    for (size_t i = 0; d && !rc && i < json_array_size(d->objects.own); i++) {
        json_auto_t *claim = json_deep_copy(json_array_get(d->objects.own, i));
        bool shared = json_array_size(json_at(claim, "status", "reservedFor")) > 1;
        if (!kube_has_finalizer(claim, DRA_FINALIZER) || !dra_reserved_for(claim, kube_uid(pod)) ||
            (shared && !sched__binding_failure(claim, d->objects.now_us)))
            continue;
        if (shared)
            unreserve(claim, pod);
        else
            json_object_clear(json_at(claim, "status"));
        rc = dra_write_claim(client, "status", &claim, err);
    }
    return rc;
}
