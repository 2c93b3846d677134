/* LimitRanges. They are enforced in admission/limits.h. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/quantity.h"

#include <string.h>

/* ---- defaults ---- */

static void add_missing(json_t *list, const json_t *from)
{
    const char *name;
    json_t *amount;
    json_object_foreach((json_t *)from, name, amount) if (!json_object_get(list, name))
        json_object_set(list, name, amount);
}

/* What a container gets, where that is not said: the most that it may have; and it asks for that, or for the
 * least that it must have. */
static void complete_container(json_t *item)
{
    json_auto_t *limits = json_object(), *requests = json_object();
    add_missing(limits, json_object_get(item, "default"));
    add_missing(limits, json_object_get(item, "max"));
    add_missing(requests, json_object_get(item, "defaultRequest"));
    add_missing(requests, limits);
    add_missing(requests, json_object_get(item, "min"));
    if (json_object_size(limits))
        json_object_set(item, "default", limits);
    if (json_object_size(requests))
        json_object_set(item, "defaultRequest", requests);
}

static void set_defaults(json_t *object)
{
    static const char *const lists[] = {"max", "min", "default", "defaultRequest", "maxLimitRequestRatio"};
    size_t i;
    json_t *item;
    json_array_foreach(json_at(object, "spec", "limits"), i, item)
    {
        for (size_t k = 0; k < sizeof(lists) / sizeof(*lists); k++)
            round_resources(json_object_get(item, lists[k]));
        if (!strcmp(text_at(item, "type"), "Container"))
            complete_container(item);
    }
}

/* ---- what may be wrong ---- */

static void check_type(struct field_errors *errors, const struct where *at, const char *type)
{
    static const char *const known[] = {"Container", "Pod", "PersistentVolumeClaim", NULL};
    if (check_name(errors, at, type, name_check_label_key) && !strchr(type, '/') && !is_one_of(type, known))
        error_invalid_text(errors, at, type, "must be a standard limit type or fully qualified");
}

/* The names of resources in one list of an item, which are noted in seen. */
static void check_names(struct field_errors *errors, const struct where *at, const json_t *item,
                        const char *list, json_t *seen)
{
    bool of_container =
        strcmp(text_at(item, "type"), "PersistentVolumeClaim") != 0 && !strchr(text_at(item, "type"), '/');
    const char *name;
    json_t *amount;
    json_object_foreach(json_object_get(item, list), name, amount)
    {
        check_resource_name(errors, AT_KEY(AT(at, list), name), name, of_container);
        json_object_set_new(seen, name, json_true());
    }
}

static bool milli_of(const json_t *item, const char *list, const char *name, int64_t *milli)
{
    const char *text = json_str(item, list, name);
    return text && quantity_milli(text, milli);
}

/* Two amounts of an item that have an order. */
struct order {
    const char *low, *high; /* lists */
    const char *low_name, *high_name;
    const char *blamed, *shown; /* the list at fault, and that whose amount is told */
};

static void check_order(struct field_errors *errors, const struct where *at, const json_t *item,
                        const char *name, const struct order *order)
{
    int64_t low, high;
    if (!milli_of(item, order->low, name, &low) || !milli_of(item, order->high, name, &high) || low <= high)
        return;
    mem_auto char *detail =
        mem_printf("%s value %s is greater than %s value %s", order->low_name,
                   json_str(item, order->low, name), order->high_name, json_str(item, order->high, name));
    error_invalid_text(errors, AT_KEY(AT(at, order->blamed), name), json_str(item, order->shown, name),
                       detail);
}

static void check_ratio(struct field_errors *errors, const struct where *at, const json_t *item,
                        const char *name)
{
    const char *text = json_str(item, "maxLimitRequestRatio", name);
    const struct where *here = AT_KEY(AT(at, "maxLimitRequestRatio"), name);
    int64_t ratio, min, max;
    if (!text || !quantity_milli(text, &ratio))
        return;
    if (ratio < 1000) {
        mem_auto char *detail = mem_printf("ratio %s is less than 1", text);
        error_invalid_text(errors, here, text, detail);
    }
    if (!milli_of(item, "min", name, &min) || !milli_of(item, "max", name, &max) || min <= 0)
        return;
    double possible = (double)max / (double)min;
    if ((double)ratio <= possible * 1000)
        return;
    mem_auto char *detail = mem_printf("ratio %s is greater than max/min = %f", text, possible);
    error_invalid_text(errors, here, text, detail);
}

/* What must not be promised twice is asked for as a whole. */
static void check_equal(struct field_errors *errors, const struct where *at, const json_t *item,
                        const char *name)
{
    int64_t limit, request;
    if (may_overcommit(name) || !milli_of(item, "default", name, &limit) ||
        !milli_of(item, "defaultRequest", name, &request) || limit == request)
        return;
    const char *asked = json_str(item, "defaultRequest", name);
    mem_auto char *detail = mem_printf("default value %s must equal to defaultRequest value %s in %s",
                                       json_str(item, "default", name), asked, name);
    error_invalid_text(errors, AT_KEY(AT(at, "defaultRequest"), name), asked, detail);
}

static void check_amounts_of(struct field_errors *errors, const struct where *at, const json_t *item,
                             const char *name)
{
    static const struct order orders[] = {
        {"min", "max", "min", "max", "min", "min"},
        {"min", "defaultRequest", "min", "default request", "defaultRequest", "defaultRequest"},
        {"defaultRequest", "max", "default request", "max", "defaultRequest", "defaultRequest"},
        {"defaultRequest", "default", "default request", "default limit", "defaultRequest", "defaultRequest"},
        {"min", "default", "min", "default", "default", "min"},
        {"default", "max", "default", "max", "default", "max"},
    };
    for (size_t i = 0; i < sizeof(orders) / sizeof(*orders); i++)
        check_order(errors, at, item, name, &orders[i]);
    check_ratio(errors, at, item, name);
    check_equal(errors, at, item, name);
}

static void check_item(struct field_errors *errors, const struct where *at, const json_t *item)
{
    static const char *const defaults[] = {"default", "defaultRequest"};
    const char *type = text_at(item, "type");
    json_auto_t *names = json_object();
    check_names(errors, at, item, "max", names);
    check_names(errors, at, item, "min", names);
    for (size_t i = 0; i < 2; i++) {
        if (strcmp(type, "Pod") != 0)
            check_names(errors, at, item, defaults[i], names);
        else if (json_object_size(json_object_get(item, defaults[i])))
            error_forbidden(errors, AT(at, defaults[i]), "may not be specified when `type` is 'Pod'");
    }
    if (!strcmp(type, "PersistentVolumeClaim") && !json_at(item, "min", "storage") &&
        !json_at(item, "max", "storage"))
        error_required(errors, AT(at, "limits"),
                       "either minimum or maximum storage value is required, but neither was provided");
    check_names(errors, at, item, "maxLimitRequestRatio", names);
    const char *name;
    json_t *seen;
    json_object_foreach(names, name, seen) check_amounts_of(errors, at, item, name);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *spec = AT(NULL, "spec"), *limits = AT(spec, "limits");
    json_auto_t *types = json_object();
    size_t i;
    json_t *item;
    json_array_foreach(json_at(object, "spec", "limits"), i, item)
    {
        const struct where *at = AT_INDEX(limits, i);
        const char *type = text_at(item, "type");
        check_type(errors, AT(at, "type"), type);
        if (json_object_get(types, type))
            error_duplicate_text(errors, AT(at, "type"), type);
        json_object_set_new(types, type, json_true());
        check_item(errors, at, item);
    }
}

KIND_RULES(core_limit_range) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .validate = validate,
};
