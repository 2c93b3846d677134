/*
 * The cache of upstream DNS answers. They are kept as long as their TTLs allow, and half a minute at most: a
 * host's servers may know other names when its network changes. Each query maps to one entry, which a later
 * query may overwrite, so the cache does not grow. Pure.
 */
#ifndef KATENA_DNS_CACHE_H
#define KATENA_DNS_CACHE_H

#include <ldns/ldns.h>

#include <stdint.h>

struct cache;

struct cache *cache_new(void);
void cache_free(struct cache *cache);
void cache_clear(struct cache *cache);

/* The answer to a question as it went out, with what is left of its TTLs: the caller's; NULL: there is none.
 */
ldns_pkt *cache_find(const struct cache *cache, const ldns_pkt *query, int64_t now_us);

/* Keeps an answer if it may be kept; also that there is no such name, or that no server could answer. */
void cache_keep(struct cache *cache, const ldns_pkt *query, const ldns_pkt *answer, int64_t now_us);

/* How many answers it has, with and without data. Expired ones count until they are replaced. */
struct cache_size {
    int successes, denials;
};
struct cache_size cache_size(const struct cache *cache);

#endif
