/* See registration.h. */
#include "kubelet/node/registration.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "object/names.h"

#include <string.h>

#define APPLIED_LABELS "katena.io/registered-labels"
#define APPLIED_TAINTS "katena.io/registered-taints"

/* Each changes the node, or returns false for an invalid item, which it may overwrite. */
typedef bool item_setter(json_t *node, char *item);

/* Ends the text at the first separator, and returns what follows. */
static const char *split_at(char *text, char separator)
{
    char *at = strchrnul(text, separator);
    if (*at)
        *at++ = '\0';
    return at;
}

static bool is_label(const char *key, const char *value)
{
    struct name_faults faults = {.count = 0};
    return name_check_label_key(&faults, key) && name_check_label_value(&faults, value);
}

static bool is_set_by_kubelet(const char *key)
{
    const char *name = strncmp(key, "beta.", strlen("beta.")) != 0 ? key : key + strlen("beta.");
    return !strcmp(key, "kubernetes.io/hostname") || !strcmp(name, "kubernetes.io/os") ||
           !strcmp(name, "kubernetes.io/arch");
}

static bool set_label(json_t *node, char *key)
{
    const char *value = split_at(key, '=');
    if (!is_label(key, value) || is_set_by_kubelet(key))
        return false;
    json_set_str(json_object_ensure(json_object_ensure(node, "metadata"), "labels"), key, value);
    return true;
}

/* The API would refuse the Node. */
static bool has_valid_mark(json_t *node, char *key)
{
    const char *value = split_at(key, '=');
    (void)node;
    return strcmp(key, METERED_LABEL) != 0 || metered_label_is_valid(value);
}

static bool set_taint(json_t *node, char *key)
{
    const char *effect = split_at(key, ':'), *value = split_at(key, '=');
    bool known =
        !strcmp(effect, "NoSchedule") || !strcmp(effect, "PreferNoSchedule") || !strcmp(effect, "NoExecute");
    if (!known || !is_label(key, value))
        return false;
    json_t *taints = json_array_ensure(json_object_ensure(node, "spec"), "taints");
    for (size_t i = json_array_size(taints); i-- > 0;) {
        const json_t *old = json_array_get(taints, i);
        if (!strcmp(json_str_or_empty(old, "key"), key) && !strcmp(json_str_or_empty(old, "effect"), effect))
            json_array_remove(taints, i);
    }
    json_array_append_new(
        taints, json_pack("{ss ss* ss}", "key", key, "value", *value ? value : NULL, "effect", effect));
    return true;
}

static int check(const char *list, item_setter *set, const char *form, struct err *err)
{
    json_auto_t *node = json_object();
    mem_auto char *items = mem_strdup(list);
    for (char *rest = items, *item; (item = strsep(&rest, ","));) {
        mem_auto char *copy = mem_strdup(item);
        if (!set(node, copy))
            return err_set(err, ERR_INVALID, "takes %s, not \"%s\"", form, item);
    }
    return 0;
}

int registration_check_labels(const char *list, struct err *err)
{
    if (check(list, has_valid_mark, METERED_LABEL " as true, zone or false", err))
        return ERR_INVALID;
    return check(list, set_label, "labels as KEY=VALUE, except kubernetes.io/hostname, os and arch", err);
}

int registration_check_taints(const char *list, struct err *err)
{
    return check(list, set_taint, "KEY[=VALUE]:NoSchedule, :PreferNoSchedule or :NoExecute", err);
}

static void apply_new_items(json_t *node, const char *list, const char *annotation, item_setter *set)
{
    if (!list) {
        json_object_del(json_at(node, "metadata", "annotations"), annotation);
        return;
    }
    mem_auto char *applied = mem_printf(",%s,", kube_annotation(node, annotation) ?: "");
    mem_auto char *items = mem_strdup(list);
    for (char *rest = items, *item; (item = strsep(&rest, ","));) {
        mem_auto char *enclosed = mem_printf(",%s,", item);
        if (!strstr(applied, enclosed))
            set(node, item);
    }
    json_set_str(json_object_ensure(json_object_ensure(node, "metadata"), "annotations"), annotation, list);
}

void registration_set(json_t *node, const struct registration *wanted)
{
    mem_auto char *labels = mem_strdup(wanted->labels), *taints = mem_strdup(wanted->taints);
    for (char *rest = labels, *item; (item = strsep(&rest, ","));)
        set_label(node, item);
    for (char *rest = taints, *item; (item = strsep(&rest, ","));)
        set_taint(node, item);
}

/* "true" as in k3s, unless at least as many nodes have the empty value of releases up to 0.5.0. */
static const char *cluster_role_value(const json_t *nodes)
{
    size_t empty = 0, as_k3s = 0;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *value = json_str(json_array_get(nodes, i), "metadata", "labels", REGISTRATION_ROLE);
        empty += value && !*value;
        as_k3s += value && !strcmp(value, "true");
    }
    return empty && empty >= as_k3s ? "" : "true";
}

int registration_apply(json_t *node, const struct registration *wanted, struct client *client,
                       struct err *err)
{
    apply_new_items(node, wanted->labels, APPLIED_LABELS, set_label);
    apply_new_items(node, wanted->taints, APPLIED_TAINTS, set_taint);
    json_t *labels = json_object_ensure(json_object_ensure(node, "metadata"), "labels");
    if (json_object_get(labels, REGISTRATION_ROLE))
        return 0;
    json_auto_t *nodes = NULL;
    int rc = client_list(client, &kube_nodes, NULL, NULL, NULL, &nodes, err);
    if (!rc)
        json_set_str(labels, REGISTRATION_ROLE, cluster_role_value(nodes));
    return rc;
}
