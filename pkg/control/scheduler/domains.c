/* See domains.h. */
#include "scheduler/domains.h"

#include "base/mem.h"
#include "codec/json.h"

#define KEYS_KEPT 64

struct sched_domain_cache {
    json_t *places; /* key to where it is among the items */
    struct sched_domains **items;
    size_t count;
};

struct sched_domain_cache *sched_domains_new(void)
{
    struct sched_domain_cache *cache = mem_zalloc(sizeof(*cache));
    cache->places = json_object();
    return cache;
}

void sched_domains_forget(struct sched_domain_cache *cache)
{
    while (cache->count) {
        struct sched_domains *domains = cache->items[--cache->count];
        json_decref(domains->numbers);
        free(domains->of_node);
        free(domains);
    }
    json_object_clear(cache->places);
}

void sched_domains_free(struct sched_domain_cache *cache)
{
    sched_domains_forget(cache);
    json_decref(cache->places);
    free(cache->items);
    free(cache);
}

void sched_domains_trim(struct sched_domain_cache *cache)
{
    if (cache->count > KEYS_KEPT)
        sched_domains_forget(cache);
}

static struct sched_domains *number_values(const struct sched_model *m, const char *key)
{
    struct sched_domains *d = mem_alloc(sizeof(*d));
    *d = (struct sched_domains){mem_calloc(m->node_count, sizeof(int32_t)), json_object()};
    for (size_t i = 0; i < m->node_count; i++) {
        const char *value = json_str(m->nodes[i]->labels, key);
        if (value && !json_object_get(d->numbers, value))
            json_set_int(d->numbers, value, (int64_t)json_object_size(d->numbers));
        d->of_node[i] = value ? (int32_t)json_int_or(0, d->numbers, value) : SCHED_NO_DOMAIN;
    }
    if (json_object_size(d->numbers) == 0) {
        free(d->of_node);
        d->of_node = NULL;
    }
    return d;
}

const struct sched_domains *sched_domains_of(const struct sched_model *m, const char *key)
{
    struct sched_domain_cache *cache = m->domains;
    const json_t *place = json_object_get(cache->places, key);
    if (place)
        return cache->items[json_integer_value(place)];
    json_set_int(cache->places, key, (int64_t)cache->count);
    cache->items = mem_reallocarray(cache->items, cache->count + 1, sizeof(struct sched_domains *));
    return cache->items[cache->count++] = number_values(m, key);
}

struct sched_tally sched_tally_of(const struct sched_model *m, const char *key)
{
    const struct sched_domains *domains = sched_domains_of(m, key);
    size_t count = json_object_size(domains->numbers);
    return (struct sched_tally){domains, mem_calloc(count, sizeof(int64_t)), count};
}

void sched_tallies_add(struct sched_tallies *t, const struct sched_model *m, const char *key,
                       const struct sched_node *node, int64_t amount)
{
    const struct sched_domains *domains = sched_domains_of(m, key);
    int32_t domain = sched_domain(domains, node);
    if (domain == SCHED_NO_DOMAIN)
        return;
    size_t i = 0;
    while (i < t->count && t->items[i].domains != domains)
        i++;
    if (i == t->count) {
        t->items = mem_reallocarray(t->items, ++t->count, sizeof(*t->items));
        t->items[i] = sched_tally_of(m, key);
    }
    t->items[i].sums[domain] += amount;
}

int64_t sched_tallies_sum(const struct sched_tallies *t, const struct sched_node *node)
{
    int64_t sum = 0;
    for (size_t i = 0; i < t->count; i++) {
        const int64_t *part = sched_tally_at(&t->items[i], node);
        sum += part ? *part : 0;
    }
    return sum;
}

void sched_tallies_free(struct sched_tallies *t)
{
    for (size_t i = 0; i < t->count; i++)
        free(t->items[i].sums);
    free(t->items);
}
