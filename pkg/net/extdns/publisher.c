/* See publisher.h. */
#include "extdns/publisher.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "extdns/status_plan.h"

#define ATTEMPTS_MAX 4 /* all nodes write the cluster's name, often at the same time */

static int not_served(struct publisher *p, const char *name, struct err *err)
{
    p->server.reason = "ZoneNotServed";
    return err_set(err, ERR_UNAVAILABLE, "%s does not serve the zone of %s, or does not let the key query it",
                   p->server.host, name);
}

int publisher_read_soa(struct publisher *p, struct rrset *out, struct err *err)
{
    int rc = name_server_query(&p->server, out, p->server.zone, "SOA", err);
    return rc == ERR_UNAVAILABLE || json_object_size(out->records) ? rc : not_served(p, p->server.zone, err);
}

int publisher_read_index(struct publisher *p, struct err *err)
{
    json_decref(p->index);
    p->index = json_object();
    for (int page = 0; page < NAME_INDEX_PAGES; page++) {
        mem_auto char *name = name_index_page_name(&p->view.tags, p->view.domain, page);
        rrset_auto struct rrset entries = {0};
        int rc = name_server_query(&p->server, &entries, name, "TXT", err);
        if (rc)
            return rc == ERR_UNAVAILABLE ? rc : not_served(p, p->view.domain, err);
        name_index_read(p->index, p->view.domain, page, entries.records);
    }
    return 0;
}

static int read_markers(struct publisher *p, struct rrset *out, const char *name, struct err *err)
{
    mem_auto char *at = marker_name(name);
    return name_server_query(&p->server, out, at, "TXT", err);
}

int publisher_lookup(struct publisher *p, json_t *addresses, const char *name, struct err *err)
{
    rrset_auto struct rrset markers = {0};
    int rc = read_markers(p, &markers, name, err);
    set_foreach (markers.records, data) {
        struct marker marker;
        if (marker_parse(&marker, data) && *marker.address && !strcmp(marker.owner, p->view.tags.marker))
            set_add(addresses, marker.address);
    }
    return rc;
}

/* The markers are read again at the end, so that an address that another node has just added does not look
 * foreign. */
static int read_state(struct publisher *p, struct name_state *state, struct err *err)
{
    rrset_auto struct rrset again = {0};
    int rc = read_markers(p, &state->markers, state->name, err);
    if (rc || !json_object_size(state->markers.records))
        return rc;
    rc = name_server_query(&p->server, &state->addresses[IP_V4], state->name, "A", err);
    if (!rc)
        rc = name_server_query(&p->server, &state->addresses[IP_V6], state->name, "AAAA", err);
    if (!rc && !json_object_size(state->addresses[IP_V4].records))
        rc = name_server_query(&p->server, &state->alias, state->name, "CNAME", err);
    if (!rc)
        rc = read_markers(p, &again, state->name, err);
    if (!rc && !json_equal(again.records, state->markers.records))
        return err_set(err, ERR_CONFLICT, "%s has changed while it was read", state->name);
    return rc;
}

static void free_state(struct name_state *state)
{
    rrset_free(&state->markers);
    rrset_free(&state->addresses[IP_V4]);
    rrset_free(&state->addresses[IP_V6]);
    rrset_free(&state->alias);
}

/* A merge may be about to bring the object that requests the name. */
static int check_settled(const struct publisher *p, const struct name_state *state, struct err *err)
{
    set_foreach (state->markers.records, data) {
        struct marker marker;
        if (marker_parse(&marker, data) && !marker.of_node &&
            !merge_gate_is_open(p->client, GATE_ACT, marker.holder))
            return err_set(err, ERR_TIMEOUT, "the namespace of %s is being merged", state->name);
    }
    return 0;
}

static int apply(struct publisher *p, const struct name_plan *plan, const char *name, struct err *err)
{
    if (p->view.majority && !client_majority_is_current(p->client, PARTITION_CURRENT_US))
        return err_set(err, ERR_TIMEOUT, "the update of %s waits for the majority to answer", name);
    int rc = name_server_update(&p->server, &plan->update, err);
    if (rc)
        return rc;
    json_object_update(p->strangers, plan->strangers);
    log_info("external-dns", "%s %s", plan->page < 0 ? "removed" : "updated", name);
    if (plan->page < 0)
        json_object_del(p->index, name);
    else
        json_set_int(p->index, name, plan->page);
    return 0;
}

/* A claim also fails when another node was faster. If there are still no markers then, the name is foreign.
 */
static int attempt(struct publisher *p, json_t **result, const char *name, bool *claim_failed,
                   struct err *err)
{
    __attribute__((cleanup(free_state))) struct name_state state = {.name = name};
    int rc = read_state(p, &state, err) ?: check_settled(p, &state, err);
    if (rc)
        return rc;
    name_plan_auto struct name_plan plan = name_plan(&p->view, &state, p->index);
    if (plan.claims && *claim_failed)
        plan.outcome = NAME_NOT_OWNED;
    else if (plan.update.count)
        rc = apply(p, &plan, name, err);
    *claim_failed = plan.claims && rc == ERR_CONFLICT;
    if (!rc)
        *result = status_record(name, &plan);
    return rc;
}

/* The markers of a delegated name cannot be read, so only its index entry can go. */
static int unlist_delegated(struct publisher *p, json_t **result, const char *name, struct err *err)
{
    const struct zone_view *view = &p->view;
    bool wanted = view->goal == ZONE_PUBLISH &&
                  (set_has(view->requests, name) || zone_view_is_name_of(view, name, view->node));
    if (wanted || !view->majority)
        return ERR_FORBIDDEN;
    name_plan_auto struct name_plan plan = name_plan_unlist(view, name, p->index);
    int rc = apply(p, &plan, name, err);
    if (!rc)
        *result = status_record(name, &plan);
    return rc;
}

int publisher_sync(struct publisher *p, json_t **result, const char *name, struct err *err)
{
    bool claim_failed = false;
    int rc =
        published_name_is_valid(name) ? ERR_CONFLICT : err_set(err, ERR_FORBIDDEN, "the name is too long");
    for (int i = 0; i < ATTEMPTS_MAX && rc == ERR_CONFLICT; i++)
        rc = attempt(p, result, name, &claim_failed, err);
    if (rc == ERR_NOT_FOUND)
        rc = unlist_delegated(p, result, name, err);
    if (rc != ERR_FORBIDDEN)
        return rc;
    *result = status_record_failed(name, RECORD_REFUSED, err->message);
    return 0;
}
