/* The format and the signature of a node's report for rebalancing. See plan.h. */
#include "validator/plan.h"

#include "base/hex.h"
#include "chain/wire.h"
#include "codec/json.h"

#include <sodium.h>

void plan_offer_allow(struct plan_offer *offer, uint32_t place)
{
    offer->targets[place / 8] |= (uint8_t)(1u << place % 8);
}

bool plan_offer_allows(const struct plan_offer *offer, uint32_t place)
{
    return offer->targets[place / 8] >> place % 8 & 1;
}

static size_t targets_size(const struct plan_round *round)
{
    return (round->count + 7) / 8;
}

static void put_amount(struct buf *out, struct plan_amount amount)
{
    wire_put_u32(out, (uint32_t)amount.cpu_milli);
    wire_put_u32(out, (uint32_t)amount.memory_mib);
}

static void put_signed(struct buf *out, const struct plan_report *report, const struct plan_round *round)
{
    wire_put_string(out, "katena report");
    buf_append(out, round->digest, HASH_SIZE);
    put_amount(out, report->has);
    put_amount(out, report->uses);
    for (size_t i = 0; i < report->offer_count; i++) {
        wire_put_string(out, report->offers[i].uid);
        put_amount(out, report->offers[i].uses);
        buf_append(out, report->offers[i].targets, targets_size(round));
    }
}

void plan_report_sign(struct plan_report *report, const struct plan_round *round,
                      const uint8_t secret_key[64])
{
    buf_auto struct buf bytes = BUF_INIT;
    put_signed(&bytes, report, round);
    crypto_sign_detached(report->signature, NULL, (const uint8_t *)bytes.data, bytes.len, secret_key);
}

static json_t *dump_amount(struct plan_amount amount)
{
    return json_pack("{sI sI}", "cpuMilli", (json_int_t)amount.cpu_milli, "memoryMiB",
                     (json_int_t)amount.memory_mib);
}

json_t *plan_report_dump(const struct plan_report *report, const struct plan_round *round)
{
    char targets[PLAN_NODES_MAX / 4 + 1], signature[2 * TX_SIGNATURE_SIZE + 1];
    json_t *offers = json_array();
    for (size_t i = 0; i < report->offer_count; i++) {
        const struct plan_offer *offer = &report->offers[i];
        hex_encode(targets, offer->targets, targets_size(round));
        json_array_append_new(offers, json_pack("{ss so ss}", "pod", offer->uid, "uses",
                                                dump_amount(offer->uses), "targets", targets));
    }
    hex_encode(signature, report->signature, TX_SIGNATURE_SIZE);
    return json_pack("{ss so so so ss}", "node", round->nodes[report->place]->name, "has",
                     dump_amount(report->has), "uses", dump_amount(report->uses), "offers", offers,
                     "signature", signature);
}

static bool read_amount(struct plan_amount *out, const json_t *value, struct plan_amount max)
{
    *out = (struct plan_amount){json_int_or(-1, value, "cpuMilli"), json_int_or(-1, value, "memoryMiB")};
    return out->cpu_milli >= 0 && out->cpu_milli <= max.cpu_milli && out->memory_mib >= 0 &&
           out->memory_mib <= max.memory_mib;
}

/* Together they use no more than their node does. */
static bool read_offers(struct plan_report *out, const struct plan_round *round, const json_t *offers)
{
    struct plan_amount left = out->uses;
    out->offer_count = json_array_size(offers);
    if (out->offer_count > PLAN_OFFERS_MAX)
        return false;
    for (size_t i = 0; i < out->offer_count; i++) {
        struct plan_offer *offer = &out->offers[i];
        const json_t *value = json_array_get(offers, i);
        const char *uid = json_str_or_empty(value, "pod");
        if (!*uid || strlen(uid) >= PLAN_UID_MAX ||
            !read_amount(&offer->uses, json_at(value, "uses"), left) ||
            !hex_decode(offer->targets, targets_size(round), json_str_or_empty(value, "targets")))
            return false;
        memcpy(offer->uid, uid, strlen(uid) + 1);
        left.cpu_milli -= offer->uses.cpu_milli;
        left.memory_mib -= offer->uses.memory_mib;
    }
    return true;
}

int plan_report_read(struct plan_report *out, const struct plan_round *round, const json_t *value,
                     struct err *err)
{
    const struct plan_amount max = {PLAN_AMOUNT_MAX, PLAN_AMOUNT_MAX};
    *out = (struct plan_report){.place = plan_place(round, json_str_or_empty(value, "node"))};
    if (out->place == round->count)
        return err_set(err, ERR_INVALID, "a report is not from a voting validator");
    const struct registry_validator *node = round->nodes[out->place];
    if (!read_amount(&out->has, json_at(value, "has"), max) ||
        !read_amount(&out->uses, json_at(value, "uses"), max) ||
        !read_offers(out, round, json_at(value, "offers")) ||
        !hex_decode(out->signature, TX_SIGNATURE_SIZE, json_str_or_empty(value, "signature")))
        return err_set(err, ERR_INVALID, "the report of %s is malformed", node->name);
    buf_auto struct buf bytes = BUF_INIT;
    put_signed(&bytes, out, round);
    if (crypto_sign_verify_detached(out->signature, (const uint8_t *)bytes.data, bytes.len, node->key))
        return err_set(err, ERR_INVALID, "%s has not signed this report for this round", node->name);
    return 0;
}
