/*
 * Lists of anchors, oldest first: when one is due, which are kept, and how one compares with a chain. Pure.
 *
 * An anchor is {"number", "height", "hash", "time", "recorded"}. The cluster that holds it numbers it. The
 * cluster whose block it names keeps a receipt of the same form, which outlives the block's header.
 */
#ifndef KATENA_LINKS_ANCHOR_PLAN_H
#define KATENA_LINKS_ANCHOR_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

const json_t *anchor_last(const json_t *list); /* NULL: the list is empty */
bool anchor_is_due(const json_t *list, int64_t interval_us, int64_t now_us);

/* The list with an anchor of one more block, and without those that are thinned out; the caller's. */
json_t *anchor_append(const json_t *list, const json_t *block, int64_t now_us);

/* The receipts after offering a block to a cluster whose newest anchor is held (NULL: none); the caller's.
 * They cover what that cluster keeps, whether or not it takes the block. */
json_t *anchor_add_receipt(const json_t *receipts, const json_t *held, const json_t *block, int64_t now_us);

enum anchor_verdict {
    ANCHOR_MATCHES_HEADER,
    ANCHOR_MATCHES_RECEIPT,
    ANCHOR_UNKNOWN, /* neither is kept */
    ANCHOR_DIFFERS,
};
/* For an anchor whose block's header is pruned. */
enum anchor_verdict anchor_judge_pruned(const json_t *receipts, const json_t *anchor);

#endif
