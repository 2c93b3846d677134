/*
 * Cost estimation: the worst-case cost of an expression, from the bounds of a schema. A definition must be
 * accepted here if and only if Kubernetes accepts it, so this uses Kubernetes' numbers even where they are
 * not true bounds: map keys have no length, and a path that does not begin at a variable is assumed to begin
 * at `self`.
 */
#include "cel/estimate_internal.h"

struct estimator {
    struct cel_run *run;
    const struct cel_type *root;
    struct cel__guess *locals;
    bool for_devices;
};

static struct cel__span either(struct cel__span a, struct cel__span b)
{
    return CEL__SPAN(a.min < b.min ? a.min : b.min, a.max > b.max ? a.max : b.max);
}

static struct cel__parts parts_of_either(const struct cel__parts *a, const struct cel__parts *b)
{
    if (!a->kind || !b->kind)
        return (struct cel__parts){0};
    return (struct cel__parts){a->kind, either(a->keys, b->keys), either(a->values, b->values)};
}

static void follow(const struct estimator *e, struct cel__guess *out, const struct cel__guess *from,
                   const struct cel_type *place)
{
    out->place = from->on_path ? place : e->root;
    out->on_path = true;
}

/* Makes out a key, or an item or value, of a list or map. */
static void step_into(const struct estimator *e, struct cel__guess *out, const struct cel__guess *from,
                      bool key)
{
    follow(e, out, from, !from->place ? NULL : key ? from->place->key : from->place->item);
    out->size = !from->parts.kind ? CEL__ANY_SIZE : key ? from->parts.keys : from->parts.values;
}

static struct cel__span size_by_type(const struct cel__guess *guess, struct cel__span otherwise)
{
    if (guess->place)
        return CEL__SPAN(0, guess->place->size_max);
    const struct cel_type *type = guess->node->type;
    while (type->kind == CEL_OPTIONAL)
        type = type->item;
    return cel__has_order(type->kind) && !cel__is_text(type->kind) ? CEL__SPAN(1, 1) : otherwise;
}

static void estimate_name(const struct estimator *e, struct cel__guess *out)
{
    const struct cel__guess variable = {.on_path = true, .place = e->root, .size = CEL__ANY_SIZE};
    const struct cel__guess *named = out->node->op == OP_LOCAL ? &e->locals[out->node->slot] : &variable;
    out->cost = 1;
    out->on_path = named->on_path;
    out->place = named->place;
    out->parts = named->parts;
    out->size = size_by_type(out, named->size);
}

static void estimate_selection(const struct estimator *e, struct cel__guess *out,
                               const struct cel__guess *from)
{
    enum cel_kind kind = from->node->type->kind;
    out->cost = cel_cost_sum(out->cost, out->node->optional || kind == CEL_MAP || kind == CEL_OBJECT);
    if (out->node->optional)
        return;
    /* Kubernetes finds the bounds of a field such as `namespace` only by its escaped name. */
    struct cel_value name = cel__str(out->node->name);
    bool has_bounds = from->place && from->place->kind == CEL_OBJECT && !cel_is_reserved(name.text, name.len);
    has_bounds |= e->for_devices;
    follow(e, out, from, has_bounds ? cel__member_type(from->place, cel__unescape(e->run, name)) : NULL);
}

static struct cel__span span_of(const struct cel__guess *parts, size_t count, size_t first, size_t stride)
{
    struct cel__span span = CEL__SPAN(count ? UINT64_MAX : 0, 0);
    for (size_t i = first; i < count; i += stride)
        span = either(span, parts[i].size);
    return span;
}

static void estimate_container(struct cel__guess *out, const struct cel__guess *parts)
{
    size_t count = out->node->count;
    if (out->node->op == OP_LIST) {
        out->cost = cel_cost_sum(out->cost, CEL__COST_LIST);
        out->size = CEL__SPAN(count, count);
        out->parts = (struct cel__parts){CEL_LIST, CEL__SPAN(1, 1), span_of(parts, count, 0, 1)};
    } else {
        out->cost = cel_cost_sum(out->cost, CEL__COST_MAP);
        out->size = CEL__SPAN(count / 2, count / 2);
        out->parts = (struct cel__parts){CEL_MAP, span_of(parts, count, 0, 2), span_of(parts, count, 1, 2)};
    }
}

static void estimate_call(const struct estimator *e, struct cel__guess *out, const struct cel__guess *args)
{
    const struct cel__node *call = out->node;
    if (!strcmp(call->name, "_?_:_")) {
        out->cost = cel_cost_sum(args[0].cost, args[1].cost > args[2].cost ? args[1].cost : args[2].cost);
        out->size = either(args[1].size, args[2].size);
        out->parts = parts_of_either(&args[1].parts, &args[2].parts);
        return;
    }
    uint64_t dearest = 0;
    for (const struct cel__overload **overload = call->overloads; *overload; overload++) {
        struct cel__span size = CEL__ANY_SIZE;
        uint64_t cost = cel__estimate_call(&size, *overload, args, call->count);
        dearest = cost > dearest ? cost : dearest;
        if (size.known)
            out->size = out->size.known ? either(out->size, size) : size;
    }
    out->cost = cel_cost_sum(out->cost, dearest);
    if (!strcmp(call->name, "_[_]") && args[0].node->type->kind != CEL_OPTIONAL) {
        step_into(e, out, &args[0], false);
    } else if (!strcmp(call->name, "_+_")) {
        out->parts = parts_of_either(&args[0].parts, &args[1].parts);
    } else if (!strcmp(call->name, "dyn")) {
        out->size = args[0].size;
        out->parts = args[0].parts;
    }
}

/* Gives a loop or a let its locals, once what they begin with is known. */
static void declare(struct estimator *e, const struct cel__node *node, const struct cel__guess *args)
{
    struct cel__guess *local = &e->locals[node->slot];
    *local = args[node->op == OP_LET ? 0 : LOOP_START];
    const struct cel__guess *range = &args[LOOP_RANGE];
    bool over_list = range->parts.kind == CEL_LIST || range->node->type->kind == CEL_LIST;
    for (size_t i = 0; i < 2 && node->loop_names[i]; i++) {
        *++local = (struct cel__guess){0};
        step_into(e, local, range, node->loop_names[1] ? i == 0 : !over_list);
    }
}

static void estimate_loop(struct cel__guess *out, const struct cel__guess *args)
{
    struct cel__span rounds = args[LOOP_RANGE].size;
    uint64_t once = cel_cost_sum(args[LOOP_RANGE].cost, args[LOOP_START].cost + args[LOOP_RESULT].cost);
    out->cost = cel_cost_sum(
        once, cel_cost_product(rounds.max, cel_cost_sum(args[LOOP_WHILE].cost, args[LOOP_NEXT].cost)));
    if (args[LOOP_START].parts.kind) {
        out->size = CEL__SPAN(rounds.min, rounds.max);
        out->parts = args[LOOP_NEXT].parts;
    }
}

/* out has the cost of the arguments. Kept out of the recursion, whose frames have to be small. */
__attribute__((noinline)) static void conclude(struct estimator *e, struct cel__guess *out,
                                               const struct cel__guess *args)
{
    switch (out->node->op) {
    case OP_CONSTANT:
        if (out->node->value.kind == CEL_TYPE) {
            estimate_name(e, out);
        } else {
            uint64_t size = cel__size(e->run, out->node->value);
            out->size = CEL__SPAN(size, size);
        }
        break;
    case OP_VARIABLE:
    case OP_LOCAL:
        estimate_name(e, out);
        break;
    case OP_SELECT:
        estimate_selection(e, out, args);
        break;
    case OP_LIST:
    case OP_MAP:
        estimate_container(out, args);
        break;
    case OP_CALL:
        estimate_call(e, out, args);
        break;
    case OP_LOOP:
        estimate_loop(out, args);
        break;
    case OP_LET:
        out->cost = cel_cost_sum(out->cost, CEL__COST_LIST);
        out->size = args[1].size;
        out->parts = args[1].parts;
        break;
    default:
        break;
    }
    if (!out->size.known)
        out->size = size_by_type(out, CEL__ANY_SIZE);
}

/* out is zeroed. */
static void estimate(struct estimator *e, struct cel__guess *out, const struct cel__node *node)
{
    struct cel__guess *args = cel__alloc(e->run, node->count * sizeof(*args));
    out->node = node;
    for (size_t i = 0; i < node->count; i++) {
        if ((node->op == OP_LOOP && i == LOOP_WHILE) || (node->op == OP_LET && i == 1))
            declare(e, node, args);
        estimate(e, &args[i], node->args[i]);
        out->cost = cel_cost_sum(out->cost, args[i].cost);
    }
    conclude(e, out, args);
}

uint64_t cel__estimate(struct cel__compiler *c, const struct cel__node *root)
{
    struct estimator e = {c->run, c->env->sizes, cel__alloc(c->run, c->program._locals * sizeof(*e.locals)),
                          c->unit->for_devices};
    struct cel__guess guess = {0};
    estimate(&e, &guess, root);
    return guess.cost;
}
