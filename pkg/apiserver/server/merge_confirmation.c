/* See merge_confirmation.h. */
#include "server/merge_confirmation.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "blockstore/blockstore.h"
#include "codec/json.h"
#include "ledger/merging.h"
#include "ledger/returns.h"
#include "server/server.h"
#include "validator/registry.h"

#include <stdatomic.h>
#include <unistd.h>

#define SERVICE "chain-head"
#define PATIENCE_S 5
#define OLD_MEMBER_US INT64_C(20000000) /* for the replay of a release that does not answer */
#define BLOCK_WAIT_US 50000
#define BLOCK_WAITS 10

struct confirmation {
    struct ledger *ledger;
    struct peer_rpc *rpc;
    _Atomic int64_t merged_epoch; /* in which the members have last confirmed a merge */
    atomic_bool asks_members;     /* a thread is asking them */
};

static int answer_head(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    const struct confirmation *c = arg;
    struct ledger_state state;
    char hash[2 * TX_ID_SIZE + 1];
    (void)question;
    ledger_state(c->ledger, &state);
    hex_encode(hash, state.head_hash, TX_ID_SIZE);
    json_auto_t *head = json_pack("{sI ss sb}", "height", (json_int_t)state.head_height, "hash", hash,
                                  "replays", state.switching || state.orphans);
    return peer_rpc_write_json(answer, head, err);
}

static bool has_block(const struct confirmation *c, const json_t *head)
{
    struct block_header header;
    char hash[2 * TX_ID_SIZE + 1];
    if (blockstore_header_at(ledger_store(c->ledger), (uint64_t)json_int_or(0, head, "height"), &header,
                             NULL))
        return false;
    hex_encode(hash, header.hash, TX_ID_SIZE);
    return !strcmp(hash, json_str_or_empty(head, "hash"));
}

static bool is_merged_with(const struct confirmation *c, const char *member)
{
    json_auto_t *question = json_object(), *head = NULL;
    struct err err;
    int rc = peer_rpc_ask_json(c->rpc, member, SERVICE, question, PATIENCE_S, &head, &err);
    if (rc == ERR_METHOD)
        return clock_mono_us() - ledger_last_return_us(c->ledger) > OLD_MEMBER_US;
    if (rc || json_bool_at(head, "replays"))
        return false;
    for (int waits = 0; waits < BLOCK_WAITS && !has_block(c, head); waits++)
        usleep(BLOCK_WAIT_US); /* its newest block may be on its way */
    return has_block(c, head);
}

static size_t list_members(const struct confirmation *c, struct ledger_validator **out)
{
    *out = mem_alloc(REGISTRY_MAX * sizeof(**out));
    size_t count = ledger_validators(c->ledger, *out, REGISTRY_MAX);
    return count < REGISTRY_MAX ? count : REGISTRY_MAX;
}

static bool ask_members(const struct confirmation *c, bool metered_too)
{
    mem_auto struct ledger_validator *members = NULL;
    size_t count = list_members(c, &members);
    for (const struct ledger_validator *m = members; m < members + count; m++)
        if (m->live && !m->self && (metered_too || !m->metered) && !is_merged_with(c, m->name))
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
    struct confirmation *c = arg;
    int64_t epoch = merge_epoch(c->ledger);
    if (!anew && atomic_load(&c->merged_epoch) == epoch)
        return true;
    if (!anew && atomic_exchange(&c->asks_members, true))
        return false;
    bool merged = ask_members(c, anew) && merge_epoch(c->ledger) == epoch;
    if (merged)
        atomic_store(&c->merged_epoch, epoch);
    if (!anew)
        atomic_store(&c->asks_members, false);
    return merged;
}

static void *start(const struct node_env *env)
{
    struct confirmation *c = mem_alloc(sizeof(*c));
    *c = (struct confirmation){.ledger = env->ledger, .rpc = env->rpc};
    peer_rpc_serve(c->rpc, SERVICE, answer_head, c);
    api_server_on_merge_gate(env->api, members_have_merged, c);
    return c;
}

static void stop(void *state)
{
    const struct confirmation *c = state;
    peer_rpc_withdraw(c->rpc, SERVICE);
}

const struct node_component merge_gate_component = {.start = start, .stop = stop, .free = free};
