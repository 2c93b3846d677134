/* See committee_plan.h. */
#include "consensus/committee_plan.h"

#include "chain/wire.h"
#include "consensus/finality.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#define ZONES_TO_SURVIVE_ONE 3

enum tier {
    TIER_PREFERRED,
    TIER_METERED,
    TIER_NEWCOMER, /* a standby server that has just become reachable displaces no voter that is present */
    TIER_ABSENT,   /* an absent voter keeps its seat only if nobody can take it */
    TIER_EXCLUDED,
};

static enum tier tier_of(const struct candidate *c)
{
    if (!c->votes && !c->reachable)
        return TIER_EXCLUDED;
    if (!c->votes && c->recent)
        return TIER_NEWCOMER;
    if (!c->reachable && !c->recent)
        return TIER_ABSENT;
    return c->metered ? TIER_METERED : TIER_PREFERRED;
}

/* By name, so that a server cannot draw again by rotating its key. */
static uint64_t ticket_of(const char *name, const uint8_t seed[VDF_SEED_SIZE])
{
    uint8_t hash[crypto_generichash_BYTES];
    crypto_generichash(hash, sizeof(hash), (const uint8_t *)name, strlen(name), seed, VDF_SEED_SIZE);
    return wire_load_u64(hash);
}

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int by_ticket(const struct candidate *a, const struct candidate *b)
{
    return compare(a->ticket, b->ticket) ?: strcmp(a->name, b->name);
}

static int by_zone(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    return compare(a->zone, b->zone) ?: compare(tier_of(a), tier_of(b)) ?: by_ticket(a, b);
}

/* The Sainte-Laguë method: a zone of n servers claims its seats with the priorities n/1, n/3, n/5, … */
static int by_claim(const struct candidate *a, const struct candidate *b)
{
    return compare((2 * (uint64_t)a->zone_place + 1) * b->zone_size,
                   (2 * (uint64_t)b->zone_place + 1) * a->zone_size);
}

static int by_rank(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    int order = compare(tier_of(a), tier_of(b)) ?: compare(a->zone_full, b->zone_full);
    return order ?: by_claim(a, b) ?: by_ticket(a, b);
}

/* Returns the number of zones. */
static size_t place_in_zones(struct candidate *candidates, size_t count)
{
    size_t zones = 0;
    qsort(candidates, count, sizeof(*candidates), by_zone);
    for (size_t first = 0, end = 0; first < count; first = end, zones++) {
        while (end < count && candidates[end].zone == candidates[first].zone)
            end++;
        for (size_t i = first; i < end; i++) {
            candidates[i].zone_size = (uint32_t)(end - first);
            candidates[i].zone_place = (uint32_t)(i - first);
        }
    }
    return zones;
}

size_t committee_draw(struct candidate *candidates, size_t count, const struct committee *committee)
{
    size_t eligible = 0;
    for (size_t i = 0; i < count; i++) {
        candidates[i].ticket = ticket_of(candidates[i].name, committee->seed);
        eligible += tier_of(&candidates[i]) != TIER_EXCLUDED;
    }
    bool limited = place_in_zones(candidates, count) >= ZONES_TO_SURVIVE_ONE;
    uint32_t dispensable = committee->size - finality_quorum(committee->size, false);
    for (size_t i = 0; i < count; i++)
        candidates[i].zone_full = limited && candidates[i].zone_place >= dispensable;
    qsort(candidates, count, sizeof(*candidates), by_rank);
    return eligible < committee->size ? eligible : committee->size;
}

const struct candidate *committee_plan(struct candidate *candidates, size_t count,
                                       const struct committee *committee, bool byzantine)
{
    size_t drawn = committee_draw(candidates, count, committee);
    const struct candidate *in = NULL, *out = NULL;
    uint32_t voters = 0, reachable = 0;
    for (size_t i = 0; i < count; i++) {
        const struct candidate *c = &candidates[i];
        voters += c->votes;
        reachable += c->votes && c->reachable;
        if (i < drawn && !c->votes && !in)
            in = c;
        if (i >= drawn && c->votes)
            out = c;
    }
    if (reachable < finality_quorum(voters, byzantine))
        return NULL;
    /* An unreachable voter leaves before its replacement comes, and a reachable one after. So neither step
     * lowers the number of further failures that the committee survives. */
    if (!out || voters < committee->size || (voters == committee->size && out->reachable))
        return in;
    return reachable - out->reachable >= finality_quorum(voters - 1, byzantine) ? out : NULL;
}
