/* See quorum.h. */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "chain/wire.h"
#include "consensus/holders.h"
#include "consensus/seats.h"

#include <string.h>

#define CONFIRM_US (15 * 1000 * 1000LL) /* longer than a slow link may be silent */

struct confirmation {
    struct confirmation *next;
    uint8_t id[TX_ID_SIZE];
    uint32_t holders;
    int64_t deadline_us;
    ledger_confirmed_fn fn;
    void *arg;
};

/* The voting members that are reachable. */
struct voters {
    struct consensus_validator list[REGISTRY_MAX];
    uint32_t count, members;
    uint32_t standby, standby_reachable;
    uint64_t digest; /* of the keys of all voters */
    bool has_self;   /* among the voters or on standby */
    uint32_t absent[LEDGER_ABSENT_MAX], absent_count;
};

static void read_voters(struct ledger *ledger, struct voters *out)
{
    size_t found = consensus_validators(ledger->core, out->list, REGISTRY_MAX);
    out->count = out->members = out->standby = out->standby_reachable = out->absent_count = 0;
    out->digest = 0;
    out->has_self = false;
    for (size_t i = 0; i < found && i < REGISTRY_MAX; i++) {
        const struct consensus_validator voter = out->list[i];
        bool self = !memcmp(voter.key, ledger_node_public(ledger), TX_KEY_SIZE);
        bool live = self || ledger_counts_as_live(ledger, &voter);
        out->members += voter.acting;
        out->digest ^= voter.acting ? wire_load_u64(voter.key) : 0;
        out->standby += voter.standby;
        out->standby_reachable += voter.standby && live;
        out->has_self |= (voter.acting || voter.standby) && self;
        if (voter.acting && live)
            out->list[out->count++] = voter;
        if (!live && out->absent_count < LEDGER_ABSENT_MAX)
            out->absent[out->absent_count++] = wire_load_u32(voter.key);
    }
}

/* ---- who is reachable ---- */

static bool is_removed(struct ledger *ledger)
{
    size_t count;
    const struct registry_validator *registry = consensus_registry(ledger->core, &count);
    return count && !registry_find(registry, count, ledger_node_public(ledger));
}

void ledger_reach_refresh(struct ledger *ledger)
{
    struct voters voters;
    read_voters(ledger, &voters);
    bool quorum = voters.count == voters.members || voters.count >= consensus_quorum(ledger->core);
    uint32_t members = voters.members + voters.standby, reachable = voters.count + voters.standby_reachable;
    pthread_rwlock_wrlock(&ledger->members_lock);
    struct ledger_reach *reach = &ledger->reach;
    if (quorum && !reach->quorum && reach->members && voters.has_self)
        reach->regained_us = clock_mono_us();
    if (members - reachable < reach->members - reach->reachable)
        reach->returned_us = clock_mono_us();
    if (reach->committee && voters.digest != ledger->voters_digest)
        reach->reseated_us = clock_mono_us();
    ledger->voters_digest = voters.digest;
    reach->committee = consensus_has_committee(ledger->core);
    ledger->removed = is_removed(ledger);
    reach->has_self = voters.has_self;
    reach->members = members;
    reach->reachable = reachable;
    reach->voters = voters.members;
    reach->voters_reachable = voters.count;
    reach->quorum = quorum;
    reach->absent_changes +=
        reach->absent_count != voters.absent_count ||
        memcmp(reach->absent, voters.absent, voters.absent_count * sizeof(*voters.absent)) != 0;
    reach->absent_count = voters.absent_count;
    memcpy(reach->absent, voters.absent, voters.absent_count * sizeof(*voters.absent));
    pthread_rwlock_unlock(&ledger->members_lock);
}

struct ledger_reach ledger_reach(struct ledger *ledger)
{
    pthread_rwlock_rdlock(&ledger->members_lock);
    struct ledger_reach reach = ledger->reach;
    pthread_rwlock_unlock(&ledger->members_lock);
    return reach;
}

void ledger_set_majority(struct ledger *ledger, bool majority)
{
    if (atomic_exchange(&ledger->majority, majority) != majority)
        ledger_wake_core(ledger);
}

bool ledger_has_majority_without_quorum(const struct ledger *ledger)
{
    return atomic_load(&ledger->majority);
}

/* ---- who has a transaction ---- */

bool ledger_is_unconfirmed(const struct ledger_result *result)
{
    return result->code == ERR_UNAVAILABLE && result->message &&
           !strcmp(result->message, CONSENSUS_UNCONFIRMED);
}

enum standing { UNDECIDED, CONFIRMED, UNCONFIRMED };

/* The producer may learn a moment later than this node that their side is the majority. */
static bool lacks_claim(struct ledger *ledger, const struct confirmation *c, uint64_t height)
{
    return c->holders && !ledger->byzantine && ledger_level(ledger) >= PROGRAM_LEVEL_MAJORITY &&
           !consensus_claims_majority(ledger->core, height);
}

static enum standing standing_of(struct ledger *ledger, const struct voters *voters,
                                 const struct confirmation *c)
{
    uint32_t needed = c->holders ?: consensus_quorum(ledger->core), holders = 0, index;
    uint64_t height;
    bool included = !ledger_place_of_tx(ledger->store, c->id, &height, &index, NULL);
    for (uint32_t i = 0; included && i < voters->count; i++)
        holders += consensus_holds(ledger->core, voters->list[i].key, height);
    if (included && ((holders >= needed && !lacks_claim(ledger, c, height)) ||
                     height <= consensus_quorum_final_height(ledger->core)))
        return CONFIRMED;
    bool lost = !included && !blockstore_orphan_number(ledger->store, c->id);
    bool over = atomic_load(&ledger->leaving) || clock_mono_us() >= c->deadline_us;
    return lost || over || voters->count < needed ? UNCONFIRMED : UNDECIDED;
}

void ledger_confirm(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], uint32_t holders,
                    ledger_confirmed_fn fn, void *arg)
{
    struct confirmation c = {.next = ledger->confirmations,
                             .holders = holders,
                             .deadline_us = clock_mono_us() + CONFIRM_US,
                             .fn = fn,
                             .arg = arg};
    struct voters voters;
    memcpy(c.id, id, TX_ID_SIZE);
    read_voters(ledger, &voters);
    enum standing standing = standing_of(ledger, &voters, &c);
    if (standing == UNDECIDED)
        ledger->confirmations = mem_dup(&c, sizeof(c));
    else
        fn(arg, standing == CONFIRMED);
}

int64_t ledger_confirmations_check(struct ledger *ledger)
{
    int64_t deadline_us = INT64_MAX;
    struct voters voters;
    if (ledger->confirmations)
        read_voters(ledger, &voters);
    for (struct confirmation **at = &ledger->confirmations, *c; (c = *at);) {
        enum standing standing = standing_of(ledger, &voters, c);
        if (standing == UNDECIDED) {
            deadline_us = c->deadline_us < deadline_us ? c->deadline_us : deadline_us;
            at = &c->next;
            continue;
        }
        *at = c->next;
        c->fn(c->arg, standing == CONFIRMED);
        free(c);
    }
    return deadline_us;
}

void ledger_confirmations_end(struct ledger *ledger)
{
    for (struct confirmation *c; (c = ledger->confirmations);) {
        ledger->confirmations = c->next;
        c->fn(c->arg, false);
        free(c);
    }
}
