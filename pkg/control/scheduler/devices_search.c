/*
 * Backtracking search for the devices that a pod gets on a node; see devices.h. Each request takes the first
 * suitable devices, and earlier choices are undone if a later request cannot be satisfied.
 */
#include "scheduler/devices_internal.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

#define STEPS_MAX 500000 /* on one node: the possibilities can be too many to try */

struct search {
    struct sched_devices *d;
    const struct sched_node *node;
    int64_t steps;
};

/* The offers for a wish that the node reaches. */
struct shelf {
    const struct sched__wish *wish;
    const struct sched__offer **offers;
    size_t count;
};

/* Whether a constraint or a configuration is for a wish. */
static bool applies(const json_t *item, const struct sched__wish *wish)
{
    const json_t *requests = json_at(item, "requests");
    for (size_t i = 0; i < json_array_size(requests); i++)
        if (dra_request_within(wish->name, json_or_empty_(json_array_get(requests, i))))
            return true;
    return !json_array_size(requests);
}

static const json_t *attribute_of(const struct sched__offer *offer, const char *name)
{
    const char *driver = json_str_or_empty(offer->slice, "driver");
    const json_t *value = json_at(offer->device, "attributes", name);
    size_t len = strlen(driver);
    return value || strncmp(name, driver, len) != 0 || name[len] != '/'
               ? value
               : json_at(offer->device, "attributes", name + len + 1);
}

static bool is_distinct(struct search *s, const json_t *constraint, struct sched__pick pick)
{
    const char *name = json_str_or_empty(constraint, "distinctAttribute");
    const json_t *value = attribute_of(pick.offer, name);
    for (size_t i = s->d->pick_count; i-- > 0 && s->d->picks[i].wish->claim == pick.wish->claim; s->steps++)
        if (applies(constraint, s->d->picks[i].wish) &&
            json_equal(value, attribute_of(s->d->picks[i].offer, name)))
            return false;
    return value;
}

static bool keeps_to(struct search *s, const json_t *constraint, struct sched__pick pick)
{
    if (json_at(constraint, "distinctAttribute"))
        return is_distinct(s, constraint, pick);
    const char *name = json_str_or_empty(constraint, "matchAttribute");
    const json_t *value = attribute_of(pick.offer, name);
    for (size_t i = s->d->pick_count; i-- > 0 && s->d->picks[i].wish->claim == pick.wish->claim; s->steps++)
        if (applies(constraint, s->d->picks[i].wish))
            return json_equal(value, attribute_of(s->d->picks[i].offer, name));
    return value;
}

static bool may_pick(struct search *s, struct sched__pick pick)
{
    const json_t *constraints = json_at(pick.wish->claim, "spec", "devices", "constraints");
    size_t of_claim = 0;
    if (s->d->pick_count == SCHED__PICKS_MAX || (pick.offer->taken && !pick.wish->admin) ||
        json_object_get(pick.wish->tainted, pick.offer->id))
        return false;
    for (const struct sched__pick *other = s->d->picks; other < s->d->picks + s->d->pick_count; other++) {
        bool same_claim = other->wish->claim == pick.wish->claim;
        if (other->offer == pick.offer && !sched__share_of(pick) &&
            (same_claim || !(other->wish->admin || pick.wish->admin)))
            return false;
        of_claim += same_claim;
    }
    for (size_t i = 0; i < json_array_size(constraints); i++, s->steps++)
        if (applies(json_array_get(constraints, i), pick.wish) &&
            !keeps_to(s, json_array_get(constraints, i), pick))
            return false;
    return of_claim < DRA_DEVICES_MAX && sched__has_room(s->d, pick, &s->steps);
}

static bool meet_requests(struct search *s, size_t first);

/* Picks so many more, not before `from`, and meets the requests that follow. */
static bool pick_from(struct search *s, const struct shelf *shelf, size_t from, size_t missing)
{
    if (!missing)
        return meet_requests(s, shelf->wish->next);
    for (size_t i = from; i + missing <= shelf->count && s->steps++ < STEPS_MAX; i++) {
        struct sched__pick pick = {shelf->wish, shelf->offers[i]};
        if (!may_pick(s, pick))
            continue;
        s->d->picks[s->d->pick_count++] = pick;
        if (pick_from(s, shelf, i + 1, missing - 1))
            return true;
        s->d->pick_count--;
    }
    return false;
}

static bool reaches(struct search *s, const json_t *slice)
{
    s->steps++;
    return dra_reaches(slice, s->node->name, s->node->labels);
}

static bool meet_wish(struct search *s, const struct sched__wish *wish)
{
    mem_auto const struct sched__offer **offers =
        mem_calloc(wish->offer_count, sizeof(struct sched__offer *));
    struct shelf shelf = {wish, offers, 0};
    for (size_t i = 0; !wish->count && i < json_array_size(s->d->unsound); i++)
        if (reaches(s, json_array_get(s->d->unsound, i)))
            return false; /* nobody knows yet what all are */
    for (size_t i = 0; i < wish->offer_count; i++)
        if (reaches(s, wish->offers[i]->place))
            offers[shelf.count++] = wish->offers[i];
    size_t count = wish->count ?: shelf.count;
    return count && count <= DRA_DEVICES_MAX && pick_from(s, &shelf, 0, count);
}

static bool meet_requests(struct search *s, size_t first)
{
    if (first == s->d->wish_count)
        return true;
    for (size_t i = first; i < s->d->wishes[first].next; i++)
        if (meet_wish(s, &s->d->wishes[i]))
            return true;
    return false;
}

static const char *search(struct sched_devices *d, const struct sched_node *node)
{
    struct search s = {d, node, 0};
    d->pick_count = 0;
    for (size_t i = 0; i < json_array_size(d->objects.own); i++)
        if (!reaches(&s, json_at(json_array_get(d->objects.own, i), "status", "allocation")))
            return "resourceclaim not available on the node";
    if (meet_requests(&s, 0))
        return NULL;
    return s.steps < STEPS_MAX ? "cannot allocate all claims" : "timed out trying to allocate devices";
}

const char *sched_devices_refuse(struct sched_devices *d, const struct sched_node *node)
{
    if (!d)
        return NULL;
    if (!d->searched || strcmp(d->searched, node->name) != 0) {
        free(d->searched);
        d->searched = mem_strdup(node->name);
        d->failure = search(d, node);
    }
    return d->failure;
}

static bool begins_wish(const struct sched_devices *d, size_t pick)
{
    return !pick || d->picks[pick - 1].wish != d->picks[pick].wish;
}

int64_t sched_devices_shortfall(struct sched_devices *d, const struct sched_node *node)
{
    int64_t sum = 0;
    sched_devices_refuse(d, node);
    for (size_t i = 0; d && i < d->pick_count; i++)
        sum += begins_wish(d, i) ? (int64_t)d->picks[i].wish->rank : 0;
    return sum;
}

/* ---- the allocation ---- */

static void add_once(json_t *parent, const char *member, const json_t *items)
{
    for (size_t i = 0; i < json_array_size(items); i++) {
        json_t *list = json_array_ensure(parent, member), *item = json_array_get(items, i);
        size_t at = 0;
        while (at < json_array_size(list) && !json_equal(json_array_get(list, at), item))
            at++;
        if (at == json_array_size(list))
            json_array_append(list, item);
    }
}

/* Narrows the term of a node selector to the nodes that reach a device, or to the one that it binds to. */
static void confine(json_t *term, const struct sched__offer *offer, const char *chosen)
{
    const json_t *own = json_array_get(json_at(offer->place, "nodeSelector", "nodeSelectorTerms"), 0);
    const char *node =
        json_bool_at(offer->device, "bindsToNode") ? chosen : json_str(offer->place, "nodeName");
    json_auto_t *named =
        node ? json_pack("[{ss ss s[s]}]", "key", "metadata.name", "operator", "In", "values", node) : NULL;
    add_once(term, "matchFields", named ?: json_at(own, "matchFields"));
    add_once(term, "matchExpressions", json_at(own, "matchExpressions"));
}

/* Each configuration of a class stands once, with all its requests; by_class keeps their lists. */
static void add_class_configs(json_t *devices, json_t *by_class, const struct sched__wish *wish)
{
    json_t *requests = json_array_ensure(by_class, kube_name(wish->class));
    const json_t *configs = json_at(wish->class, "spec", "config");
    for (size_t i = 0; !json_array_size(requests) && i < json_array_size(configs); i++)
        json_array_append_new(json_array_ensure(devices, "config"),
                              json_pack("{ss sO sO*}", "source", "FromClass", "requests", requests, "opaque",
                                        json_at(json_array_get(configs, i), "opaque")));
    json_array_append_new(requests, json_string(wish->name));
}

/* Not those for alternatives that were passed over. */
static void add_claim_configs(json_t *devices, const struct sched_devices *d, const json_t *claim)
{
    size_t i;
    json_t *config;
    json_array_foreach(json_at(claim, "spec", "devices", "config"), i, config)
    {
        bool used = false;
        for (size_t j = 0; j < d->pick_count; j++)
            used |= d->picks[j].wish->claim == claim && applies(config, d->picks[j].wish);
        if (used)
            json_array_append_new(json_array_ensure(devices, "config"),
                                  json_pack("{ss sO* sO*}", "source", "FromClaim", "requests",
                                            json_at(config, "requests"), "opaque",
                                            json_at(config, "opaque")));
    }
}

static json_t *result_of(struct sched__pick pick)
{
    const json_t *slice = pick.offer->slice, *device = pick.offer->device;
    json_t *result = json_pack("{ss sO sO sO so* sO* sO* sO*}", "request", pick.wish->name, "driver",
                               json_at(slice, "driver"), "pool", json_at(slice, "pool", "name"), "device",
                               json_at(device, "name"), "adminAccess", pick.wish->admin ? json_true() : NULL,
                               "tolerations", pick.wish->tolerations, "bindingConditions",
                               json_at(device, "bindingConditions"), "bindingFailureConditions",
                               json_at(device, "bindingFailureConditions"));
    sched__add_share(result, pick);
    return result;
}

static json_t *allocation_of(const struct sched_devices *d, const json_t *claim, const char *node)
{
    json_auto_t *devices = json_object(), *term = json_object(), *by_class = json_object();
    char now[TIMEFMT_MAX] = "";
    for (size_t i = 0; i < d->pick_count; i++) {
        if (d->picks[i].wish->claim != claim)
            continue;
        json_array_append_new(json_array_ensure(devices, "results"), result_of(d->picks[i]));
        confine(term, d->picks[i].offer, node);
        if (begins_wish(d, i))
            add_class_configs(devices, by_class, d->picks[i].wish);
        if (json_array_size(json_at(d->picks[i].offer->device, "bindingConditions")))
            timefmt_seconds(now, d->objects.now_us / 1000000);
    }
    add_claim_configs(devices, d, claim);
    return json_pack("{sO so* ss*}", "devices", devices, "nodeSelector",
                     json_object_size(term) ? json_pack("{s[O]}", "nodeSelectorTerms", term) : NULL,
                     "allocationTimestamp", *now ? now : NULL);
}

json_t *sched_devices_assign(struct sched_devices *d, const json_t *pod, const struct sched_node *node)
{
    if (!d)
        return NULL;
    json_t *claims = json_deep_copy(d->objects.own), *claim;
    size_t i;
    sched_devices_refuse(d, node);
    json_array_foreach(claims, i, claim)
    {
        if (!dra_reserved_for(claim, kube_uid(pod)))
            dra_reserve(claim, pod);
        if (!json_at(claim, "status", "allocation"))
            json_object_set_new(json_at(claim, "status"), "allocation",
                                allocation_of(d, json_array_get(d->objects.own, i), node->name));
    }
    return claims;
}
