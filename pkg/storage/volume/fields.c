/* See fields.h. Pure. */
#include "volume/fields.h"

#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "codec/json.h"
#include "object/quantity.h"

#include <stdio.h>
#include <string.h>

/* key="value" lines, with the value quoted as in Go. */
static void put_map(struct buf *out, json_t *map)
{
    const char *key;
    json_t *value;
    bool first = true;
    json_object_foreach(map, key, value)
    {
        char *quoted = json_dumps(value, JSON_ENCODE_ANY);
        buf_printf(out, "%s%s=%s", first ? "" : "\n", key, quoted);
        free(quoted);
        first = false;
    }
}

/* metadata.labels['key'] and metadata.annotations['key']. */
static bool put_member(struct buf *out, const json_t *pod, const char *path)
{
    const char *open = strstr(path, "['");
    size_t len = strlen(path);
    if (!open || len < 4 || strcmp(path + len - 2, "']") != 0)
        return false;
    const char *key = open + 2;
    size_t key_len = (size_t)(path + len - 2 - key);
    const char *map = strncmp(path, "metadata.labels[", 16) == 0        ? "labels"
                      : strncmp(path, "metadata.annotations[", 21) == 0 ? "annotations"
                                                                        : NULL;
    if (!map)
        return false;
    char *name mem_auto = mem_strndup(key, key_len);
    const json_t *value = json_at(pod, "metadata", map, name);
    buf_append(out, json_or_empty_(value), json_string_length(value));
    return true;
}

/* All for a path that ends in "IPs", else the first. */
static void put_addresses(struct buf *out, const char *addresses, const char *path)
{
    buf_append(out, addresses, strstr(path, "IPs") ? strlen(addresses) : strcspn(addresses, ","));
}

int fields_value(struct buf *out, const struct fields_context *context, const char *path, struct err *err)
{
    const json_t *pod = context->pod;
    if (strcmp(path, "metadata.name") == 0 || strcmp(path, "metadata.namespace") == 0 ||
        strcmp(path, "metadata.uid") == 0)
        buf_puts(out, json_str_or_empty(pod, "metadata", path + 9));
    else if (strcmp(path, "metadata.labels") == 0 || strcmp(path, "metadata.annotations") == 0)
        put_map(out, json_at(pod, "metadata", path + 9));
    else if (strcmp(path, "spec.nodeName") == 0 || strcmp(path, "spec.serviceAccountName") == 0)
        buf_puts(out, json_str_or_empty(pod, "spec", path + 5));
    else if (strcmp(path, "spec.host") == 0) /* the older name */
        buf_puts(out, json_str_or_empty(pod, "spec", "nodeName"));
    else if (strcmp(path, "status.hostIP") == 0 || strcmp(path, "status.hostIPs") == 0)
        put_addresses(out, context->host_ip, path);
    else if (strcmp(path, "status.podIP") == 0 || strcmp(path, "status.podIPs") == 0)
        put_addresses(out, context->pod_ip ? context->pod_ip : "", path);
    else if (!put_member(out, pod, path))
        return err_set(err, ERR_INVALID, "unsupported fieldPath: %s", path);
    return 0;
}

static const json_t *container_named(const json_t *pod, const char *name)
{
    static const char *const lists[] = {"containers", "initContainers"};
    for (size_t l = 0; l < 2; l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container)
        {
            if (name && strcmp(json_str_or_empty(container, "name"), name) == 0)
                return container;
        }
    }
    return NULL;
}

/* A container without a limit can take what the node has. */
static int64_t node_milli(const struct fields_context *context, const char *resource)
{
    return strcmp(resource, "cpu") == 0                 ? context->node_cpu_milli
           : strcmp(resource, "memory") == 0            ? context->node_memory_bytes * 1000
           : strcmp(resource, "ephemeral-storage") == 0 ? context->node_storage_bytes * 1000
                                                        : 0;
}

int fields_resource(struct buf *out, const struct fields_context *context, const json_t *container,
                    const json_t *ref, struct err *err)
{
    const char *resource = json_str_or_empty(ref, "resource");
    const char *named = json_str(ref, "containerName");
    if (named || !container)
        container = container_named(context->pod, named);
    const char *dot = strchr(resource, '.');
    if (!container || !dot)
        return err_set(err, ERR_INVALID, "unsupported container resource: %s", resource);
    char *group mem_auto = mem_strndup(resource, (size_t)(dot - resource));
    const char *text = json_str(container, "resources", group, dot + 1);
    int64_t milli = 0;
    if (text)
        quantity_milli(text, &milli);
    else if (strcmp(group, "limits") == 0)
        milli = node_milli(context, dot + 1);
    int64_t divisor = 1000;
    const char *divisor_text = json_str(ref, "divisor");
    if (divisor_text && quantity_milli(divisor_text, &divisor) && divisor <= 0)
        divisor = 1000;
    buf_printf(out, "%lld", (long long)((milli + divisor - 1) / divisor));
    return 0;
}

bool fields_expand(struct buf *out, const char *text, const json_t *env)
{
    const char *last_close = strrchr(text, ')');
    size_t start = out->len;
    for (const char *p = text; *p; p++) {
        const char *part = p;
        size_t len = 1;
        if (p[0] == '$' && p[1] == '$') {
            p++;
        } else if (p[0] == '$' && p[1] == '(' && last_close && p < last_close) {
            p = strchr(p, ')');
            const char *value = json_string_value(json_object_getn(env, part + 2, (size_t)(p - part - 2)));
            len = value ? strlen(value) : (size_t)(p - part) + 1;
            part = value ? value : part;
        }
        if (out->len - start + len >= FIELDS_TEXT_MAX)
            return false;
        buf_append(out, part, len);
    }
    return true;
}

struct qos {
    bool any;        /* some request or limit */
    bool guaranteed; /* all have limits, and request just that */
};

static void weigh(struct qos *qos, const json_t *owner)
{
    static const char *const names[] = {"cpu", "memory"};
    const json_t *resources = json_object_get(owner, "resources");
    for (size_t i = 0; i < 2; i++) {
        int64_t request = pod_resource_milli(resources, "requests", names[i]);
        int64_t limit = pod_resource_milli(resources, "limits", names[i]);
        qos->any = qos->any || request > 0 || limit > 0;
        if (limit == 0 || (json_at(resources, "requests", names[i]) && request != limit))
            qos->guaranteed = false;
    }
}

const char *fields_qos(const json_t *pod)
{
    static const char *const lists[] = {"containers", "initContainers"};
    struct qos qos = {.guaranteed = true};
    /* What the pod has as a whole counts in place of what its containers have. */
    const json_t *spec = json_object_get(pod, "spec");
    bool whole = json_object_get(spec, "resources") != NULL;
    if (whole)
        weigh(&qos, spec);
    for (size_t l = 0; l < 2 && !whole; l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_object_get(spec, lists[l]), i, container) weigh(&qos, container);
    }
    return !qos.any ? "BestEffort" : qos.guaranteed ? "Guaranteed" : "Burstable";
}
