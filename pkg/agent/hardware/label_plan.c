/* See label_plan.h. */
#include "hardware/label_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <fnmatch.h>

/* A named instance of Node Feature Discovery puts its name in front. */
#define NFD_ANNOTATIONS "*nfd.node.kubernetes.io/feature-labels"

/* Adds the items of a list NAME[=VALUE],... under their full names. */
static void add_items(json_t *labels, const char *list)
{
    mem_auto char *copy = mem_strdup(list);
    for (char *rest = copy, *item; (item = strsep(&rest, ","));) {
        mem_auto char *key = mem_printf(HARDWARE_PREFIX "%s", strsep(&item, "="));
        json_set_str(labels, key, item ?: "");
    }
}

void hardware_keep_missing(json_t *found, json_t *missing, const json_t *node, int64_t now_us)
{
    json_auto_t *recorded = json_object(), *before = json_copy(missing);
    json_t *value;
    const char *key;
    json_object_clear(missing);
    add_items(recorded, kube_annotation(node, HARDWARE_ANNOTATION));
    json_object_foreach(recorded, key, value)
    {
        const char *name = key + strlen(HARDWARE_PREFIX);
        if (json_at(found, name) || !kube_label(node, key))
            continue;
        int64_t since_us = json_int_or(now_us, before, name);
        json_set_int(missing, name, since_us);
        if (now_us - since_us < HARDWARE_GRACE_US)
            json_object_set(found, name, value);
    }
}

static json_t *claimed_by_nfd(const json_t *node)
{
    json_t *claimed = json_object(), *list;
    const char *key;
    json_object_foreach(json_at(node, "metadata", "annotations"), key, list)
    {
        if (!fnmatch(NFD_ANNOTATIONS, key, 0))
            add_items(claimed, json_string_value(list));
    }
    return claimed;
}

/* The labels of a patch that removes all of katena's. */
static json_t *removal_of_own(const json_t *node, const json_t *claimed)
{
    json_auto_t *recorded = json_object();
    json_t *removal = json_object(), *value;
    const char *key;
    add_items(recorded, kube_annotation(node, HARDWARE_ANNOTATION));
    json_object_foreach(recorded, key, value)
    {
        if (json_equal(value, json_at(node, "metadata", "labels", key)) && !json_at(claimed, key))
            json_object_set_new(removal, key, json_null());
    }
    return removal;
}

json_t *hardware_label_patch(const json_t *node, const json_t *found)
{
    json_auto_t *claimed = claimed_by_nfd(node), *changes = removal_of_own(node, claimed);
    buf_auto struct buf record = BUF_INIT;
    size_t count;
    mem_auto const char **names = json_sorted_keys(found, &count);
    for (size_t i = 0; i < count && i < HARDWARE_LABELS_MAX; i++) {
        mem_auto char *key = mem_printf(HARDWARE_PREFIX "%s", names[i]);
        const char *value = json_str_or_empty(found, names[i]), *current = kube_label(node, key);
        if (json_at(claimed, key) || (current && !json_object_get(changes, key)))
            continue;
        buf_printf(&record, "%s%s=%s", record.len ? "," : "", names[i], value);
        if (current && !strcmp(current, value))
            json_object_del(changes, key);
        else
            json_set_str(changes, key, value);
    }
    if (!json_object_size(changes) &&
        !strcmp(buf_str(&record), kube_annotation(node, HARDWARE_ANNOTATION) ?: ""))
        return NULL;
    return json_pack("{s{ss* sO s{ss?}}}", "metadata", "resourceVersion",
                     json_str(node, "metadata", "resourceVersion"), "labels", changes, "annotations",
                     HARDWARE_ANNOTATION, record.data);
}
