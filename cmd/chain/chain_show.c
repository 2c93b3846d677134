/* katena chain show: one block, or one transaction with all that it carries. */
#include "chain.h"
#include "chain_locks.h"
#include "output.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "lock/lock.h"
#include "object/quote.h"

#include <stdlib.h>
#include <string.h>

static void show_block(const struct block *block)
{
    const struct block_header *header = &block->header;
    char when[TIMEFMT_MAX];
    timefmt_micro(when, header->time_us);
    printf("block %llu\n", (unsigned long long)header->height);
    chain_print_hex(stdout, "Hash:         ", header->hash, HASH_SIZE);
    chain_print_hex(stdout, "Parent:       ", header->parent, HASH_SIZE);
    printf("Date:         %s\n", when);
    chain_print_hex(stdout, "Producer:     ", header->producer, TX_KEY_SIZE);
    chain_print_hex(stdout, "Merkle root:  ", header->tx_root, HASH_SIZE);
    chain_print_hex(stdout, "State:        ", header->state_digest, HASH_SIZE);
    chain_print_hex(stdout, "Signature:    ", header->signature, TX_SIGNATURE_SIZE);
    printf("Transactions: %u, with %u changes, %zu bytes\n\n", header->tx_count, header->output_count,
           block->encoded_len);
    for (uint32_t i = 0; i < header->tx_count; i++) {
        const struct tx *tx = block->txs[i];
        buf_auto struct buf line = BUF_INIT;
        chain_print_name(&line, tx->user);
        buf_printf(&line, " %s ", tx->verb);
        if (tx->output_count)
            chain_print_key(&line, &tx->outputs[0].key);
        printf("    %s %s\n", chain_short_id(tx->id), buf_str(&line));
    }
}

/* JSON with indentation; anything else quoted. */
static void show_json(const uint8_t *text, size_t len)
{
    json_auto_t *value = json_parse_stored(text, len, NULL);
    mem_auto char *pretty = value ? json_dumps(value, JSON_INDENT(2) | JSON_ENCODE_ANY) : NULL;
    if (!pretty) {
        buf_auto struct buf quoted = BUF_INIT;
        quote_append_n(&quoted, (const char *)text, len);
        printf("      %s\n", buf_str(&quoted));
        return;
    }
    for (char *line = pretty; line;) {
        buf_auto struct buf shown = BUF_INIT;
        char *end = strchr(line, '\n');
        if (end)
            *end++ = '\0';
        chain_print_json(&shown, line);
        printf("      %s\n", buf_str(&shown));
        line = end;
    }
}

static void show_input(const struct tx_input *input)
{
    buf_auto struct buf key = BUF_INIT;
    chain_print_key(&key, &input->key);
    printf("  %-7s %s of %s%s\n", input->kind == TX_INPUT_DIRECT ? "change" : "read", buf_str(&key),
           chain_short_id(input->tx_id), input->unlock_len ? " (with unlocking data)" : "");
}

static void show_lock(const struct tx_output *output)
{
    buf_auto struct buf text = BUF_INIT;
    struct lock lock;
    if (lock_decode(&lock, output->lock, output->lock_len))
        lock_describe(&text, &lock.policy);
    else
        buf_printf(&text, "locked by a script of %zu bytes", output->lock_len);
    printf("    %s\n", buf_str(&text));
}

static void show_output(const struct tx_output *output, uint64_t rv)
{
    buf_auto struct buf key = BUF_INIT;
    chain_print_key(&key, &output->key);
    printf("  %-7s %s  resourceVersion %llu\n", output->op == TX_OUTPUT_DELETE ? "delete" : "put",
           buf_str(&key), (unsigned long long)rv);
    for (size_t i = 0; i < output->term_count; i++) {
        buf_auto struct buf term = BUF_INIT;
        chain_print_name(&term, output->terms[i].value);
        printf("    index %s=%s\n", output->terms[i].name, buf_str(&term));
    }
    if (output->claim.node)
        printf("    %s of node %s: %lldm CPU, %lld bytes, %lld pods\n",
               !strcmp(output->key.resource, "nodes") ? "capacity" : "claim", output->claim.node,
               (long long)output->claim.cpu_milli, (long long)output->claim.memory_bytes,
               (long long)output->claim.pods);
    if (output->lock_len)
        show_lock(output);
    if (output->encoding == TX_CONTENT_SEALED)
        printf("    %zu bytes, encrypted at rest (only the API server can decrypt a Secret)\n",
               output->content_len);
    else if (output->content_len)
        show_json(output->content, output->content_len);
}

static bool is_rebased(const struct tx *tx)
{
    static const uint8_t none[TX_ID_SIZE];
    return memcmp(tx->original, none, TX_ID_SIZE) != 0;
}

static void show_tx(struct history *history, const struct history_entry *entry)
{
    const struct tx *tx = entry->tx;
    char accepted[TIMEFMT_MAX], included[TIMEFMT_MAX];
    timefmt_micro(accepted, chain_accepted_us(entry));
    timefmt_micro(included, entry->time_us);
    chain_print_hex(stdout, "transaction ", tx->id, TX_ID_SIZE);
    printf("Block:     %llu, index %u\n", (unsigned long long)entry->height, entry->index);
    printf("Accepted:  %s\n", accepted);
    printf("Included:  %s\n", included);
    buf_auto struct buf user = BUF_INIT;
    chain_print_user(&user, tx);
    printf("User:      %s\n", buf_str(&user));
    printf("Verb:      %s%s%s%s\n", tx->verb, *tx->subresource ? " of " : "", tx->subresource,
           tx->strict ? " (at a given resourceVersion)" : "");
    const char *name = history_node_name(history, tx->node_key);
    if (name) {
        buf_auto struct buf node = BUF_INIT;
        chain_print_name(&node, name);
        printf("Node:      %s\n", buf_str(&node));
    }
    chain_print_hex(stdout, "Node key:  ", tx->node_key, TX_KEY_SIZE);
    chain_print_hex(stdout, "Signature: ", tx->node_signature, TX_SIGNATURE_SIZE);
    if (is_rebased(tx))
        chain_print_hex(stdout, "Replays:   ", tx->original, TX_ID_SIZE);
    if (tx->has_user_signature)
        chain_print_hex(stdout, "User key:  ", tx->user_key, TX_KEY_SIZE);
    json_auto_t *locks = chain_locks_json(tx);
    chain_locks_print("Lock:      ", locks);
    puts("\nInputs:");
    for (size_t i = 0; i < tx->input_count; i++)
        show_input(&tx->inputs[i]);
    puts("Outputs:");
    for (size_t i = 0; i < tx->output_count; i++)
        show_output(&tx->outputs[i], entry->rv + i);
    if (tx->intent_len) {
        puts("Intent:");
        show_json(tx->intent, tx->intent_len);
    }
}

/* A word of few digits is a height, any other an id. */
static bool is_height(const char *word, uint64_t head, uint64_t *height)
{
    char *end;
    *height = strtoull(word, &end, 10);
    return *word && !*end && *height <= head;
}

/* Gives either a transaction or a block. */
static int find(struct history *history, const char *word, uint64_t head, struct history_entry **entry,
                struct block **block, struct err *err)
{
    uint64_t height;
    uint32_t index;
    if (is_height(word, head, &height))
        return history_block_at(history, height, block, err);
    int rc = history_find(history, word, entry, err);
    return rc == ERR_BAD_REQUEST ? history_block_find(history, word, block, &index, err) : rc;
}

int chain_show(struct blockstore *store, const struct chain_arguments *a)
{
    if (a->word_count != 1) {
        output_error("specify one transaction or block: katena chain show ID|HEIGHT");
        return 2;
    }
    history_auto struct history *history = chain_history_open(store, a);
    history_entry_auto struct history_entry *entry = NULL;
    struct blockstore_head head;
    struct block *block = NULL;
    struct err err;
    if (blockstore_head(store, &head, &err) ||
        find(history, a->words[0], head.header.height, &entry, &block, &err))
        return chain_fail(&err);
    if (output_is_json()) {
        json_auto_t *value = entry ? chain_json_tx_details(history, entry) : chain_json_block(history, block);
        output_json(value);
    } else if (entry) {
        show_tx(history, entry);
    } else if (block) {
        show_block(block);
    }
    block_free(block);
    return 0;
}
