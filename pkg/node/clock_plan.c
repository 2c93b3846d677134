/* See clock_plan.h. */
#include "node/clock_plan.h"

#include <stdlib.h>
#include <sys/param.h>

struct views {
    const struct clock_view *begin, *end;
    int64_t chain_us;
    bool any_confirmed;
};

static bool agree(int64_t a_us, int64_t b_us)
{
    return llabs(a_us - b_us) <= CLOCK_AGREE_US;
}

static bool is_plausible(const struct views *all, int64_t host_us)
{
    return host_us >= all->chain_us - CLOCK_AGREE_US;
}

/* The value that most agree with, the earliest of several. of_hosts: among the hosts' clocks, or else among
 * the confirmed times. Returns how many they are. */
static size_t find_most_common(const struct views *all, bool of_hosts, int64_t *out_us)
{
    size_t most = 0;
    for (const struct clock_view *a = all->begin; a < all->end; a++) {
        int64_t a_us = of_hosts ? a->host_us : a->time_us;
        size_t count = 0;
        for (const struct clock_view *b = all->begin; b < all->end; b++)
            count +=
                of_hosts ? agree(a_us, b->host_us) : a->confirmed && b->confirmed && agree(a_us, b->time_us);
        if (count > most || (count && count == most && a_us < *out_us)) {
            most = count;
            *out_us = a_us;
        }
    }
    return most;
}

/* A time that some host shows follows that host, and so its NTP. */
static int64_t anchor_to_host(const struct views *all, int64_t time_us)
{
    int64_t earliest_us = INT64_MAX;
    for (const struct clock_view *v = all->begin; v < all->end; v++)
        if (agree(v->host_us, time_us))
            earliest_us = MIN(earliest_us, v->host_us);
    return earliest_us == INT64_MAX ? time_us : earliest_us;
}

/* A clock after the chain's time comes before any that is behind it, unless it is ahead by more than a year.
 */
static int64_t distance_us(const struct views *all, int64_t host_us)
{
    return is_plausible(all, host_us) ? host_us - all->chain_us : CLOCK_YEAR_US + all->chain_us - host_us;
}

/* All have just started. */
static struct clock_choice choose_by_chain(const struct views *all)
{
    const struct clock_view *nearest = NULL;
    int64_t latest_us = all->chain_us;
    for (const struct clock_view *v = all->begin; v < all->end; v++) {
        latest_us = MAX(latest_us, v->time_us);
        if (!clock_is_impossible(v->host_us, all->chain_us) &&
            (!nearest || distance_us(all, v->host_us) < distance_us(all, nearest->host_us)))
            nearest = v;
    }
    return nearest ? (struct clock_choice){true, nearest->host_us, is_plausible(all, nearest->host_us)}
                   : (struct clock_choice){true, latest_us, false};
}

struct clock_choice clock_choose(const struct clock_view *views, size_t count, size_t awaited)
{
    struct views all = {views, views + count, 0, false};
    int64_t time_us = 0;
    for (const struct clock_view *v = all.begin; v < all.end; v++) {
        all.chain_us = MAX(all.chain_us, v->chain_us);
        all.any_confirmed |= v->confirmed;
    }
    size_t agreeing = find_most_common(&all, true, &time_us);
    bool plausible = is_plausible(&all, time_us);
    /* If all are behind the chain, then the chain was made by wrong clocks, or nothing better is known. */
    bool wins = plausible ? 2 * agreeing > count + awaited : agreeing == count + awaited;
    if (wins && !clock_is_impossible(time_us, all.chain_us))
        return (struct clock_choice){true, time_us, plausible || all.any_confirmed};
    if (awaited)
        return (struct clock_choice){.decided = false};
    if (find_most_common(&all, false, &time_us))
        return (struct clock_choice){true, anchor_to_host(&all, time_us), true};
    return choose_by_chain(&all);
}
