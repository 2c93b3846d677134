/* See fair_share.h. */
#include "base/fair_share.h"

#include "base/mem.h"

#include <assert.h>
#include <search.h>
#include <string.h>

struct holder {
    char *tenant;
    int64_t held;
};

static int compare(const void *a, const void *b)
{
    return strcmp(((const struct holder *)a)->tenant, ((const struct holder *)b)->tenant);
}

static struct holder *find(const struct fair_share *share, const char *tenant)
{
    struct holder **found = tfind(&(struct holder){.tenant = (char *)tenant}, &share->holders, compare);
    return found ? *found : NULL;
}

bool fair_share_allows(const struct fair_share *share, const char *tenant, int64_t more, int64_t size)
{
    const struct holder *holder = find(share, tenant);
    return (holder ? holder->held : 0) + more <= size - share->total;
}

void fair_share_add(struct fair_share *share, const char *tenant, int64_t change)
{
    struct holder *holder = find(share, tenant);
    if (!holder) {
        holder = mem_alloc(sizeof(*holder));
        *holder = (struct holder){.tenant = mem_strdup(tenant)};
        if (!tsearch(holder, &share->holders, compare))
            abort(); /* no memory */
    }
    holder->held += change;
    share->total += change;
    assert(holder->held >= 0);
    if (holder->held)
        return;
    tdelete(holder, &share->holders, compare);
    free(holder->tenant);
    free(holder);
}
