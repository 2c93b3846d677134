/*
 * Divides the steps of a merge into batches, each with as many as fit in a block. A merge that is too large
 * is split between namespaces, a namespace that is too large between families (an owner with its dependents,
 * a claim with its volume), and only a family that is too large between its steps. Within a batch the steps
 * keep their order.
 */
#include "merge/merge_plan.h"

#include "base/mem.h"

#include <string.h>

enum phase {
    PHASE_OLD, /* of a namespace or a definition, before it is created again: never in one block with the rest
                */
    PHASE_MAIN,
    PHASE_LAST /* Events, and deletions that others must not find done */
};

/* What steps are sorted by, the most significant first. */
enum level { BY_PHASE, BY_SCOPE, BY_LATENESS, BY_FAMILY, BY_PLACE, LEVELS };

struct rank {
    uint32_t by[LEVELS];
    uint32_t step;
};

static int by_levels(const void *a, const void *b)
{
    const struct rank *x = a, *y = b;
    for (int i = 0; i < LEVELS; i++)
        if (x->by[i] != y->by[i])
            return x->by[i] < y->by[i] ? -1 : 1;
    return 0;
}

static int by_place(const void *a, const void *b)
{
    const struct rank *x = a, *y = b;
    return (x->by[BY_PLACE] > y->by[BY_PLACE]) - (x->by[BY_PLACE] < y->by[BY_PLACE]);
}

/* ---- ranks ---- */

struct ranking {
    struct merge_plan *plan;
    uint32_t *recreations; /* by object, of a container: the place at which it is created again; 0: never */
    uint32_t last_recreation;
    struct rank *previous; /* by object: of its last step so far */
    uint32_t *families;    /* by life: 1 + the place of its family's first step */
    struct bytemap scopes; /* the same, by name */
};

/* The removal of the old one is no step any more if a pass that a further reorg cut short has superseded it.
 */
static void find_recreations(struct ranking *r)
{
    mem_auto bool *marked = mem_calloc(r->plan->object_count, sizeof(*marked));
    for (uint32_t place = 0; place < r->plan->step_count; place++) {
        const struct merge_step *step = &r->plan->steps[r->plan->order[place]];
        uint32_t object = step->outputs[0].object;
        bool follows_deletion = step->role == MERGE_REPLAY && !step->outputs[0].input && marked[object];
        if ((step->replaces != MERGE_NONE || follows_deletion) &&
            merge_is_container(r->plan->objects[object].class))
            r->recreations[object] = r->last_recreation = place;
        marked[object] |= step->role == MERGE_REPLAY && step->marks;
    }
}

static bool precedes_recreation(const struct ranking *r, uint32_t index, uint32_t place)
{
    const struct merge_object *object = &r->plan->objects[index];
    if (place >= r->last_recreation)
        return false;
    const uint32_t containers[] = {index, merge_plan_container(r->plan, &object->key, MERGE_NAMESPACE),
                                   merge_plan_container(r->plan, &object->key, MERGE_DEFINITION)};
    for (size_t i = 0; i < sizeof(containers) / sizeof(*containers); i++)
        if (containers[i] != MERGE_NONE && place < r->recreations[containers[i]])
            return true;
    return false;
}

/* Whether steps of other objects that came before it would fare otherwise after it. */
static bool is_late(const struct merge_plan *plan, const struct merge_step *step)
{
    const struct merge_output *output = step->outputs;
    enum merge_class class = plan->objects[output->object].class;
    if (step->output_count > 1)
        return true;
    if (step->role != MERGE_REPLAY)
        return false;
    if (class == MERGE_RIGHTS)
        return step->in_sequence && output->input;
    return merge_is_container(class) && (step->marks || output->removes);
}

static enum phase phase_of(const struct ranking *r, const struct merge_step *step, uint32_t place, bool late)
{
    const struct merge_object *object = &r->plan->objects[step->outputs[0].object];
    bool grants = object->class == MERGE_RIGHTS && step->in_sequence && !late && !*object->scope;
    if (precedes_recreation(r, step->outputs[0].object, place) || (grants && place < r->last_recreation))
        return PHASE_OLD;
    return object->class == MERGE_EVENT || (late && !*object->scope) ? PHASE_LAST : PHASE_MAIN;
}

/* What has no namespace comes first: objects in namespaces may need it. */
static uint32_t scope_rank(struct ranking *r, const char *scope, uint32_t place)
{
    if (!*scope)
        return 0;
    if (bytemap_get(&r->scopes, scope, strlen(scope)) == BYTEMAP_NONE)
        bytemap_set(&r->scopes, scope, strlen(scope), place + 1);
    return bytemap_get(&r->scopes, scope, strlen(scope));
}

/* Makes a step rank no earlier than another one. */
static void follow(struct rank *rank, const struct rank *before)
{
    rank->by[BY_LATENESS] |= before->by[BY_LATENESS] && before->by[BY_PHASE] >= rank->by[BY_PHASE];
    if (before->by[BY_PHASE] > rank->by[BY_PHASE])
        rank->by[BY_PHASE] = before->by[BY_PHASE];
}

/* No step overtakes the deletion of its namespace or its definition, which may be its cause. */
static void follow_containers(const struct ranking *r, struct rank *rank, const struct merge_object *object)
{
    struct resource_key key = object->key;
    key.namespace = object->scope;
    const uint32_t containers[] = {merge_plan_container(r->plan, &key, MERGE_NAMESPACE),
                                   merge_plan_container(r->plan, &key, MERGE_DEFINITION)};
    for (size_t i = 0; i < sizeof(containers) / sizeof(*containers); i++)
        if (containers[i] != MERGE_NONE && r->previous[containers[i]].by[BY_LATENESS] &&
            (rank->by[BY_PHASE] != PHASE_OLD || r->previous[containers[i]].by[BY_PHASE] == PHASE_OLD))
            follow(rank, &r->previous[containers[i]]);
}

static struct rank rank_of(struct ranking *r, uint32_t place)
{
    struct merge_plan *plan = r->plan;
    const struct merge_step *step = &plan->steps[plan->order[place]];
    const struct merge_object *object = &plan->objects[step->outputs[0].object];
    uint32_t *family = &r->families[merge_plan_family(plan, step->outputs[0].life)];
    bool late = is_late(plan, step);
    struct rank rank = {.step = plan->order[place], .by[BY_PLACE] = place};
    *family = *family ?: place + 1;
    rank.by[BY_PHASE] = phase_of(r, step, place, late);
    rank.by[BY_SCOPE] = scope_rank(r, object->scope, place);
    rank.by[BY_LATENESS] = late;
    follow_containers(r, &rank, object);
    /* No step overtakes one of the same object. */
    for (uint32_t k = 0; k < step->output_count; k++)
        follow(&rank, &r->previous[step->outputs[k].object]);
    bool first = merge_is_container(object->class) || (object->class == MERGE_RIGHTS && step->in_sequence);
    rank.by[BY_FAMILY] = rank.by[BY_LATENESS] || first ? 0 : *family;
    for (uint32_t k = 0; k < step->output_count; k++)
        r->previous[step->outputs[k].object] = rank;
    return rank;
}

static struct rank *rank_steps(struct merge_plan *plan)
{
    struct ranking r = {.plan = plan,
                        .recreations = mem_calloc(plan->object_count, sizeof(*r.recreations)),
                        .previous = mem_calloc(plan->object_count, sizeof(*r.previous)),
                        .families = mem_calloc(plan->life_count, sizeof(*r.families))};
    struct rank *ranks = mem_calloc(plan->step_count, sizeof(*ranks));
    find_recreations(&r);
    for (uint32_t place = 0; place < plan->step_count; place++)
        ranks[place] = rank_of(&r, place);
    free(r.recreations);
    free(r.previous);
    free(r.families);
    bytemap_free(&r.scopes);
    qsort(ranks, plan->step_count, sizeof(*ranks), by_levels);
    return ranks;
}

/* ---- cutting ---- */

struct load {
    size_t outputs, bytes;
};

struct cutting {
    struct merge_plan *plan;
    const struct merge_limits *limits;
    struct rank *ranks;
    uint32_t begin; /* of the batch that is being filled */
    struct load load;
};

static void end_batch(struct cutting *c, uint32_t end)
{
    struct merge_plan *plan = c->plan;
    if (end == c->begin)
        return;
    plan->batches = mem_reallocarray(plan->batches, plan->batch_count + 1, sizeof(*plan->batches));
    plan->batches[plan->batch_count++] = (struct merge_batch){c->begin, end};
    c->begin = end;
    c->load = (struct load){0};
}

/* Adds steps that are to stay together. False: no block takes them. */
static bool add_together(struct cutting *c, uint32_t begin, uint32_t end, size_t bytes_max)
{
    struct load load = {0};
    for (uint32_t i = begin; i < end; i++) {
        load.outputs += c->plan->steps[c->ranks[i].step].weight;
        load.bytes += c->plan->steps[c->ranks[i].step].bytes;
    }
    if (end - begin > 1 && (load.outputs > c->limits->outputs || load.bytes > bytes_max))
        return false;
    if (load.outputs && (c->load.outputs + load.outputs > c->limits->outputs ||
                         c->load.bytes + load.bytes > c->limits->pack_bytes))
        end_batch(c, begin);
    c->load.outputs += load.outputs;
    c->load.bytes += load.bytes;
    return true;
}

/* The end of the steps from begin on that rank alike down to a level. */
static uint32_t run_end(const struct cutting *c, uint32_t begin, enum level level)
{
    uint32_t end = begin + 1;
    size_t len = ((size_t)level + 1) * sizeof(uint32_t);
    while (end < c->plan->step_count && !memcmp(c->ranks[begin].by, c->ranks[end].by, len))
        end++;
    return end;
}

static void add_scope(struct cutting *c, uint32_t begin, uint32_t end)
{
    if (add_together(c, begin, end, c->limits->bytes))
        return;
    while (begin < end) {
        uint32_t family_end = run_end(c, begin, BY_FAMILY);
        if (add_together(c, begin, family_end, c->limits->bytes))
            begin = family_end;
        for (; begin < family_end; begin++)
            add_together(c, begin, begin + 1, c->limits->bytes);
    }
}

void merge_plan_cut(struct merge_plan *plan, const struct merge_limits *limits)
{
    mem_auto struct rank *ranks = rank_steps(plan);
    struct cutting c = {.plan = plan, .limits = limits, .ranks = ranks};
    for (uint32_t begin = 0, end; begin < plan->step_count; begin = end) {
        if (begin && ranks[begin - 1].by[BY_PHASE] == PHASE_OLD && ranks[begin].by[BY_PHASE] != PHASE_OLD)
            end_batch(&c, begin);
        end = run_end(&c, begin, BY_SCOPE);
        add_scope(&c, begin, end);
    }
    end_batch(&c, plan->step_count);
    for (const struct merge_batch *b = plan->batches; b < plan->batches + plan->batch_count; b++)
        qsort(ranks + b->begin, b->end - b->begin, sizeof(*ranks), by_place);
    for (uint32_t i = 0; i < plan->step_count; i++)
        plan->order[i] = ranks[i].step;
}
