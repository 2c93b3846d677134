/*
 * The planner: turns checked nodes into the steps of a program. What is precomputed here costs nothing at run
 * time, so constant folding covers exactly what cel-go's does: lists, maps and conversions of constants,
 * patterns, and `in` a list of constants.
 *
 * cel-go charges one unit for a path such as a.b[c], and one for each selection in it. A path that is an
 * index or a branch of ?: is part of the outer one, and is charged only for its selections.
 */
#include "cel/compile_internal.h"

#include "pattern/pattern.h"

static enum cel__op op_of(const struct cel__node *node)
{
    return node->op == OP_CALL && !node->overloads[0]->function ? (enum cel__op)node->overloads[0]->variant
                                                                : node->op;
}

static bool selects(enum cel__op op)
{
    return op == OP_SELECT || op == OP_HAS || op == OP_INDEX || op == OP_INDEX_OPTIONAL;
}

static bool begins_path(const struct cel__node *node)
{
    enum cel__op op = op_of(node);
    if (!selects(op))
        return op == OP_VARIABLE || op == OP_LOCAL;
    enum cel__op operand = op_of(node->args[0]);
    return op != OP_HAS && !selects(operand) && operand != OP_VARIABLE && operand != OP_LOCAL &&
           operand != OP_CHOICE;
}

static bool is_within_path(enum cel__op parent, size_t index, bool parent_within)
{
    if (parent == OP_CHOICE)
        return index > 0;
    return selects(parent) && (parent_within || parent == OP_HAS || index > 0);
}

static struct cel_value keep(struct cel_run *kept, struct cel_value value)
{
    if (cel__is_text(value.kind))
        value.text = cel__dup(kept, value.text, value.len);
    return value;
}

static void fold(struct cel_run *kept, struct cel__step *step)
{
    for (size_t i = 0; i < step->count; i++)
        if (step->args[i]->op != OP_CONSTANT)
            return;
    struct cel_value value = cel__eval_constant(kept, step);
    if (value.kind == CEL_ERROR)
        cel__cancel(kept, value.text);
    /* Threads share it, so nothing may grow in place. */
    if (value.kind == CEL_LIST || value.kind == CEL_MAP)
        value.items->room = value.items->used;
    step->op = OP_CONSTANT;
    step->value = value;
    step->cost = 0;
}

static bool is_in(const struct cel__overload *table, const char *name)
{
    while (table->name && strcmp(table->name, name) != 0)
        table++;
    return table->name;
}

static const struct pattern *keep_pattern(struct cel_unit *unit, struct cel_value source)
{
    struct cel__kept_pattern *kept = cel_unit_alloc(unit, sizeof(*kept));
    kept->next = unit->patterns;
    unit->patterns = kept;
    const char *fault = cel__pattern_compile(&unit->kept, &kept->pattern, source);
    if (fault)
        cel__cancel(&unit->kept, fault);
    cel__count_memory(&unit->kept, 4096 + 16 * pattern_size(kept->pattern));
    return kept->pattern;
}

static bool is_key(struct cel_value value)
{
    return value.kind >= CEL_BOOL && value.kind <= CEL_STRING;
}

static void plan_membership(struct cel__step *step, struct cel_value list)
{
    step->free_of_charge = true;
    for (size_t i = 0; i < list.len; i++)
        step->free_of_charge &= is_key(list.items->at[i]);
    if (!list.len) {
        step->op = OP_CONSTANT;
        step->value = cel__bool(false);
    }
}

static void plan_call(struct cel_unit *unit, struct cel__step *step, const struct cel__node *call)
{
    size_t count = 0;
    while (call->overloads[count])
        count++;
    step->overloads = cel__dup(&unit->kept, call->overloads, (count + 1) * sizeof(*call->overloads));
    if (is_in(cel__conversions, call->name))
        fold(&unit->kept, step);
    if (step->count < 2 || step->args[1]->op != OP_CONSTANT)
        return;
    struct cel_value second = step->args[1]->value;
    if (second.kind == CEL_STRING && is_in(cel__patterns, call->name))
        step->pattern = keep_pattern(unit, second);
    else if (second.kind == CEL_LIST && count == 1 && call->overloads[0]->price == PRICE_IN_LIST)
        plan_membership(step, second);
}

static const struct cel__step *plan(struct cel_unit *unit, const struct cel__node *node, bool within_path)
{
    struct cel__step *step = cel_unit_alloc(unit, sizeof(*step) + node->count * sizeof(*step->args));
    step->op = op_of(node);
    step->cost = !within_path && begins_path(node);
    step->optional = node->optional || step->op == OP_INDEX_OPTIONAL;
    step->if_present = node->if_present;
    step->two_names = node->loop_names[1];
    step->count = node->count;
    for (size_t i = 0; i < node->count; i++)
        step->args[i] = plan(unit, node->args[i], is_within_path(step->op, i, within_path));

    switch (step->op) {
    case OP_CONSTANT:
        step->value = keep(&unit->kept, node->value);
        break;
    case OP_SELECT:
    case OP_HAS:
        step->value = keep(&unit->kept, cel__str(node->name));
        break;
    case OP_LIST:
    case OP_MAP:
        step->cost = step->op == OP_LIST ? CEL__COST_LIST : CEL__COST_MAP;
        fold(&unit->kept, step);
        break;
    case OP_INDEX:
    case OP_INDEX_OPTIONAL:
        if (step->args[1]->op == OP_CONSTANT && !is_key(step->args[1]->value))
            cel__cancel(&unit->kept, cel__printf(&unit->kept, "invalid qualifier type: %s",
                                                 cel__kind_name(step->args[1]->value.kind)));
        break;
    case OP_CALL:
        plan_call(unit, step, node);
        break;
    default:
        step->slot = node->slot;
    }
    return step;
}

const struct cel__step *cel__plan(struct cel__compiler *c, const struct cel__node *root)
{
    return plan(c->unit, root, false);
}
