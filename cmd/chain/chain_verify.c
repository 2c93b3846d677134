/* katena chain verify and prove. */
#include "chain.h"
#include "chain_locks.h"
#include "output.h"
#include "progress.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "ledger/chain_verify.h"
#include "ledger/proof.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define PROOF_MAX (64u << 20)

static void on_block(void *locks, uint64_t height, uint64_t head, const struct block *block)
{
    for (uint32_t i = 0; block && i < block->header.tx_count; i++) {
        json_auto_t *items = chain_locks_json(block->txs[i]);
        json_array_extend(locks, items);
    }
    progress_show("Verifying block %llu of %llu (%llu %%)", (unsigned long long)height,
                  (unsigned long long)head, (unsigned long long)(head ? height * 100 / head : 100));
}

static int verify_state(struct blockstore *store)
{
    struct blockstore_checked checked;
    struct err err;
    progress_show("Verifying the state");
    if (blockstore_check_state(store, &checked, &err) < 0)
        return chain_fail(&err);
    output_result(json_pack("{sb sI sI}", "valid", true, "objects", (json_int_t)checked.objects,
                            "stateHeight", (json_int_t)checked.height),
                  "The %llu objects of the state match the state hash of block %llu.",
                  (unsigned long long)checked.objects, (unsigned long long)checked.height);
    return 0;
}

static int print_report_json(const struct chain_verify_report *report, json_t *locks)
{
    json_auto_t *result = json_pack("{sb sb so}", "valid", true, "replayed", report->replayed_from == 0,
                                    "head", output_hex(report->head.hash, HASH_SIZE));
    json_set_int(result, "blocks", (int64_t)report->blocks);
    json_set_int(result, "bodies", (int64_t)report->bodies);
    json_set_int(result, "transactions", (int64_t)report->transactions);
    json_set_int(result, "oldestHeader", (int64_t)report->first_header);
    json_set_int(result, "objects", (int64_t)report->objects);
    json_set_int(result, "stateHeight", (int64_t)report->state_height);
    json_object_set(result, "locks", locks);
    output_json(result);
    return 0;
}

int chain_verify_command(struct blockstore *store, const struct chain_arguments *a)
{
    if (a->state)
        return verify_state(store);
    struct chain_verify_report report;
    struct err err;
    json_auto_t *locks = json_array();
    int64_t start = clock_mono_us();
    if (chain_verify(store, on_block, locks, &report, &err) < 0) {
        output_error("the chain %s: %s", err.code == ERR_CORRUPT ? "is invalid" : "cannot be verified",
                     err.message);
        return 1;
    }
    progress_end();
    if (output_is_json())
        return print_report_json(&report, locks);
    printf("%llu blocks and %llu transactions are valid (verified in %.1f s).\n",
           (unsigned long long)report.blocks, (unsigned long long)report.transactions,
           (double)(clock_mono_us() - start) / 1e6);
    if (report.replayed_from == 0)
        puts("The signatures, order, Merkle roots, scripts, permissions and state hash of every block are "
             "correct.");
    else if (report.snapshot)
        printf("This node started from a snapshot of block %llu. The transactions of %llu later blocks were "
               "verified, and the headers of older blocks as far as they are stored.\n",
               (unsigned long long)report.snapshot, (unsigned long long)report.bodies);
    else if (report.carried)
        printf("The chain begins with the state that a cluster reset carried over. The transactions of %llu "
               "blocks since then were verified.\n",
               (unsigned long long)report.bodies);
    else
        printf("This node does not store older transactions. The transactions of %llu blocks were verified, "
               "and the "
               "headers of the others.\n",
               (unsigned long long)report.bodies);
    if (report.first_header)
        printf("Headers were verified from block %llu on; this node does not store older ones, except the "
               "genesis block.\n",
               (unsigned long long)report.first_header);
    printf("The %llu objects of the state match the state hash of block %llu.\n",
           (unsigned long long)report.objects, (unsigned long long)report.state_height);
    if (json_array_size(locks))
        puts("Changes of locked objects:");
    chain_locks_print("  ", locks);
    chain_print_hex(stdout, "head: ", report.head.hash, HASH_SIZE);
    return 0;
}

static bool read_proof(struct buf *out, const char *path)
{
    FILE *file = !strcmp(path, "-") ? stdin : fopen(path, "rb");
    if (!file) {
        output_error("cannot read %s: %s", path, strerror(errno));
        return false;
    }
    for (size_t n = 1; n && out->len < PROOF_MAX;) {
        buf_reserve(out, 65536);
        n = fread(out->data + out->len, 1, 65535, file);
        out->len += n;
    }
    if (file != stdin)
        fclose(file);
    return true;
}

static bool parse_hash(uint8_t out[HASH_SIZE], const char *text, const char *option)
{
    if (hex_decode(out, HASH_SIZE, text))
        return true;
    output_error("%s takes 64 hexadecimal digits", option);
    return false;
}

static void print_proven(const struct proof_result *result, const struct chain_arguments *a)
{
    char when[TIMEFMT_MAX];
    timefmt_micro(when, result->header.time_us);
    puts("The proof is valid.");
    chain_print_hex(stdout, "transaction: ", result->tx->id, TX_ID_SIZE);
    printf("by:          %s, %s\n", result->tx->user, result->tx->verb);
    for (size_t i = 0; i < result->tx->output_count; i++) {
        buf_auto struct buf key = BUF_INIT;
        chain_print_key(&key, &result->tx->outputs[i].key);
        printf("%s%s\n", i ? "             " : "objects:     ", buf_str(&key));
    }
    json_auto_t *locks = chain_locks_json(result->tx);
    chain_locks_print("lock:        ", locks);
    printf("block:       %llu of %s\n", (unsigned long long)result->header.height, when);
    chain_print_hex(stdout, "             ", result->header.hash, HASH_SIZE);
    chain_print_hex(stdout, "chain:       ", result->chain_id, TX_ID_SIZE);
    chain_print_hex(stdout, "signed by:   ", result->header.producer, TX_KEY_SIZE);
    if (!a->head && !a->producer)
        puts("This does not show that the key or the block belongs to your cluster. To check that, add "
             "--producer or --head.");
}

static void print_proven_json(const struct proof_result *result, const struct chain_arguments *a)
{
    const struct tx *tx = result->tx;
    json_t *objects = json_array();
    for (size_t i = 0; i < tx->output_count; i++)
        json_array_append_new(objects, chain_json_key(&tx->outputs[i].key));
    json_auto_t *value = json_pack(
        "{sb sb so so so so sI so so so so}", "valid", true, "trusted", a->head || a->producer, "transaction",
        output_hex(tx->id, TX_ID_SIZE), "user", output_string(tx->user), "verb", output_string(tx->verb),
        "objects", objects, "height", (json_int_t)result->header.height, "time",
        output_time(result->header.time_us), "block", output_hex(result->header.hash, HASH_SIZE), "chain",
        output_hex(result->chain_id, TX_ID_SIZE), "producer",
        output_hex(result->header.producer, TX_KEY_SIZE));
    json_object_set_new(value, "locks", chain_locks_json(tx));
    output_json(value);
}

int chain_verify_proof(const struct chain_arguments *a)
{
    buf_auto struct buf text = BUF_INIT;
    uint8_t head[HASH_SIZE], producer[TX_KEY_SIZE];
    struct proof_trust trust = {0};
    struct proof_result result;
    struct err err;
    if (a->head && !parse_hash(head, a->head, "--head"))
        return 2;
    if (a->producer && !parse_hash(producer, a->producer, "--producer"))
        return 2;
    trust.block_hash = a->head ? head : NULL;
    trust.producer = a->producer ? producer : NULL;
    if (!read_proof(&text, a->proof))
        return 1;
    if (proof_check(&result, text.data, text.len, &trust, &err) < 0)
        return chain_fail(&err);
    if (output_is_json())
        print_proven_json(&result, a);
    else
        print_proven(&result, a);
    tx_free(result.tx);
    return 0;
}

static int write_proof(const struct buf *proof, const char *path)
{
    FILE *file = path ? fopen(path, "wb") : stdout;
    bool written = file && fwrite(proof->data, 1, proof->len, file) == proof->len && fputc('\n', file) != EOF;
    if (file && path)
        written &= fclose(file) == 0;
    if (!written)
        output_error("cannot write %s: %s", path ? path : "the proof", strerror(errno));
    return written ? 0 : 1;
}

int chain_prove(struct blockstore *store, const struct chain_arguments *a)
{
    if (a->word_count != 1) {
        output_error("specify one transaction: katena chain prove ID");
        return 2;
    }
    buf_auto struct buf proof = BUF_INIT;
    struct proof_options options = {a->without_content, a->to_head};
    struct err err;
    uint8_t id[HASH_SIZE];
    bool is_block;
    if (blockstore_find_id(store, a->words[0], id, &is_block, &err) < 0)
        return chain_fail(&err);
    if (is_block) {
        err_set(&err, ERR_BAD_REQUEST, "%s is a block; a proof requires the ID of a transaction",
                a->words[0]);
        return chain_fail(&err);
    }
    if (proof_make(&proof, store, id, &options, &err) < 0)
        return chain_fail(&err);
    return write_proof(&proof, a->output);
}
