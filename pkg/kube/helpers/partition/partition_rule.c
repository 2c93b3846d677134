/* See partition_rule.h. */
#include "helpers/partition/partition_rule.h"

#include <string.h>

static const char *const policy_names[] = {
    [PARTITION_AVAILABLE] = "Available", [PARTITION_SAFE] = "Safe", [PARTITION_STRICT] = "Strict"};

struct tally {
    uint32_t counted, reachable;
};

static bool counts(const struct partition_facts *facts, const struct partition_voter *voter)
{
    return facts->committee || voter->reachable || !voter->out_of_service;
}

static struct tally tally_of(const struct partition_facts *facts)
{
    struct tally tally = {0};
    for (uint32_t i = 0; i < facts->count; i++) {
        tally.counted += counts(facts, &facts->voters[i]);
        tally.reachable += facts->voters[i].reachable;
    }
    return tally;
}

static uint32_t majority_of(const struct partition_facts *facts, uint32_t counted)
{
    return facts->committee ? facts->quorum : counted / 2 + 1;
}

bool partition_is_half(const struct partition_facts *facts)
{
    struct tally tally = tally_of(facts);
    return !facts->committee && !facts->withdrawn && tally.reachable && 2 * tally.reachable == tally.counted;
}

/* The latest time at or after which `needed` members that count were heard; 0: there is none. */
static int64_t heard_by(const struct partition_facts *facts, uint32_t needed)
{
    int64_t latest_us = 0;
    for (uint32_t i = 0; i < facts->count; i++) {
        int64_t at_us = facts->voters[i].heard_us;
        uint32_t heard = 0;
        for (uint32_t k = 0; k < facts->count; k++)
            heard += counts(facts, &facts->voters[k]) && facts->voters[k].heard_us >= at_us;
        if (heard >= needed && at_us > latest_us)
            latest_us = at_us;
    }
    return latest_us;
}

/* With the witness, where it counts. */
static int64_t last_contact_us(const struct partition_facts *facts, enum partition_policy policy)
{
    uint32_t counted = tally_of(facts).counted;
    int64_t contact_us = heard_by(facts, majority_of(facts, counted));
    if (policy == PARTITION_STRICT || facts->committee || facts->witness_us <= contact_us)
        return contact_us;
    int64_t half_us = heard_by(facts, (counted + 1) / 2);
    return half_us < facts->witness_us ? half_us : facts->witness_us;
}

struct partition_view partition_decide(const struct partition_facts *facts, enum partition_policy policy,
                                       int64_t since_us)
{
    struct tally tally = tally_of(facts);
    struct partition_view view = {.policy = policy,
                                  .members = facts->count + facts->standby,
                                  .reachable = tally.reachable + facts->standby_reachable,
                                  .quorum = tally.reachable >= facts->quorum,
                                  .by_witness = policy != PARTITION_STRICT && facts->witness &&
                                                partition_is_half(facts)};
    bool most = !facts->withdrawn && tally.reachable >= majority_of(facts, tally.counted);
    view.majority = view.by_witness || (most && !(facts->catching_up && since_us));
    view.heard_us = !view.majority && since_us ? since_us : last_contact_us(facts, policy) ?: -1;
    view.minority_since_us = view.majority ? 0 : view.heard_us;
    return view;
}

const char *partition_policy_name(enum partition_policy policy)
{
    return policy_names[policy];
}

bool partition_policy_parse(enum partition_policy *out, const char *name)
{
    for (enum partition_policy policy = PARTITION_AVAILABLE; name && policy <= PARTITION_STRICT; policy++)
        if (!strcmp(name, policy_names[policy])) {
            *out = policy;
            return true;
        }
    return false;
}
