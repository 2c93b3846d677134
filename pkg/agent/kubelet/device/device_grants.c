/* Allocation of devices to containers; see devices.h. */
#include "kubelet/device/devices_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/quantity.h"

#include <string.h>

static const struct plugin_method get_options =
    PLUGIN_METHOD(DEVICES__PLUGIN "GetDevicePluginOptions", empty, device_options, DEVICES__TIMEOUT_S);
static const struct plugin_method get_preferred =
    PLUGIN_METHOD(DEVICES__PLUGIN "GetPreferredAllocation", offers, id_lists, DEVICES__TIMEOUT_S);
static const struct plugin_method allocate =
    PLUGIN_METHOD(DEVICES__PLUGIN "Allocate", id_lists, allocations, DEVICES__TIMEOUT_S);
static const struct plugin_method pre_start =
    PLUGIN_METHOD(DEVICES__PLUGIN "PreStartContainer", ids, empty, DEVICES__TIMEOUT_S);

/* What a container wants of one resource. */
struct wish {
    struct devices *d;
    const struct kubelet_container *c;
    const char *resource, *socket;
    size_t count;
};

static bool says(const json_t *grant, const char *member, const char *value)
{
    return !strcmp(json_str_or_empty(grant, member), value);
}

static int ask(const struct wish *w, const struct plugin_method *method, const json_t *request, json_t **out,
               struct err *err)
{
    return plugin_call(w->d->kubelet->plugin_calls, w->socket, method, request, out, err);
}

/* ---- giving back ---- */

/* All of a former sandbox, and that of an init container that has done its work: the scheduler counts on it.
 */
static bool is_over(const json_t *grant, struct kubelet_pod *pod)
{
    const struct kubelet_container *c = pod_container_find(pod, json_str_or_empty(grant, "container"));
    return !says(grant, "sandbox", pod->sandbox_id) ||
           (c && c->kind == POD_CONTAINER_INIT && c->now.state == POD_STATE_EXITED && c->now.exit_code == 0);
}

/* running: the pod, which keeps what is not over; NULL: it has ended. */
static void take_back(struct devices *d, const char *uid, struct kubelet_pod *running)
{
    struct err err;
    pthread_mutex_lock(&d->lock);
    size_t before = json_array_size(d->grants);
    for (size_t i = before; i-- > 0;) {
        const json_t *grant = json_array_get(d->grants, i);
        if (says(grant, "pod", uid) && (!running || is_over(grant, running)))
            json_array_remove(d->grants, i);
    }
    if (json_array_size(d->grants) < before && devices__save(d, &err))
        log_warn("kubelet", "%s", err.message);
    pthread_mutex_unlock(&d->lock);
}

void devices_release(struct devices *d, const char *uid)
{
    take_back(d, uid, NULL);
}

/* ---- choosing ---- */

/* The ids of the healthy devices that nobody has, as members. */
static json_t *find_free(const struct wish *w)
{
    json_t *found = json_object(), *item, *taken;
    const char *id;
    size_t i, j;
    pthread_mutex_lock(&w->d->lock);
    json_object_foreach(devices__plugin(w->d, w->resource)->health, id, item)
    {
        if (json_is_true(item))
            json_object_set(found, id, item);
    }
    json_array_foreach(w->d->grants, i, item)
    {
        const json_t *ids = says(item, "resource", w->resource) ? json_object_get(item, "ids") : NULL;
        json_array_foreach(ids, j, taken) json_object_del(found, json_or_empty_(taken));
    }
    pthread_mutex_unlock(&w->d->lock);
    return found;
}

/* Moves those of a list from left to chosen, until that has enough. */
static void pick(json_t *chosen, size_t count, json_t *left, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list) && json_array_size(chosen) < count; i++)
        if (json_object_del(left, json_or_empty_(json_array_get(list, i))) == 0)
            json_array_append(chosen, json_array_get(list, i));
}

static json_t *first_of(const json_t *answer)
{
    return json_array_get(json_object_get(answer, "containers"), 0);
}

static int choose(const struct wish *w, const json_t *options, json_t *chosen, struct err *err)
{
    json_auto_t *left = find_free(w), *all = json_array(), *preferred = NULL;
    const char *id;
    json_t *value;
    if (json_object_size(left) < w->count)
        return err_set(err, ERR_UNAVAILABLE,
                       "requested number of devices unavailable. Requested: %zu, Available: %zu", w->count,
                       json_object_size(left));
    json_object_foreach(left, id, value) json_array_append_new(all, json_string(id));
    json_auto_t *offer = json_pack("{s[{sO si}]}", "containers", "available", all, "size", (int)w->count);
    int rc = json_bool_at(options, "get_preferred_allocation_available")
                 ? ask(w, &get_preferred, offer, &preferred, err)
                 : 0;
    pick(chosen, w->count, left, json_object_get(first_of(preferred), "ids"));
    pick(chosen, w->count, left, all);
    return rc;
}

/* ---- granting ---- */

/* One that is not on the disk could be given twice after a restart. */
static int keep(struct devices *d, const json_t *grant, struct err *err)
{
    pthread_mutex_lock(&d->lock);
    json_array_append_new(d->grants, json_deep_copy(grant));
    int rc = devices__save(d, err);
    if (rc)
        json_array_remove(d->grants, json_array_size(d->grants) - 1);
    pthread_mutex_unlock(&d->lock);
    return rc;
}

static int grant_new(const struct wish *w, json_t **out, struct err *err)
{
    json_auto_t *options = NULL, *answer = NULL, *ids = json_array(),
                *request = json_pack("{s[{sO}]}", "containers", "ids", ids);
    int rc = ask(w, &get_options, NULL, &options, err);
    if (!rc)
        rc = choose(w, options, ids, err);
    if (!rc)
        rc = ask(w, &allocate, request, &answer, err);
    if (rc || !first_of(answer))
        return rc ? rc : err_set(err, ERR_CORRUPT, "the plugin's response is empty");
    *out = json_pack("{ss ss ss ss sO sO sb}", "pod", w->c->pod->uid, "sandbox", w->c->pod->sandbox_id,
                     "container", w->c->name, "resource", w->resource, "ids", ids, "allocation",
                     first_of(answer), "pre_start", json_bool_at(options, "pre_start_required"));
    return keep(w->d, *out, err);
}

/* Whether the resource is a plugin's. *socket and *grant stay NULL where it is away, and where the container
 * has none. */
static bool look_up(const struct wish *w, char **socket, json_t **grant)
{
    size_t i;
    json_t *item;
    pthread_mutex_lock(&w->d->lock);
    const struct device_plugin *plugin = devices__plugin(w->d, w->resource);
    if (plugin && plugin->health)
        *socket = mem_strdup(plugin->socket);
    json_array_foreach(w->d->grants, i, item)
    {
        if (says(item, "pod", w->c->pod->uid) && says(item, "container", w->c->name) &&
            says(item, "resource", w->resource))
            *grant = json_deep_copy(item);
    }
    pthread_mutex_unlock(&w->d->lock);
    return plugin;
}

static int fulfil(struct wish w, json_t *allocations, struct err *err)
{
    mem_auto char *socket = NULL;
    json_auto_t *grant = NULL;
    int rc = 0;
    if (!look_up(&w, &socket, &grant))
        return 0;
    if (!socket && (!grant || json_bool_at(grant, "pre_start")))
        return err_set(err, ERR_UNAVAILABLE, "its device plugin is not connected");
    w.socket = socket;
    if (!grant) {
        pthread_mutex_lock(&w.d->choosing);
        rc = grant_new(&w, &grant, err);
        pthread_mutex_unlock(&w.d->choosing);
    }
    if (!rc && json_bool_at(grant, "pre_start"))
        rc = ask(&w, &pre_start, grant, NULL, err);
    json_array_append(allocations, json_object_get(grant, "allocation"));
    return rc;
}

int devices_allocate(struct devices *d, const struct kubelet_container *c, const json_t *spec, json_t **out,
                     struct err *err)
{
    const char *resource;
    json_t *amount;
    *out = json_array();
    take_back(d, c->pod->uid, c->pod);
    json_object_foreach(json_at(spec, "resources", "limits"), resource, amount)
    {
        int64_t count = 0;
        quantity_value(json_or_empty_(amount), &count);
        if (count > 0 &&
            fulfil((struct wish){.d = d, .c = c, .resource = resource, .count = (size_t)count}, *out, err))
            return err_wrap(err, "cannot allocate %s", resource);
    }
    return 0;
}
