/*
 * Confirms for the merge gate (client/merge_gate.h) that a merge is over. This node asks each reachable
 * member for its head: when all heads are in this node's chain and nobody has rolled-back transactions
 * (orphans), it has seen all writes that they have accepted.
 */
#include "node/node_merges.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "codec/json.h"
#include "ledger/merging.h"
#include "ledger/returns.h"
#include "server/server.h"
#include "validator/registry.h"

#include <unistd.h>

#define SERVICE "chain-head"
#define PATIENCE_S 5
#define OLD_MEMBER_US INT64_C(20000000) /* for the replay of a release that does not answer */
#define BLOCK_WAIT_US 50000
#define BLOCK_WAITS 10

static int answer_head(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    const struct node *node = arg;
    struct ledger_state state;
    char hash[2 * TX_ID_SIZE + 1];
    (void)question;
    ledger_state(node->ledger, &state);
    hex_encode(hash, state.head_hash, TX_ID_SIZE);
    json_auto_t *head = json_pack("{sI ss sb}", "height", (json_int_t)state.head_height, "hash", hash,
                                  "replays", state.switching || state.orphans);
    return peer_rpc_write_json(answer, head, err);
}

static bool has_block(const struct node *node, const json_t *head)
{
    struct block_header header;
    char hash[2 * TX_ID_SIZE + 1];
    if (blockstore_header_at(ledger_store(node->ledger), (uint64_t)json_int_or(0, head, "height"), &header,
                             NULL))
        return false;
    hex_encode(hash, header.hash, TX_ID_SIZE);
    return !strcmp(hash, json_str_or_empty(head, "hash"));
}

static bool is_merged_with(const struct node *node, const char *member)
{
    json_auto_t *question = json_object(), *head = NULL;
    struct err err;
    int rc = peer_rpc_ask_json(node->neighbours, member, SERVICE, question, PATIENCE_S, &head, &err);
    if (rc == ERR_METHOD)
        return clock_mono_us() - ledger_last_return_us(node->ledger) > OLD_MEMBER_US;
    if (rc || json_bool_at(head, "replays"))
        return false;
    for (int waits = 0; waits < BLOCK_WAITS && !has_block(node, head); waits++)
        usleep(BLOCK_WAIT_US); /* its newest block may be on its way */
    return has_block(node, head);
}

static size_t list_members(const struct node *node, struct ledger_validator **out)
{
    *out = mem_alloc(REGISTRY_MAX * sizeof(**out));
    size_t count = ledger_validators(node->ledger, *out, REGISTRY_MAX);
    return count < REGISTRY_MAX ? count : REGISTRY_MAX;
}

static bool ask_members(const struct node *node, bool metered_too)
{
    mem_auto struct ledger_validator *members = NULL;
    size_t count = list_members(node, &members);
    for (const struct ledger_validator *m = members; m < members + count; m++)
        if (m->live && !m->self && (metered_too || !m->metered) && !is_merged_with(node, m->name))
            return false;
    return true;
}

/* It grows whenever a member returns or merges. */
static int64_t merge_epoch(struct ledger *ledger)
{
    return ledger_last_return_us(ledger) + ledger_merge_activity(ledger);
}

/* Of many pods that vanish together, one asks for all. */
static bool members_have_merged(void *arg, bool anew)
{
    struct node *node = arg;
    int64_t epoch = merge_epoch(node->ledger);
    if (!anew && atomic_load(&node->merged_epoch) == epoch)
        return true;
    if (!anew && atomic_exchange(&node->asks_members, true))
        return false;
    bool merged = ask_members(node, anew) && merge_epoch(node->ledger) == epoch;
    if (merged)
        atomic_store(&node->merged_epoch, epoch);
    if (!anew)
        atomic_store(&node->asks_members, false);
    return merged;
}

static void count_members(void *arg, struct replication_members *out)
{
    const struct node *node = arg;
    mem_auto struct ledger_validator *members = NULL;
    size_t count = list_members(node, &members);
    *out = (struct replication_members){.last_return_us = ledger_last_return_us(node->ledger)};
    for (size_t i = 0; i < count; i++) {
        out->others += !members[i].self;
        out->unreachable += !members[i].self && !members[i].live;
    }
}

void node_merges_start(struct node *node)
{
    peer_rpc_serve(node->neighbours, SERVICE, answer_head, node);
    api_server_on_merge_gate(node->api, members_have_merged, node);
}

struct replication_cluster node_merges_view(struct node *node)
{
    return (struct replication_cluster){count_members, node};
}

void node_merges_stop(struct node *node)
{
    peer_rpc_withdraw(node->neighbours, SERVICE);
}
