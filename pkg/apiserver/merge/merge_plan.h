/*
 * The merge plan: decides which transactions of abandoned branches are replayed, in which order, and which of
 * them share a block (docs/internals/replay.md).
 *
 * Pure and deterministic. Only headers are read, and none is kept, so a plan takes a few hundred bytes for
 * each transaction, and n log n time. One thread at a time.
 */
#ifndef KATENA_MERGE_MERGE_PLAN_H
#define KATENA_MERGE_MERGE_PLAN_H

#include "chain/arena.h"
#include "chain/bytemap.h"
#include "chain/tx.h"

#define MERGE_NONE BYTEMAP_NONE

/* An orphan, and what its header does not say. Borrowed during merge_plan_add. */
struct merge_orphan {
    uint64_t number;
    const struct tx *tx;
    int64_t accepted_us;
    bool included;   /* a rebased form is in the chain */
    bool restricted; /* its user's rights may come from a role or binding of the same branch */
    const char *claim_namespace, *claim_uid; /* of a PersistentVolume's claim; NULL: none */
};

enum merge_role {
    MERGE_REPLAY,
    MERGE_TRANSIENT,  /* creates an object that a later step removes */
    MERGE_SUPERSEDED, /* any other step of such objects */
};

struct merge_output {
    uint32_t object; /* in the plan's objects */
    uint32_t life;
    uint32_t maker; /* the step whose output it replaces; MERGE_NONE: that is no orphan, or it creates */
    const uint8_t *input; /* the id that its direct input names; NULL: it creates */
    bool removes;
    bool undone; /* its removal is a later step that builds on it, or this one */
};

struct merge_step {
    uint64_t number;
    const uint8_t *id;
    int64_t accepted_us;
    enum merge_role role;
    uint32_t next; /* the step that builds on its first output; MERGE_NONE: none */
    uint32_t
        replaces;     /* of a creation: the step that removed an older object of its name; MERGE_NONE: none */
    bool replaced;    /* it removes an object whose name a later step gives to one that stays */
    bool in_sequence; /* it grants, revokes or needs rights, and has to keep its place in its block */
    bool marks;       /* its verb is a deletion */
    bool included, restricted;
    uint32_t bytes, weight;       /* that it takes of a block; the latter in outputs */
    struct merge_output *outputs; /* but for quotas that were written along */
    uint32_t output_count;
    const uint8_t *inputs; /* their ids */
    uint32_t input_count;
};

/* The kinds that a merge has to tell apart. */
enum merge_class {
    MERGE_OBJECT,
    MERGE_NAMESPACE,
    MERGE_DEFINITION,
    MERGE_RIGHTS,
    MERGE_EVENT,
    MERGE_MEMBER,
    MERGE_POD,
    MERGE_VOLUME
};

/* All that ever has one key. */
struct merge_object {
    struct resource_key key;
    enum merge_class class;
    const char *scope; /* the namespace that it is in, is, or serves a claim of; "": none */
};

/* One object from its creation to its removal. */
struct merge_life {
    const char *uid;
    uint32_t creation, removal; /* steps; MERGE_NONE: not among the orphans */
    bool transient;
    uint32_t family; /* a life that it is tied to by owners, claims or its name: a forest of disjoint sets */
};

/* The steps order[begin] to order[end - 1] are for one block. */
struct merge_batch {
    uint32_t begin, end;
};

struct merge_limits {
    uint32_t outputs;
    size_t bytes;      /* of a namespace that is kept in one batch */
    size_t pack_bytes; /* of a batch that has several, or a part of one */
};

/* Zeroed, it is empty. */
struct merge_plan {
    struct merge_step *steps;
    struct merge_object *objects;
    struct merge_life *lives;
    uint32_t step_count, object_count, life_count;
    uint32_t *order; /* of the steps */
    struct merge_batch *batches;
    uint32_t batch_count;
    struct arena arena;
    struct bytemap by_id, by_key, by_uid;
};

void merge_plan_add(struct merge_plan *plan, const struct merge_orphan *orphan);
/* Once, after the last one was added. */
void merge_plan_finish(struct merge_plan *plan, const struct merge_limits *limits);
void merge_plan_free(struct merge_plan *plan);

/* The step with this id, or that is a rebased form of it; MERGE_NONE: none. */
uint32_t merge_plan_step(const struct merge_plan *plan, const uint8_t id[TX_ID_SIZE]);
/* MERGE_NONE: no step changes it. */
uint32_t merge_plan_object(const struct merge_plan *plan, const struct resource_key *key);
/* The namespace (MERGE_NAMESPACE) or the CustomResourceDefinition (MERGE_DEFINITION) that a key is in. */
uint32_t merge_plan_container(const struct merge_plan *plan, const struct resource_key *key,
                              enum merge_class class);

enum merge_class merge_class_of(const struct resource_key *key);

static inline bool merge_is_container(enum merge_class class)
{
    return class == MERGE_NAMESPACE || class == MERGE_DEFINITION;
}

/* For merge_plan_finish: the root of a life's family; cuts the order into batches (merge_plan_batches.c). */
uint32_t merge_plan_family(struct merge_plan *plan, uint32_t life);
void merge_plan_cut(struct merge_plan *plan, const struct merge_limits *limits);

#endif
