/* What a zone's worker asks of the name server in one pass; see zone_internal.h. */
#include "extdns/zone_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "extdns/request_plan.h"
#include "extdns/roster_plan.h"

#define SLICE_US 3000000 /* then the cluster is read again, so that no plan rests on an old view of it */
#define CONFLICT_PASSES_MAX 5
#define HEARTBEATS_MISSED_MAX 3
#define HEARTBEAT_MARGIN_S 30

/* This node's own come first: other nodes may be looking for it. */
static json_t *names_to_sync(const struct publisher *p)
{
    const struct zone_view *view = &p->view;
    json_t *names = json_object();
    if (*view->cluster_name && view->goal == ZONE_PUBLISH) {
        mem_auto char *own = mem_printf("%s.%s", view->node, view->cluster_name);
        set_add(names, own);
        set_add(names, view->cluster_name);
    }
    json_object_update(names, view->requests);
    if (view->coordinates || view->goal != ZONE_PUBLISH)
        json_object_update(names, p->index);
    return names;
}

/* Fails only with ERR_UNAVAILABLE. A name that has to be tried again goes to the end of the queue. */
static int sync_name(struct zone_worker *z, struct publisher *p, const char *name, struct err *err)
{
    json_t *result = NULL;
    int rc = publisher_sync(p, &result, name, err);
    if (rc == ERR_UNAVAILABLE)
        return rc;
    int64_t conflicts = json_int_or(0, z->conflicts, name) + (rc == ERR_CONFLICT);
    if (conflicts == CONFLICT_PASSES_MAX)
        result =
            status_record_failed(name, RECORD_CONFLICT,
                                 "the name's records keep differing from what the name server has answered");
    json_object_del(z->recheck, name);
    if (!result) {
        json_set_int(z->conflicts, name, conflicts);
        set_add(z->recheck, name);
        return 0;
    }
    if (!p->view.stable && !set_has(z->results, name))
        set_add(z->deferred, name);
    json_object_del(z->conflicts, name);
    json_object_set_new(z->results, name, result);
    return 0;
}

static void keep_only(json_t *map, const json_t *names)
{
    json_auto_t *all = json_copy(map);
    set_foreach (all, name) {
        if (!set_has(names, name))
            json_object_del(map, name);
    }
}

static int sync_names(struct zone_worker *z, struct publisher *p, struct err *err)
{
    json_auto_t *names = names_to_sync(p), *queue = json_object();
    int64_t until_us = p->view.goal == ZONE_PUBLISH ? clock_mono_us() + SLICE_US : INT64_MAX;
    keep_only(z->results, names);
    keep_only(z->recheck, names);
    keep_only(z->conflicts, names);
    set_foreach (names, name) {
        if (!set_has(z->results, name))
            set_add(queue, name);
    }
    json_object_update(queue, z->recheck);
    set_foreach (queue, name) {
        if (clock_mono_us() > until_us)
            break;
        if (sync_name(z, p, name, err))
            return ERR_UNAVAILABLE;
    }
    return json_object_size(z->results) < json_object_size(names)
               ? err_set(err, ERR_CONFLICT, "more names are left")
               : 0;
}

static int check_zone(struct zone_worker *z, struct publisher *p, struct err *err)
{
    rrset_auto struct rrset soa = {0};
    int rc = publisher_read_soa(p, &soa, err);
    bool changed = !rc && zone_remember(&z->soa, json_incref(soa.records));
    if (changed) {
        zone_remember(&p->index, NULL);
        zone_remember(&z->roster, NULL);
    }
    set_foreach (z->results, name) {
        const char *state = json_str_or_empty(z->results, name, "state");
        if (changed || !strcmp(state, RECORD_REFUSED) || !strcmp(state, RECORD_CONFLICT))
            set_add(z->recheck, name);
    }
    return rc;
}

/* Completes the view with what the roster says. */
static int read_roster(struct zone_worker *z, struct publisher *p, struct err *err)
{
    int64_t timeout_s =
        HEARTBEATS_MISSED_MAX * json_int_or(0, z->zone, "spec", "intervalSeconds") + HEARTBEAT_MARGIN_S;
    if (!z->roster) {
        mem_auto char *name = roster_name(&p->view);
        struct rrset roster = {0};
        if (name_server_query(&p->server, &roster, name, "TXT", err) == ERR_UNAVAILABLE)
            return ERR_UNAVAILABLE;
        z->roster = roster.records;
    }
    if (zone_remember(&z->silent, roster_silent(&p->view, z->roster, z->heartbeats, clock_mono_us(),
                                                timeout_s * 1000000)))
        json_object_update(z->recheck, z->results);
    p->view.silent = z->silent;
    if (roster_excludes(&p->view, z->roster))
        p->view.goal = ZONE_WITHDRAW;
    return 0;
}

static int write_roster(struct zone_worker *z, struct publisher *p, bool renew, struct err *err)
{
    struct dns_update update =
        roster_plan(&p->view, z->roster, p->strangers, renew, clock_wall_us() / 1000000);
    if (!update.count)
        return 0;
    if (p->view.quorum && !client_majority_is_current(p->client, PARTITION_CURRENT_US)) {
        dns_update_free(&update);
        return err_set(err, ERR_CONFLICT, "the roster waits for the majority to answer");
    }
    int rc = name_server_update(&p->server, &update, err);
    dns_update_free(&update);
    zone_remember(&z->roster, NULL);
    if (!rc || rc == ERR_UNAVAILABLE)
        return rc;
    log_warn("external-dns", "DNSZone %s: cannot update the roster: %s", z->name, err->message);
    return 0;
}

int zone_sync(struct zone_worker *z, struct zone_pass *pass, bool check, struct err *err)
{
    struct publisher *p = &pass->publisher;
    if (!pass->has_key) {
        p->server.reason = "InvalidSecret";
        return err_set(err, ERR_UNAVAILABLE,
                       "the Secret " ZONE_SECRET_NAMESPACE
                       "/%s must exist, and have the key in base64 under tsig-secret",
                       json_str_or_empty(z->zone, "spec", "tsig", "secretName"));
    }
    p->index = z->index;
    int rc = check ? check_zone(z, p, err) : 0;
    if (!rc && !p->index)
        rc = publisher_read_index(p, err);
    if (!rc)
        rc = read_roster(z, p, err);
    if (!rc) {
        request_plan_cede(p->view.requests, &(struct request_world){.zone = z->zone, .zones = pass->zones},
                          p->index);
        request_plan_limit(p->view.requests, p->index, pass->warnings);
        rc = sync_names(z, p, err);
    }
    if (rc != ERR_UNAVAILABLE)
        rc = write_roster(z, p, check, err) ?: rc;
    /* Another node may have listed a name just before it saw the deletion. */
    if (!rc && p->view.goal == ZONE_PURGE)
        rc = publisher_read_index(p, err);
    z->index = p->index;
    if (rc == ERR_UNAVAILABLE) {
        zone_remember(&z->index, NULL);
        json_object_clear(z->heartbeats); /* the others may not reach the server either */
    }
    return rc;
}

/* The zone's server is asked directly, because no cache lies in between. If that fails, as after a rotation
 * of the key that this node has missed, the peer manager gets the name, which it resolves like any other. */
bool zone_find_members(const struct zone_worker *z, struct zone_pass *pass)
{
    struct publisher *p = &pass->publisher;
    bool missing = false;
    struct err err;
    set_foreach (z->members, member) {
        mem_auto char *name = mem_printf("%s.%s", member, p->view.cluster_name);
        json_auto_t *hosts = json_object();
        if (json_bool_at(z->members, member) || !published_name_is_valid(name))
            continue;
        if (!pass->has_key || p->server.reason || publisher_lookup(p, hosts, name, &err))
            set_add(hosts, name);
        json_auto_t *sorted = set_sorted(hosts);
        z->options->found(z->options->arg, member, sorted);
        missing = true;
    }
    return missing;
}
