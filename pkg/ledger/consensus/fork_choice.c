#include "consensus/fork_tree.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

/* A longest run of blocks without a fork. The head is chosen among segments. */
struct segment {
    const struct fork_node *first, *last;
    uint64_t staged_height; /* the greatest of its released blocks */
    /* Of the branch that begins with it, at the last choice: */
    uint32_t weight;
    uint64_t height_max;
    uint64_t staged_max; /* of staged_height; the block may be an ancestor */
    bool majority;
    const struct segment *heavy; /* its best child */
};

struct attestation {
    uint64_t round;
    uint8_t head[HASH_SIZE];
    bool given;
    bool excluded;
};

/* An ancestor 1, 3, 7, 15, … blocks back, by the distance from the root alone (Myers' random-access stack).
 * So any other is reached in logarithmic time, also where nothing has been final for a year. */
static void jump_set(struct fork_node *node)
{
    struct fork_node *parent = node->parent, *near = parent ? parent->jump : NULL,
                     *far = near ? near->jump : NULL;
    bool alike = far && parent->depth - near->depth == near->depth - far->depth;
    node->depth = parent ? parent->depth + 1 : 0;
    node->jump = alike ? far : parent;
}

static void segment_note_release(struct fork_choice *fc, const struct fork_node *node)
{
    struct segment *segment = &fc->segments[node->segment];
    if (node->released && fc->trusts_releases)
        segment->staged_height = MAX(segment->staged_height, node->staged_height);
}

/* Its parent has a segment, and the right number of children. */
static void segment_assign(struct fork_choice *fc, struct fork_node *node)
{
    if (node->parent && node->parent->children == 1) {
        node->segment = node->parent->segment;
    } else {
        node->segment = fc->segment_count++;
        fc->segments = mem_reallocarray(fc->segments, fc->segment_count, sizeof(*fc->segments));
        fc->segments[node->segment] = (struct segment){.first = node};
    }
    fc->segments[node->segment].last = node;
    segment_note_release(fc, node);
}

static void segments_rebuild(struct fork_choice *fc)
{
    fc->segment_count = 0;
    for (size_t i = 0; i < fc->count; i++)
        segment_assign(fc, fc->nodes[i]);
}

static struct fork_node *node_add(struct fork_choice *fc, const struct fork_block *block,
                                  struct fork_node *parent)
{
    if (fc->count == fc->cap) {
        fc->cap = fc->cap ? 2 * fc->cap : 64;
        fc->nodes = mem_reallocarray(fc->nodes, fc->cap, sizeof(struct fork_node *));
    }
    struct fork_node *node = mem_zalloc(sizeof(*node));
    node->block = *block;
    node->tree = fc;
    node->parent = parent;
    if (parent) {
        node->block.height = parent->block.height + 1;
        node->withheld = block->staged;
        parent->withheld = false;
        node->claim_height = parent->claim_height;
        node->staged_height = block->staged ? node->block.height : parent->staged_height;
        parent->children++;
    }
    if (block->majority)
        node->claim_height = node->block.height;
    jump_set(node);
    fc->nodes[fc->count] = node;
    bytemap_set(&fc->by_hash, node->block.hash, HASH_SIZE, (uint32_t)fc->count++);
    if (parent && parent->children == 2)
        segments_rebuild(fc);
    else
        segment_assign(fc, node);
    return node;
}

struct fork_choice *fork_choice_new(uint32_t validators, uint32_t recent_rounds,
                                    const struct fork_block *root)
{
    struct fork_choice *fc = mem_zalloc(sizeof(*fc));
    fc->validators = validators;
    fc->recent_rounds = recent_rounds;
    fc->latest = mem_calloc(validators ? validators : 1, sizeof(*fc->latest));
    node_add(fc, root, NULL);
    return fc;
}

void fork_choice_free(struct fork_choice *fc)
{
    if (!fc)
        return;
    for (size_t i = 0; i < fc->count; i++)
        free(fc->nodes[i]);
    free(fc->nodes);
    free(fc->segments);
    bytemap_free(&fc->by_hash);
    free(fc->latest);
    free(fc);
}

void fork_choice_trust_releases(struct fork_choice *fc)
{
    fc->trusts_releases = true;
}

static struct fork_node *find(const struct fork_choice *fc, const uint8_t hash[HASH_SIZE])
{
    uint32_t at = bytemap_get(&fc->by_hash, hash, HASH_SIZE);
    if (at == BYTEMAP_NONE && fc->evicted_max) {
        fork_load_hash(fc->nodes[0]->tree, hash);
        at = bytemap_get(&fc->by_hash, hash, HASH_SIZE);
    }
    return at == BYTEMAP_NONE ? NULL : fc->nodes[at];
}

enum fork_added fork_choice_add(struct fork_choice *fc, const struct fork_block *block)
{
    if (find(fc, block->hash))
        return FORK_KNOWN;
    struct fork_node *parent = find(fc, block->parent);
    if (!parent)
        return FORK_NO_PARENT;
    if (parent->children == 1) /* its sibling */
        fork_load_height(fc, parent->block.height + 1);
    node_add(fc, block, parent);
    return FORK_ADDED;
}

const struct fork_node *fork_choice_find(const struct fork_choice *fc, const uint8_t hash[HASH_SIZE])
{
    return find(fc, hash);
}

const struct fork_node *fork_choice_root(const struct fork_choice *fc)
{
    return fc->nodes[0];
}

const struct fork_block *fork_node_block(const struct fork_node *node)
{
    return &node->block;
}

const struct fork_node *fork_node_parent(const struct fork_node *node)
{
    if (fork_node_has_gap(node))
        fork_load_before(node, node->block.height - 1);
    return node->parent;
}

uint64_t fork_node_claim_height(const struct fork_node *node)
{
    return node->claim_height >= node->tree->nodes[0]->block.height ? node->claim_height : 0;
}

static uint32_t index_of(const struct fork_choice *fc, const struct fork_node *node)
{
    return bytemap_get(&fc->by_hash, node->block.hash, HASH_SIZE);
}

const struct fork_node *fork_choice_next_tip(const struct fork_choice *fc, const struct fork_node *tip)
{
    uint32_t end = tip ? index_of(fc, tip) : UINT32_MAX;
    const struct fork_node *next = NULL;
    for (const struct segment *s = fc->segments; s < fc->segments + fc->segment_count; s++)
        if (!s->last->children && index_of(fc, s->last) < end &&
            (!next || index_of(fc, s->last) > index_of(fc, next)))
            next = s->last;
    return next;
}

bool fork_node_is_withheld(const struct fork_node *node)
{
    return node->withheld;
}

bool fork_choice_release(struct fork_choice *fc, const uint8_t hash[HASH_SIZE])
{
    struct fork_node *node = find(fc, hash);
    if (!node || node->released)
        return false;
    node->withheld = false;
    node->released = true;
    segment_note_release(fc, node);
    return true;
}

const struct fork_node *fork_node_at_height(const struct fork_node *node, uint64_t height)
{
    while (node->block.height > height && node->parent) {
        if (node->parent->block.height < height)
            fork_load_before(node, height);
        node = node->jump->block.height >= height ? node->jump : node->parent;
    }
    return node;
}

static const struct fork_node *at_depth(const struct fork_node *node, uint32_t depth)
{
    while (node->depth > depth)
        node = node->jump->depth >= depth ? node->jump : node->parent;
    return node;
}

bool fork_node_leads_to(const struct fork_node *a, const struct fork_node *b)
{
    return a == at_depth(b, a->depth);
}

const struct fork_node *fork_node_common(const struct fork_node *a, const struct fork_node *b)
{
    a = at_depth(a, b->depth);
    b = at_depth(b, a->depth);
    while (a != b) {
        bool apart = a->jump != b->jump;
        a = apart ? a->jump : a->parent;
        b = apart ? b->jump : b->parent;
    }
    return a;
}

size_t fork_choice_count(const struct fork_choice *fc)
{
    return fc->count;
}

const struct fork_node *fork_choice_node(const struct fork_choice *fc, size_t i)
{
    return fc->nodes[i];
}

const struct fork_node *fork_node_at_time(const struct fork_node *node, int64_t time_us)
{
    while (node->block.time_us > time_us && node->parent) {
        if (node->parent->block.time_us < time_us && fork_node_has_gap(node))
            fork_load_middle(node);
        else
            node = node->jump->block.time_us > time_us ? node->jump : node->parent;
    }
    return node;
}

void fork_choice_attest(struct fork_choice *fc, uint32_t validator, uint64_t round,
                        const uint8_t head[HASH_SIZE])
{
    assert(validator < fc->validators);
    struct attestation *latest = &fc->latest[validator];
    if (latest->given && latest->round >= round)
        return;
    latest->given = true;
    latest->round = round;
    memcpy(latest->head, head, HASH_SIZE);
}

void fork_choice_withdraw(struct fork_choice *fc, uint32_t validator)
{
    assert(validator < fc->validators);
    fc->latest[validator].given = false;
}

void fork_choice_exclude(struct fork_choice *fc, uint32_t validator)
{
    assert(validator < fc->validators);
    fc->latest[validator].excluded = true;
}

bool fork_choice_is_excluded(const struct fork_choice *fc, uint32_t validator)
{
    return fc->latest[validator].excluded;
}

static bool has_staged(const struct segment *s)
{
    return s->staged_max >= s->first->block.height;
}

static bool is_better(const struct segment *a, const struct segment *b)
{
    if (a->majority != b->majority)
        return a->majority;
    if (has_staged(a) != has_staged(b))
        return has_staged(a);
    if (a->weight != b->weight)
        return a->weight > b->weight;
    if (a->height_max != b->height_max)
        return a->height_max > b->height_max;
    return memcmp(a->first->block.hash, b->first->block.hash, HASH_SIZE) < 0;
}

/* Only a block without a child can be withheld. */
static const struct fork_node *last_released(const struct segment *segment)
{
    return segment->last->withheld ? segment->last->parent : segment->last;
}

static void segments_weigh(struct fork_choice *fc, uint64_t round)
{
    for (struct segment *s = fc->segments; s < fc->segments + fc->segment_count; s++) {
        const struct fork_node *last = last_released(s);
        *s = (struct segment){s->first,
                              s->last,
                              s->staged_height,
                              .height_max = last->block.height,
                              .staged_max = s->staged_height,
                              .majority = last->claim_height >= s->first->block.height};
    }
    for (uint32_t v = 0; v < fc->validators; v++) {
        const struct attestation *latest = &fc->latest[v];
        const struct fork_node *node;
        if (latest->given && !latest->excluded && latest->round + fc->recent_rounds >= round &&
            (node = find(fc, latest->head)))
            fc->segments[node->segment].weight++;
    }
    /* Children come after their parents, so from the end each branch is complete when it is its turn. */
    for (const struct segment *s = fc->segments + fc->segment_count - 1; s > fc->segments; s--) {
        struct segment *parent = &fc->segments[s->first->parent->segment];
        parent->weight += s->weight;
        if (s->first->withheld)
            continue;
        parent->majority |= s->majority;
        parent->height_max = MAX(parent->height_max, s->height_max);
        parent->staged_max = MAX(parent->staged_max, s->staged_max);
        if (!parent->heavy || is_better(s, parent->heavy))
            parent->heavy = s;
    }
}

const struct fork_node *fork_choice_head(struct fork_choice *fc, const struct fork_node *start,
                                         uint64_t round)
{
    const struct segment *segment = &fc->segments[start->segment];
    assert(!start->withheld);
    if (fc->segment_count > 1)
        segments_weigh(fc, round);
    while (segment->heavy)
        segment = segment->heavy;
    return last_released(segment);
}

uint32_t fork_choice_rivals(const struct fork_choice *fc, const struct fork_node *node)
{
    uint32_t weight = 0;
    for (const struct segment *s = fc->segments + 1; s < fc->segments + fc->segment_count; s++)
        if (s->first != node && s->first->parent == node->parent)
            weight += s->weight;
    return weight;
}

void fork_tree_reindex(struct fork_choice *fc)
{
    bytemap_clear(&fc->by_hash);
    for (size_t i = 0; i < fc->count; i++) {
        jump_set(fc->nodes[i]);
        bytemap_set(&fc->by_hash, fc->nodes[i]->block.hash, HASH_SIZE, (uint32_t)i);
    }
}

void fork_tree_sift(struct fork_choice *fc)
{
    size_t kept = 0;
    for (size_t i = 0; i < fc->count; i++) {
        struct fork_node *node = fc->nodes[i];
        node->children = 0;
        if (node->kept && node->parent && node->parent->kept)
            node->parent->children++;
    }
    for (size_t i = fc->count; i-- > 0;)
        if (fc->nodes[i]->parent && !fc->nodes[i]->parent->kept)
            fc->nodes[i]->parent = NULL;
    for (size_t i = 0; i < fc->count; i++) {
        if (fc->nodes[i]->kept)
            fc->nodes[kept++] = fc->nodes[i];
        else
            free(fc->nodes[i]);
    }
    assert(kept > 0 && !fc->nodes[0]->parent);
    fc->count = kept;
    fork_tree_reindex(fc);
    segments_rebuild(fc);
}

void fork_choice_finalize(struct fork_choice *fc, const struct fork_node *root)
{
    for (size_t i = 0; i < fc->count; i++) {
        struct fork_node *node = fc->nodes[i];
        node->kept = node == root || (node->parent && node->parent->kept);
    }
    fork_tree_sift(fc);
    fc->settled_count = fc->count;
    assert(fc->nodes[0] == root);
}

void fork_choice_reject(struct fork_choice *fc, const struct fork_node *rejected)
{
    assert(rejected->parent);
    for (size_t i = 0; i < fc->count; i++) {
        struct fork_node *node = fc->nodes[i];
        node->kept = node != rejected && (!node->parent || node->parent->kept);
    }
    fork_tree_sift(fc);
}
