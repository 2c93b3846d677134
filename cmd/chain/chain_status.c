/* katena chain status: of the chain, and of one transaction or object in it. */
#include "output.h"
#include "status_words.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "object/registry.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define ASK_TIMEOUT_S 60L

/* ---- in the data ---- */

static void print_text(const char *data_dir, const struct block_header *genesis,
                       const struct blockstore_head *head, const struct blockstore_stats *stats)
{
    char made[TIMEFMT_MAX], newest[TIMEFMT_MAX];
    timefmt_micro(made, genesis->time_us);
    timefmt_micro(newest, head->header.time_us);
    printf("data:            %s\n", data_dir);
    chain_print_hex(stdout, "chain:           ", genesis->hash, HASH_SIZE);
    printf("created:         %s\n", made);
    if (genesis->flags & BLOCK_CARRIES)
        chain_print_hex(stdout, "previous chain:  ", genesis->parent, HASH_SIZE);
    printf("height:          %llu\n", (unsigned long long)head->header.height);
    printf("final:           %llu\n", (unsigned long long)stats->final_height);
    chain_print_hex(stdout, "head:            ", head->header.hash, HASH_SIZE);
    printf("head time:       %s\n", newest);
    printf("resourceVersion: %llu\n", (unsigned long long)block_head_rv(&head->header));
    chain_print_hex(stdout, "state:           ", head->header.state_digest, HASH_SIZE);
    chain_print_hex(stdout, "first validator: ", genesis->producer, TX_KEY_SIZE);
    printf("transactions:    %llu\n", (unsigned long long)stats->transactions);
    printf("objects:         %llu\n", (unsigned long long)stats->objects);
    if (stats->orphans)
        printf("awaiting replay: %llu\n", (unsigned long long)stats->orphans);
    printf("block log:       %llu KiB, with transactions from block %llu on\n",
           (unsigned long long)(stats->log_bytes >> 10), (unsigned long long)stats->oldest_body);
    if (stats->first_header > 1)
        printf("headers:         from block %llu on\n", (unsigned long long)stats->first_header);
    printf("state store:     %llu KiB, checkpoint at block %llu\n",
           (unsigned long long)(stats->state_bytes >> 10), (unsigned long long)stats->checkpoint_height);
}

static void print_json(const char *data_dir, const struct block_header *genesis,
                       const struct blockstore_head *head, const struct blockstore_stats *stats)
{
    json_auto_t *status = json_pack(
        "{so so so so* so so so so so}", "dataDir", output_string(data_dir), "chain",
        output_hex(genesis->hash, HASH_SIZE), "created", output_time(genesis->time_us), "previousChain",
        genesis->flags & BLOCK_CARRIES ? output_hex(genesis->parent, HASH_SIZE) : NULL, "firstValidator",
        output_hex(genesis->producer, TX_KEY_SIZE), "head", output_hex(head->header.hash, HASH_SIZE),
        "headTime", output_time(head->header.time_us), "resourceVersion",
        chain_json_version(block_head_rv(&head->header)), "stateHash",
        output_hex(head->header.state_digest, HASH_SIZE));
    json_set_int(status, "height", (int64_t)head->header.height);
    json_set_int(status, "finalHeight", (int64_t)stats->final_height);
    json_set_int(status, "transactions", (int64_t)stats->transactions);
    json_set_int(status, "objects", (int64_t)stats->objects);
    json_set_int(status, "rolledBack", (int64_t)stats->orphans);
    json_set_int(status, "logBytes", (int64_t)stats->log_bytes);
    json_set_int(status, "oldestBody", (int64_t)stats->oldest_body);
    json_set_int(status, "oldestHeader", (int64_t)stats->first_header);
    json_set_int(status, "stateBytes", (int64_t)stats->state_bytes);
    json_set_int(status, "checkpointHeight", (int64_t)stats->checkpoint_height);
    output_json(status);
}

int chain_status(struct blockstore *store, const struct chain_arguments *a)
{
    struct blockstore_head head;
    struct blockstore_stats stats;
    struct block_header genesis;
    struct err err;
    if (blockstore_head(store, &head, &err) < 0 || blockstore_stats(store, &stats, &err) < 0 ||
        blockstore_header_at(store, 0, &genesis, &err) < 0)
        return chain_fail(&err);
    if (output_is_json())
        print_json(a->data_dir, &genesis, &head, &stats);
    else
        print_text(a->data_dir, &genesis, &head, &stats);
    return 0;
}

/* ---- of the running cluster ---- */

static void print_node(const json_t *value)
{
    long long validators = json_int_or(1, value, "validators"), live = json_int_or(1, value, "live");
    printf("node:            %s\n", json_str_or_empty(value, "node"));
    printf("pending:         %lld\n", (long long)json_int_or(0, value, "pending"));
    if (validators > 1) {
        printf("awaiting replay: %lld\n", (long long)json_int_or(0, value, "orphans"));
        printf("validators:      %lld, of which %lld are reachable\n", validators, live);
    }
    if (json_at(value, "committee"))
        printf("committee:       %lld voters, of which %lld are reachable\n",
               (long long)json_int_or(0, value, "committee", "voters"),
               (long long)json_int_or(0, value, "committee", "live"));
    if (json_int_or(0, value, "behind"))
        printf("behind:          catching up to block %lld\n", (long long)json_int_or(0, value, "behind"));
    if (json_bool_at(value, "switching"))
        puts("reorg:           in progress");
}

int chain_status_live(const struct remote_options *options, const struct chain_arguments *a)
{
    struct remote remote;
    struct err err;
    json_auto_t *value = NULL;
    buf_auto struct buf stored = BUF_INIT;
    if (chain_remote("status", a, output_is_json() ? &stored : NULL))
        return 1;
    int code = remote_open_options(&remote, options, &err);
    if (!code) {
        code = remote_ask(&remote, "GET", "/katena/v1/status", NULL, ASK_TIMEOUT_S, &value, &err);
        remote_close(&remote);
    }
    if (code)
        return chain_fail(&err);
    if (!output_is_json()) {
        print_node(value);
        return 0;
    }
    json_auto_t *status = json_parse(buf_str(&stored), stored.len, &err);
    if (!status)
        return chain_fail(&err);
    json_object_set(status, "node", value);
    output_json(status);
    return 0;
}

/* ---- of one transaction ---- */

static bool is_id(const char *word)
{
    return strlen(word) >= 4 && word[strspn(word, "0123456789abcdefABCDEF")] == '\0';
}

bool status_path(struct buf *path, const struct remote *remote, const struct chain_arguments *a)
{
    struct chain_filter filter;
    if (a->word_count == 1 && is_id(a->words[0])) {
        buf_printf(path, "/katena/v1/tx/%s", a->words[0]);
        return true;
    }
    if (!chain_filter_parse(&filter, NULL, a, 0, true))
        return false;
    const char *namespace = remote_namespace(remote, a->namespace);
    buf_puts(path, "/katena/v1/tx");
    https_url_add(path, "group", filter.group);
    https_url_add(path, "resource", filter.resource);
    if (!filter.cluster_scoped)
        https_url_add(path, "namespace", namespace);
    https_url_add(path, "name", filter.name);
    return true;
}

static void print_member(const json_t *status, const char *label, const char *member)
{
    const char *text = json_str(status, member);
    if (text)
        printf("%-17s%s\n", label, text);
}

void status_print(const json_t *status)
{
    static const struct {
        const char *level, *meaning;
    } meanings[] = {
        {"unknown", "this node has not received it, or has pruned it"},
        {"accepted", "it is waiting to be included in a block, or to be replayed after a reorg"},
        {"included", "it is in a durable block, but not final yet"},
        {"irreversible", "it is final, and can never be rolled back"},
        {"rejected", "it was not applied"},
    };
    if (output_is_json()) {
        output_json(status);
        return;
    }
    const char *level = json_str_or_empty(status, "level"), *meaning = "";
    for (size_t i = 0; i < sizeof(meanings) / sizeof(*meanings); i++)
        if (strcmp(level, meanings[i].level) == 0)
            meaning = meanings[i].meaning;
    print_member(status, "transaction:", "transaction");
    printf("%-17s%s: %s\n", "level:", level, meaning);
    print_member(status, "reason:", "reason");
    if (json_at(status, "height"))
        printf("%-17s%lld\n", "height:", (long long)json_int_or(0, status, "height"));
    print_member(status, "block:", "block");
    print_member(status, "resourceVersion:", "resourceVersion");
    print_member(status, "replayed by:", "replayedBy");
}

int chain_status_of(const struct remote_options *options, const struct chain_arguments *a)
{
    struct remote remote;
    struct err err;
    buf_auto struct buf path = BUF_INIT;
    json_auto_t *status = NULL;
    int code = remote_open_options(&remote, options, &err);
    if (code)
        return chain_fail(&err);
    bool named = status_path(&path, &remote, a);
    if (named)
        code = remote_ask(&remote, "GET", buf_str(&path), NULL, ASK_TIMEOUT_S, &status, &err);
    remote_close(&remote);
    if (!named)
        return 2;
    if (code)
        return chain_fail(&err);
    status_print(status);
    return 0;
}
