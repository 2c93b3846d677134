/* See member_view.h. */
#include "ledger/member_view.h"

#include "consensus/holders.h"
#include "base/mem.h"
#include "consensus/seats.h"
#include "ledger/ledger_internal.h"

#include <stdio.h>
#include <string.h>

struct member_view ledger_member_view(struct ledger *ledger)
{
    size_t registered;
    const struct registry_validator *registry = consensus_registry(ledger->core, &registered);

    size_t count = consensus_validators(ledger->core, NULL, 0);
    mem_auto struct consensus_validator *found = mem_calloc(count, sizeof(*found));
    struct member_view roster = {.members = mem_calloc(count, sizeof(*roster.members)),
                                 .count = consensus_validators(ledger->core, found, count),
                                 .quorum = consensus_quorum(ledger->core),
                                 .committee = consensus_has_committee(ledger->core),
                                 .given_up = ledger->stuck_said || ledger->outdated};
    for (size_t i = 0; i < count; i++) {
        struct member_view_member *member = &roster.members[i];
        const struct registry_validator *v = registry_find(registry, registered, found[i].key);
        memcpy(member->key, found[i].key, TX_KEY_SIZE);
        snprintf(member->name, sizeof(member->name), "%s", v ? v->name : "");
        member->self = !memcmp(member->key, ledger_node_public(ledger), TX_KEY_SIZE);
        member->acting = found[i].acting;
        member->standby = found[i].standby;
        member->live = ledger_counts_as_live(ledger, &found[i]);
        member->returning = member->live && consensus_is_returning(ledger->core, member->key);
        member->level = v ? v->program.level : 0;
        member->common_height = consensus_common_height(ledger->core, member->key);
    }
    return roster;
}

struct call {
    void (*fn)(void *arg);
    void *arg;
};

static void run_call(struct ledger *ledger, void *arg)
{
    const struct call *call = arg;
    (void)ledger;
    call->fn(call->arg);
}

void ledger_with_core(struct ledger *ledger, void (*fn)(void *arg), void *arg)
{
    ledger_call(ledger, run_call, &(struct call){fn, arg});
}

/* The store is ahead for a block that is final at once, the core after a start. */
uint64_t ledger_final_height(struct ledger *ledger)
{
    uint64_t of_core = atomic_load(&ledger->final_height), of_store = blockstore_final_height(ledger->store);
    return of_core > of_store ? of_core : of_store;
}

bool ledger_is_final(struct ledger *ledger, uint64_t rv)
{
    struct err err;
    struct block_header header;
    uint64_t height, final_height = ledger_final_height(ledger);
    if (blockstore_height_at_time(ledger->store, block_time_of_rv(rv), &height, &err) ||
        height > final_height || blockstore_header_at(ledger->store, height, &header, &err))
        return false;
    if (header.time_us == block_time_of_rv(rv))
        return true;
    /* Between two blocks it is of an abandoned branch. */
    return !height || blockstore_header_at(ledger->store, height - 1, &header, &err) == ERR_NOT_FOUND;
}
