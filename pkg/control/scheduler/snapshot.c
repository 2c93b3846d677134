/* See snapshot.h. */
#include "scheduler/snapshot.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <assert.h>
#include <string.h>

static char *key_of(const char *namespace, const char *name)
{
    return mem_printf("%s/%s", namespace ?: "", name);
}

void snapshot_put(struct snapshot *s, const char *plural, json_t *object)
{
    mem_auto char *key = key_of(kube_namespace(object), kube_name(object));
    json_object_set(json_object_ensure(s->objects, plural), key, object);
}

void snapshot_remove(struct snapshot *s, const char *plural, const json_t *object)
{
    mem_auto char *key = key_of(kube_namespace(object), kube_name(object));
    json_object_del(json_at(s->objects, plural), key);
}

json_t *snapshot_get(const struct snapshot *s, const char *plural, const char *namespace, const char *name)
{
    mem_auto char *key = key_of(namespace, name);
    return json_at(s->objects, plural, key);
}

json_t *snapshot_list(const struct snapshot *s, const char *plural, const char *namespace)
{
    json_t *list = json_array(), *all = json_at(s->objects, plural), *object;
    const char *key;
    json_object_foreach(all, key, object)
    {
        if (!namespace || !strcmp(kube_namespace(object), namespace))
            json_array_append(list, object);
    }
    return list;
}

static int request(struct client *client, const struct client_request *r, json_t **out, struct err *err)
{
    struct snapshot *s = (struct snapshot *)client;
    const char *plural = r->resource.resource;
    if (r->verb == CLIENT_LIST) {
        assert(!r->label_selector && !r->field_selector);
        *out = json_pack("{so}", "items", snapshot_list(s, plural, r->namespace));
        return 0;
    }
    assert(r->verb == CLIENT_GET || r->verb == CLIENT_UPDATE);
    json_auto_t *object =
        json_deep_copy(r->verb == CLIENT_UPDATE ? r->body : snapshot_get(s, plural, r->namespace, r->name));
    if (!object)
        return err_set(err, ERR_NOT_FOUND, "%s \"%s\" not found", plural, r->name);
    if (r->verb != CLIENT_GET)
        snapshot_put(s, plural, object);
    if (out)
        *out = json_deep_copy(object);
    return 0;
}

void snapshot_init(struct snapshot *s, const struct snapshot *like)
{
    static const struct client_ops ops = {.request = request};
    json_t *objects = like ? like->objects : NULL, *all;
    const char *plural;
    *s = (struct snapshot){.client = {.ops = &ops}, .objects = json_object()};
    json_object_foreach(objects, plural, all) json_object_set_new(s->objects, plural, json_copy(all));
}

void snapshot_free(struct snapshot *s)
{
    json_decref(s->objects);
}
