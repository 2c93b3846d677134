/* Verifies what a linked cluster offers, and records its anchors and validator sets in this cluster's chain.
 */
#include "links/links_internal.h"

#include "base/hex.h"
#include "base/log.h"
#include "ledger/quorum.h"

#define SERIES_SENT_MAX 4
#define ANCHORS_MISSED 3
#define SLACK_US (5 * LINKS_SECOND_US)

static struct link_record read_series(const struct link_peer *peer)
{
    return link_record_read(links_store(peer->links), LINKS_ANCHORS, peer->series);
}

/* The later of the set that was followed to, and the one in the link's identity. */
static struct link_trust trust_of(const struct link_peer *peer, const json_t *series)
{
    struct link_trust trust = {.number = (uint32_t)json_int_or(0, series, "trusted")};
    bool followed = trust.number >= peer->identity.trust.number &&
                    hex_decode(trust.digest, sizeof(trust.digest), json_str_or_empty(series, "digest"));
    return followed ? trust : peer->identity.trust;
}

static json_t *newest_anchor(const json_t *series)
{
    return json_deep_copy(anchor_last(json_at(series, "anchors"))) ?: json_null();
}

static bool is_due(const struct link_peer *peer, const json_t *series)
{
    return ledger_reach(api_ledger(peer->links->server)).quorum && !json_at(series, "rewritten") &&
           anchor_is_due(json_at(series, "anchors"), peer->anchor_us, clock_wall_us());
}

json_t *link_view(struct link_peer *peer)
{
    link_record_auto struct link_record series = read_series(peer);
    return json_pack("{ss sI so sb ss}", "chain", link_hex(peer->identity.chain).text, "trusted",
                     (json_int_t)trust_of(peer, series.value).number, "anchor", newest_anchor(series.value),
                     "due", is_due(peer, series.value), "state",
                     json_str_or_empty(kube_condition(peer->object, "Anchored"), "reason"));
}

const char *links_reason(int code)
{
    switch (code) {
    case ERR_GONE:
        return "ChainChanged";
    case ERR_EXPIRED:
        return "HistoryRewritten";
    case ERR_CORRUPT:
        return "InvalidProof";
    case ERR_NOT_FOUND:
        return "NotFound";
    case ERR_INVALID:
        return "Invalid";
    default:
        return "Unavailable";
    }
}

static int rewritten(struct err *err)
{
    return err_set(err, ERR_EXPIRED,
                   "the other cluster's history lacks a block that it had proven final; run `katena "
                   "chain verify --anchors` there");
}

/* ERR_STALE: the offer has only validator sets. */
static int verify(struct link_peer *peer, const json_t *series, struct link_trust *trust, const json_t *offer,
                  json_t *expected, struct err *err)
{
    if (json_at(series, "rewritten"))
        return rewritten(err);
    if (json_at(offer, "error"))
        return err_set(err, ERR_UNAVAILABLE, "the other cluster has no proof of finality: %s",
                       json_str_or_empty(offer, "error"));
    if (strcmp(json_str_or_empty(offer, "chain"), link_hex(peer->identity.chain).text) != 0)
        return err_set(err, ERR_GONE,
                       "the other cluster has begun a new chain, as after a restore or a reset; if that was "
                       "intended, run `katena link accept %s`",
                       peer->entry->name);
    const json_t *set = statement_follow(trust, json_at(offer, "validators"), err);
    if (!set)
        return ERR_CORRUPT;
    if (!json_at(offer, "proof"))
        return err_set(err, ERR_STALE, "the changes of the other cluster's nodes are still being verified");
    json_set_str(expected, "holder", link_hex(peer->links->keys.public_key).text);
    const json_t *statement = statement_verify(json_at(offer, "proof"), set, expected, err);
    if (!statement)
        return ERR_CORRUPT;
    if (!json_bool_at(statement, "extends"))
        return rewritten(err);
    return 0;
}

const json_t *link_verify_offer(struct link_peer *peer, const json_t *offer, json_t *expected,
                                struct err *err)
{
    link_record_auto struct link_record series = read_series(peer);
    struct link_trust trust = trust_of(peer, series.value);
    return verify(peer, series.value, &trust, offer, expected, err) ? NULL
                                                                    : json_at(offer, "proof", "statement");
}

/* Only this cluster's own settings count, or the other could put off its anchors unnoticed. */
static int64_t age_max_us(const struct link_peer *peer)
{
    return ANCHORS_MISSED * (peer->anchor_us + peer->poll_us) + SLACK_US;
}

static bool is_stale(const struct link_peer *peer, const json_t *anchors)
{
    return anchor_is_due(anchors, age_max_us(peer), clock_wall_us());
}

static void report_stale(struct link_peer *peer)
{
    link_report(
        peer,
        (struct condition){
            "Anchored", false, "Stale",
            "no anchor was recorded for three intervals; compare the intervals of the two ClusterLinks"},
        NULL);
}

void link_check_anchor_age(struct link_peer *peer)
{
    if (!strcmp(kube_condition_status(peer->object, "Anchored"), "False") ||
        !strcmp(kube_condition_status(peer->object, "Connected"), "False"))
        return;
    link_record_auto struct link_record series = read_series(peer);
    const json_t *anchors = json_at(series.value, "anchors");
    if (anchors ? is_stale(peer, anchors) : clock_mono_us() - peer->entry->assigned_us > age_max_us(peer))
        report_stale(peer);
}

/* The signed proof closes the series, so that no later offer can displace the evidence. */
static void record_rewrite(struct link_peer *peer, const struct link_record *series, json_t *proof)
{
    struct err err;
    json_auto_t *value = json_deep_copy(series->value) ?: json_object();
    json_object_set_new(value, "rewritten", json_deep_copy(proof));
    if (link_record_write(peer->links, series, value, &err))
        log_warn("links", "cannot record the rewrite of %s: %s", peer->entry->name, err.message);
}

static void report_anchored(struct link_peer *peer, const json_t *anchor)
{
    mem_auto char *time = mem_printf("%.19sZ", json_str_or_empty(anchor, "recorded"));
    json_auto_t *fields = json_pack("{sO sO ss}", "anchorHeight", json_at(anchor, "height"), "anchorHash",
                                    json_at(anchor, "hash"), "anchorTime", time);
    link_report(peer,
                (struct condition){"Anchored", true, "Anchored",
                                   "the other cluster's final blocks are recorded in this cluster"},
                fields);
}

/* An offer can cause writes, so the other cluster must not decide how often one is taken. */
static bool may_take_offer(struct link_peer *peer)
{
    int64_t last_us = peer->entry->offer_us, now_us = clock_mono_us();
    int64_t pause_us = (peer->poll_us < peer->anchor_us ? peer->poll_us : peer->anchor_us) / 2;
    return (!last_us || now_us - last_us >= pause_us) &&
           atomic_compare_exchange_strong(&peer->entry->offer_us, &last_us, now_us);
}

void link_accept_anchor(struct link_peer *peer, const json_t *offer)
{
    if (!json_is_object(offer) || !may_take_offer(peer))
        return;
    link_record_auto struct link_record series = read_series(peer);
    struct link_trust before = trust_of(peer, series.value), trust = before;
    json_auto_t *last = newest_anchor(series.value),
                *expected = json_pack("{ss sn}", "type", "anchor", "accepted");
    const json_t *statement = json_at(offer, "proof", "statement");
    struct err err;
    if (statement && !json_equal(json_at(statement, "anchor"), last))
        return; /* another exchange has overtaken this one */
    int rc = verify(peer, series.value, &trust, offer, expected, &err);
    if (rc == ERR_EXPIRED && !json_at(series.value, "rewritten"))
        record_rewrite(peer, &series, json_at(offer, "proof"));
    if (rc && rc != ERR_STALE) {
        link_report(peer, (struct condition){"Anchored", false, links_reason(rc), err.message}, NULL);
        return;
    }
    bool adds = !rc && json_bool_at(offer, "due") && is_due(peer, series.value) &&
                json_int_or(0, statement, "height") > json_int_or(-1, last, "height");
    json_t *held = json_at(series.value, "anchors");
    json_auto_t *anchors = adds ? anchor_append(held, statement, clock_wall_us()) : json_incref(held);
    json_auto_t *value =
        json_pack("{ss sI ss sO*}", "chain", link_hex(peer->identity.chain).text, "trusted",
                  (json_int_t)trust.number, "digest", link_hex(trust.digest).text, "anchors", anchors);
    if ((adds || trust.number != before.number) && link_record_write(peer->links, &series, value, &err))
        log_warn("links", "cannot record an anchor of %s: %s", peer->entry->name, err.message);
    else if (!rc && anchor_last(anchors) && is_stale(peer, anchors))
        report_stale(peer);
    else if (!rc && anchor_last(anchors))
        report_anchored(peer, anchor_last(anchors));
}

static json_t *holdings_of(struct link_peer *peer, size_t series_max)
{
    mem_auto char *prefix = mem_strndup(peer->series, strcspn(peer->series, "."));
    json_auto_t *records = link_records_list(links_store(peer->links), LINKS_ANCHORS, prefix);
    json_t *list = json_pack("[{ss sO*}]", "chain", link_hex(peer->identity.chain).text, "anchors",
                             json_at(records, peer->series, "anchors"));
    json_object_del(records, peer->series);
    size_t count;
    mem_auto const char **names = json_sorted_keys(records, &count);
    while (count-- > 0 && json_array_size(list) < series_max) {
        const json_t *series = json_object_get(records, names[count]);
        if (json_at(series, "anchors"))
            json_array_append_new(list, json_pack("{sO sO}", "chain", json_at(series, "chain"), "anchors",
                                                  json_at(series, "anchors")));
    }
    return json_pack("{ss so}", "holder", link_hex(peer->links->keys.public_key).text, "series", list);
}

json_t *link_holdings(struct link_peer *peer)
{
    return holdings_of(peer, SERIES_SENT_MAX);
}

json_t *links_holdings(struct links *links, const char *name, struct err *err)
{
    link_peer_auto struct link_peer peer;
    return link_peer_open(&peer, links, name, "", err) ? NULL : holdings_of(&peer, SIZE_MAX);
}
