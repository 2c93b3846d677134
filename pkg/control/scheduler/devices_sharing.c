/*
 * What devices and allocations share; see devices_internal.h. The partitions of one physical device consume
 * counters of their pool. The allocations of a device with allowMultipleAllocations consume its capacity.
 * Amounts are objects from names to thousandths.
 */
#include "scheduler/devices_internal.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/quantity.h"

#include <inttypes.h>
#include <sys/param.h>

static int64_t milli(const json_t *quantity)
{
    int64_t value = 0;
    quantity_milli(json_or_empty_(quantity), &value);
    return MAX(value, 0);
}

/* Below zero only says that nothing is left. */
static void subtract(json_t *left, const char *name, int64_t amount)
{
    json_set_int(left, name, MAX(json_int_or(0, left, name), -1) - amount);
}

/* ---- counters ---- */

/* Adds those of a list of counter sets or consumptions as "set/counter". */
static void add_counters(json_t *amounts, const json_t *list, const char *set_member)
{
    size_t i;
    const char *name;
    json_t *set, *counter;
    json_array_foreach(list, i, set)
    {
        json_object_foreach(json_at(set, "counters"), name, counter)
        {
            mem_auto char *key = mem_printf("%s/%s", json_str_or_empty(set, set_member), name);
            json_set_int(amounts, key, milli(json_at(counter, "value")));
        }
    }
}

void sched__count_pool(struct sched__offer *offers, size_t count, const json_t *pool)
{
    json_auto_t *left = json_object();
    const char *name;
    json_t *amount;
    for (size_t i = 0; i < json_array_size(pool); i++)
        add_counters(left, json_at(json_array_get(pool, i), "sharedCounters"), "name");
    for (struct sched__offer *offer = offers; offer < offers + count; offer++) {
        json_auto_t *needs = json_object();
        add_counters(needs, json_at(offer->device, "consumesCounters"), "counterSet");
        if (offer->taken || offer->shares) {
            json_object_foreach(needs, name, amount) subtract(left, name, json_integer_value(amount));
        } else if (json_object_size(needs)) {
            offer->needs = json_incref(needs);
            offer->counters_left = json_incref(left);
        }
    }
}

/* A device consumes its counters once, however often it is picked. */
static bool counts_counters(const struct sched_devices *d, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (d->picks[i].offer == d->picks[index].offer && !d->picks[i].wish->admin)
            return false;
    return !d->picks[index].wish->admin;
}

static bool counters_suffice(const struct sched_devices *d, const struct sched__offer *offer, int64_t *steps)
{
    const char *name;
    json_t *amount;
    json_object_foreach(offer->needs, name, amount)
    {
        int64_t sum = json_integer_value(amount);
        for (size_t i = 0; i < d->pick_count; i++, ++*steps) {
            const struct sched__offer *other = d->picks[i].offer;
            if (other != offer && other->counters_left == offer->counters_left && counts_counters(d, i))
                sum = quantity_sum(sum, json_int_or(0, other->needs, name));
        }
        if (sum > json_int_or(-1, offer->counters_left, name))
            return false;
    }
    return true;
}

/* ---- capacity ---- */

/* The least amount that the policy allows for a request; -1: there is none. */
static int64_t round_up(const json_t *policy, int64_t amount)
{
    const json_t *values = json_at(policy, "validValues"), *range = json_at(policy, "validRange");
    for (size_t i = 0; i < json_array_size(values); i++)
        if (milli(json_array_get(values, i)) >= amount)
            return milli(json_array_get(values, i));
    if (!range)
        return json_array_size(values) ? -1 : amount;
    int64_t min = milli(json_at(range, "min")), step = milli(json_at(range, "step")) ?: 1;
    amount = amount <= min ? min : quantity_sum(amount, (step - (amount - min) % step) % step);
    return json_at(range, "max") && amount > milli(json_at(range, "max")) ? -1 : amount;
}

/* A name without a domain is in that of the driver. */
static const char *local_name(const struct sched__offer *offer, const char *name)
{
    const char *driver = json_str_or_empty(offer->slice, "driver");
    size_t len = strlen(driver);
    return !strncmp(name, driver, len) && name[len] == '/' ? name + len + 1 : name;
}

/* The member of a map by capacity names that means the same as name. */
static json_t *by_name(const struct sched__offer *offer, json_t *map, const char *name)
{
    const char *key;
    json_t *value;
    json_object_foreach(map, key, value)
    {
        if (!strcmp(local_name(offer, key), local_name(offer, name)))
            return value;
    }
    return NULL;
}

bool sched__has_capacity(const struct sched__offer *offer, json_t *requests, json_t **share)
{
    json_t *capacities = json_at(offer->device, "capacity"), *value;
    const char *name;
    json_object_foreach(requests, name, value)
    {
        const json_t *capacity = by_name(offer, capacities, name);
        if (!capacity || milli(value) > milli(json_at(capacity, "value")))
            return false;
    }
    if (!json_bool_at(offer->device, "allowMultipleAllocations"))
        return true;
    json_auto_t *amounts = json_object();
    json_object_foreach(capacities, name, value)
    {
        const json_t *asked = by_name(offer, requests, name), *policy = json_at(value, "requestPolicy");
        int64_t amount = asked ? round_up(policy, milli(asked))
                               : milli(json_at(policy, "default") ?: json_at(value, "value"));
        if (amount < 0)
            return false;
        json_set_int(amounts, name, amount);
    }
    *share = json_incref(amounts);
    return true;
}

void sched__note_shares(json_t *shares, const json_t *claim)
{
    size_t i;
    const char *name;
    json_t *result, *amount;
    json_array_foreach(dra_results(claim), i, result)
    {
        if (!json_at(result, "shareID") || json_bool_at(result, "adminAccess"))
            continue;
        mem_auto char *id =
            dra_device_id(json_str_or_empty(result, "driver"), json_str_or_empty(result, "pool"),
                          json_str_or_empty(result, "device"));
        json_t *used = json_object_ensure(shares, id);
        json_object_foreach(json_at(result, "consumedCapacity"), name, amount)
            json_set_int(used, name, quantity_sum(json_int_or(0, used, name), milli(amount)));
    }
}

json_t *sched__share_of(struct sched__pick pick)
{
    return json_object_get(pick.wish->shares, pick.offer->id);
}

static bool capacity_suffices(const struct sched_devices *d, struct sched__pick pick, int64_t *steps)
{
    const char *name;
    json_t *amount;
    json_object_foreach(sched__share_of(pick), name, amount)
    {
        int64_t sum = quantity_sum(json_integer_value(amount), json_int_or(0, pick.offer->shares, name));
        for (size_t i = 0; i < d->pick_count; i++, ++*steps)
            if (d->picks[i].offer == pick.offer && !d->picks[i].wish->admin)
                sum = quantity_sum(sum, json_int_or(0, sched__share_of(d->picks[i]), name));
        if (sum > milli(json_at(pick.offer->device, "capacity", name, "value")))
            return false;
    }
    return true;
}

bool sched__has_room(const struct sched_devices *d, struct sched__pick pick, int64_t *steps)
{
    return pick.wish->admin || (counters_suffice(d, pick.offer, steps) && capacity_suffices(d, pick, steps));
}

bool sched_devices_consume(const struct sched_devices *d)
{
    for (size_t i = 0; d && i < d->pick_count; i++)
        if (d->picks[i].offer->needs || sched__share_of(d->picks[i]))
            return true;
    return false;
}

static json_t *quantity_of(int64_t thousandths)
{
    char canonical[64];
    bool whole_kib = thousandths && thousandths % 1024000 == 0 && thousandths % 1000000 != 0;
    mem_auto char *text =
        mem_printf("%" PRId64 "%s", whole_kib ? thousandths / 1024000 : thousandths, whole_kib ? "Ki" : "m");
    return json_string(quantity_canonical(canonical, sizeof(canonical), text) ? canonical : text);
}

/* The ID has the form of a UUID, and is the same on each side of a partition. */
void sched__add_share(json_t *result, struct sched__pick pick)
{
    char hash[FINGERPRINT_MAX];
    const char *name;
    json_t *amount;
    if (!sched__share_of(pick))
        return;
    mem_auto char *seed = mem_printf("%s %s %s", kube_uid(pick.wish->claim), pick.wish->name, pick.offer->id);
    fingerprint(hash, seed, strlen(seed));
    json_object_set_new(
        result, "shareID",
        json_sprintf("%.8s-%.4s-%.4s-%.4s-%.12s", hash, hash + 8, hash + 12, hash + 16, hash + 20));
    json_object_foreach(sched__share_of(pick), name, amount) json_object_set_new(
        json_object_ensure(result, "consumedCapacity"), name, quantity_of(json_integer_value(amount)));
}
