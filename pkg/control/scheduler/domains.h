/*
 * Topology domains: the nodes' values for a label, mapped to numbers, because a decision looks up the same
 * few labels on thousands of nodes and counts pods by them. They are computed on first use, even for a const
 * model, and stay valid until its nodes change or sched_domains_trim is called. Pure.
 */
#ifndef KATENA_SCHEDULER_DOMAINS_H
#define KATENA_SCHEDULER_DOMAINS_H

#include "scheduler/model.h"

#define SCHED_NO_DOMAIN (-1)

struct sched_domains {
    int32_t *of_node; /* by a node's place; NULL: none has the label */
    json_t *numbers;  /* value to its number, from 0 on */
};

struct sched_domain_cache *sched_domains_new(void);
void sched_domains_free(struct sched_domain_cache *cache);
void sched_domains_forget(struct sched_domain_cache *cache);
/* Forgets them if they have become many: pods name what keys they like. */
void sched_domains_trim(struct sched_domain_cache *cache);

const struct sched_domains *sched_domains_of(const struct sched_model *m, const char *key);

static inline int32_t sched_domain(const struct sched_domains *domains, const struct sched_node *node)
{
    return domains->of_node ? domains->of_node[node->place] : SCHED_NO_DOMAIN;
}

/* A sum for each value of a label. */
struct sched_tally {
    const struct sched_domains *domains;
    int64_t *sums; /* the owner frees it */
    size_t count;
};

struct sched_tally sched_tally_of(const struct sched_model *m, const char *key);

/* That of the node's value; NULL: it has none. */
static inline int64_t *sched_tally_at(const struct sched_tally *tally, const struct sched_node *node)
{
    int32_t domain = sched_domain(tally->domains, node);
    return domain == SCHED_NO_DOMAIN ? NULL : &tally->sums[domain];
}

/* The same for any labels. Begins as {0}. */
struct sched_tallies {
    struct sched_tally *items;
    size_t count;
};

void sched_tallies_add(struct sched_tallies *t, const struct sched_model *m, const char *key,
                       const struct sched_node *node, int64_t amount);
/* Of all the node's values. */
int64_t sched_tallies_sum(const struct sched_tallies *t, const struct sched_node *node);
void sched_tallies_free(struct sched_tallies *t);

#endif
