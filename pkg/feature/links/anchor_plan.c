/* See anchor_plan.h. */
#include "links/anchor_plan.h"

#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"

#define DENSITY 8
#define NUMBER_MAX INT32_MAX

const json_t *anchor_last(const json_t *list)
{
    return json_array_size(list) ? json_array_get(list, json_array_size(list) - 1) : NULL;
}

bool anchor_is_due(const json_t *list, int64_t interval_us, int64_t now_us)
{
    /* An anchor from the future means that the clock was set back. */
    return !anchor_last(list) ||
           llabs(now_us - kube_time(json_str(anchor_last(list), "recorded"))) >= interval_us;
}

static int64_t number_of(const json_t *anchor)
{
    int64_t number = json_int_or(0, anchor, "number");
    return number > 0 && number <= NUMBER_MAX ? number : 0;
}

/* Keeps the first anchor, and the newest DENSITY multiples of each power of two below newest. */
static json_t *thin_out(const json_t *list, int64_t newest)
{
    json_t *kept = json_array();
    for (size_t i = 0; i < json_array_size(list); i++) {
        int64_t number = number_of(json_array_get(list, i));
        if (number < newest && (number == 1 || newest - number < DENSITY * (number & -number)))
            json_array_append(kept, json_array_get(list, i));
    }
    return kept;
}

static void add(json_t *list, int64_t number, const json_t *block, int64_t now_us)
{
    char now[TIMEFMT_MAX];
    timefmt_micro(now, now_us);
    json_array_append_new(list, json_pack("{sI sI ss ss ss}", "number", (json_int_t)number, "height",
                                          (json_int_t)json_int_or(0, block, "height"), "hash",
                                          json_str_or_empty(block, "hash"), "time",
                                          json_str_or_empty(block, "time"), "recorded", now));
}

json_t *anchor_append(const json_t *list, const json_t *block, int64_t now_us)
{
    int64_t number = number_of(anchor_last(list)) + 1;
    json_t *kept = thin_out(list, number);
    add(kept, number, block, now_us);
    return kept;
}

static const json_t *find(const json_t *list, const json_t *anchor)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_at(json_array_get(list, i), "height"), json_at(anchor, "height")))
            return json_array_get(list, i);
    return NULL;
}

json_t *anchor_add_receipt(const json_t *receipts, const json_t *held, const json_t *block, int64_t now_us)
{
    json_t *kept = thin_out(receipts, number_of(held));
    const json_t *receipt = find(receipts, held);
    if (receipt)
        add(kept, number_of(held), receipt, kube_time(json_str(receipt, "recorded")));
    add(kept, number_of(held) + 1, block, now_us);
    return kept;
}

enum anchor_verdict anchor_judge_pruned(const json_t *receipts, const json_t *anchor)
{
    const json_t *receipt = find(receipts, anchor);
    if (receipt)
        return json_equal(json_at(receipt, "hash"), json_at(anchor, "hash")) ? ANCHOR_MATCHES_RECEIPT
                                                                             : ANCHOR_DIFFERS;
    /* A receipt is final before its block is offered, so this history never offered a later block. */
    return json_int_or(0, anchor, "height") > json_int_or(-1, anchor_last(receipts), "height")
               ? ANCHOR_DIFFERS
               : ANCHOR_UNKNOWN;
}
