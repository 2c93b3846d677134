/*
 * The interpreter. An error is a value that propagates through every operation, except that && and || ignore
 * it when another operand decides the result.
 */
#include "cel/compile_internal.h"
#include "cel/time_slice.h"

#include <ctype.h>
#include <math.h>

#define LOCALS_ON_STACK 6

struct frame {
    struct cel_run *run;
    const struct cel_value *variables;
    struct cel_value *locals;
};

typedef struct cel_value evaluator(const struct frame *f, const struct cel__step *step);
static evaluator eval;

static struct cel_value eval_leaf(const struct frame *f, const struct cel__step *step)
{
    if (step->op == OP_CONSTANT)
        return step->value;
    return step->op == OP_LOCAL ? f->locals[step->slot] : f->variables[step->slot];
}

/* ---- selections ---- */

/* An index that can be none counts as found, with an error for its item. */
static bool find_item(struct cel_run *run, struct cel_value *out, struct cel_value list,
                      struct cel_value index)
{
    if (!cel__is_number(index.kind)) {
        *out = cel_error(run, "unsupported index type '%s' in list", cel__kind_name(index.kind));
        return true;
    }
    if (index.kind == CEL_DOUBLE && index.real != trunc(index.real)) {
        *out = cel_error(run, "unsupported index value %g in list", index.real);
        return true;
    }
    if (index.kind == CEL_DOUBLE)
        index = cel__uint(index.real >= 0 && index.real < list.len ? index.real : list.len);
    if (index.natural >= list.len)
        return false;
    *out = cel__item(run, list, index.natural);
    return true;
}

static struct cel_value missing(struct cel_run *run, struct cel_value from, struct cel_value key)
{
    return cel_error(run, "%s: %s", from.kind == CEL_LIST ? "index out of bounds" : "no such key",
                     cel__shown(run, key));
}

static struct cel_value eval_selection(const struct frame *f, const struct cel__step *step)
{
    struct cel_value from = eval(f, step->args[0]);
    bool optional = step->optional || from.kind == CEL_OPTIONAL;
    if (from.kind == CEL_ERROR)
        return from;
    if (from.kind == CEL_OPTIONAL && !from.inner)
        return step->op == OP_HAS ? cel__bool(false) : from;
    if (from.kind == CEL_OPTIONAL)
        from = *from.inner;

    struct cel_value key = step->count > 1 ? eval(f, step->args[1]) : step->value, value = key;
    bool found = key.kind == CEL_ERROR;
    if (!found && from.kind == CEL_LIST)
        found = find_item(f->run, &value, from, key);
    else if (!found && (from.kind == CEL_MAP || from.kind == CEL_OBJECT))
        found = cel__find(f->run, &value, from, key);
    if (!found && from.kind == CEL_MAP && from.type && from.type->lacks_nothing) {
        value = cel__container(f->run, CEL_MAP, 0);
        found = true;
    }
    cel__charge(f->run, found || !optional || step->op == OP_HAS);
    if (step->op == OP_HAS)
        return found && value.kind == CEL_ERROR ? value : cel__bool(found);
    if (optional)
        return found ? cel__some(f->run, value) : CEL__NONE;
    return found ? value : missing(f->run, from, key);
}

/* ---- calls ---- */

/* Of a list only the first item is looked at; functions mind the others. */
static bool is_of_type(struct cel_run *run, const struct cel_value *value, const struct cel_type *type)
{
    if (type->kind != value->kind)
        return type->kind >= CEL_DYN;
    return type->kind != CEL_LIST || !value->len || !cel__has_order(type->item->kind) ||
           cel__item(run, *value, 0).kind == type->item->kind;
}

static const struct cel__overload *dispatch(const struct cel__step *step, const struct cel__call *call)
{
    for (const struct cel__overload *const *overload = step->overloads; *overload; overload++) {
        size_t i = 0;
        while (i < call->count && is_of_type(call->run, &call->args[i], (*overload)->args[i]))
            i++;
        if (i == call->count)
            return *overload;
    }
    return NULL;
}

static struct cel_value no_overload(const char *name, const struct cel__call *call)
{
    name += *name == '.';
    if (!isalpha((unsigned char)*name))
        return CEL__NO_OVERLOAD;
    struct buf *kinds = cel__text(call->run);
    for (size_t i = 0; i < call->count; i++)
        buf_printf(kinds, "%s%s", i ? ", " : "", cel__kind_name(call->args[i].kind));
    return cel_error(call->run, "no such overload: %s(%s)", name, buf_str(kinds));
}

static struct cel_value apply(const struct cel__step *step, struct cel__call *call)
{
    for (size_t i = 0; i < call->count; i++)
        if (call->args[i].kind == CEL_ERROR)
            return call->args[i];
    const struct cel__overload *overload = dispatch(step, call);
    if (!overload)
        return no_overload(step->overloads[0]->name, call);
    call->variant = overload->variant;
    return overload->function(call);
}

static struct cel_value eval_call(const struct frame *f, const struct cel__step *step)
{
    struct cel__call call = {.run = f->run, .count = step->count, .pattern = step->pattern};
    for (size_t i = 0; i < step->count; i++)
        call.args[i] = eval(f, step->args[i]);
    enum cel__price price = step->overloads[0]->price;
    if (step->overloads[1] && price < PRICE_EQUAL)
        price = PRICE_UNIT;
    if (!step->free_of_charge)
        cel__charge(f->run, cel__cost_of_call(price, &call));
    struct cel_value result = apply(step, &call);
    cel__charge(f->run, cel__cost_of_result(price, f->run, result));
    return result;
}

/* ---- what evaluates its arguments only if they are needed ---- */

static struct cel_value as_error(struct cel_value value)
{
    return value.kind == CEL_ERROR ? value : CEL__NO_OVERLOAD;
}

static struct cel_value eval_logic(const struct frame *f, const struct cel__step *step)
{
    bool decisive = step->op == OP_OR;
    struct cel_value result = cel__bool(!decisive);
    for (size_t i = 0; i < step->count; i++) {
        struct cel_value term = eval(f, step->args[i]);
        if (term.kind == CEL_BOOL && term.truth == decisive)
            return term;
        if (term.kind != CEL_BOOL && result.kind == CEL_BOOL)
            result = as_error(term);
    }
    return result;
}

static struct cel_value eval_not_false(const struct frame *f, const struct cel__step *step)
{
    struct cel_value value = eval(f, step->args[0]);
    cel__charge(f->run, 1);
    return cel__bool(value.kind != CEL_BOOL || value.truth);
}

static struct cel_value eval_choice(const struct frame *f, const struct cel__step *step)
{
    struct cel_value condition = eval(f, step->args[0]);
    return condition.kind == CEL_BOOL ? eval(f, step->args[condition.truth ? 1 : 2]) : as_error(condition);
}

static struct cel_value eval_fallback(const struct frame *f, const struct cel__step *step)
{
    struct cel_value first = eval(f, step->args[0]);
    if (first.kind != CEL_OPTIONAL)
        return first;
    if (!first.inner)
        return eval(f, step->args[1]);
    return step->op == OP_OR_VALUE ? *first.inner : first;
}

/* ---- lists, maps and loops ---- */

/* False for an optional part that is not there. */
static bool eval_part(const struct frame *f, struct cel_value *out, const struct cel__step *step)
{
    *out = eval(f, step);
    if (!step->if_present || out->kind == CEL_ERROR)
        return true;
    if (out->kind == CEL_OPTIONAL && !out->inner)
        return false;
    *out = out->kind == CEL_OPTIONAL ? *out->inner
                                     : cel__fault("cannot initialize optional entry from non-optional value");
    return true;
}

static struct cel_value eval_list(const struct frame *f, const struct cel__step *step)
{
    struct cel_value list = cel__container(f->run, CEL_LIST, step->count), item;
    for (size_t i = 0; i < step->count; i++) {
        if (!eval_part(f, &item, step->args[i]))
            continue;
        if (item.kind == CEL_ERROR)
            return item;
        cel__append(f->run, &list, item);
    }
    return list;
}

static struct cel_value eval_map(const struct frame *f, const struct cel__step *step)
{
    struct cel_value map = cel__container(f->run, CEL_MAP, step->count / 2), value;
    for (size_t i = 0; i < step->count; i += 2) {
        struct cel_value key = eval(f, step->args[i]);
        if (key.kind == CEL_ERROR)
            return key;
        if (!eval_part(f, &value, step->args[i + 1]))
            continue;
        if (value.kind == CEL_ERROR)
            return value;
        struct cel_value *earlier = cel__entry(f->run, map, key);
        if (earlier)
            *earlier = value;
        else
            cel__insert(f->run, &map, key, value);
    }
    return map;
}

static struct cel_value eval_loop(const struct frame *f, const struct cel__step *step)
{
    struct cel__cursor at = {.of = eval(f, step->args[LOOP_RANGE])};
    if (at.of.kind == CEL_ERROR)
        return at.of;
    if (at.of.kind != CEL_LIST && at.of.kind != CEL_MAP)
        return cel_error(f->run, "got '%s', expected iterable type", cel__kind_name(at.of.kind));
    struct cel_value *accumulator = &f->locals[step->slot], *names = accumulator + 1;
    *accumulator = eval(f, step->args[LOOP_START]);
    while (cel__next(f->run, &at) && cel_is_true(eval(f, step->args[LOOP_WHILE]))) {
        names[0] = at.key;
        if (step->two_names || at.of.kind == CEL_LIST)
            names[step->two_names] = at.value;
        *accumulator = eval(f, step->args[LOOP_NEXT]);
    }
    return eval(f, step->args[LOOP_RESULT]);
}

static struct cel_value eval_let(const struct frame *f, const struct cel__step *step)
{
    f->locals[step->slot] = eval(f, step->args[0]);
    return eval(f, step->args[1]);
}

static struct cel_value eval(const struct frame *f, const struct cel__step *step)
{
    static evaluator *const evaluators[] = {
        [OP_CONSTANT] = eval_leaf,
        [OP_VARIABLE] = eval_leaf,
        [OP_LOCAL] = eval_leaf,
        [OP_SELECT] = eval_selection,
        [OP_HAS] = eval_selection,
        [OP_INDEX] = eval_selection,
        [OP_INDEX_OPTIONAL] = eval_selection,
        [OP_CALL] = eval_call,
        [OP_AND] = eval_logic,
        [OP_OR] = eval_logic,
        [OP_NOT_FALSE] = eval_not_false,
        [OP_CHOICE] = eval_choice,
        [OP_OR_OPTIONAL] = eval_fallback,
        [OP_OR_VALUE] = eval_fallback,
        [OP_LIST] = eval_list,
        [OP_MAP] = eval_map,
        [OP_LOOP] = eval_loop,
        [OP_LET] = eval_let,
    };
    cel__enter(f->run);
    cel__charge(f->run, step->cost);
    struct cel_value value = evaluators[step->op](f, step);
    cel__leave(f->run);
    return value;
}

struct cel_value cel__eval_constant(struct cel_run *run, const struct cel__step *step)
{
    run->_call_cost = 0;
    return eval(&(struct frame){.run = run}, step);
}

/* Each program has its own limit of cost, also one that is evaluated for a lazy field of another. */
static struct cel_value eval_program(struct cel_run *run, const struct cel_program *program,
                                     const struct cel_value *values)
{
    struct cel_value few[LOCALS_ON_STACK];
    struct frame f = {run, values, few};
    if (program->_locals > LOCALS_ON_STACK)
        f.locals = cel__alloc(run, program->_locals * sizeof(*f.locals));
    uint64_t outer_cost = run->_call_cost;
    run->_call_cost = 0;
    cel__enter(run);
    struct cel_value value = eval(&f, program->_root);
    cel__leave(run);
    run->_call_cost = outer_cost;
    return value;
}

static struct cel_value try_program(struct cel_run *run, const struct cel_program *program,
                                    const struct cel_value *values)
{
    if (!setjmp(*run->_cancel))
        return eval_program(run, program, values);
    run->cancelled = true;
    run->_depth = 0;
    return cel__fault(run->_why);
}

struct cel_value cel_evaluate(struct cel_run *run, const struct cel_program *program,
                              const struct cel_value *values)
{
    if (run->_cancel)
        return eval_program(run, program, values);
    jmp_buf cancel;
    run->cancelled = false;
    run->_cancel = &cancel;
    cel__time_slice_counts(true);
    struct cel_value value = try_program(run, program, values);
    cel__time_slice_counts(false);
    run->_cancel = NULL;
    return value;
}
