/* The status of a ClusterLink. Any node that learns of a change writes it. */
#include "links/links_internal.h"

#include "base/log.h"
#include "ledger/quorum.h"

#define MESSAGE_MAX 600
#define TRIES 3
#define REPORT_BURST 10
#define REPORT_PERIOD_MAX_US (60 * LINKS_SECOND_US)

char *links_printable(const char *text)
{
    char *copy = mem_strndup(text, strnlen(text, MESSAGE_MAX));
    for (char *c = copy; *c; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
    return copy;
}

void links_condition_set(json_t *object, struct condition condition, bool exact)
{
    if (!exact &&
        !strcmp(json_str_or_empty(kube_condition(object, condition.type), "reason"), condition.reason))
        return;
    mem_auto char *message = links_printable(condition.message);
    condition.message = message;
    condition_set(object, &condition, clock_wall_us());
}

/* The other cluster must not decide how fast this chain grows. A later contact makes up for a dropped write.
 */
static bool may_write(struct link_peer *peer)
{
    int64_t period_us = 2 * peer->poll_us < REPORT_PERIOD_MAX_US ? 2 * peer->poll_us : REPORT_PERIOD_MAX_US;
    return link_take_token(peer, &peer->entry->report_us, REPORT_BURST, period_us);
}

static void report(struct link_peer *peer, struct condition condition, json_t *fields, bool rate_limited)
{
    struct links *links = peer->links;
    struct err err;
    int rc = ERR_CONFLICT;
    if (links->stopping || !ledger_reach(api_ledger(links->server)).quorum)
        return;
    for (int i = 0; rc == ERR_CONFLICT && i < TRIES; i++) {
        json_auto_t *link = links_object(links, &links_cluster_links, "", peer->entry->name);
        json_auto_t *before = json_deep_copy(json_at(link, "status"));
        if (!json_equal(json_at(link, "spec"), json_at(peer->object, "spec")))
            return;
        links_condition_set(link, condition, false);
        json_object_update(json_at(link, "status"), fields);
        json_object_set(peer->object, "status", json_at(link, "status"));
        rc = kube_equal(before, json_at(link, "status")) || (rate_limited && !may_write(peer))
                 ? 0
                 : client_update(links->writer, &links_cluster_links, "status", link, NULL, &err);
    }
    if (rc)
        log_warn("links", "cannot update the status of %s: %s", peer->entry->name, err.message);
}

void link_report(struct link_peer *peer, struct condition condition, json_t *fields)
{
    report(peer, condition, fields, false);
}

void link_report_contact(struct link_peer *peer, const json_t *view, json_t *fields)
{
    static const struct condition states[] = {
        {"AnchoredByPeer", true, "Anchored", "this cluster's final blocks are recorded in the other cluster"},
        {"AnchoredByPeer", false, "HistoryRewritten",
         "this cluster's history lacks a block that the other cluster has recorded; run `katena chain verify "
         "--anchors`"},
        {"AnchoredByPeer", false, "ChainChanged",
         "this cluster has begun a new chain; run `katena link accept` in the other cluster"},
        {"AnchoredByPeer", false, "InvalidProof",
         "the other cluster does not trust this cluster's nodes; see its ClusterLink"},
        {"AnchoredByPeer", false, "Unavailable", "this cluster could not prove a block to be final"},
    };
    peer->entry->contact_us = clock_mono_us();
    report(peer, (struct condition){"Connected", true, "Connected", "the clusters are in contact"}, fields,
           true);
    for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++)
        if (!strcmp(json_str_or_empty(view, "state"), states[i].reason))
            report(peer, states[i], NULL, true);
}
