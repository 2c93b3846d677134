/* See path_plan.h. */
#include "proxy/path_plan.h"

#include <sys/param.h>

#define PINGS 3
#define PING_US 500000
#define BACKOFF_MIN_US 2000000
#define FULL_SIZE_ROUNDS 4 /* of a path that works, every fourth round has that size */

/* A node that is down, or of a release before 0.11.0, never agrees. So its route stays. */
static struct path_action round_failed(struct path *path, int64_t now_us, int64_t interval_us)
{
    bool agrees = path->asked;
    path->pings = 0;
    path->verified = path->asked = false;
    path->tunnel |= agrees;
    path->backoff_us = MIN(MAX(2 * path->backoff_us, BACKOFF_MIN_US), interval_us);
    path->due_us = now_us + path->backoff_us;
    return (struct path_action){.send = agrees ? PATH_AGREE : path->tunnel ? PATH_NOTHING : PATH_ASK};
}

struct path_action path_tick(struct path *path, int64_t now_us, int64_t interval_us)
{
    if (now_us < path->due_us)
        return (struct path_action){.send = PATH_NOTHING};
    if (path->pings == PINGS)
        return round_failed(path, now_us, interval_us);
    path->pings++;
    path->due_us = now_us + PING_US;
    return (struct path_action){path->verified ? PATH_VERIFIED_PING : PATH_PING,
                                !path->verified || path->rounds % FULL_SIZE_ROUNDS == 0};
}

/* The first success is announced at once, since the other node may be using the tunnel. */
static struct path_action round_succeeded(struct path *path, int64_t now_us, int64_t interval_us)
{
    bool is_news = !path->verified;
    *path = (struct path){.verified = true, .rounds = path->rounds + 1, .due_us = now_us + interval_us};
    return (struct path_action){.send = is_news ? PATH_VERIFIED_PING : PATH_NOTHING};
}

struct path_action path_receive(struct path *path, enum path_message message, int64_t now_us,
                                int64_t interval_us)
{
    switch (message) {
    case PATH_VERIFIED_PING:
        if (path->tunnel)
            *path = (struct path){.due_us = now_us};
        return (struct path_action){.send = PATH_PONG};
    case PATH_PING:
        return (struct path_action){.send = PATH_PONG};
    case PATH_PONG:
        return round_succeeded(path, now_us, interval_us);
    case PATH_ASK: /* it may have waited in the tunnel during a partition, so a round of this node decides */
        if (!path->asked)
            *path = (struct path){.tunnel = path->tunnel, .asked = true, .due_us = now_us};
        break;
    case PATH_AGREE:
        *path = (struct path){.tunnel = true, .asked = path->asked, .due_us = now_us};
        break;
    case PATH_NOTHING:
        break;
    }
    return (struct path_action){.send = PATH_NOTHING};
}
