/* See limits.h. */
#include "admission/limits.h"

#include "codec/json.h"
#include "object/pod_resources.h"
#include "object/quantity.h"

#include <stdlib.h>
#include <string.h>

#define ANNOTATION "kubernetes.io/limit-ranger"
/* Containers times defaults. The API refuses a pod with half as long an annotation, so the rest is not added.
 */
#define TOLD_BYTES_MAX ((size_t)512 << 10)

static bool is_for(const json_t *item, const char *type)
{
    return !strcmp(json_str_or_empty(item, "type"), type);
}

/* ---- defaults ---- */

/* Appends "cpu, memory request for container web" when some were missing. */
static void add_missing(struct buf *told, json_t *container, const char *what, const char *list,
                        const json_t *defaults)
{
    json_auto_t *added = json_object();
    const char *name;
    json_t *amount;
    json_object_foreach((json_t *)defaults, name, amount)
    {
        json_t *amounts = json_object_ensure(json_object_ensure(container, "resources"), list);
        if (json_object_get(amounts, name))
            continue;
        json_object_set(amounts, name, amount);
        json_object_set_new(added, name, json_true());
    }
    size_t count;
    const char **names = json_sorted_keys(added, &count);
    for (size_t i = 0; i < count; i++)
        buf_printf(told, "%s%s", i ? ", " : told->len ? "; " : "", names[i]);
    if (count)
        buf_printf(told, " %.*s for %s %s", (int)strlen(list) - 1, list, what,
                   json_str_or_empty(container, "name"));
    free(names);
}

static void complete_containers(struct buf *told, const json_t *item, const json_t *containers,
                                const char *what)
{
    size_t i;
    json_t *container;
    json_array_foreach(containers, i, container)
    {
        if (told->len > TOLD_BYTES_MAX)
            return;
        add_missing(told, container, what, "requests", json_object_get(item, "defaultRequest"));
        add_missing(told, container, what, "limits", json_object_get(item, "default"));
    }
}

void limits_complete(const json_t *range, json_t *pod)
{
    buf_auto struct buf told = BUF_INIT;
    size_t i;
    const json_t *item;
    if (json_string_length(json_at(pod, "metadata", "annotations", ANNOTATION)) > TOLD_BYTES_MAX)
        return;
    json_array_foreach(json_at(range, "spec", "limits"), i, item)
    {
        if (!is_for(item, "Container"))
            continue;
        complete_containers(&told, item, json_at(pod, "spec", "containers"), "container");
        complete_containers(&told, item, json_at(pod, "spec", "initContainers"), "init container");
    }
    if (!told.len)
        return;
    buf_auto struct buf text = BUF_INIT;
    buf_printf(&text, "LimitRanger plugin set: %s", buf_str(&told));
    json_set_str(json_object_ensure(json_object_ensure(pod, "metadata"), "annotations"), ANNOTATION,
                 buf_str(&text));
}

/* ---- bounds ---- */

/* One bound of one resource, and what was asked for. */
struct bound {
    const char *type, *name, *text;
    int64_t milli;
    const char *request, *limit; /* NULL: not said */
    int64_t request_milli, limit_milli;
};

static void note(json_t *findings, const struct buf *text)
{
    json_note(findings, text->data, text->len);
}

static void check_min(json_t *findings, const struct bound *b)
{
    buf_auto struct buf text = BUF_INIT;
    buf_printf(&text, "minimum %s usage per %s is %s", b->name, b->type, b->text);
    if (!b->request)
        buf_puts(&text, ".  No request is specified");
    else if (b->request_milli < b->milli)
        buf_printf(&text, ", but request is %s", b->request);
    else if (b->limit && b->limit_milli < b->milli)
        buf_printf(&text, ", but limit is %s", b->limit);
    else
        return;
    note(findings, &text);
}

/* A claim has no limits: it gets what it requests. */
static void check_max(json_t *findings, const struct bound *b)
{
    bool is_claim = !strcmp(b->type, "PersistentVolumeClaim");
    buf_auto struct buf text = BUF_INIT;
    buf_printf(&text, "maximum %s usage per %s is %s", b->name, b->type, b->text);
    if (is_claim ? !b->request : !b->limit)
        buf_printf(&text, ".  No %s is specified", is_claim ? "request" : "limit");
    else if (b->limit && b->limit_milli > b->milli)
        buf_printf(&text, ", but limit is %s", b->limit);
    else if (b->request && b->request_milli > b->milli)
        buf_printf(&text, ", but request is %s", b->request);
    else
        return;
    note(findings, &text);
}

static void check_ratio(json_t *findings, const struct bound *b)
{
    buf_auto struct buf text = BUF_INIT;
    buf_printf(&text, "%s max limit to request ratio per %s is %s, but ", b->name, b->type, b->text);
    double ratio = b->request_milli ? (double)b->limit_milli / (double)b->request_milli : 0;
    if (!b->request_milli)
        buf_puts(&text, "no request is specified or request is 0");
    else if (!b->limit_milli)
        buf_puts(&text, "no limit is specified or limit is 0");
    else if (ratio * 1000 > (double)b->milli)
        buf_printf(&text, "provided ratio is %f", ratio);
    else
        return;
    note(findings, &text);
}

typedef void check_bound(json_t *findings, const struct bound *bound);

static void check_list(json_t *findings, const json_t *item, const char *list, const json_t *resources,
                       check_bound *check)
{
    const char *name;
    json_t *amount;
    json_object_foreach(json_object_get(item, list), name, amount)
    {
        struct bound b = {.type = json_str_or_empty(item, "type"),
                          .name = name,
                          .text = json_or_empty_(amount),
                          .request = json_str(resources, "requests", name),
                          .limit = json_str(resources, "limits", name)};
        quantity_milli(b.text, &b.milli);
        quantity_milli(b.request, &b.request_milli);
        quantity_milli(b.limit, &b.limit_milli);
        check(findings, &b);
    }
}

static void check_item(json_t *findings, const json_t *item, const json_t *resources)
{
    check_list(findings, item, "min", resources, check_min);
    check_list(findings, item, "max", resources, check_max);
    check_list(findings, item, "maxLimitRequestRatio", resources, check_ratio);
}

static void check_containers(json_t *findings, const json_t *item, const json_t *containers)
{
    size_t i;
    const json_t *container;
    json_array_foreach(containers, i, container)
        check_item(findings, item, json_object_get(container, "resources"));
}

/* What the whole pod has of the resources that an item bounds, as a container would say it. */
static json_t *pod_resources(const json_t *item, const json_t *spec)
{
    static const char *const bounds[] = {"min", "max", "maxLimitRequestRatio"};
    static const char *const lists[] = {"requests", "limits"};
    json_t *resources = json_object();
    for (size_t i = 0; i < 6; i++) {
        json_t *amounts = json_object_ensure(resources, lists[i % 2]);
        const char *name;
        json_t *bound;
        json_object_foreach(json_object_get(item, bounds[i / 2]), name, bound)
        {
            char text[32];
            int64_t milli = pod_resources_total(spec, lists[i % 2], name);
            if (milli < 0)
                continue;
            pod_resources_text(text, name, milli);
            json_set_str(amounts, name, text);
        }
    }
    return resources;
}

static void check_pod(json_t *findings, const json_t *item, const json_t *spec)
{
    if (is_for(item, "Container")) {
        check_containers(findings, item, json_object_get(spec, "containers"));
        check_containers(findings, item, json_object_get(spec, "initContainers"));
    } else if (is_for(item, "Pod")) {
        json_auto_t *resources = pod_resources(item, spec);
        check_item(findings, item, resources);
    }
}

static void check_claim(json_t *findings, const json_t *item, const json_t *spec)
{
    json_auto_t *resources = json_object();
    json_object_set(resources, "requests", json_at(spec, "resources", "requests"));
    if (!is_for(item, "PersistentVolumeClaim"))
        return;
    check_list(findings, item, "min", resources, check_min);
    check_list(findings, item, "max", resources, check_max);
}

void limits_check(struct buf *out, const json_t *range, const char *resource, const json_t *object)
{
    json_auto_t *findings = json_array();
    size_t i;
    const json_t *item, *spec = json_object_get(object, "spec");
    json_array_foreach(json_at(range, "spec", "limits"), i, item)
    {
        if (!strcmp(resource, "pods"))
            check_pod(findings, item, spec);
        else
            check_claim(findings, item, spec);
    }
    size_t count = json_array_size(findings);
    buf_puts(out, count > 1 ? "[" : "");
    for (i = 0; i < count; i++)
        buf_printf(out, "%s%s", i ? ", " : "", json_or_empty_(json_array_get(findings, i)));
    buf_puts(out, count > 1 ? "]" : "");
}
