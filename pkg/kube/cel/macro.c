/*
 * Macro expansion. Each macro becomes the loop that the language defines for it, so that its type, errors and
 * cost follow from those of its parts. Names with an @ cannot be written in an expression.
 */
#include "cel/compile_internal.h"

#define ACCUMULATOR "@result"
#define UNSORTED "@unsorted"

/* range.macro(names..., [filter,] body) */
struct use {
    struct cel__compiler *c;
    size_t at;
    const char *names[2];
    struct cel__node *range, *filter, *body;
};

static struct cel__node *build(const struct use *use, enum cel__op op, const char *name,
                               struct cel__node *const *args)
{
    struct cel__node *node = cel__node(use->c, op, use->at, name);
    for (; *args; args++)
        cel__adopt(use->c, node, *args);
    return node;
}

#define NODE(use, op, name, ...) build((use), (op), (name), (struct cel__node *[]){__VA_ARGS__, NULL})
#define CALL(use, name, ...) NODE((use), OP_CALL, (name), __VA_ARGS__)

static struct cel__node *named(const struct use *use, const char *name)
{
    return cel__node(use->c, OP_VARIABLE, use->at, name);
}

static struct cel__node *so_far(const struct use *use)
{
    return named(use, ACCUMULATOR);
}

static struct cel__node *constant(const struct use *use, struct cel_value value)
{
    struct cel__node *node = cel__node(use->c, OP_CONSTANT, use->at, NULL);
    node->value = value;
    return node;
}

static struct cel__node *copy(struct cel__compiler *c, const struct cel__node *node)
{
    struct cel__node *twin = cel__dup(c->run, node, sizeof(*node));
    twin->count = 0;
    for (size_t i = 0; i < node->count; i++)
        cel__adopt(c, twin, copy(c, node->args[i]));
    return twin;
}

static struct cel__node *loop(const struct use *use, struct cel__node *start, struct cel__node *go_on,
                              struct cel__node *next, struct cel__node *result)
{
    if (use->filter)
        next = CALL(use, "_?_:_", use->filter, next, so_far(use));
    struct cel__node *node = NODE(use, OP_LOOP, ACCUMULATOR, use->range, start, go_on, next, result);
    memcpy(node->loop_names, use->names, sizeof(use->names));
    return node;
}

/* A loop over the whole range that fills a list or a map. */
static struct cel__node *collect(const struct use *use, enum cel__op container, struct cel__node *next)
{
    return loop(use, NODE(use, container, NULL, NULL), constant(use, cel__bool(true)), next, so_far(use));
}

static struct cel__node *expand_all(struct use *use)
{
    return loop(use, constant(use, cel__bool(true)), CALL(use, "@not_false", so_far(use)),
                NODE(use, OP_AND, NULL, so_far(use), use->body), so_far(use));
}

static struct cel__node *expand_exists(struct use *use)
{
    return loop(use, constant(use, cel__bool(false)), CALL(use, "@not_false", CALL(use, "!_", so_far(use))),
                NODE(use, OP_OR, NULL, so_far(use), use->body), so_far(use));
}

static struct cel__node *expand_exists_one(struct use *use)
{
    use->filter = use->body;
    return loop(use, constant(use, cel__int(0)), constant(use, cel__bool(true)),
                CALL(use, "_+_", so_far(use), constant(use, cel__int(1))),
                CALL(use, "_==_", so_far(use), constant(use, cel__int(1))));
}

static struct cel__node *expand_map(struct use *use)
{
    return collect(use, OP_LIST, CALL(use, "_+_", so_far(use), NODE(use, OP_LIST, NULL, use->body)));
}

static struct cel__node *expand_filter(struct use *use)
{
    use->filter = use->body;
    use->body = named(use, use->names[0]);
    return expand_map(use);
}

static struct cel__node *expand_values(struct use *use)
{
    return collect(use, OP_MAP,
                   CALL(use, "cel.@mapInsert", so_far(use), named(use, use->names[0]), use->body));
}

static struct cel__node *expand_entries(struct use *use)
{
    return collect(use, OP_MAP, CALL(use, "cel.@mapInsert", so_far(use), use->body));
}

static struct cel__node *expand_sort_by(struct use *use)
{
    struct cel__node *list = use->range;
    use->range = named(use, UNSORTED);
    return NODE(use, OP_LET, UNSORTED, list,
                CALL(use, ".@sortByAssociatedKeys", named(use, UNSORTED), expand_map(use)));
}

static struct cel__node *expand_opt_flat_map(struct use *use)
{
    struct cel__node *value = CALL(use, ".value", copy(use->c, use->range));
    return CALL(use, "_?_:_", CALL(use, ".hasValue", use->range),
                NODE(use, OP_LET, use->names[0], value, use->body), CALL(use, "optional.none", NULL));
}

static struct cel__node *expand_opt_map(struct use *use)
{
    use->body = CALL(use, "optional.of", use->body);
    return expand_opt_flat_map(use);
}

static const struct macro {
    const char *name;
    unsigned names;
    bool may_filter;
    struct cel__node *(*expand)(struct use *use);
} macros[] = {
    {".all", 1, false, expand_all},
    {".all", 2, false, expand_all},
    {".exists", 1, false, expand_exists},
    {".exists", 2, false, expand_exists},
    {".exists_one", 1, false, expand_exists_one},
    {".exists_one", 2, false, expand_exists_one},
    {".existsOne", 2, false, expand_exists_one},
    {".map", 1, true, expand_map},
    {".filter", 1, false, expand_filter},
    {".transformList", 2, true, expand_map},
    {".transformMap", 2, true, expand_values},
    {".transformMapEntry", 2, true, expand_entries},
    {".sortBy", 1, false, expand_sort_by},
    {".optMap", 1, false, expand_opt_map},
    {".optFlatMap", 1, false, expand_opt_flat_map},
};

static struct cel__node *apply(struct cel__compiler *c, const struct macro *macro,
                               const struct cel__node *call)
{
    struct use use = {.c = c, .at = call->at, .range = call->args[0], .body = call->args[call->count - 1]};
    if (call->count > macro->names + 2)
        use.filter = call->args[call->count - 2];
    for (size_t i = 0; i < macro->names; i++) {
        const struct cel__node *name = call->args[1 + i];
        if (name->op != OP_VARIABLE)
            cel__refuse(c, name->at, "argument must be a simple name");
        if (i && !strcmp(name->name, use.names[0]))
            cel__refuse(c, name->at, "duplicate variable name: %s", name->name);
        use.names[i] = name->name;
    }
    return macro->expand(&use);
}

/* cel.bind(name, value, body) */
static struct cel__node *expand_bind(struct use *use)
{
    return NODE(use, OP_LET, use->names[0], use->filter, use->body);
}

static bool is_bind(const struct cel__node *call)
{
    return !strcmp(call->name, ".bind") && call->count == 4 && call->args[0]->op == OP_VARIABLE &&
           !strcmp(call->args[0]->name, "cel");
}

struct cel__node *cel__expand(struct cel__compiler *c, struct cel__node *call)
{
    if (!strcmp(call->name, "has") && call->count == 1) {
        struct cel__node *field = call->args[0];
        if (field->op != OP_SELECT || field->optional)
            cel__refuse(c, field->at, "invalid argument to has() macro");
        field->op = OP_HAS;
        field->at = call->at;
        return field;
    }
    if (c->unit->for_devices && is_bind(call))
        return apply(c, &(struct macro){".bind", 1, true, expand_bind}, call);
    for (const struct macro *macro = macros; macro < macros + CEL__COUNT(macros); macro++) {
        size_t least = macro->names + 2;
        if (call->count >= least && call->count <= least + macro->may_filter &&
            !strcmp(call->name, macro->name))
            return apply(c, macro, call);
    }
    return call;
}
