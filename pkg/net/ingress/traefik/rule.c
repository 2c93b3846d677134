/*
 * See rule.h. A rule is an expression of Go with !, &&, || and calls. It is brought into disjunctive normal
 * form while it is parsed. Negations are passed down to the calls, so a part that is not supported can count
 * as true, which only widens the rule.
 */
#include "ingress/traefik/rule.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ingress/path.h"
#include "ingress/routing.h"
#include "ingress/traefik/matchers.h"

#include <ctype.h>

#define DEPTH_MAX 32
#define ALTERNATIVE_BYTES 400
#define BYTES_PER_RULE_BYTE 60
#define COMPILE_BYTES (8 << 10)

struct parser {
    const char *text, *at;
    struct traefik_syntax syntax;
    int depth, patterns;
    int64_t cost;
    struct err invalid, unsupported; /* the first of each */
    bool gave_up;
};

/* ---- alternatives ---- */

static json_t *always(void)
{
    return json_pack("[[]]");
}

static void note_too_complex(struct parser *p)
{
    if (!p->unsupported.code)
        err_set(&p->unsupported, ERR_NOT_ACCEPTABLE,
                "it is too complex: it may have %d bytes and %d levels, and expand to %d alternatives of %d "
                "matchers",
                TRAEFIK_RULE_BYTES_MAX, DEPTH_MAX, TRAEFIK_ALTERNATIVES_MAX, TRAEFIK_MATCHERS_MAX);
}

static json_t *either(struct parser *p, json_t *left, json_t *right)
{
    json_array_extend(left, right);
    if (json_array_size(left) <= TRAEFIK_ALTERNATIVES_MAX)
        return json_incref(left);
    note_too_complex(p);
    return always();
}

static json_t *both(struct parser *p, json_t *left, const json_t *right)
{
    json_auto_t *product = json_array();
    json_t *first, *second;
    size_t i, k;
    json_array_foreach(left, i, first)
    {
        json_array_foreach(right, k, second)
        {
            if (json_array_size(product) == TRAEFIK_ALTERNATIVES_MAX ||
                json_array_size(first) + json_array_size(second) > TRAEFIK_MATCHERS_MAX) {
                note_too_complex(p);
                return json_incref(left);
            }
            json_t *tests = json_copy(first);
            json_array_extend(tests, second);
            json_array_append_new(product, tests);
            p->cost += ALTERNATIVE_BYTES;
        }
    }
    return json_incref(product);
}

/* Takes both operands. NULL, here and below: parsing has ended. */
static json_t *combine(struct parser *p, json_t *left, json_t *right, bool conjunction)
{
    json_auto_t *a = left, *b = right;
    if (!a || !b)
        return NULL;
    return conjunction ? both(p, a, b) : either(p, a, b);
}

/* ---- tokens ---- */

static const char *skip_space(const char *at)
{
    for (;;) {
        at += strspn(at, " \t\r\n");
        const char *end = strncmp(at, "/*", 2) ? NULL : strstr(at + 2, "*/");
        if (!end && strncmp(at, "//", 2) != 0)
            return at;
        at = end ? end + 2 : strchrnul(at, '\n');
    }
}

/* In Go, a line break after an operand ends the expression. */
static bool take(struct parser *p, const char *token)
{
    const char *next = skip_space(p->at);
    const bool after_operand = p->at > p->text && !strchr("(,!&|", p->at[-1]);
    if (strncmp(next, token, strlen(token)) != 0 ||
        (after_operand && memchr(p->at, '\n', (size_t)(next - p->at))))
        return false;
    p->at = next + strlen(token);
    return true;
}

static json_t *expected(struct parser *p, const char *what)
{
    err_set(&p->invalid, ERR_INVALID, "%s is expected at byte %d", what, (int)(p->at - p->text) + 1);
    return NULL;
}

/* *escaped: it has an escape sequence for something else than a quote or a backslash. */
static json_t *parse_string(struct parser *p, bool *escaped)
{
    buf_auto struct buf text = BUF_INIT;
    if (!take(p, "`") && !take(p, "\""))
        return expected(p, "a text in backticks");
    for (const char quote = p->at[-1]; *p->at != quote; p->at++) {
        if (quote == '"' && *p->at == '\\')
            *escaped |= !strchr("\"\\", *++p->at);
        if (!*p->at || (quote == '"' && *p->at == '\n'))
            return expected(p, "the end of the text");
        buf_putc(&text, *p->at);
    }
    p->at++;
    return json_string(buf_str(&text));
}

/* ---- expressions ---- */

static json_t *parse_arguments(struct parser *p, bool *escaped)
{
    json_auto_t *arguments = json_array();
    for (bool more = true; !take(p, ")"); more = take(p, ",")) {
        if (!more)
            return expected(p, "a closing parenthesis");
        if (json_array_append_new(arguments, parse_string(p, escaped)))
            return NULL;
    }
    return json_incref(arguments);
}

static json_t *alternatives_of(struct parser *p, const struct traefik_call *call, bool negated)
{
    const bool conjunction = call->needs_all != negated;
    json_t *result = conjunction ? always() : json_array(), *test;
    size_t i;
    json_array_foreach(call->tests, i, test)
    {
        if (negated)
            json_object_set_new(test, "negated", json_true());
        result = combine(p, result, json_pack("[[O]]", test), conjunction);
    }
    return result;
}

static json_t *parse_call(struct parser *p, bool negated)
{
    const char *start = p->at = skip_space(p->at);
    while (isalpha((unsigned char)*p->at))
        p->at++;
    mem_auto char *name = mem_strndup(start, (size_t)(p->at - start));
    if (!*name || !take(p, "("))
        return expected(p, "a matcher such as Host(`shop.example`)");
    bool escaped = false;
    json_auto_t *arguments = parse_arguments(p, &escaped), *tests = json_array();
    if (!arguments)
        return NULL;
    struct traefik_call call = {name, arguments, p->syntax, &p->patterns, tests, false};
    struct err err;
    const int rc =
        escaped ? err_set(&err, ERR_NOT_ACCEPTABLE, "escape sequences are not supported: use backticks")
                : traefik_matcher_read(&call, &err);
    if (!rc)
        return alternatives_of(p, &call, negated);
    struct err *first = rc == ERR_INVALID ? &p->invalid : &p->unsupported;
    *first = first->code ? *first : err;
    return rc == ERR_INVALID ? NULL : always();
}

static json_t *parse_or(struct parser *p, bool negated);

static json_t *parse_operand(struct parser *p, bool negated)
{
    while (take(p, "!"))
        negated = !negated;
    if (!take(p, "("))
        return parse_call(p, negated);
    p->gave_up = ++p->depth > DEPTH_MAX;
    json_auto_t *inner = p->gave_up ? NULL : parse_or(p, negated);
    p->depth--;
    return !inner || take(p, ")") ? json_incref(inner) : expected(p, "a closing parenthesis");
}

static json_t *parse_and(struct parser *p, bool negated)
{
    json_t *result = parse_operand(p, negated);
    while (result && take(p, "&&"))
        result = combine(p, result, parse_operand(p, negated), !negated);
    return result;
}

static json_t *parse_or(struct parser *p, bool negated)
{
    json_t *result = parse_and(p, negated);
    while (result && take(p, "||"))
        result = combine(p, result, parse_and(p, negated), negated);
    return result;
}

/* NULL: it is invalid in that syntax. */
static json_t *parse(const char *text, struct traefik_syntax syntax, int64_t *cost, struct err *err)
{
    struct parser p = {text, text, syntax, .gave_up = strlen(text) > TRAEFIK_RULE_BYTES_MAX};
    json_auto_t *result = p.gave_up ? NULL : parse_or(&p, false);
    if (result && *skip_space(p.at))
        expected(&p, "&& or || on the same line");
    if (p.gave_up)
        note_too_complex(&p);
    *cost += p.cost + ((int64_t)p.patterns * COMPILE_BYTES) + ((p.at - text) * BYTES_PER_RULE_BYTE);
    *err = p.invalid.code ? p.invalid : p.unsupported;
    if (p.gave_up)
        return always();
    return p.invalid.code ? NULL : json_incref(result);
}

/* Traefik 2 also reads the API group of Traefik 3, so such a rule may have protected something. */
json_t *traefik_rule_parse(const char *text, struct traefik_syntax syntax, int64_t *cost, struct err *err)
{
    struct err ignored;
    json_t *result = parse(text, syntax, cost, err);
    if (!result && !syntax.v2) {
        syntax.v2 = true;
        result = parse(text, syntax, cost, &ignored);
        if (result)
            err_wrap(err, "it needs `syntax: v2`");
    }
    if (!json_array_size(result) && !err->code)
        err_set(err, ERR_INVALID, "no request can have that host or path");
    return result ?: json_array();
}

/* ---- hosts and paths ---- */

/* What the requests that pass a test begin with; "" if it is not of a type from `first` to `last`. */
static const char *literal_of(const json_t *test, enum routing_test_type first, enum routing_test_type last)
{
    const enum routing_test_type type = routing_test_type(test);
    if (type < first || type > last || json_bool_at(test, "negated"))
        return "";
    return json_str(test, "value") ?: json_str_or_empty(test, "path");
}

/* The index of the longest; that of no test if there is none. */
static size_t find_longest(const json_t *tests, enum routing_test_type first, enum routing_test_type last)
{
    size_t best = json_array_size(tests);
    for (size_t i = 0; i < json_array_size(tests); i++)
        if (strlen(literal_of(json_array_get(tests, i), first, last)) >
            strlen(literal_of(json_array_get(tests, best), first, last)))
            best = i;
    return best;
}

/* The route for "/a/" also gets "/a", so such a prefix remains a test. */
char *traefik_rule_take_place(json_t *tests)
{
    struct buf place = BUF_INIT;
    size_t index = find_longest(tests, TEST_HOST, TEST_DOMAIN);
    const json_t *test = json_array_get(tests, index);
    buf_printf(&place, "%s%s", routing_test_type(test) == TEST_DOMAIN ? "*." : "",
               json_str_or_empty(test, "value"));
    json_array_remove(tests, index);

    index = find_longest(tests, TEST_ROUTE, TEST_PATH);
    test = json_array_get(tests, index);
    const char *path = literal_of(test, TEST_ROUTE, TEST_PATH);
    if (!json_at(test, "value")) {
        ingress_path_put_normal(&place, path, strlen(path));
        return buf_steal(&place);
    }
    buf_puts(&place, path);
    if (!path[1] || path[strlen(path) - 1] != '/')
        json_array_remove(tests, index);
    return buf_steal(&place);
}
