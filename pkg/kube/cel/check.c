/*
 * The type checker. It continues after an error: the type "error" is compatible with every type, so that each
 * error is reported once.
 */
#include "cel/compile_internal.h"

#include <assert.h>

#define OVERLOADS_MAX 16 /* of one name */

/* The names that loops have given, the innermost first. */
struct scope {
    const struct scope *outer;
    const char *name;
    const struct cel_type *type;
    size_t slot;
};

static const struct cel__overload *const libraries[] = {
    cel__operators,  cel__conversions, cel__times,     cel__lists,         cel__strings,
    cel__printing,   cel__patterns,    cel__optionals, cel__urls,          cel__addresses,
    cel__quantities, cel__versions,    cel__formats,   cel__authorization, cel__patches,
};

static const struct cel_type *check(struct cel__compiler *c, const struct scope *scope,
                                    struct cel__node *node);

static const char *type_name(struct cel__compiler *c, const struct cel_type *type)
{
    cel_type_append(cel__text(c->run), cel__resolve(c->run, type, true));
    return cel__text_value(c->run).text;
}

void cel__report_mismatch(struct cel__compiler *c, const struct cel__node *node,
                          const struct cel_type *expected, const struct cel_type *found)
{
    cel__report(c, node->at, "expected type '%s' but found '%s'", type_name(c, expected),
                type_name(c, found));
}

static bool agrees(struct cel__compiler *c, const struct cel_type *a, const struct cel_type *b)
{
    return cel__unify(c, &a, &b, 1);
}

static void expect(struct cel__compiler *c, const struct cel__node *node, const struct cel_type *type)
{
    if (!agrees(c, type, node->type))
        cel__report_mismatch(c, node, type, node->type);
}

static const struct cel_type *new_parameter(struct cel__compiler *c)
{
    return cel__type(c->run, CEL_PARAMETER, NULL, NULL);
}

/* Whether nothing is known of a type. A parameter is dyn from then on. */
static bool settle_as_dyn(struct cel__compiler *c, const struct cel_type *type)
{
    return (type->kind >= CEL_DYN || type->kind == CEL_ERROR) && agrees(c, CEL_T(DYN), type);
}

static const struct cel_type *undeclared(struct cel__compiler *c, const struct cel__node *node)
{
    cel__report(c, node->at, "undeclared reference to '%s' (in container '')",
                node->name + (*node->name == '.'));
    return CEL_T(ERROR);
}

/* ---- names and fields ---- */

static const struct cel_type *become(struct cel__node *node, enum cel__op op, size_t slot,
                                     const struct cel_type *type)
{
    node->op = op;
    node->slot = slot;
    node->count = 0;
    return type;
}

/* Makes the node what a name stands for: a local, a variable or a type. NULL: it stands for nothing. */
static const struct cel_type *look_up(struct cel__compiler *c, const struct scope *scope,
                                      struct cel__node *node, const char *name)
{
    for (; scope; scope = scope->outer)
        if (!strcmp(scope->name, name))
            return become(node, OP_LOCAL, scope->slot, scope->type);
    for (size_t i = 0; i < c->env->count; i++) {
        const struct cel_variable *variable = &c->env->variables[i];
        if (variable->type && !strcmp(variable->name, name)) {
            c->program.uses |= 1U << i;
            return become(node, OP_VARIABLE, i, variable->type);
        }
    }
    for (enum cel_kind kind = 0; kind <= CEL_CIDR; kind++) {
        if (!strcmp(cel__kind_name(kind), name)) {
            node->value = CEL__VALUE(CEL_TYPE, .integer = kind);
            return become(node, OP_CONSTANT, 0, cel__type(c->run, CEL_TYPE, NULL, &cel_plain_types[kind]));
        }
    }
    return NULL;
}

static const struct cel_type *field_type(struct cel__compiler *c, const struct cel__node *node,
                                         const struct cel_type *of)
{
    if (of->kind == CEL_MAP)
        return of->item;
    if (of->kind != CEL_OBJECT) {
        if (!settle_as_dyn(c, of))
            cel__report(c, node->at, "type '%s' does not support field selection", type_name(c, of));
        return CEL_T(DYN);
    }
    const struct cel_type *type = cel__member_type(of, cel__unescape(c->run, cel__str(node->name)));
    if (!type)
        cel__report(c, node->at, "undefined field '%s'", node->name);
    return type ? type : CEL_T(ERROR);
}

static const struct cel_type *check_name(struct cel__compiler *c, const struct scope *scope,
                                         struct cel__node *node)
{
    const char *name = cel__dotted_name(c, node);
    const struct cel_type *type = name ? look_up(c, scope, node, name) : NULL;
    if (type || node->op == OP_VARIABLE)
        return type ? type : undeclared(c, node);

    const struct cel_type *operand = cel__resolve(c->run, check(c, scope, node->args[0]), false);
    bool of_optional = operand->kind == CEL_OPTIONAL;
    type = field_type(c, node, of_optional ? operand->item : operand);
    if (node->op == OP_HAS)
        return T_BOOL;
    return of_optional || node->optional ? cel__type(c->run, CEL_OPTIONAL, NULL, type) : type;
}

/* ---- calls ---- */

/* The overloads of a name, with NULL at the end; NULL if there are none. */
static const struct cel__overload **overloads_of(struct cel__compiler *c, const char *name)
{
    const struct cel__overload *found[OVERLOADS_MAX + 1] = {0};
    size_t count = 0;
    cel__spend(c->run, 32);
    for (size_t i = 0; i < CEL__COUNT(libraries); i++) {
        if (libraries[i] == cel__patches && !c->env->has_patch_types)
            continue;
        for (const struct cel__overload *overload = libraries[i]; overload->name; overload++) {
            if (overload->name[1] != name[1] || strcmp(overload->name, name) != 0)
                continue;
            assert(count < OVERLOADS_MAX);
            found[count++] = overload;
        }
    }
    return count ? cel__dup(c->run, found, (count + 1) * sizeof(*found)) : NULL;
}

/* A type of a table, with the parameters of one call for A and B. */
static const struct cel_type *instantiate(struct cel__compiler *c, const struct cel_type *type,
                                          const struct cel_type *parameters[2])
{
    if (type && type->kind == CEL_PARAMETER) {
        const struct cel_type **own = &parameters[type == T_B];
        return *own ? *own : (*own = new_parameter(c));
    }
    if (!type || !type->item)
        return type;
    return cel__type(c->run, type->kind, instantiate(c, type->key, parameters),
                     instantiate(c, type->item, parameters));
}

/* The result's type; NULL if the overload does not take the arguments. */
static const struct cel_type *try_overload(struct cel__compiler *c, const struct cel__node *call,
                                           const struct cel__overload *overload)
{
    const struct cel_type *given[CEL__ARGS_MAX] = {0}, *taken[CEL__ARGS_MAX] = {0}, *parameters[2] = {0};
    size_t count = 0;
    while (count < CEL__ARGS_MAX && overload->args[count])
        count++;
    if (count != call->count)
        return NULL;
    for (size_t i = 0; i < count; i++) {
        given[i] = call->args[i]->type;
        taken[i] = instantiate(c, overload->args[i], parameters);
    }
    if (!cel__unify(c, given, taken, count))
        return NULL;
    return cel__resolve(c->run, instantiate(c, overload->result, parameters), false);
}

static const struct cel_type *no_overload(struct cel__compiler *c, const struct cel__node *call)
{
    size_t method = *call->name == '.';
    struct buf *out = cel__text(c->run);
    buf_puts(out, method ? "" : "(");
    for (size_t i = 0; i < call->count; i++) {
        buf_puts(out, i > method ? ", " : "");
        cel_type_append(out, cel__resolve(c->run, call->args[i]->type, true));
        buf_puts(out, i < method ? ".(" : "");
    }
    cel__report(c, call->at, "found no matching overload for '%s' applied to '%s)'", call->name + method,
                buf_str(out));
    return CEL_T(ERROR);
}

/* Keeps the overloads that take the arguments: with dyn among these, there may be several. */
static const struct cel_type *choose_overloads(struct cel__compiler *c, struct cel__node *call)
{
    const struct cel_type *result = NULL;
    size_t kept = 0;
    for (size_t i = 0; call->overloads[i]; i++) {
        const struct cel_type *type = try_overload(c, call, call->overloads[i]);
        if (!type)
            continue;
        call->overloads[kept++] = call->overloads[i];
        result = !result || cel__same_type(c->run, result, type) ? type : CEL_T(DYN);
    }
    call->overloads[kept] = NULL;
    return result ? result : no_overload(c, call);
}

/* sets.contains(a, b) looks like a method of `sets`. */
static void find_function(struct cel__compiler *c, struct cel__node *call)
{
    const char *prefix = *call->name == '.' ? cel__dotted_name(c, call->args[0]) : NULL;
    call->overloads = prefix ? overloads_of(c, cel__printf(c->run, "%s%s", prefix, call->name)) : NULL;
    if (!call->overloads) {
        call->overloads = overloads_of(c, call->name);
        return;
    }
    call->name = call->overloads[0]->name;
    call->args++;
    call->count--;
}

static const struct cel_type *check_call(struct cel__compiler *c, const struct scope *scope,
                                         struct cel__node *call)
{
    find_function(c, call);
    for (size_t i = 0; i < call->count; i++)
        check(c, scope, call->args[i]);
    if (call->overloads)
        return choose_overloads(c, call);
    const char *other_style = *call->name == '.' ? call->name + 1 : cel__printf(c->run, ".%s", call->name);
    return overloads_of(c, other_style) ? no_overload(c, call) : undeclared(c, call);
}

static const struct cel_type *check_logic(struct cel__compiler *c, const struct scope *scope,
                                          struct cel__node *node)
{
    for (size_t i = 0; i < node->count; i++) {
        check(c, scope, node->args[i]);
        expect(c, node->args[i], T_BOOL);
    }
    return T_BOOL;
}

/* ---- lists, maps and loops ---- */

/* The type of what an item, key or value adds to its container. */
static const struct cel_type *check_part(struct cel__compiler *c, const struct scope *scope,
                                         struct cel__node *part)
{
    const struct cel_type *type = check(c, scope, part);
    if (part->if_present && type->kind == CEL_OPTIONAL)
        return type->item;
    if (part->if_present && type->kind != CEL_DYN)
        cel__report_mismatch(c, part, cel__type(c->run, CEL_OPTIONAL, NULL, type), type);
    return type;
}

/* The type that items, keys or values have in common. */
static const struct cel_type *check_parts(struct cel__compiler *c, const struct scope *scope,
                                          struct cel__node *node, size_t first, size_t stride)
{
    const struct cel_type *common = NULL;
    for (size_t i = first; i < node->count; i += stride) {
        const struct cel_type *type = check_part(c, scope, node->args[i]);
        if (common)
            type = agrees(c, common, type) ? cel__wider(c->run, common, type) : CEL_T(DYN);
        common = type;
    }
    return common ? common : new_parameter(c);
}

static const struct cel_type *check_map(struct cel__compiler *c, const struct scope *scope,
                                        struct cel__node *node)
{
    const struct cel_type *key = check_parts(c, scope, node, 0, 2);
    return cel__type(c->run, CEL_MAP, key, check_parts(c, scope, node, 1, 2));
}

static const struct cel_type *check_object(struct cel__compiler *c, const struct scope *scope,
                                           struct cel__node *node)
{
    const struct cel_type *object = cel__patch_type(c, node->name);
    for (size_t i = 0; i < node->count; i += 2) {
        struct cel__node *name = node->args[i], *value = node->args[i + 1];
        const struct cel_type *wanted = cel__member_type(object, name->value),
                              *given = check_part(c, scope, value);
        check(c, scope, name);
        if (!wanted)
            cel__report(c, name->at, "undefined field '%s'", name->value.text);
        else if (!agrees(c, wanted, given))
            cel__report_mismatch(c, value, wanted, given);
    }
    return object;
}

static const struct scope *declare(struct cel__compiler *c, const struct scope *outer, const char *name,
                                   const struct cel_type *type)
{
    struct scope *scope = cel__alloc(c->run, sizeof(*scope));
    *scope = (struct scope){outer, name, type, outer ? outer->slot + 1 : 0};
    if (c->program._locals <= scope->slot)
        c->program._locals = scope->slot + 1;
    return scope;
}

static const struct scope *declare_loop_names(struct cel__compiler *c, const struct scope *scope,
                                              const struct cel__node *loop)
{
    const struct cel_type *range = cel__resolve(c->run, loop->args[LOOP_RANGE]->type, false);
    const struct cel_type *key = range->kind == CEL_LIST ? T_INT : range->key, *value = range->item;
    if (settle_as_dyn(c, range)) {
        key = value = CEL_T(DYN);
    } else if (!key) {
        cel__report(
            c, loop->args[LOOP_RANGE]->at,
            "expression of type '%s' cannot be range of a comprehension (must be list, map, or dynamic)",
            type_name(c, range));
        key = value = CEL_T(ERROR);
    }
    if (!loop->loop_names[1])
        return declare(c, scope, loop->loop_names[0], range->kind == CEL_LIST ? value : key);
    return declare(c, declare(c, scope, loop->loop_names[0], key), loop->loop_names[1], value);
}

static const struct cel_type *check_loop(struct cel__compiler *c, const struct scope *scope,
                                         struct cel__node *loop)
{
    check(c, scope, loop->args[LOOP_RANGE]);
    scope = declare(c, scope, loop->name, check(c, scope, loop->args[LOOP_START]));
    loop->slot = scope->slot;
    const struct scope *inner = declare_loop_names(c, scope, loop);
    check(c, inner, loop->args[LOOP_WHILE]);
    check(c, inner, loop->args[LOOP_NEXT]);
    expect(c, loop->args[LOOP_NEXT], scope->type);
    return cel__resolve(c->run, check(c, scope, loop->args[LOOP_RESULT]), false);
}

static const struct cel_type *type_of(struct cel__compiler *c, const struct scope *scope,
                                      struct cel__node *node)
{
    switch (node->op) {
    case OP_CONSTANT:
        return &cel_plain_types[node->value.kind];
    case OP_CALL:
        return check_call(c, scope, node);
    case OP_AND:
    case OP_OR:
        return check_logic(c, scope, node);
    case OP_LIST:
        return cel__type(c->run, CEL_LIST, NULL, check_parts(c, scope, node, 0, 1));
    case OP_MAP:
        return node->name ? check_object(c, scope, node) : check_map(c, scope, node);
    case OP_LOOP:
        return check_loop(c, scope, node);
    case OP_LET:
        scope = declare(c, scope, node->name, check(c, scope, node->args[0]));
        node->slot = scope->slot;
        return check(c, scope, node->args[1]);
    default:
        return check_name(c, scope, node);
    }
}

static const struct cel_type *check(struct cel__compiler *c, const struct scope *scope,
                                    struct cel__node *node)
{
    return node->type = type_of(c, scope, node);
}

static void settle(struct cel__compiler *c, struct cel__node *node)
{
    node->type = cel__resolve(c->run, node->type, true);
    for (size_t i = 0; i < node->count; i++)
        settle(c, node->args[i]);
}

void cel__check(struct cel__compiler *c, struct cel__node *root)
{
    check(c, NULL, root);
    settle(c, root);
}
