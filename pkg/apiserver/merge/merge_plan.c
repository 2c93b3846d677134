/* See merge_plan.h: the order of the steps, and the role of each step for its object. */
#include "merge/merge_plan.h"

#include "base/mem.h"
#include "merge/replayer_internal.h"
#include "object/custom/crd.h"
#include "validator/rbac_policy.h"
#include "validator/registry.h"
#include "validator/upgrade.h"

#include <sodium.h>

/* Makes room for one more of count. */
static void *grow(void *items, uint32_t count, size_t size)
{
    return count & (count - 1) ? items : mem_reallocarray(items, count ? 2 * (size_t)count : 1, size);
}

/* ---- objects and their lives ---- */

enum merge_class merge_class_of(const struct resource_key *key)
{
    static const struct {
        const char *group, *resource;
        enum merge_class class;
    } classes[] = {{"", "namespaces", MERGE_NAMESPACE},
                   {"", "events", MERGE_EVENT},
                   {"", "pods", MERGE_POD},
                   {"", "persistentvolumes", MERGE_VOLUME},
                   {CRD_GROUP, CRD_RESOURCE, MERGE_DEFINITION}};
    for (size_t i = 0; i < sizeof(classes) / sizeof(*classes); i++)
        if (!strcmp(key->resource, classes[i].resource) && !strcmp(key->group, classes[i].group))
            return classes[i].class;
    if (registry_is_key(key) || upgrade_is_key(key))
        return MERGE_MEMBER;
    return rbac_is_policy_key(key) ? MERGE_RIGHTS : MERGE_OBJECT;
}

uint32_t merge_plan_object(const struct merge_plan *plan, const struct resource_key *key)
{
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, key);
    return bytemap_get(&plan->by_key, bytes.data, bytes.len);
}

uint32_t merge_plan_container(const struct merge_plan *plan, const struct resource_key *key,
                              enum merge_class class)
{
    struct resource_key parent;
    if (class == MERGE_NAMESPACE)
        return key_parent(&parent, key) ? merge_plan_object(plan, &parent) : MERGE_NONE;
    mem_auto char *name = mem_printf("%s.%s", key->resource, key->group);
    return merge_plan_object(plan, &(struct resource_key){CRD_GROUP, CRD_RESOURCE, "", name});
}

static uint32_t object_of(struct merge_plan *plan, const struct resource_key *key)
{
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, key);
    uint32_t found = bytemap_get(&plan->by_key, bytes.data, bytes.len);
    if (found != MERGE_NONE)
        return found;
    const char *kept = arena_dup(&plan->arena, buf_str(&bytes), bytes.len + 1);
    struct merge_object object = {.class = merge_class_of(key)};
    key_decode(&object.key, kept, bytes.len);
    object.scope = object.class == MERGE_NAMESPACE ? object.key.name : object.key.namespace;
    plan->objects = grow(plan->objects, plan->object_count, sizeof(object));
    plan->objects[plan->object_count] = object;
    bytemap_set(&plan->by_key, kept, bytes.len, plan->object_count);
    return plan->object_count++;
}

/* Each output without a uid is a life of its own. */
static uint32_t life_of(struct merge_plan *plan, const char *uid)
{
    uint32_t found = bytemap_get(&plan->by_uid, uid, strlen(uid));
    if (found != MERGE_NONE)
        return found;
    struct merge_life life = {.uid = arena_strdup(&plan->arena, uid),
                              .creation = MERGE_NONE,
                              .removal = MERGE_NONE,
                              .family = plan->life_count};
    plan->lives = grow(plan->lives, plan->life_count, sizeof(life));
    plan->lives[plan->life_count] = life;
    if (*uid)
        bytemap_set(&plan->by_uid, life.uid, strlen(uid), plan->life_count);
    return plan->life_count++;
}

uint32_t merge_plan_family(struct merge_plan *plan, uint32_t life)
{
    struct merge_life *lives = plan->lives;
    while (lives[life].family != life)
        life = lives[life].family = lives[lives[life].family].family;
    return life;
}

static void tie(struct merge_plan *plan, uint32_t life, uint32_t other)
{
    uint32_t root = merge_plan_family(plan, life);
    plan->lives[root].family = merge_plan_family(plan, other);
}

/* ---- adding ---- */

static struct merge_output output_of(struct merge_plan *plan, const struct tx *tx,
                                     const struct tx_output *output, const uint8_t *input_ids)
{
    const struct tx_input *input = orphan_direct_input(tx, &output->key);
    struct merge_output out = {.object = object_of(plan, &output->key),
                               .life = life_of(plan, output->uid),
                               .input = input ? input_ids + (input - tx->inputs) * TX_ID_SIZE : NULL,
                               .removes = output->op == TX_OUTPUT_DELETE};
    for (size_t i = 0; i < output->term_count; i++)
        if (!strcmp(output->terms[i].name, "owner"))
            tie(plan, out.life, life_of(plan, output->terms[i].value));
    return out;
}

static void note_id(struct merge_plan *plan, const struct tx *tx, const uint8_t *kept_id)
{
    bytemap_set(&plan->by_id, kept_id, TX_ID_SIZE, plan->step_count);
    if (!sodium_is_zero(tx->original, TX_ID_SIZE) && merge_plan_step(plan, tx->original) == MERGE_NONE)
        bytemap_set(&plan->by_id, arena_dup(&plan->arena, tx->original, TX_ID_SIZE), TX_ID_SIZE,
                    plan->step_count);
}

void merge_plan_add(struct merge_plan *plan, const struct merge_orphan *orphan)
{
    const struct tx *tx = orphan->tx;
    uint8_t *inputs = arena_alloc(&plan->arena, (tx->input_count + 1) * TX_ID_SIZE);
    struct merge_step step = {.number = orphan->number,
                              .id = arena_dup(&plan->arena, tx->id, TX_ID_SIZE),
                              .accepted_us = orphan->accepted_us,
                              .next = MERGE_NONE,
                              .replaces = MERGE_NONE,
                              .marks = !strncmp(tx->verb, "delete", strlen("delete")),
                              .included = orphan->included,
                              .restricted = orphan->restricted,
                              .bytes = (uint32_t)tx->encoded_len,
                              .weight = (uint32_t)tx->output_count,
                              .outputs = arena_alloc(&plan->arena, tx->output_count * sizeof(*step.outputs)),
                              .inputs = inputs,
                              .input_count = (uint32_t)tx->input_count};
    for (size_t i = 0; i < tx->input_count; i++)
        memcpy(inputs + i * TX_ID_SIZE, tx->inputs[i].tx_id, TX_ID_SIZE);
    for (size_t i = 0; i < tx->output_count; i++)
        if (!orphan_is_quota(tx, &tx->outputs[i]))
            step.outputs[step.output_count++] = output_of(plan, tx, &tx->outputs[i], inputs);
    if (orphan->claim_namespace) {
        plan->objects[step.outputs[0].object].scope = arena_strdup(&plan->arena, orphan->claim_namespace);
        tie(plan, step.outputs[0].life, life_of(plan, orphan->claim_uid));
    }
    note_id(plan, tx, step.id);
    plan->steps = grow(plan->steps, plan->step_count, sizeof(step));
    plan->steps[plan->step_count++] = step;
}

uint32_t merge_plan_step(const struct merge_plan *plan, const uint8_t id[TX_ID_SIZE])
{
    return bytemap_get(&plan->by_id, id, TX_ID_SIZE);
}

/* ---- the order ---- */

static int by_acceptance(const void *a, const void *b, void *arg)
{
    const struct merge_step *steps = arg;
    const struct merge_step *x = &steps[*(const uint32_t *)a], *y = &steps[*(const uint32_t *)b];
    if (x->accepted_us != y->accepted_us)
        return x->accepted_us < y->accepted_us ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

/* By acceptance, but each after those that its inputs name: clocks differ, and a rebased form keeps the time
 * of its original. The numbers tell less, since what is abandoned a second time gets a later one. */
static void order_steps(struct merge_plan *plan)
{
    uint32_t count = plan->step_count, placed = 0;
    mem_auto uint32_t *sorted = mem_calloc(count, sizeof(*sorted));
    mem_auto uint32_t *stack = mem_calloc(count, sizeof(*stack));
    mem_auto uint32_t *visits = mem_calloc(count, sizeof(*visits)); /* 1 + the inputs that were followed */
    for (uint32_t i = 0; i < count; i++)
        sorted[i] = i;
    qsort_r(sorted, count, sizeof(*sorted), by_acceptance, plan->steps);
    plan->order = mem_calloc(count, sizeof(*plan->order));
    for (uint32_t i = 0; i < count; i++) {
        uint32_t depth = 0;
        if (!visits[sorted[i]])
            visits[stack[depth++] = sorted[i]] = 1;
        while (depth) {
            uint32_t top = stack[depth - 1];
            size_t input = visits[top]++ - 1;
            if (input == plan->steps[top].input_count) {
                plan->order[placed++] = stack[--depth];
                continue;
            }
            uint32_t before = merge_plan_step(plan, plan->steps[top].inputs + input * TX_ID_SIZE);
            if (before != MERGE_NONE && !visits[before])
                visits[stack[depth++] = before] = 1;
        }
    }
}

/* ---- what each step is to its object ---- */

static void link_steps(struct merge_plan *plan)
{
    for (uint32_t i = 0; i < plan->step_count; i++) {
        uint32_t index = plan->order[i];
        struct merge_step *step = &plan->steps[index];
        for (uint32_t k = 0; k < step->output_count; k++) {
            struct merge_output *output = &step->outputs[k];
            struct merge_life *life = &plan->lives[output->life];
            output->maker = output->input ? merge_plan_step(plan, output->input) : MERGE_NONE;
            if (output->maker != MERGE_NONE && plan->steps[output->maker].outputs[0].object == output->object)
                plan->steps[output->maker].next = index;
            if (!output->input && step->output_count == 1 &&
                (life->creation == MERGE_NONE || life->removal != MERGE_NONE)) {
                life->creation = index; /* a pod whose eviction is revoked comes back with its uid */
                life->removal = MERGE_NONE;
            }
            if (output->removes && life->removal == MERGE_NONE)
                life->removal = index;
        }
    }
}

/* Only what a removal builds on is undone by it: a step of another branch was not known to who deleted. */
static void find_undone(struct merge_plan *plan)
{
    for (uint32_t i = plan->step_count; i-- > 0;) {
        struct merge_step *step = &plan->steps[plan->order[i]];
        for (uint32_t k = 0; k < step->output_count; k++) {
            struct merge_output *output = &step->outputs[k];
            output->undone |= output->removes;
            if (!output->undone || output->maker == MERGE_NONE)
                continue;
            struct merge_step *maker = &plan->steps[output->maker];
            for (uint32_t m = 0; m < maker->output_count; m++)
                maker->outputs[m].undone |= maker->outputs[m].object == output->object;
        }
    }
}

static enum merge_class class_of(const struct merge_plan *plan, const struct merge_step *step)
{
    return plan->objects[step->outputs[0].object].class;
}

/* The chain checks rights at each transaction's place, so a role that was there for a while has to be there
 * again while what it allowed comes in. Returns whether there is anything of the kind. */
static bool find_sequence(struct merge_plan *plan)
{
    bool rights = false, restricted = false, revokes_everywhere = false;
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct merge_output *output = plan->steps[i].outputs;
        const struct merge_object *object = &plan->objects[output->object];
        rights |= object->class == MERGE_RIGHTS;
        revokes_everywhere |= object->class == MERGE_RIGHTS && output->input && !*object->scope;
        restricted |= plan->steps[i].restricted;
    }
    for (uint32_t i = 0; rights && restricted && i < plan->step_count; i++) {
        struct merge_step *step = &plan->steps[i];
        enum merge_class class = class_of(plan, step);
        /* A block has the change of a namespace before all writes in it (chain/order.h), so keeping its place
         * may take a further block. Only cluster-wide permissions apply to it. */
        bool keeps_place = class != MERGE_NAMESPACE || !step->outputs[0].input || revokes_everywhere;
        step->in_sequence = class == MERGE_RIGHTS || (step->restricted && keeps_place);
    }
    return rights && restricted;
}

static void find_transient(struct merge_plan *plan, bool rights_matter)
{
    mem_auto uint32_t *removals = mem_calloc(plan->object_count, sizeof(*removals)); /* 1 + the last place */
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct merge_output *output = plan->steps[plan->order[i]].outputs;
        if (output->removes)
            removals[output->object] = i + 1;
    }
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct merge_step *step = &plan->steps[plan->order[i]];
        const struct merge_object *object = &plan->objects[step->outputs[0].object];
        struct merge_life *life = &plan->lives[step->outputs[0].life];
        if (life->creation != plan->order[i] || life->removal == MERGE_NONE || step->included)
            continue;
        uint32_t namespace = merge_plan_container(plan, &object->key, MERGE_NAMESPACE);
        bool in_vain = namespace != MERGE_NONE && removals[namespace] > i; /* all that it allowed is gone */
        life->transient =
            object->class != MERGE_MEMBER && (object->class != MERGE_RIGHTS || !rights_matter || in_vain);
    }
}

static void give_role(const struct merge_plan *plan, uint32_t index, struct merge_step *step)
{
    const struct merge_life *life = &plan->lives[step->outputs[0].life];
    if (life->transient && life->creation == index) {
        step->role = MERGE_TRANSIENT;
        step->weight = 2;
        return;
    }
    for (uint32_t k = 0; k < step->output_count; k++)
        if (!plan->lives[step->outputs[k].life].transient || !step->outputs[k].undone)
            return;
    step->role = MERGE_SUPERSEDED;
    step->weight = step->bytes = 0;
}

/* Transient objects between two of one name do not count, unless there is no older one. */
static void find_replacements(struct merge_plan *plan)
{
    mem_auto uint32_t *removals = mem_calloc(plan->object_count, sizeof(*removals)); /* 1 + the step */
    mem_auto uint32_t *lives = mem_calloc(plan->object_count, sizeof(*lives));       /* 1 + the last one */
    for (uint32_t i = 0; i < plan->step_count; i++) {
        struct merge_step *step = &plan->steps[plan->order[i]];
        for (uint32_t k = 0; k < step->output_count; k++) {
            const struct merge_output *output = &step->outputs[k];
            uint32_t *removal = &removals[output->object];
            bool transient = plan->lives[output->life].transient;
            if (lives[output->object])
                tie(plan, output->life, lives[output->object] - 1);
            lives[output->object] = output->life + 1;
            if (output->removes && (!transient || !*removal))
                *removal = plan->order[i] + 1;
            if (output->input || transient || !*removal)
                continue;
            step->replaces = *removal - 1;
            plan->steps[step->replaces].replaced = true;
        }
    }
}

void merge_plan_finish(struct merge_plan *plan, const struct merge_limits *limits)
{
    if (!plan->step_count)
        return;
    order_steps(plan);
    link_steps(plan);
    find_undone(plan);
    find_transient(plan, find_sequence(plan));
    for (uint32_t i = 0; i < plan->step_count; i++)
        give_role(plan, i, &plan->steps[i]);
    find_replacements(plan);
    merge_plan_cut(plan, limits);
}

void merge_plan_free(struct merge_plan *plan)
{
    free(plan->steps);
    free(plan->objects);
    free(plan->lives);
    free(plan->order);
    free(plan->batches);
    bytemap_free(&plan->by_id);
    bytemap_free(&plan->by_key);
    bytemap_free(&plan->by_uid);
    arena_free(&plan->arena);
    *plan = (struct merge_plan){0};
}
