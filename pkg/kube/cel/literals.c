/* Kubernetes' checks of literals beyond their types: lists and maps are homogeneous, and strings parse. */
#include "cel/compile_internal.h"

static void check_uniform(struct cel__compiler *c, const struct cel__node *node, size_t stride)
{
    const struct cel_type *first[2] = {0};
    for (size_t i = 0; i < node->count; i++) {
        const struct cel__node *part = node->args[i];
        const struct cel_type *type = part->if_present && part->type->item ? part->type->item : part->type;
        if (i < stride) {
            first[i] = type;
        } else if (!cel__same_type(c->run, first[i % stride], type)) {
            cel__report_mismatch(c, part, first[i % stride], type);
            if (node->op == OP_LIST)
                return;
        }
    }
}

static bool is_string(const struct cel__node *node)
{
    return node->op == OP_CONSTANT && node->value.kind == CEL_STRING;
}

static bool argument_parses(struct cel__compiler *c, const struct cel__node *call,
                            const struct cel__node *arg)
{
    if (!strcmp(call->name, ".matches"))
        return !cel__pattern_compile(c->run, &c->run->_pattern, arg->value);
    if (strcmp(call->name, "duration") != 0 && strcmp(call->name, "timestamp") != 0)
        return true;
    struct cel__call conversion = {
        .run = c->run, .args = {arg->value}, .count = 1, .variant = call->overloads[0]->variant};
    return call->overloads[0]->function(&conversion).kind != CEL_ERROR;
}

/* The arguments of format may be of any types. */
static void walk(struct cel__compiler *c, const struct cel__node *node, bool in_format)
{
    if (node->op == OP_CALL && node->count) {
        const struct cel__node *last = node->args[node->count - 1];
        if (last->op == OP_CONSTANT && last->value.kind != CEL_NULL && !argument_parses(c, node, last))
            cel__report(c, last->at, "invalid %s argument", node->name + (*node->name == '.'));
        if (!strcmp(node->name, ".format")) {
            in_format = true;
            if (is_string(node->args[0]) && last->op == OP_LIST)
                cel__check_format(c, node);
        }
    }
    if (!in_format && (node->op == OP_LIST || (node->op == OP_MAP && !node->name)))
        check_uniform(c, node, node->op == OP_MAP ? 2 : 1);
    for (size_t i = 0; i < node->count; i++)
        walk(c, node->args[i], in_format);
}

void cel__check_literals(struct cel__compiler *c, const struct cel__node *root)
{
    walk(c, root, false);
}
