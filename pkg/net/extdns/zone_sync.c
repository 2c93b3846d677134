/* What a zone's worker asks of the name server in one pass; see zone_internal.h. */
#include "extdns/zone_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "extdns/request_plan.h"

#define SLICE_US 3000000 /* then the cluster is read again, so that no plan rests on an old view of it */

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

static int sync_names(struct zone_worker *z, struct publisher *p, struct err *err)
{
    json_auto_t *names = names_to_sync(p);
    int64_t until_us = p->view.goal == ZONE_PUBLISH ? clock_mono_us() + SLICE_US : INT64_MAX;
    int unfinished = 0;
    set_foreach (names, name) {
        json_t *result = NULL;
        if (set_has(z->results, name))
            continue;
        if (clock_mono_us() > until_us)
            return err_set(err, ERR_CONFLICT, "more names are left");
        int rc = publisher_sync(p, &result, name, err);
        if (rc == ERR_UNAVAILABLE)
            return rc;
        if (rc)
            unfinished = rc;
        else
            json_object_set_new(z->results, name, result);
    }
    return unfinished;
}

static int check_zone(struct zone_worker *z, struct publisher *p, struct err *err)
{
    rrset_auto struct rrset soa = {0};
    int rc = publisher_read_soa(p, &soa, err);
    if (!rc && zone_remember(&z->soa, json_incref(soa.records))) {
        json_object_clear(z->results);
        zone_remember(&p->index, NULL);
    }
    return rc;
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
    if (!rc) {
        request_plan_limit(p->view.requests, p->index, pass->warnings);
        rc = sync_names(z, p, err);
    }
    /* Another node may have listed a name just before it saw the deletion. */
    if (!rc && p->view.goal == ZONE_PURGE)
        rc = publisher_read_index(p, err);
    z->index = p->index;
    if (rc == ERR_UNAVAILABLE)
        zone_remember(&z->index, NULL);
    if (p->updated) /* the next check repeats refused updates, although they have not changed the serial */
        zone_remember(&z->soa, NULL);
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
