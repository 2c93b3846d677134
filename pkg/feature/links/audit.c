/* Compares this cluster's chain with the anchors that linked clusters hold of it. */
#include "links/links_internal.h"

#include "blockstore/blockstore.h"
#include "client/stack.h"
#include "ledger/quorum.h"

#define WIDTH 16
#define SLACK_US (10 * LINKS_SECOND_US)
#define WAIT_MAX_US (120 * LINKS_SECOND_US)

static json_t *describe(const json_t *anchor)
{
    mem_auto char *hash = links_printable(json_str_or_empty(anchor, "hash"));
    mem_auto char *time = links_printable(json_str_or_empty(anchor, "time"));
    return anchor ? json_pack("{sI ss ss}", "height", (json_int_t)json_int_or(0, anchor, "height"), "hash",
                              hash, "time", time)
                  : NULL;
}

static json_t *compare_series(struct blockstore *store, const json_t *receipts, const json_t *series)
{
    const json_t *anchors = json_at(series, "anchors"), *matching = NULL, *differing = NULL;
    const json_t *proven = NULL; /* from this anchor on, all match headers; receipts can be forged */
    int counts[ANCHOR_DIFFERS + 1] = {0}, total = (int)json_array_size(anchors);
    struct block_header genesis;
    if (blockstore_header_at(store, 0, &genesis, NULL) ||
        strcmp(link_hex(genesis.hash).text, json_str_or_empty(series, "chain")) != 0)
        return json_pack("{si sb}", "anchors", total, "otherChain", true);
    for (size_t i = 0; i < json_array_size(anchors); i++) {
        const json_t *anchor = json_array_get(anchors, i);
        enum anchor_verdict verdict = links_judge(store, receipts, anchor);
        counts[verdict]++;
        proven = verdict == ANCHOR_MATCHES_HEADER ? proven ?: anchor : NULL;
        if (!differing && verdict == ANCHOR_DIFFERS)
            differing = anchor;
        if (!differing && verdict != ANCHOR_UNKNOWN)
            matching = anchor;
    }
    mem_auto char *since = proven ? links_printable(json_str_or_empty(proven, "recorded")) : NULL;
    return json_pack("{si si si si si so* so* ss*}", "anchors", total, "byHeader",
                     counts[ANCHOR_MATCHES_HEADER], "byReceipt", counts[ANCHOR_MATCHES_RECEIPT], "unknown",
                     counts[ANCHOR_UNKNOWN], "differing", counts[ANCHOR_DIFFERS], "lastMatching",
                     describe(matching), "firstDiffering", describe(differing), "provenSince", since);
}

json_t *links_compare(struct blockstore *store, const json_t *holdings)
{
    json_auto_t *receipts = links_receipts(store, json_str_or_empty(holdings, "holder"));
    json_t *results = json_array();
    const json_t *all = json_at(holdings, "series");
    for (size_t i = 0; i < json_array_size(all); i++)
        json_array_append_new(results, compare_series(store, receipts, json_array_get(all, i)));
    const json_t *current = json_array_get(results, 0);
    bool valid = json_at(current, "provenSince") && !json_at(current, "firstDiffering") &&
                 !json_int_or(0, current, "unknown");
    return json_pack("{sb so}", "valid", valid, "series", results);
}

struct audit_run {
    struct links *links;
    int64_t began_us;
    const char **names;
    json_t **results;
};

/* A node that lacks final blocks would take their anchors for a rewrite. */
static int await_current(struct links *links, struct err *err)
{
    int64_t until_us = clock_mono_us() + SLACK_US;
    do {
        struct ledger_state state;
        struct ledger_reach reach = ledger_reach(api_ledger(links->server));
        ledger_state(api_ledger(links->server), &state);
        if (links->ready && reach.quorum && !state.behind && !state.switching &&
            (state.heard || reach.members == 1))
            return 0;
    } while (clock_mono_us() < until_us && links_sleep(links, LINKS_SECOND_US / 10));
    return err_set(err, ERR_UNAVAILABLE,
                   "this node may lack final blocks: it is catching up, or has no quorum");
}

static json_t *fetch_holdings(struct link_peer *peer, int64_t began_us, struct err *err)
{
    json_auto_t *request = json_object();
    if (peer->url)
        return link_call(peer, "holdings", request, err);
    int64_t wait_us = 2 * link_contact_period_us(peer) + SLACK_US;
    if (wait_us > WAIT_MAX_US)
        wait_us = WAIT_MAX_US;
    do {
        json_t *contact = link_find_contact(peer, began_us, true);
        if (contact)
            return contact;
    } while (clock_mono_us() - began_us < wait_us && links_sleep(peer->links, wait_us / 32));
    err_set(err, ERR_TIMEOUT, "it has not connected within %d s", (int)(wait_us / LINKS_SECOND_US));
    return NULL;
}

static void audit_one(void *arg, size_t index)
{
    struct audit_run *run = arg;
    link_peer_auto struct link_peer peer;
    struct err err = {0};
    json_auto_t *response = link_peer_open(&peer, run->links, run->names[index], "", &err)
                                ? NULL
                                : fetch_holdings(&peer, run->began_us, &err);
    bool comparable = response && !await_current(run->links, &err);
    mem_auto char *error = links_printable(err.message);
    run->results[index] = comparable ? links_compare(links_store(run->links), json_at(response, "holdings"))
                                     : json_pack("{sb ss}", "valid", false, "error", error);
    json_set_str(run->results[index], "link", run->names[index]);
}

json_t *links_audit(struct links *links, const char *name, struct err *err)
{
    if (await_current(links, err))
        return NULL;
    json_auto_t *all = links_names(links);
    if (name ? !json_object_get(all, name) : !json_object_size(all)) {
        err_set(err, ERR_NOT_FOUND, "this cluster has no %sClusterLink; see `katena help link`",
                name ? "such " : "");
        return NULL;
    }
    size_t count = 1;
    mem_auto const char **names = name ? NULL : json_sorted_keys(all, &count);
    mem_auto json_t **results = mem_calloc(count, sizeof(json_t *));
    struct audit_run run = {links, clock_mono_us(), names ?: &name, results};
    thread_parallel_for(THREAD("link-audit", .stack_size = CLIENT_STACK_SIZE), count, WIDTH, audit_one, &run);
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, results[i]);
    return json_pack("{so}", "links", list);
}
