/* See denial_plan.h. */
#include "node/denial_plan.h"

#include <stdio.h>
#include <string.h>

#define NOT_MEMBER "it is no member of this cluster (any more)"
#define HEIGHT ", as of block %llu"
#define DETAILS HEIGHT ", with no removal after %lld"

/* How many of the details a refusal has: 0.1.0 sends none, and releases up to 0.11.0 never the second. */
enum { HAS_HEIGHT = 1, HAS_TIME };

void node_denial_format(char *out, size_t size, uint64_t final_height, int64_t removal_us)
{
    if (!removal_us)
        snprintf(out, size, NOT_MEMBER HEIGHT, (unsigned long long)final_height);
    else
        snprintf(out, size, NOT_MEMBER DETAILS, (unsigned long long)final_height, (long long)removal_us);
}

/* A node without a vote is removed by one block, which need not be final. A member that is just as far has
 * seen a final admission, so it has removed the node since. */
static bool is_far_enough(const struct node_standing *standing, uint64_t height)
{
    if (height == standing->final_height)
        return standing->knows_other && standing->admitted;
    return height > standing->final_height;
}

/* A removal that this node has not seen comes after its final block. Heights alone cannot show that, because
 * an old image of a single server makes final blocks of its own. Such an image may have an old binary, too.
 */
enum denial_verdict node_denial_judge(const struct node_standing *standing, const char *reason)
{
    unsigned long long height = 0;
    long long removal_us = 0;
    if (strncmp(reason, NOT_MEMBER, strlen(NOT_MEMBER)) != 0)
        return DENIAL_SAYS_NOTHING;
    int details = sscanf(reason + strlen(NOT_MEMBER), DETAILS, &height, &removal_us);
    bool excludes_removal =
        details == HAS_TIME ? removal_us < standing->final_us : standing->other_dates_removals;
    if (!excludes_removal &&
        (details >= HAS_HEIGHT ? is_far_enough(standing, height) : standing->knows_other))
        return DENIAL_SHOWS_REMOVAL;
    if (!standing->admitted)
        return DENIAL_SAYS_NOTHING;
    if (standing->knows_other)
        return excludes_removal ? DENIAL_IS_OUTDATED : DENIAL_SAYS_NOTHING;
    return details == HAS_TIME ? DENIAL_IS_OF_OTHER_CLUSTER : DENIAL_SAYS_NOTHING;
}
