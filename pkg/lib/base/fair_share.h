/*
 * Fair sharing of a bounded resource among tenants. A tenant gets more only if it then holds no more than was
 * free: the first can take half, the next half of the rest, and so on.
 *
 * Not thread-safe. A zeroed struct is empty, and one to which everything was returned owns no memory.
 */
#ifndef KATENA_BASE_FAIR_SHARE_H
#define KATENA_BASE_FAIR_SHARE_H

#include <stdbool.h>
#include <stdint.h>

struct fair_share {
    int64_t total; /* held by all tenants */
    void *holders;
};

/* Whether the tenant may take `more` of a resource of this size. */
bool fair_share_allows(const struct fair_share *share, const char *tenant, int64_t more, int64_t size);
/* Takes, without a check; or returns, if change is negative. tenant is copied. */
void fair_share_add(struct fair_share *share, const char *tenant, int64_t change);

#endif
