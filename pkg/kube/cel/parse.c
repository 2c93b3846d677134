/* The recursive-descent parser. It stops at the first error. Operators become calls, such as "_+_". */
#include "cel/compile_internal.h"

#define ANY_OPERAND                                                                                         \
    "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, " \
    "IDENTIFIER}"
#define DOTTED_PARTS_MAX 8
#define TYPE_PARTS_MAX 64

struct parser {
    struct cel__compiler *c;
    struct cel__token token;
    unsigned depth;
};

static const struct binary {
    const char *symbol, *name;
    int strength;
    enum cel__op op;
} binaries[] = {
    {"||", "_||_", 1, OP_OR},   {"&&", "_&&_", 2, OP_AND},  {"==", "_==_", 3, OP_CALL},
    {"!=", "_!=_", 3, OP_CALL}, {"<", "_<_", 3, OP_CALL},   {"<=", "_<=_", 3, OP_CALL},
    {">", "_>_", 3, OP_CALL},   {">=", "_>=_", 3, OP_CALL}, {"in", "@in", 3, OP_CALL},
    {"+", "_+_", 4, OP_CALL},   {"-", "_-_", 4, OP_CALL},   {"*", "_*_", 5, OP_CALL},
    {"/", "_/_", 5, OP_CALL},   {"%", "_%_", 5, OP_CALL},
};

struct cel__node *cel__node(struct cel__compiler *c, enum cel__op op, size_t at, const char *name)
{
    struct cel__node *node = cel__alloc(c->run, sizeof(*node));
    node->op = op;
    node->at = at;
    node->name = name;
    return node;
}

struct cel__node *cel__adopt(struct cel__compiler *c, struct cel__node *parent, struct cel__node *arg)
{
    /* The array is full whenever the count is a power of two. */
    if (!(parent->count & (parent->count - 1))) {
        struct cel__node **args = cel__alloc(c->run, (2 * parent->count + 1) * sizeof(*args));
        for (size_t i = 0; i < parent->count; i++)
            args[i] = parent->args[i];
        parent->args = args;
    }
    parent->args[parent->count++] = arg;
    if (parent->height <= arg->height)
        parent->height = arg->height + 1;
    if (parent->height > CEL__HEIGHT_MAX)
        cel__cancel(c->run, "max recursion depth exceeded");
    return parent;
}

static const char *dotted_name(struct cel__compiler *c, const struct cel__node *node, unsigned parts_max)
{
    if (node->op == OP_VARIABLE)
        return node->name;
    if (node->op != OP_SELECT || node->optional || node->height >= parts_max)
        return NULL;
    const char *before = dotted_name(c, node->args[0], parts_max);
    return before ? cel__printf(c->run, "%s.%s", before, node->name) : NULL;
}

const char *cel__dotted_name(struct cel__compiler *c, const struct cel__node *node)
{
    return dotted_name(c, node, DOTTED_PARTS_MAX);
}

/* Moves on, and returns where the token was. */
static size_t advance(struct parser *p)
{
    size_t at = p->token.at;
    p->token = cel__lex(p->c, at + p->token.len);
    return at;
}

static bool sees(const struct parser *p, const char *symbol)
{
    return p->token.kind == TOKEN_SYMBOL &&
           cel__is(cel__string(p->c->source + p->token.at, p->token.len), symbol);
}

static bool takes(struct parser *p, const char *symbol)
{
    if (!sees(p, symbol))
        return false;
    advance(p);
    return true;
}

static const char *token_text(const struct parser *p)
{
    return p->token.kind == TOKEN_END ? "<EOF>"
                                      : cel__dup(p->c->run, p->c->source + p->token.at, p->token.len);
}

static _Noreturn void mismatched(struct parser *p, const char *expected)
{
    cel__refuse(p->c, p->token.at, "Syntax error: mismatched input '%s' expecting %s", token_text(p),
                expected);
}

static void expect(struct parser *p, const char *symbol)
{
    if (!takes(p, symbol))
        cel__refuse(p->c, p->token.at, "Syntax error: missing '%s' at '%s'", symbol, token_text(p));
}

static const char *expect_name(struct parser *p)
{
    if (p->token.kind != TOKEN_NAME)
        mismatched(p, "IDENTIFIER");
    const char *name = token_text(p);
    advance(p);
    return name;
}

static struct cel__node *parse_expression(struct parser *p);

/* At the opening parenthesis; receiver may be NULL. */
static struct cel__node *parse_call(struct parser *p, const char *name, struct cel__node *receiver)
{
    struct cel__node *call = cel__node(p->c, OP_CALL, advance(p), name);
    if (receiver)
        cel__adopt(p->c, call, receiver);
    for (bool more = !sees(p, ")"); more; more = takes(p, ","))
        cel__adopt(p->c, call, parse_expression(p));
    expect(p, ")");
    return cel__expand(p->c, call);
}

static struct cel__node *parse_field_name(struct parser *p)
{
    struct cel__node *node = cel__node(p->c, OP_CONSTANT, p->token.at, NULL);
    node->value = cel__str(expect_name(p));
    return node;
}

/* type is that of an object, or NULL. */
static struct cel__node *parse_container(struct parser *p, enum cel__op op, const char *type)
{
    const char *closing = op == OP_LIST ? "]" : "}";
    struct cel__node *node = cel__node(p->c, op, advance(p), type);
    for (bool more = !takes(p, ","); more && !sees(p, closing); more = takes(p, ",")) {
        bool if_present = takes(p, "?");
        if (op == OP_MAP) {
            cel__adopt(p->c, node, type ? parse_field_name(p) : parse_expression(p));
            expect(p, ":");
        }
        struct cel__node *value = parse_expression(p);
        value->if_present = if_present;
        cel__adopt(p->c, node, value);
    }
    expect(p, closing);
    return node;
}

static struct cel__node *parse_literal(struct parser *p, size_t at, bool negative)
{
    struct cel__node *node = cel__node(p->c, OP_CONSTANT, at, NULL);
    node->value = p->token.value;
    if (node->value.kind == CEL_INT && node->value.natural > (uint64_t)INT64_MAX + negative)
        cel__refuse(p->c, at, "invalid int literal");
    if (negative && node->value.kind == CEL_INT)
        node->value.natural = -node->value.natural;
    else if (negative)
        node->value.real = -node->value.real;
    advance(p);
    return node;
}

/* A minus before a number belongs to it, or the lowest int could not be written. */
static bool sees_negative_number(struct parser *p)
{
    if (!sees(p, "-"))
        return false;
    enum cel_kind next = cel__lex(p->c, p->token.at + 1).value.kind;
    return next == CEL_INT || next == CEL_DOUBLE;
}

static struct cel__node *parse_primary(struct parser *p)
{
    if (p->token.kind == TOKEN_LITERAL)
        return parse_literal(p, p->token.at, false);
    if (sees_negative_number(p))
        return parse_literal(p, advance(p), true);
    if (sees(p, "["))
        return parse_container(p, OP_LIST, NULL);
    if (sees(p, "{"))
        return parse_container(p, OP_MAP, NULL);
    if (takes(p, "(")) {
        struct cel__node *inner = parse_expression(p);
        expect(p, ")");
        return inner;
    }
    if (!takes(p, ".") && p->token.kind != TOKEN_NAME)
        mismatched(p, ANY_OPERAND);
    size_t at = p->token.at;
    const char *name = expect_name(p);
    if (cel_is_reserved(name, strlen(name)))
        cel__refuse(p->c, at, "reserved identifier: %s", name);
    return sees(p, "(") ? parse_call(p, name, NULL) : cel__node(p->c, OP_VARIABLE, at, name);
}

static struct cel__node *parse_selection(struct parser *p, struct cel__node *operand)
{
    size_t at = advance(p);
    bool optional = takes(p, "?");
    const char *name = expect_name(p);
    if (!optional && sees(p, "("))
        return parse_call(p, cel__printf(p->c->run, ".%s", name), operand);
    struct cel__node *node = cel__node(p->c, OP_SELECT, at, name);
    node->optional = optional;
    return cel__adopt(p->c, node, operand);
}

static struct cel__node *parse_index(struct parser *p, struct cel__node *operand)
{
    size_t at = advance(p);
    struct cel__node *node = cel__node(p->c, OP_CALL, at, takes(p, "?") ? "_[?_]" : "_[_]");
    cel__adopt(p->c, node, operand);
    cel__adopt(p->c, node, parse_expression(p));
    expect(p, "]");
    return node;
}

static struct cel__node *parse_object(struct parser *p, const char *type)
{
    if (!p->c->env->has_patch_types || !cel__is_patch_type(type))
        cel__refuse(p->c, p->token.at, "undeclared reference to '%s' (in container '')", type);
    return parse_container(p, OP_MAP, type);
}

static struct cel__node *parse_member(struct parser *p)
{
    struct cel__node *node = parse_primary(p);
    for (;;) {
        const char *type = sees(p, "{") ? dotted_name(p->c, node, TYPE_PARTS_MAX) : NULL;
        if (type)
            node = parse_object(p, type);
        else if (sees(p, "."))
            node = parse_selection(p, node);
        else if (sees(p, "["))
            node = parse_index(p, node);
        else
            return node;
    }
}

static struct cel__node *parse_unary(struct parser *p)
{
    size_t at = p->token.at;
    bool logical = sees(p, "!"), odd = false;
    if (!sees_negative_number(p))
        while (takes(p, logical ? "!" : "-"))
            odd = !odd;
    struct cel__node *operand = parse_member(p);
    return odd ? cel__adopt(p->c, cel__node(p->c, OP_CALL, at, logical ? "!_" : "-_"), operand) : operand;
}

static const struct binary *sees_binary(const struct parser *p)
{
    for (size_t i = 0; i < CEL__COUNT(binaries); i++)
        if (sees(p, binaries[i].symbol))
            return &binaries[i];
    return NULL;
}

/* Takes the operators that bind more strongly than `outer`. */
static struct cel__node *parse_binary(struct parser *p, int outer)
{
    if (++p->depth > CEL__HEIGHT_MAX)
        cel__cancel(p->c->run, "expression recursion limit exceeded: 250");
    struct cel__node *left = parse_unary(p);
    for (const struct binary *binary; (binary = sees_binary(p)) && binary->strength > outer;) {
        size_t at = advance(p);
        if (binary->op == OP_CALL || binary->op != left->op)
            left = cel__adopt(p->c, cel__node(p->c, binary->op, at, binary->name), left);
        cel__adopt(p->c, left, parse_binary(p, binary->strength));
    }
    p->depth--;
    return left;
}

static struct cel__node *parse_expression(struct parser *p)
{
    struct cel__node *condition = parse_binary(p, 0);
    if (!sees(p, "?"))
        return condition;
    struct cel__node *choice = cel__adopt(p->c, cel__node(p->c, OP_CALL, advance(p), "_?_:_"), condition);
    p->depth++;
    cel__adopt(p->c, choice, parse_binary(p, 0));
    expect(p, ":");
    cel__adopt(p->c, choice, parse_expression(p));
    p->depth--;
    return choice;
}

struct cel__node *cel__parse(struct cel__compiler *c)
{
    struct parser p = {.c = c, .token = cel__lex(c, 0)};
    struct cel__node *root = parse_expression(&p);
    if (p.token.kind == TOKEN_END)
        return root;
    if (cel__lex(c, p.token.at + p.token.len).kind != TOKEN_END)
        mismatched(&p, "<EOF>");
    cel__refuse(c, p.token.at, "Syntax error: extraneous input '%s' expecting <EOF>", token_text(&p));
}
