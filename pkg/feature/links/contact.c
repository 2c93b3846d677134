/*
 * The task of a ClusterLink: keeps contact, and reports its loss. The other cluster may connect to any node,
 * and a contact writes nothing, so the nodes ask each other.
 */
#include "links/links_internal.h"

#include "base/rand.h"
#include "base/worker.h"
#include "validator/registry.h"

#define PATIENCE_S 5
#define POLLS_MISSED 3
#define SLACK_US (5 * LINKS_SECOND_US)

static json_t *own_contact(struct link_peer *peer, int64_t since_us, bool holdings)
{
    struct link_entry *entry = peer->entry;
    int64_t at_us = holdings ? entry->holdings_us : entry->contact_us;
    if (!at_us || at_us < since_us)
        return NULL;
    pthread_mutex_lock(&peer->links->lock);
    mem_auto char *text = mem_strdup(holdings && entry->holdings ? entry->holdings : "null");
    pthread_mutex_unlock(&peer->links->lock);
    return json_pack("{so?}", "holdings", json_parse(text, strlen(text), NULL));
}

int links_contact_serve(void *links, const json_t *question, struct sink answer, struct err *err)
{
    link_peer_auto struct link_peer peer;
    if (link_peer_open(&peer, links, NULL, json_str_or_empty(question, "holder"), err))
        return err->code;
    int64_t within_us = json_int_or(0, question, "within");
    json_auto_t *contact =
        within_us < 0 ? NULL
                      : own_contact(&peer, clock_mono_us() - within_us, json_bool_at(question, "holdings"));
    return contact ? peer_rpc_write_json(answer, contact, err) : err_set(err, ERR_NOT_FOUND, "no contact");
}

json_t *link_find_contact(struct link_peer *peer, int64_t since_us, bool holdings)
{
    struct api_server *server = peer->links->server;
    mem_auto struct ledger_validator *nodes = mem_alloc(REGISTRY_MAX * sizeof(*nodes));
    size_t count = ledger_validators(api_ledger(server), nodes, REGISTRY_MAX);
    json_t *contact = own_contact(peer, since_us, holdings);
    for (size_t i = 0; !contact && i < count; i++) {
        json_auto_t *question = json_pack("{ss sI sb}", "holder", peer->key.text, "within",
                                          (json_int_t)(clock_mono_us() - since_us), "holdings", holdings);
        struct err err;
        if (nodes[i].live && !nodes[i].self)
            peer_rpc_ask_json(api_peer_rpc(server), nodes[i].name, LINKS_CONTACT_SERVICE, question,
                              PATIENCE_S, &contact, &err);
    }
    return contact;
}

int64_t link_contact_period_us(const struct link_peer *peer)
{
    int64_t seconds = json_int_or(0, peer->object, "status", "peerPollSeconds");
    return !peer->url && seconds > 0 && seconds < INT32_MAX ? seconds * LINKS_SECOND_US : peer->poll_us;
}

static int64_t timeout_us(const struct link_peer *peer)
{
    return POLLS_MISSED * link_contact_period_us(peer) + SLACK_US;
}

static bool is_silent(struct link_peer *peer)
{
    int64_t since_us = clock_mono_us() - timeout_us(peer);
    if (peer->entry->assigned_us > since_us)
        return false;
    json_auto_t *contact = link_find_contact(peer, since_us, false);
    return !contact;
}

static int64_t connect_pass(struct link_peer *peer)
{
    struct link_entry *entry = peer->entry;
    struct err err;
    if (!link_exchange(peer, &err)) {
        entry->backoff_us = 0;
        return peer->poll_us - peer->poll_us / 1000 * rand_below(100); /* many clusters spread out */
    }
    if (strcmp(kube_condition_status(peer->object, "Connected"), "True") != 0 || is_silent(peer))
        link_report(peer,
                    (struct condition){"Connected", false,
                                       err.code == ERR_UNAUTHORIZED ? "Refused" : "Unreachable", err.message},
                    NULL);
    return entry->backoff_us = worker_backoff(entry->backoff_us, LINKS_SECOND_US, peer->poll_us);
}

int64_t links_link_pass(struct link_entry *entry)
{
    link_peer_auto struct link_peer peer;
    if (link_peer_open(&peer, entry->links, entry->name, "", NULL))
        return SLACK_US;
    if (peer.url) {
        int64_t delay_us = connect_pass(&peer);
        link_check_anchor_age(&peer);
        return delay_us;
    }
    if (strcmp(kube_condition_status(peer.object, "Connected"), "False") != 0 && is_silent(&peer))
        link_report(
            &peer,
            (struct condition){"Connected", false, "Unreachable", "the other cluster does not connect"},
            NULL);
    link_check_anchor_age(&peer);
    int64_t delay_us = 2 * link_contact_period_us(&peer);
    return delay_us < peer.anchor_us ? delay_us : peer.anchor_us;
}
