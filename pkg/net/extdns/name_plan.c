/* See name_plan.h. It first decides on the markers; the address records and the index follow from them. */
#include "extdns/name_plan.h"

#include "base/mem.h"
#include "codec/json.h"

#include <stdio.h>

static const char *const address_types[IP_FAMILIES] = {"A", "AAAA"};

struct planning {
    const struct zone_view *view;
    const struct name_state *state;
    struct name_plan plan;
    json_t *before, *after; /* sets of our markers */
    json_t *foreign;        /* the set of addresses that have no marker */
    uint32_t ttl;
};

bool zone_view_is_name_of(const struct zone_view *view, const char *name, const char *node)
{
    size_t len = strlen(node);
    return !strcmp(name, view->cluster_name) ||
           (!strncmp(name, node, len) && name[len] == '.' && !strcmp(name + len + 1, view->cluster_name));
}

static struct marker parsed(const char *data)
{
    struct marker marker;
    marker_parse(&marker, data);
    return marker;
}

static json_t *addresses_of(json_t *markers)
{
    json_t *addresses = json_object();
    set_foreach (markers, data) {
        struct marker marker = parsed(data);
        if (*marker.address)
            set_add(addresses, marker.address);
    }
    return addresses;
}

/* Returns whether the name is known to be somebody else's. */
static bool read_state(struct planning *p)
{
    bool other_cluster = false;
    set_foreach (p->state->markers.records, data) {
        struct marker marker;
        if (!marker_parse(&marker, data))
            continue;
        if (!strcmp(marker.owner, p->view->tags.marker))
            set_add(p->before, data);
        else
            other_cluster = true;
    }
    p->plan.claims = !json_object_size(p->before);
    if (p->plan.claims)
        return other_cluster;
    json_auto_t *ours = addresses_of(p->before);
    for (int family = 0; family < IP_FAMILIES; family++)
        json_object_update(p->foreign, p->state->addresses[family].records);
    set_foreach (ours, address) {
        json_object_del(p->foreign, address);
    }
    return json_object_size(p->state->alias.records) > 0;
}

/* ---- markers ---- */

/* Empty for the markers that a quorum has written for namespaces. */
static const char *writer_of(const struct marker *marker)
{
    return marker->of_node ? marker->holder : marker->pinned_by;
}

/* Whether this node removes a marker that it does not want itself. */
static bool may_remove(const struct zone_view *view, const char *name, const struct marker *marker)
{
    if (view->goal == ZONE_PURGE || (marker->of_node && !strcmp(marker->holder, view->node)))
        return true;
    if (view->goal == ZONE_WITHDRAW)
        return !strcmp(marker->pinned_by, view->node);
    if (!view->coordinates || !view->stable)
        return false;
    const json_t *reachable = json_object_get(view->members, writer_of(marker));
    if (!marker->of_node && (!*marker->pinned_by || set_has(view->silent, marker->pinned_by)))
        return view->majority;
    if (!reachable) /* its writer was removed, or has joined on another side */
        return view->quorum;
    return json_is_true(reachable) && !(marker->of_node && zone_view_is_name_of(view, name, marker->holder));
}

/* How many of the markers are a namespace's; with NULL, those of nodes. */
static size_t count_held(json_t *markers, const char *namespace)
{
    size_t count = 0;
    set_foreach (markers, data) {
        struct marker marker = parsed(data);
        count += namespace ? !marker.of_node && !strcmp(marker.holder, namespace) : marker.of_node;
    }
    return count;
}

/* The holder keeps a name for as long as it requests it. A free name goes to the oldest request with an
 * address. */
static const char *choose_namespace(const struct planning *p, const json_t *requests)
{
    const char *oldest = NULL;
    for (size_t i = 0; i < json_array_size(requests); i++) {
        const json_t *request = json_array_get(requests, i);
        const char *namespace = json_str_or_empty(request, "namespace");
        if (count_held(p->before, namespace))
            return namespace;
        if (!oldest && json_object_size(json_at(request, "addresses")))
            oldest = namespace;
    }
    return oldest;
}

static void merge_requests(struct planning *p, const json_t *requests)
{
    int64_t ttl = 0;
    json_auto_t *marked = addresses_of(p->before);
    for (size_t i = 0; i < json_array_size(requests); i++) {
        const json_t *request = json_array_get(requests, i);
        json_t *addresses = json_at(request, "addresses");
        int64_t own_ttl = json_int_or(0, request, "ttl");
        if (strcmp(json_str_or_empty(request, "namespace"), p->plan.namespace) != 0)
            continue;
        if (own_ttl && (!ttl || own_ttl < ttl))
            ttl = own_ttl;
        set_foreach (addresses, address) {
            if (p->view->stale && !set_has(marked, address) && !set_has(p->view->addresses, address))
                continue;
            if (json_object_size(p->plan.addresses) < NAME_ADDRESSES_MAX)
                set_add(p->plan.addresses, address);
        }
    }
    p->ttl = (uint32_t)ttl ?: p->ttl;
}

/* Returns whether this node wants the name, for itself or for a namespace. */
static bool find_wanted(struct planning *p)
{
    const json_t *requests = json_object_get(p->view->requests, p->state->name);
    if (p->view->goal != ZONE_PUBLISH)
        return false;
    if (zone_view_is_name_of(p->view, p->state->name, p->view->node)) {
        json_object_update(p->plan.addresses, p->view->addresses);
        return true;
    }
    if (p->view->stale && p->plan.claims)
        return false;
    p->plan.namespace = choose_namespace(p, requests);
    if (p->plan.namespace)
        merge_requests(p, requests);
    return p->plan.namespace != NULL;
}

/* A node that has just regained a quorum may not have heard that the DNSZone is deleted. It will then remove
 * only what it has pinned, so it adds no other marker for as long as its pin has to stay. */
static bool keeps_own_pin(const struct planning *p, struct marker marker)
{
    snprintf(marker.pinned_by, sizeof(marker.pinned_by), "%s", p->view->node);
    mem_auto char *data = marker_print(&marker);
    return set_has(p->after, data);
}

static void add_marker(struct planning *p, const char *address)
{
    struct marker marker = {.of_node = !p->plan.namespace};
    memcpy(marker.owner, p->view->tags.marker, sizeof(marker.owner));
    snprintf(marker.holder, sizeof(marker.holder), "%s", p->plan.namespace ?: p->view->node);
    snprintf(marker.address, sizeof(marker.address), "%s", address);
    if (!marker.of_node && !p->view->quorum)
        snprintf(marker.pinned_by, sizeof(marker.pinned_by), "%s", p->view->node);
    mem_auto char *data = marker_print(&marker);
    if (marker.of_node || !keeps_own_pin(p, marker))
        set_add(p->after, data);
}

static enum name_outcome plan_markers(struct planning *p, bool not_owned)
{
    set_foreach (p->before, data) {
        struct marker marker = parsed(data);
        if (!may_remove(p->view, p->state->name, &marker))
            set_add(p->after, data);
        else if (p->view->goal == ZONE_PUBLISH && p->view->quorum && *writer_of(&marker) &&
                 !set_has(p->view->members, writer_of(&marker)))
            set_add(p->plan.strangers, writer_of(&marker));
    }
    if (!find_wanted(p))
        return NAME_UNUSED;
    if (not_owned)
        return NAME_NOT_OWNED;
    if (count_held(p->after, p->plan.namespace) < json_object_size(p->after))
        return NAME_HELD;
    if (!json_object_size(p->plan.addresses)) {
        add_marker(p, "");
        return NAME_UNUSED;
    }
    /* A record that somebody else has added stays theirs, even if we want the same. */
    set_foreach (p->plan.addresses, address) {
        add_marker(p, set_has(p->foreign, address) ? "" : address);
    }
    return json_object_size(p->foreign) ? NAME_SHARED : NAME_PUBLISHED;
}

/* ---- the update ---- */

static void change_markers(struct planning *p, const char *at)
{
    set_foreach (p->before, data) {
        if (!set_has(p->after, data))
            dns_update_delete(&p->plan.update, at, "TXT", data);
    }
    set_foreach (p->after, data) {
        if (!set_has(p->before, data))
            dns_update_add(&p->plan.update, at, "TXT", data, TXT_TTL);
    }
}

static void change_addresses(struct planning *p, enum ip_family family)
{
    const struct rrset *now = &p->state->addresses[family];
    json_t *present = p->plan.claims ? NULL : now->records;
    json_auto_t *marked = addresses_of(p->after);
    /* An RRset has one TTL, so setting it would also change foreign records, or those of another side. */
    bool sets_ttl = !json_object_size(present) || (p->plan.outcome == NAME_PUBLISHED && p->view->quorum);
    uint32_t ttl = sets_ttl ? p->ttl : now->ttl;
    set_foreach (present, address) {
        if (!set_has(p->foreign, address) && (!set_has(marked, address) || ttl != now->ttl))
            dns_update_delete(&p->plan.update, p->state->name, address_types[family], address);
    }
    if (p->plan.outcome != NAME_PUBLISHED && p->plan.outcome != NAME_SHARED)
        return;
    set_foreach (marked, address) {
        if (ip_family_of(address) == family && (!set_has(present, address) || ttl != now->ttl))
            dns_update_add(&p->plan.update, p->state->name, address_types[family], address, ttl);
    }
}

/* Each update repeats the entry, because another node may have removed it since the index was read. */
static void change_index(struct planning *p, json_t *index)
{
    bool listed = json_object_size(p->after) > 0;
    int page = name_index_page_for(index, p->state->name);
    p->plan.page = listed ? page : -1;
    if (!p->plan.update.count && listed == set_has(index, p->state->name))
        return;
    mem_auto char *at = name_index_page_name(&p->view->tags, p->view->domain, page);
    mem_auto char *entry = mem_printf("\"name=%s\"", p->state->name);
    if (listed)
        dns_update_add(&p->plan.update, at, "TXT", entry, TXT_TTL);
    else
        dns_update_delete(&p->plan.update, at, "TXT", entry);
}

/* Prerequisites, unlike queries, are not matched against wildcards: only they can show that a name is free.
 */
static void require_unchanged(struct planning *p, const char *markers_at, bool not_owned)
{
    struct dns_update *update = &p->plan.update;
    const struct name_state *state = p->state;
    bool claims = p->plan.claims;
    dns_update_require(update, markers_at, "TXT", claims && !not_owned ? NULL : state->markers.records);
    if (claims && !json_object_size(p->after))
        return; /* it only removes an entry of the index */
    dns_update_require(update, markers_at, "CNAME", NULL);
    dns_update_require(update, state->name, "CNAME", claims ? NULL : state->alias.records);
    for (int family = 0; family < IP_FAMILIES; family++)
        dns_update_require(update, state->name, address_types[family],
                           claims ? NULL : state->addresses[family].records);
}

struct name_plan name_plan(const struct zone_view *view, const struct name_state *state, json_t *index)
{
    json_auto_t *before = json_object(), *after = json_object(), *foreign = json_object();
    struct planning p = {view, state, {.addresses = json_object()}, before, after, foreign, view->ttl};
    mem_auto char *markers_at = marker_name(state->name);
    p.plan.strangers = json_object();
    bool not_owned = read_state(&p);
    p.plan.outcome = plan_markers(&p, not_owned);
    change_markers(&p, markers_at);
    change_addresses(&p, IP_V4);
    change_addresses(&p, IP_V6);
    change_index(&p, index);
    if (p.plan.update.count)
        require_unchanged(&p, markers_at, not_owned);
    return p.plan;
}

struct name_plan name_plan_unlist(const struct zone_view *view, const char *name, json_t *index)
{
    struct planning p = {.view = view, .state = &(struct name_state){.name = name}};
    change_index(&p, index);
    return p.plan;
}

void name_plan_free(struct name_plan *plan)
{
    dns_update_free(&plan->update);
    json_decref(plan->addresses);
    json_decref(plan->strangers);
}
