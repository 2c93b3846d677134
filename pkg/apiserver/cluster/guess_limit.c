/* See guess_limit.h. */
#include "cluster/guess_limit.h"

#include <string.h>

static void drop_expired(struct guess_limit *limit, int64_t now_s)
{
    size_t expired = 0;
    while (expired < limit->count && limit->attempts[expired].time_s + GUESS_WINDOW_S <= now_s)
        expired++;
    limit->count -= expired;
    memmove(limit->attempts, limit->attempts + expired, limit->count * sizeof(*limit->attempts));
}

static int64_t next_attempt_s(const struct guess_limit *limit, uint64_t address)
{
    int64_t next_s = 0, delay_s = GUESS_DELAY_MIN_S;
    for (size_t i = 0, made = 0; i < limit->count; i++) {
        if (limit->attempts[i].who.address != address || ++made < GUESS_FREE)
            continue;
        next_s = limit->attempts[i].time_s + delay_s;
        delay_s = 2 * delay_s < GUESS_DELAY_MAX_S ? 2 * delay_s : GUESS_DELAY_MAX_S;
    }
    return next_s;
}

int64_t guess_limit_take(struct guess_limit *limit, struct guesser who, int64_t now_s)
{
    drop_expired(limit, now_s);
    int64_t next_s = next_attempt_s(limit, who.address);
    if (limit->count == GUESS_MAX && next_s < limit->attempts[0].time_s + GUESS_WINDOW_S)
        next_s = limit->attempts[0].time_s + GUESS_WINDOW_S;
    if (next_s > now_s)
        return next_s - now_s;
    limit->attempts[limit->count].who = who;
    limit->attempts[limit->count++].time_s = now_s;
    return 0;
}

void guess_limit_forget(struct guess_limit *limit, struct guesser who)
{
    size_t kept = 0;
    for (size_t i = 0; i < limit->count; i++)
        if (limit->attempts[i].who.address != who.address || limit->attempts[i].who.key != who.key)
            limit->attempts[kept++] = limit->attempts[i];
    limit->count = kept;
}
