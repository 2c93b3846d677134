/* See settings.h. */
#include "kubelet/settings.h"

#include "base/mem.h"
#include "object/quantity.h"

#include <string.h>

static int parse_count(int64_t *out, const char *text, int least, struct err *err)
{
    char *end;
    *out = strtoll(text, &end, 10);
    if (!*end && end != text && *out >= least && *out <= INT32_MAX)
        return 0;
    return err_set(err, ERR_INVALID, "takes a number of at least %d, not \"%s\"", least, text);
}

/* 0 is stored as 1, because it stands for the default. */
static int parse_percent(int64_t *out, const char *text, struct err *err)
{
    if (parse_count(out, text, 0, err) || *out > 100)
        return err_set(err, ERR_INVALID, "takes a percentage from 0 to 100, not \"%s\"", text);
    *out = *out ?: 1;
    return 0;
}

static bool parse_resource(struct kubelet_reserved *out, const char *item)
{
    const char *amount = strchr(item, '=');
    if (!amount++ || *amount == '-')
        return false;
    if (!strncmp(item, "cpu=", strlen("cpu=")))
        return quantity_milli(amount, &out->cpu_milli);
    if (!strncmp(item, "memory=", strlen("memory=")))
        return quantity_value(amount, &out->memory_bytes);
    return !strncmp(item, "ephemeral-storage=", strlen("ephemeral-storage=")) &&
           quantity_value(amount, &out->storage_bytes);
}

static int parse_reserved(struct kubelet_reserved *out, const char *text, struct err *err)
{
    mem_auto char *items = mem_strdup(text);
    char *rest = NULL;
    for (const char *item = strtok_r(items, ", ", &rest); item; item = strtok_r(NULL, ", ", &rest))
        if (!parse_resource(out, item))
            return err_set(err, ERR_INVALID,
                           "takes amounts such as cpu=200m,memory=500Mi,ephemeral-storage=1Gi, not \"%s\"",
                           item);
    return 0;
}

static int keep_text(const char **out, const char *text)
{
    *out = text;
    return 0;
}

static int parse_bool(bool *out, const char *text, struct err *err)
{
    *out = !strcasecmp(text, "true");
    return *out || !strcasecmp(text, "false") ? 0 : err_set(err, ERR_INVALID, "takes true or false");
}

int kubelet_settings_set(struct kubelet_settings *settings, const char *name, const char *value,
                         struct err *err)
{
    if (!strcmp(name, "max-pods"))
        return parse_count(&settings->max_pods, value, 1, err);
    if (!strcmp(name, "pod-max-pids"))
        return parse_count(&settings->pod_pids_max, value, -1, err);
    if (!strcmp(name, "seccomp-default"))
        return parse_bool(&settings->seccomp_default, value, err);
    if (!strcmp(name, "image-gc-high-threshold"))
        return parse_percent(&settings->image_gc_high, value, err);
    if (!strcmp(name, "image-gc-low-threshold"))
        return parse_percent(&settings->image_gc_low, value, err);
    if (!strcmp(name, "system-reserved"))
        return parse_reserved(&settings->system, value, err);
    if (!strcmp(name, "kube-reserved"))
        return parse_reserved(&settings->kube, value, err);
    if (!strcmp(name, "container-log-max-files"))
        return parse_count(&settings->log_files, value, 2, err);
    if (!strcmp(name, "eviction-max-pod-grace-period"))
        return parse_count(&settings->soft_pod_grace_s, value, 0, err);
    if (!strcmp(name, "eviction-soft"))
        return keep_text(&settings->soft_thresholds, value);
    if (!strcmp(name, "eviction-soft-grace-period"))
        return keep_text(&settings->soft_periods, value);
    if (strcmp(name, "container-log-max-size") != 0)
        return err_set(err, ERR_NOT_FOUND, "is not a setting of the kubelet");
    if (quantity_value(value, &settings->log_bytes) && settings->log_bytes > 0)
        return 0;
    return err_set(err, ERR_INVALID, "takes a size above 0, such as 10Mi, not \"%s\"", value);
}

int kubelet_settings_check(const struct kubelet_settings *settings, struct err *err)
{
    int high = (int)(settings->image_gc_high ?: KUBELET_IMAGE_GC_HIGH);
    int low = (int)(settings->image_gc_low ?: KUBELET_IMAGE_GC_LOW);
    return low <= high ? 0
                       : err_set(err, ERR_INVALID,
                                 "image-gc-low-threshold (%d) must not be above image-gc-high-threshold (%d)",
                                 low, high);
}

struct kubelet_reserved kubelet_settings_reserved(const struct kubelet_settings *settings)
{
    const struct kubelet_reserved *a = &settings->system, *b = &settings->kube;
    return (struct kubelet_reserved){quantity_sum(a->cpu_milli, b->cpu_milli),
                                     quantity_sum(a->memory_bytes, b->memory_bytes),
                                     quantity_sum(a->storage_bytes, b->storage_bytes)};
}
