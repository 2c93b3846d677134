/* Envelopes come from anyone, and their content from another cluster. */
#include "base/hex.h"
#include "codec/json.h"
#include "links/anchor_plan.h"
#include "links/bundle.h"
#include "links/envelope.h"
#include "links/statement.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Hashes are made to fit, so that the input gets past them. */
static void read_message(const json_t *message)
{
    struct err err;
    struct link_trust trust = {.number = 1};
    const json_t *log = json_at(message, "validators"), *content = json_at(message, "content"),
                 *anchor = json_at(message, "anchor");
    hex_decode(trust.digest, sizeof(trust.digest),
               statement_digest(json_at(json_array_get(log, 0), "statement")).text);
    json_auto_t *statement = json_pack("{ss}", "digest", statement_digest(content).text);
    const json_t *set = statement_follow(&trust, log, &err);
    assert(!set || !statement_verify(json_at(message, "proof"), set, statement, &err));
    json_decref(bundle_open(content, statement, &err));
    json_auto_t *receipts = anchor_add_receipt(NULL, anchor, anchor, 0);
    anchor_judge_pruned(receipts, anchor);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct link_identity identity;
    struct envelope envelope = {0};
    buf_append(&bytes, data, size);
    link_identity_parse(&identity, buf_str(&bytes));
    assert(!envelope_open_request(&envelope, &(struct link_keys){{1}, {2}}, &bytes));
    assert(!envelope_open_response(&envelope, &bytes));
    json_auto_t *message = json_parse_without_nul(buf_str(&bytes), size, NULL);
    read_message(message);
    return 0;
}
