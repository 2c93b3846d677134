/* The node-independent part of device allocation: available devices and requests; see devices.h. */
#include "scheduler/devices_internal.h"

#include "base/mem.h"
#include "cel/device.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/device_taints.h"

#include <string.h>

#define SHARE_COST 100 /* of one amount, which bounds the memory for them */

/* ---- offers ---- */

static void drop_offers(struct sched_devices *d, size_t from)
{
    for (; d->offer_count > from; d->offer_count--) {
        struct sched__offer *offer = &d->offers[d->offer_count - 1];
        free(offer->id);
        json_decref(offer->needs);
        json_decref(offer->counters_left);
    }
}

static struct sched__offer new_offer(const struct sched_devices *d, const json_t *slice, const json_t *device,
                                     const json_t *taken)
{
    struct sched__offer offer = {slice, device,
                                 json_bool_at(slice, "perDeviceNodeSelection") ? device : slice,
                                 .id = dra_id_in_slice(slice, device)};
    offer.shares = json_object_get(d->shares, offer.id);
    offer.taken = json_object_get(taken, offer.id) ||
                  (offer.shares && !json_bool_at(device, "allowMultipleAllocations"));
    return offer;
}

static void add_pool(struct sched_devices *d, json_t *pool, const json_t *taken)
{
    json_auto_t *ids = json_object();
    size_t before = d->offer_count, i, j;
    json_t *slice, *device;
    json_array_foreach(pool, i, slice)
    {
        json_array_foreach(json_at(slice, "devices"), j, device)
        {
            d->offers[d->offer_count] = new_offer(d, slice, device, taken);
            json_object_set_new(ids, d->offers[d->offer_count++].id, json_true());
        }
    }
    if (json_object_size(ids) != d->offer_count - before ||
        json_int_or(0, json_array_get(pool, 0), "pool", "resourceSliceCount") !=
            (int64_t)json_array_size(pool)) {
        drop_offers(d, before);
        json_array_extend(d->unsound, pool);
    }
    sched__count_pool(d->offers + before, d->offer_count - before, pool);
}

static void gather_offers(struct sched_devices *d)
{
    json_auto_t *pools = dra_pools(d->objects.slices), *taken = json_object();
    size_t room = 0, i;
    const char *id;
    json_t *item;
    json_array_foreach(d->objects.claims, i, item)
    {
        json_object_update_new(taken, dra_held(item));
        sched__note_shares(d->shares, item);
    }
    json_array_foreach(d->objects.slices, i, item) room += json_array_size(json_at(item, "spec", "devices"));
    d->offers = mem_calloc(room, sizeof(*d->offers));
    json_object_foreach(pools, id, item) add_pool(d, item, taken);
}

/* ---- wishes ---- */

/* Keeps the offers that an expression is true for. */
static int narrow(struct sched__wish *wish, const json_t *expression, struct cel_run *run, struct err *err)
{
    struct cel_unit *unit = cel_unit_new();
    const struct cel_selector *selector = cel_selector_compile(unit, expression, err);
    int rc = selector ? 0 : ERR_INVALID;
    size_t kept = 0;
    run->cost += json_string_length(expression);
    for (size_t i = 0; !rc && i < wish->offer_count; i++) {
        const struct sched__offer *offer = wish->offers[i];
        bool matches;
        if (cel_selector_matches(selector, run, json_str_or_empty(offer->slice, "driver"), offer->device,
                                 &matches, err))
            rc = err_wrap(err, "CEL runtime error on device %s", json_str_or_empty(offer->device, "name"));
        else if (++run->cost > CEL_BUDGET)
            rc = err_set(err, ERR_INVALID, "the selectors exceed the cost limit");
        else if (matches)
            wish->offers[kept++] = offer;
    }
    wish->offer_count = kept;
    cel_unit_free(unit);
    return rc;
}

static bool is_tolerated(const struct sched_devices *d, const struct sched__offer *offer,
                         const json_t *tolerations)
{
    const struct device_name name = {json_str_or_empty(offer->slice, "driver"),
                                     json_str_or_empty(offer->slice, "pool", "name"),
                                     json_str_or_empty(offer->device, "name")};
    size_t i;
    json_t *item;
    json_array_foreach(json_at(offer->device, "taints"), i, item)
    {
        if (!device_taint_admits(item, tolerations))
            return false;
    }
    json_array_foreach(d->objects.taint_rules, i, item)
    {
        if (device_rule_selects(item, name) &&
            !device_taint_admits(json_at(item, "spec", "taint"), tolerations))
            return false;
    }
    return true;
}

/* Keeps the offers with enough capacity. A request for all devices also keeps those whose taints it does not
 * tolerate, since it cannot do without them. */
static int keep_usable(const struct sched_devices *d, struct sched__wish *wish, const json_t *way,
                       struct cel_run *run, struct err *err)
{
    size_t kept = 0;
    for (size_t i = 0; i < wish->offer_count; i++) {
        const struct sched__offer *offer = wish->offers[i];
        json_auto_t *share = NULL;
        if (!sched__has_capacity(offer, json_at(way, "capacity", "requests"), &share))
            continue;
        run->cost += json_array_size(d->objects.taint_rules) + SHARE_COST * json_object_size(share);
        if (run->cost > CEL_BUDGET)
            return err_set(err, ERR_INVALID, "the requests exceed the cost limit");
        bool tolerated = is_tolerated(d, offer, wish->tolerations);
        if (!tolerated && wish->count)
            continue;
        if (!tolerated)
            json_object_set_new(wish->tainted, offer->id, json_true());
        json_object_set(wish->shares, offer->id, share);
        wish->offers[kept++] = offer;
    }
    wish->offer_count = kept;
    return 0;
}

/* Those of the class come first: they keep the claim's from devices that lack what these look at. */
static int select_offers(const struct sched_devices *d, struct sched__wish *wish, const json_t *way,
                         struct cel_run *run, struct err *err)
{
    const char *name = json_str_or_empty(way, "deviceClassName");
    for (size_t i = 0; i < json_array_size(d->objects.classes); i++)
        if (!strcmp(kube_name(json_array_get(d->objects.classes, i)), name))
            wish->class = json_array_get(d->objects.classes, i);
    if (!wish->class)
        return err_set(err, ERR_NOT_FOUND, "device class %s does not exist", name);
    wish->offers = mem_calloc(d->offer_count, sizeof(struct sched__offer *));
    for (size_t i = 0; i < d->offer_count; i++)
        if (!d->offers[i].taken || wish->admin || !wish->count)
            wish->offers[wish->offer_count++] = &d->offers[i];
    json_auto_t *selectors = json_array();
    json_array_extend(selectors, json_at(wish->class, "spec", "selectors"));
    json_array_extend(selectors, json_at(way, "selectors"));
    int rc = 0;
    for (size_t i = 0; !rc && wish->offer_count && i < json_array_size(selectors); i++)
        rc = narrow(wish, json_at(json_array_get(selectors, i), "cel", "expression"), run, err);
    return rc ?: keep_usable(d, wish, way, run, err);
}

static int add_request(struct sched_devices *d, const json_t *claim, const json_t *request,
                       struct cel_run *run, struct err *err)
{
    json_auto_t *ways = dra_alternatives(request);
    size_t next = d->wish_count + json_array_size(ways), i;
    json_t *way;
    if (next > SCHED__PICKS_MAX)
        return err_set(err, ERR_INVALID, "the pod's claims have more than %d requests", SCHED__PICKS_MAX);
    d->wishes = mem_reallocarray(d->wishes, next, sizeof(*d->wishes));
    json_array_foreach(ways, i, way)
    {
        const char *part = json_str_or_empty(way, "name");
        int64_t count = json_int_or(0, way, "count");
        struct sched__wish *wish = &d->wishes[d->wish_count++];
        *wish = (struct sched__wish){
            .claim = claim,
            .tolerations = json_at(way, "tolerations"),
            .tainted = json_object(),
            .shares = json_object(),
            .name = mem_printf("%s%s%s", json_str_or_empty(request, "name"), *part ? "/" : "", part),
            .rank = i,
            .next = next,
            .count = count > DRA_DEVICES_MAX ? DRA_DEVICES_MAX + 1 : (size_t)count,
            .admin = json_bool_at(way, "adminAccess")};
        if (select_offers(d, wish, way, run, err))
            return err_wrap(err, "claim %s, request %s", kube_name(claim), wish->name);
    }
    return 0;
}

static int add_claim(struct sched_devices *d, const json_t *pod, const json_t *claim, struct cel_run *run,
                     struct err *err)
{
    const json_t *requests = json_at(claim, "spec", "devices", "requests");
    if (kube_deleting(claim))
        return err_set(err, ERR_INVALID, "resourceclaim \"%s\" is being deleted", kube_name(claim));
    if (json_array_size(json_at(claim, "status", "reservedFor")) >= DRA_CONSUMERS_MAX &&
        !dra_reserved_for(claim, kube_uid(pod)))
        return err_set(err, ERR_INVALID, "resourceclaim in use");
    const char *failure = sched__binding_failure(claim, d->objects.now_us);
    if (failure)
        return err_set(err, ERR_INVALID, "resourceclaim \"%s\": %s", kube_name(claim), failure);
    int rc = 0;
    for (size_t i = 0; !rc && !json_at(claim, "status", "allocation") && i < json_array_size(requests); i++)
        rc = add_request(d, claim, json_array_get(requests, i), run, err);
    return rc;
}

struct sched_devices *sched_devices_new(const json_t *pod, const struct sched_device_objects *objects)
{
    struct sched_devices *d = mem_zalloc(sizeof(*d));
    cel_run_auto struct cel_run run = {0};
    struct err err;
    d->objects = (struct sched_device_objects){
        json_incref(objects->own),    json_incref(objects->claims),      json_incref(objects->classes),
        json_incref(objects->slices), json_incref(objects->taint_rules), objects->now_us};
    d->shares = json_object();
    d->unsound = json_array();
    gather_offers(d);
    for (size_t i = 0; !d->refusal && i < json_array_size(objects->own); i++)
        if (add_claim(d, pod, json_array_get(objects->own, i), &run, &err))
            d->refusal = mem_strdup(err.message);
    return d;
}

void sched_devices_free(struct sched_devices *d)
{
    if (!d)
        return;
    for (size_t i = 0; i < d->wish_count; i++) {
        free(d->wishes[i].name);
        free(d->wishes[i].offers);
        json_decref(d->wishes[i].tainted);
        json_decref(d->wishes[i].shares);
    }
    drop_offers(d, 0);
    json_decref(d->shares);
    json_decref(d->objects.taint_rules);
    json_decref(d->objects.own);
    json_decref(d->objects.claims);
    json_decref(d->objects.classes);
    json_decref(d->objects.slices);
    json_decref(d->unsound);
    free(d->wishes);
    free(d->offers);
    free(d->refusal);
    free(d->searched);
    free(d);
}

const char *sched_devices_refusal(const struct sched_devices *d)
{
    return d ? d->refusal : NULL;
}
