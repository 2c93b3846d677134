/*
 * Chooses the pods to migrate: the most loaded node gives one to the least loaded node that is eligible for
 * it, and so on. Ties go to the lower index.
 *
 * After each migration both nodes are below the source's previous load. So the loads, sorted in descending
 * order, only fall, and the plans terminate as long as the pods' usage stays the same.
 */
#include "validator/plan.h"

#include "base/mem.h"

struct party {
    const struct plan_report *report;
    struct plan_amount uses;
    int64_t load;
    bool gives, takes; /* whether it still may */
    size_t next_offer, departures;
};

static bool takes_part(struct plan_amount has)
{
    return has.cpu_milli > 0 && has.memory_mib > 0;
}

int64_t plan_load(struct plan_amount uses, struct plan_amount has)
{
    if (!takes_part(has))
        return 0;
    int64_t cpu = uses.cpu_milli * 1000 / has.cpu_milli, memory = uses.memory_mib * 1000 / has.memory_mib;
    return cpu > memory ? cpu : memory;
}

static struct plan_amount plus(struct plan_amount a, int64_t times, struct plan_amount b)
{
    return (struct plan_amount){a.cpu_milli + times * b.cpu_milli, a.memory_mib + times * b.memory_mib};
}

static struct party *find_source(struct party *parties, size_t count)
{
    struct party *best = NULL;
    for (struct party *p = parties; p < parties + count; p++)
        if (p->gives && p->next_offer < p->report->offer_count && (!best || p->load > best->load))
            best = p;
    return best;
}

static struct party *find_target(struct party *parties, size_t count, const struct party *from,
                                 const struct plan_offer *pod)
{
    struct party *best = NULL;
    int64_t limit = from->load - PLAN_MARGIN;
    for (struct party *p = parties; p < parties + count; p++) {
        if (!p->takes || from->load - p->load <= PLAN_GAP || !plan_offer_allows(pod, p->report->place))
            continue;
        struct plan_amount uses = plus(p->uses, 1, pod->uses);
        int64_t load = plan_load(uses, p->report->has);
        if (load <= limit && uses.memory_mib <= p->report->has.memory_mib) {
            best = p;
            limit = load - 1;
        }
    }
    return best;
}

size_t plan_moves(struct plan_move *moves, const struct plan_report *reports, size_t count)
{
    mem_auto struct party *parties = mem_calloc(count + 1, sizeof(*parties));
    size_t made = 0;
    for (size_t i = 0; i < count; i++) {
        const struct plan_report *r = &reports[i];
        parties[i] = (struct party){.report = r,
                                    .uses = r->uses,
                                    .load = plan_load(r->uses, r->has),
                                    .gives = takes_part(r->has),
                                    .takes = takes_part(r->has)};
    }
    for (struct party *from; (from = find_source(parties, count));) {
        const struct plan_offer *pod = &from->report->offers[from->next_offer++];
        struct plan_amount rest = plus(from->uses, -1, pod->uses);
        int64_t load = plan_load(rest, from->report->has);
        struct party *to = from->load - load >= PLAN_RELIEF ? find_target(parties, count, from, pod) : NULL;
        if (!to)
            continue;
        moves[made++] = (struct plan_move){pod, from->report->place, to->report->place};
        from->uses = rest;
        from->load = load;
        from->gives = ++from->departures < PLAN_DEPARTURES_MAX;
        /* One pod for a target: each offer was found to fit there alone, and it may only claim to be idle. */
        from->takes = to->takes = to->gives = false;
    }
    return made;
}
