/* Devices that share counters, and capacity that allocations share; see validate_devices.h. */
#include "kind/validate/validate_devices.h"

#include "object/quantity.h"

enum { COUNTER_SETS_MAX = 8, CONSUMPTIONS_MAX = 2, VALID_VALUES_MAX = 10 };

static int64_t milli(const json_t *quantity)
{
    int64_t value = 0;
    quantity_milli(json_or_empty_(quantity), &value);
    return value;
}

static void check_not_below_zero(struct field_errors *errors, const struct where *at, const json_t *quantity)
{
    if (milli(quantity) < 0)
        error_invalid(errors, at, quantity, "must be greater than or equal to 0");
}

void check_capacity_amounts(struct field_errors *errors, const struct where *at, json_t *amounts)
{
    const char *name;
    json_t *amount;
    if (json_object_size(amounts) > DEVICES_LIST_MAX) {
        error_too_many(errors, at, json_object_size(amounts), DEVICES_LIST_MAX);
        return;
    }
    json_object_foreach(amounts, name, amount)
    {
        check_attribute_name(errors, AT_KEY(at, name), name);
        check_not_below_zero(errors, AT_KEY(at, name), amount);
    }
}

/* A counter set, or what a device consumes of one. */
static void check_counters(struct field_errors *errors, const struct where *at, const json_t *item,
                           const char *name_member)
{
    const struct where *at_counters = AT(at, "counters");
    json_t *counters = json_at(item, "counters"), *counter;
    const char *name;
    check_required_name(errors, AT(at, name_member), text_at(item, name_member), name_check_dns_label);
    if (!json_object_size(counters))
        error_required(errors, at_counters, "");
    if (json_object_size(counters) > DEVICES_LIST_MAX) {
        error_too_many(errors, at_counters, json_object_size(counters), DEVICES_LIST_MAX);
        return;
    }
    json_object_foreach(counters, name, counter)
    {
        check_name(errors, AT_KEY(at_counters, name), name, name_check_dns_label);
        check_not_below_zero(errors, AT_KEY(at_counters, name), json_at(counter, "value"));
    }
}

static void check_counter_set(struct field_errors *errors, const struct where *at, const json_t *set,
                              const json_t *claim)
{
    (void)claim;
    check_counters(errors, at, set, "name");
}

static void check_consumption(struct field_errors *errors, const struct where *at, const json_t *consumption,
                              const json_t *claim)
{
    (void)claim;
    check_counters(errors, at, consumption, "counterSet");
}

const struct device_list device_counter_sets = {"sharedCounters", COUNTER_SETS_MAX, "name",
                                                check_counter_set};
const struct device_list device_consumptions = {"consumesCounters", CONSUMPTIONS_MAX, "counterSet",
                                                check_consumption};

static void check_valid_values(struct field_errors *errors, const struct where *at, const json_t *values,
                               int64_t usual, int64_t whole)
{
    bool has_default = false;
    int64_t before = -1;
    if (json_array_size(values) > VALID_VALUES_MAX) {
        error_too_many(errors, at, json_array_size(values), VALID_VALUES_MAX);
        return;
    }
    for (size_t i = 0; i < json_array_size(values); i++) {
        int64_t value = milli(json_array_get(values, i));
        if (value <= before || value > whole)
            error_invalid(errors, AT_INDEX(at, i), json_array_get(values, i),
                          "values must ascend from 0 to at most the capacity");
        has_default |= value == usual;
        before = value;
    }
    if (!has_default)
        error_invalid(errors, at, values, "must contain the default");
}

static void check_valid_range(struct field_errors *errors, const struct where *at, const json_t *range,
                              int64_t usual, int64_t whole)
{
    int64_t min = milli(json_at(range, "min")),
            max = json_at(range, "max") ? milli(json_at(range, "max")) : whole;
    if (!json_at(range, "min"))
        error_required(errors, AT(at, "min"), "");
    else if (min < 0 || min > usual || usual > max || max > whole)
        error_invalid(errors, at, range, "must contain the default, and lie between 0 and the capacity");
    if (json_at(range, "step") && milli(json_at(range, "step")) <= 0)
        error_invalid(errors, AT(at, "step"), json_at(range, "step"), "must be greater than zero");
}

void check_request_policy(struct field_errors *errors, const struct where *at, const json_t *capacity,
                          bool shared)
{
    const json_t *policy = json_at(capacity, "requestPolicy"), *range = json_at(policy, "validRange");
    const json_t *values =
        json_array_size(json_at(policy, "validValues")) ? json_at(policy, "validValues") : NULL;
    int64_t usual = milli(json_at(policy, "default")), whole = milli(json_at(capacity, "value"));
    at = AT(at, "requestPolicy");
    check_not_below_zero(errors, AT(at, "default"), json_at(policy, "default"));
    if (policy && !shared)
        error_forbidden(errors, at, "allowMultipleAllocations must be true");
    else if (range && values)
        error_forbidden(errors, at, "only one of validValues and validRange may be set");
    else if ((range || values) && !json_at(policy, "default"))
        error_required(errors, AT(at, "default"), "must be set with validValues or validRange");
    else if (values)
        check_valid_values(errors, AT(at, "validValues"), values, usual, whole);
    else if (range)
        check_valid_range(errors, AT(at, "validRange"), range, usual, whole);
}
