/*
 * Type unification: whether two types are compatible. dyn is compatible with every type. A type parameter is
 * bound to the first type that it meets, and widened by later ones: in `c ? 1 : dyn(2)` it ends as dyn.
 */
#include "cel/compile_internal.h"

struct cel__binding {
    struct cel__binding *earlier;
    struct cel_type *parameter;
    const struct cel_type *was;
};

const struct cel_type cel__parameters[2] = {{.kind = CEL_PARAMETER}, {.kind = CEL_PARAMETER}};
const struct cel_type cel__list_of_a = {CEL_LIST, .item = T_A};
const struct cel_type cel__map_of_a_b = {CEL_MAP, .key = T_A, .item = T_B};

const struct cel_type *cel__type(struct cel_run *run, enum cel_kind kind, const struct cel_type *key,
                                 const struct cel_type *item)
{
    struct cel_type *type = cel__alloc(run, sizeof(*type));
    type->kind = kind;
    type->key = key;
    type->item = item;
    return type;
}

const struct cel_type *cel__resolve(struct cel_run *run, const struct cel_type *type, bool final)
{
    for (; type->kind == CEL_PARAMETER && type->item; type = type->item)
        cel__spend(run, 1);
    if (!type->item)
        return final && type->kind == CEL_PARAMETER ? CEL_T(DYN) : type;
    cel__enter(run);
    type = cel__type(run, type->kind, type->key ? cel__resolve(run, type->key, final) : NULL,
                     cel__resolve(run, type->item, final));
    cel__leave(run);
    return type;
}

bool cel__same_type(struct cel_run *run, const struct cel_type *a, const struct cel_type *b)
{
    if (a == b || !a || !b || a->kind != b->kind || a->kind == CEL_OBJECT || a->kind == CEL_PARAMETER)
        return a == b;
    cel__enter(run);
    bool same = cel__same_type(run, a->key, b->key) && cel__same_type(run, a->item, b->item);
    cel__leave(run);
    return same;
}

/* Whether a says nothing that b does not say. */
static bool covers(struct cel_run *run, const struct cel_type *a, const struct cel_type *b)
{
    if (!a || a->kind >= CEL_DYN)
        return true;
    if (a->kind != b->kind || a->kind == CEL_OBJECT)
        return a == b;
    cel__enter(run);
    bool all = a->kind == CEL_TYPE || (covers(run, a->key, b->key) && covers(run, a->item, b->item));
    cel__leave(run);
    return all;
}

const struct cel_type *cel__wider(struct cel_run *run, const struct cel_type *a, const struct cel_type *b)
{
    return covers(run, a, b) ? a : b;
}

static bool occurs(struct cel_run *run, const struct cel_type *parameter, const struct cel_type *in)
{
    if (!in || in == parameter)
        return in;
    cel__enter(run);
    bool found = occurs(run, parameter, in->key) || occurs(run, parameter, in->item);
    cel__leave(run);
    return found;
}

/* Parameters are made for one compilation, so they may be written to. */
static bool assign(struct cel__compiler *c, const struct cel_type *parameter, const struct cel_type *type)
{
    if (occurs(c->run, parameter, type))
        return false;
    struct cel__binding *binding = cel__alloc(c->run, sizeof(*binding));
    *binding = (struct cel__binding){c->trail, (struct cel_type *)parameter, parameter->item};
    binding->parameter->item = type;
    c->trail = binding;
    return true;
}

static bool agree(struct cel__compiler *c, const struct cel_type *a, const struct cel_type *b);

static bool meet(struct cel__compiler *c, const struct cel_type *parameter, const struct cel_type *type)
{
    const struct cel_type *bound = parameter->item;
    if (!bound)
        return assign(c, parameter, type);
    if (!agree(c, type, bound))
        return false;
    assign(c, parameter, cel__wider(c->run, type, bound));
    return true;
}

static bool may_be_null(enum cel_kind kind)
{
    return kind == CEL_DURATION || kind == CEL_TIMESTAMP || kind >= CEL_OPTIONAL;
}

static bool shapes_agree(struct cel__compiler *c, const struct cel_type *a, const struct cel_type *b)
{
    if (a->kind == CEL_DYN || a->kind == CEL_ERROR || b->kind == CEL_DYN || b->kind == CEL_ERROR)
        return true;
    if (a->kind != b->kind)
        return (a->kind == CEL_NULL && may_be_null(b->kind)) || (b->kind == CEL_NULL && may_be_null(a->kind));
    return a->kind == CEL_TYPE ||
           (a->kind != CEL_OBJECT && agree(c, a->key, b->key) && agree(c, a->item, b->item));
}

static bool agree(struct cel__compiler *c, const struct cel_type *a, const struct cel_type *b)
{
    if (a == b)
        return true;
    bool agreed;
    cel__enter(c->run);
    if (b->kind == CEL_PARAMETER)
        agreed = meet(c, b, a) || (!b->item && a->kind == CEL_PARAMETER && meet(c, a, b));
    else
        agreed = a->kind == CEL_PARAMETER ? meet(c, a, b) : shapes_agree(c, a, b);
    cel__leave(c->run);
    return agreed;
}

bool cel__unify(struct cel__compiler *c, const struct cel_type *const *a, const struct cel_type *const *b,
                size_t count)
{
    c->trail = NULL;
    for (size_t i = 0; i < count; i++) {
        if (agree(c, a[i], b[i]))
            continue;
        for (; c->trail; c->trail = c->trail->earlier)
            c->trail->parameter->item = c->trail->was;
        return false;
    }
    return true;
}
