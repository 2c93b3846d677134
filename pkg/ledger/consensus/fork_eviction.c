/*
 * Keeps old blocks of the stored chain out of the tree's memory, and loads them when they are asked for. An
 * evicted block has one child and no sibling, and the tag and the majority flag of its parent.
 */
#include "consensus/fork_tree.h"

#include "base/mem.h"

#include <string.h>
#include <sys/param.h>

#define SLACK 4       /* times the resident blocks: room for what is loaded in every step */
#define LOAD_SHARE 32 /* of the resident blocks: so many are loaded on each side of the one asked for */

void fork_choice_use_store(struct fork_choice *fc, const struct fork_store *store)
{
    fc->store = *store;
}

/* ---- evicting ---- */

static bool can_evict(const struct fork_node *node)
{
    const struct fork_node *parent = node->parent;
    return parent && parent->children == 1 && node->children == 1 && node->block.tag == parent->block.tag &&
           node->block.majority == parent->block.majority;
}

void fork_choice_evict(struct fork_choice *fc, const struct fork_node *head)
{
    if (!fc->store.resident || fc->count < 2 * fc->settled_count + SLACK * (size_t)fc->store.resident)
        return;
    for (size_t i = 0; i < fc->count; i++)
        fc->nodes[i]->kept = true;
    for (struct fork_node *node = head->parent; node; node = node->parent) {
        node->kept = node->block.height + fc->store.resident > head->block.height || !can_evict(node);
        if (!node->kept)
            fc->evicted_max = MAX(fc->evicted_max, node->block.height);
    }
    for (size_t i = 1; i < fc->count; i++) /* parents first, so one step is enough */
        if (!fc->nodes[i]->parent->kept)
            fc->nodes[i]->parent = fc->nodes[i]->parent->parent;
    fork_tree_sift(fc);
    fc->settled_count = fc->count;
}

/* ---- loading ---- */

static struct fork_node *node_load(struct fork_choice *fc, struct fork_node *parent, uint64_t height)
{
    struct fork_node *node = mem_alloc(sizeof(*node));
    *node = (struct fork_node){.block = fc->store.block_at(fc->store.arg, height),
                               .tree = fc,
                               .parent = parent,
                               .claim_height = parent->block.majority ? height : parent->claim_height,
                               .segment = parent->segment,
                               .children = 1};
    node->block.tag = parent->block.tag;
    return node;
}

/* The part of first..last that lies in the node's gap. */
static void load(const struct fork_node *node, uint64_t first, uint64_t last)
{
    struct fork_choice *fc = node->tree;
    first = MAX(first, node->parent->block.height + 1);
    size_t count = MIN(last, node->block.height - 1) - first + 1;
    size_t at = bytemap_get(&fc->by_hash, node->block.hash, HASH_SIZE);
    struct fork_node *child = fc->nodes[at];
    fc->cap = MAX(fc->cap, fc->count + count);
    fc->nodes = mem_reallocarray(fc->nodes, fc->cap, sizeof(struct fork_node *));
    memmove(fc->nodes + at + count, fc->nodes + at, (fc->count - at) * sizeof(struct fork_node *));
    for (size_t i = 0; i < count; i++)
        child->parent = fc->nodes[at + i] = node_load(fc, child->parent, first + i);
    fc->count += count;
    fork_tree_reindex(fc);
}

void fork_load_before(const struct fork_node *node, uint64_t height)
{
    uint64_t reach = node->tree->store.resident / LOAD_SHARE;
    load(node, height - MIN(height, reach), height + reach);
}

void fork_load_middle(const struct fork_node *node)
{
    uint64_t middle = (node->parent->block.height + node->block.height) / 2;
    load(node, middle, middle);
}

void fork_load_height(struct fork_choice *fc, uint64_t height)
{
    for (size_t i = 1; height <= fc->evicted_max && i < fc->count; i++) {
        const struct fork_node *node = fc->nodes[i];
        if (node->parent->block.height < height && height < node->block.height) {
            fork_load_before(node, height);
            return;
        }
    }
}

void fork_load_hash(struct fork_choice *fc, const uint8_t hash[HASH_SIZE])
{
    uint64_t height;
    if (fc->evicted_max > fc->nodes[0]->block.height && fc->store.height_of(fc->store.arg, hash, &height))
        fork_load_height(fc, height);
}

void fork_choice_load_above(struct fork_choice *fc, const struct fork_node *head, uint64_t height)
{
    for (const struct fork_node *node = head; node && node->block.height > height + 1; node = node->parent)
        if (fork_node_has_gap(node))
            load(node, height + 1, node->block.height);
    fc->evicted_max = MIN(fc->evicted_max, height);
}
