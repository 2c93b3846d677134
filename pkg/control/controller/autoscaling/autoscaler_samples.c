/* The three metrics APIs, as far as autoscalers use them. See autoscaler_plan.h. */
#include "controller/autoscaling/autoscaler_plan.h"

#include "base/timefmt.h"
#include "base/url.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/metric.h"
#include "object/quantity.h"
#include "object/selector/selector.h"

static int put_object(struct buf *out, const json_t *ref, const struct kind_set *kinds, struct err *err)
{
    const char *name = json_str_or_empty(ref, "kind");
    const struct schema_kind *kind =
        kind_set_by_api_version(kinds, json_str(ref, "apiVersion") ?: "v1", name);
    if (!kind)
        return err_set(err, ERR_INVALID, "no matches for kind \"%s\" in version \"%s\"", name,
                       json_str_or_empty(ref, "apiVersion"));
    if (!*kind->group && !strcmp(name, "Namespace")) { /* always its own */
        buf_puts(out, "metrics/");
        return 0;
    }
    buf_printf(out, "%s%s%s/", kind->plural, *kind->group ? "." : "", kind->group);
    url_put_encoded(out, json_str_or_empty(ref, "name"));
    buf_putc(out, '/');
    return 0;
}

static void put_parameter(struct buf *out, const char *name, const char *value)
{
    if (!*value)
        return;
    buf_printf(out, "%c%s=", strchr(buf_str(out), '?') ? '&' : '?', name);
    url_put_encoded(out, value);
}

int autoscaler_path(struct buf *out, const struct autoscaler_view *view, const json_t *metric,
                    const struct kind_set *kinds, struct err *err)
{
    enum metric_type type = metric_type_of(metric);
    const json_t *source = metric_source(metric);
    buf_auto struct buf series = BUF_INIT;
    if (type == METRIC_RESOURCE || type == METRIC_CONTAINER) {
        buf_puts(out, "/apis/metrics.k8s.io/v1beta1/pods"); /* nodes measure all at once */
        return 0;
    }
    buf_printf(out, "/apis/%s.metrics.k8s.io/v1beta1/namespaces/%s/%s",
               type == METRIC_EXTERNAL ? "external" : "custom", kube_namespace(view->autoscaler),
               type == METRIC_PODS ? "pods/*/" : "");
    if (type == METRIC_OBJECT && put_object(out, json_object_get(source, "describedObject"), kinds, err))
        return err->code;
    url_put_encoded(out, json_str_or_empty(source, "metric", "name"));
    if (type == METRIC_PODS)
        put_parameter(out, "labelSelector", json_str_or_empty(view->scale, "status", "selector"));
    selector_write(&series, json_at(source, "metric", "selector"));
    put_parameter(out, type == METRIC_EXTERNAL ? "labelSelector" : "metricLabelSelector", buf_str(&series));
    return 0;
}

int64_t autoscaler__amount(const json_t *value)
{
    int64_t amount = 0;
    if (!quantity_milli(json_or_empty_(value), &amount))
        amount = json_integer_value(value);
    return amount < 0 ? 0 : amount;
}

int64_t autoscaler__total(const json_t *answer)
{
    int64_t total = 0;
    size_t i;
    const json_t *item;
    json_array_foreach(json_object_get(answer, "items"), i, item)
    {
        total = quantity_sum(total, autoscaler__amount(json_object_get(item, "value")));
    }
    return total;
}

/* Of a PodMetrics; NULL when a container that counts has no figure. */
static json_t *usage_sample(const json_t *source, const json_t *item)
{
    const char *only = json_str(source, "container");
    int64_t milli = 0, window_us = 0;
    size_t i, counted = 0;
    const json_t *container;
    json_array_foreach(json_object_get(item, "containers"), i, container)
    {
        const json_t *used = json_at(container, "usage", json_str_or_empty(source, "name"));
        if (only && strcmp(only, json_str_or_empty(container, "name")) != 0)
            continue;
        if (!used)
            return NULL;
        milli = quantity_sum(milli, autoscaler__amount(used));
        counted++;
    }
    if (!timefmt_duration(json_str_or_empty(item, "window"), &window_us)) /* as "15.03s" */
        window_us = (uint16_t)strtol(json_str_or_empty(item, "window"), NULL, 10) * 1000000LL;
    json_int_t since_us = kube_time(json_str(item, "timestamp")) - window_us;
    return counted ? json_pack("{sI sI}", "milli", (json_int_t)milli, "since", since_us) : NULL;
}

json_t *autoscaler__samples(const json_t *metric, const json_t *answer, const char *namespace)
{
    json_t *samples = json_object();
    size_t i;
    const json_t *item;
    json_array_foreach(json_object_get(answer, "items"), i, item)
    {
        if (metric_type_of(metric) == METRIC_PODS)
            json_set_int(json_object_ensure(samples, json_str_or_empty(item, "describedObject", "name")),
                         "milli", autoscaler__amount(json_object_get(item, "value")));
        else if (!strcmp(kube_namespace(item), namespace))
            json_object_set_new(samples, kube_name(item), usage_sample(metric_source(metric), item));
    }
    return samples;
}
