/* Offers this cluster's final blocks to a linked cluster, with proofs, and keeps the receipts. */
#include "links/links_internal.h"

#include "blockstore/blockstore.h"

static json_t *receipts_in(struct blockstore *store, const struct link_record *record)
{
    struct block_header genesis;
    bool current = !blockstore_header_at(store, 0, &genesis, NULL) &&
                   !strcmp(json_str_or_empty(record->value, "chain"), link_hex(genesis.hash).text);
    return current ? json_at(record->value, "receipts") : NULL;
}

json_t *links_receipts(struct blockstore *store, const char *holder)
{
    if (strlen(holder) >= sizeof(struct link_hex))
        return NULL;
    link_record_auto struct link_record record = link_record_read(store, LINKS_RECEIPTS, holder);
    return json_incref(receipts_in(store, &record));
}

static enum anchor_verdict judge_by_header(struct blockstore *store, const json_t *block)
{
    uint64_t height = (uint64_t)json_int_or(-1, block, "height");
    struct blockstore_head head;
    struct block_header header;
    struct err err;
    if (blockstore_head(store, &head, &err) || height > head.header.height)
        return ANCHOR_DIFFERS;
    if (blockstore_header_at(store, height, &header, &err))
        return ANCHOR_UNKNOWN;
    return strcmp(link_hex(header.hash).text, json_str_or_empty(block, "hash")) ? ANCHOR_DIFFERS
                                                                                : ANCHOR_MATCHES_HEADER;
}

enum anchor_verdict links_judge(struct blockstore *store, const json_t *receipts, const json_t *anchor)
{
    enum anchor_verdict verdict = judge_by_header(store, anchor);
    return verdict == ANCHOR_UNKNOWN ? anchor_judge_pruned(receipts, anchor) : verdict;
}

bool links_extends(struct links *links, const char *holder, const json_t *view)
{
    struct blockstore *store = links_store(links);
    json_auto_t *receipts = links_receipts(store, holder);
    const json_t *anchor = json_at(view, "anchor"), *accepted = json_at(view, "accepted");
    return (!json_is_object(anchor) || links_judge(store, receipts, anchor) != ANCHOR_DIFFERS) &&
           (!json_is_object(accepted) || judge_by_header(store, accepted) != ANCHOR_DIFFERS);
}

static bool knows_chain(const struct link_peer *peer, const json_t *view)
{
    return !strcmp(json_str_or_empty(view, "chain"), peer->links->chain.text);
}

json_t *link_offer(struct link_peer *peer, const json_t *view, json_t *claims, struct err *err)
{
    struct links *links = peer->links;
    json_auto_t *offer = json_pack("{ss}", "chain", links->chain.text);
    if (!knows_chain(peer, view))
        return json_incref(offer);
    json_auto_t *set = links_require_quorum(links, err) ? NULL : links_current_set(links, err);
    if (!set)
        return NULL;
    bool complete;
    json_object_set_new(offer, "validators",
                        links_log_page(links, json_int_or(0, view, "trusted"), set, &complete));
    if (!claims || !complete)
        return json_incref(offer);
    json_auto_t *statement =
        json_pack("{ss ss sO? sO? sb}", "chain", links->chain.text, "holder", peer->key.text, "anchor",
                  json_at(view, "anchor"), "accepted", json_at(view, "accepted"), "extends",
                  links_extends(links, peer->key.text, view));
    json_object_update(statement, claims);
    return json_object_set_new(offer, "proof", links_prove(links, statement, set, statement_quorum(set), err))
               ? NULL
               : json_incref(offer);
}

/* The block to be anchored next, if there is one. However often the other cluster asks, there is one new
 * receipt in an interval. */
static int choose_block(struct link_peer *peer, const json_t *held, json_t **block, struct err *err)
{
    struct links *links = peer->links;
    link_record_auto struct link_record record =
        link_record_read(links_store(links), LINKS_RECEIPTS, peer->key.text);
    const json_t *receipts = receipts_in(links_store(links), &record), *last = anchor_last(receipts);
    if (!anchor_is_due(receipts, peer->anchor_us, clock_wall_us())) {
        struct ledger_tx_status status;
        ledger_tx_status(api_ledger(links->server), record.tx_id, &status);
        if (status.level != LEDGER_INCLUDED &&
            json_int_or(0, last, "height") > json_int_or(-1, held, "height"))
            *block = json_pack("{sO sO sO}", "height", json_at(last, "height"), "hash", json_at(last, "hash"),
                               "time", json_at(last, "time"));
        return 0;
    }
    json_auto_t *final = links_block(links, links_final_height(links), err);
    if (!final)
        return err->code;
    json_auto_t *value = json_pack("{ss so}", "chain", links->chain.text, "receipts",
                                   anchor_add_receipt(receipts, held, final, clock_wall_us()));
    int rc = link_record_write(links, &record, value, err);
    *block = rc ? NULL : json_incref(final);
    return rc == ERR_STALE || rc == ERR_EXISTS ? 0 : rc; /* both clusters have connected at once */
}

json_t *link_offer_anchor(struct link_peer *peer, const json_t *view)
{
    struct links *links = peer->links;
    struct err err;
    json_auto_t *claims = NULL;
    bool known = knows_chain(peer, view);
    int rc = 0;
    if (known && !links_extends(links, peer->key.text, view))
        claims = links_block(links, links_final_height(links), &err);
    else if (known && json_bool_at(view, "due"))
        rc = choose_block(peer, json_at(view, "anchor"), &claims, &err);
    /* After a failure, a new proof clears the other cluster's condition before the next anchor is due. */
    if (known && !rc && !claims && json_is_object(json_at(view, "anchor")) && !json_bool_at(view, "due") &&
        strcmp(json_str_or_empty(view, "state"), "Anchored") != 0)
        claims = links_block(links, links_final_height(links), &err);
    if (claims)
        json_set_str(claims, "type", "anchor");
    json_auto_t *offer = rc ? NULL : link_offer(peer, view, claims, &err);
    if (!offer)
        return json_pack("{ss}", "error", err.message);
    json_object_set_new(offer, "due", json_boolean(json_bool_at(view, "due")));
    return claims || json_array_size(json_at(offer, "validators")) != 1 ? json_incref(offer) : NULL;
}
