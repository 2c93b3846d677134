/*
 * See path_pattern.h. Each part of an expression yields the set of texts that it matches, as an array. A text
 * may end in a mark: anything may follow it, or nothing. All functions return NULL for what is not supported.
 */
#include "ingress/path_pattern.h"

#include "base/mem.h"
#include "codec/json_texts.h"

#include <ctype.h>

#define ANYTHING "\1"
#define NOTHING "\2"
#define TEXTS_MAX 16
#define DEPTH_MAX 8
#define EXPRESSION_MAX 512

static json_t *alternatives(const char **at, int depth);

static size_t unmarked_length(const char *text)
{
    return strcspn(text, ANYTHING NOTHING);
}

static bool add(json_t *set, const char *text)
{
    if (!json_has_text(set, text))
        json_array_append_new(set, json_string_nocheck(text));
    return json_array_size(set) <= TEXTS_MAX;
}

static bool may_be_empty(const json_t *set)
{
    return json_has_text(set, "") || json_has_text(set, ANYTHING) || json_has_text(set, NOTHING);
}

static json_t *concatenate(const json_t *heads, const json_t *tails)
{
    json_auto_t *set = json_array();
    for (size_t i = 0; i < json_array_size(heads); i++) {
        const char *head = json_or_empty_(json_array_get(heads, i));
        const bool marked = head[unmarked_length(head)];
        if (marked && (!may_be_empty(tails) || !add(set, head)))
            return NULL;
        for (size_t k = 0; !marked && k < json_array_size(tails); k++) {
            mem_auto char *text = mem_printf("%s%s", head, json_or_empty_(json_array_get(tails, k)));
            if (!add(set, text))
                return NULL;
        }
    }
    return json_incref(set);
}

/* Behind the opening parenthesis. */
static json_t *group(const char **at, int depth)
{
    if (!strncmp(*at, "?:", 2))
        *at += 2;
    json_auto_t *set = depth < DEPTH_MAX ? alternatives(at, depth + 1) : NULL;
    return set && *(*at)++ == ')' ? json_incref(set) : NULL;
}

static json_t *atom(const char **at, int depth)
{
    char c = *(*at)++;
    if (c == '(')
        return group(at, depth);
    if (c == '$' || c == '^')
        return json_pack("[s]", c == '$' ? NOTHING : "");
    if (c == '.' && (**at == '*' || **at == '+')) {
        ++*at;
        return json_pack("[s]", ANYTHING);
    }
    if (c == '/' && (**at == '*' || **at == '+')) /* double slashes do not count in a route */
        return *(*at)++ == '*' ? json_pack("[ss]", "", "/") : json_pack("[s]", "/");
    if (c == '\\' && ispunct((unsigned char)**at))
        c = *(*at)++;
    else if (strchr("\\[{*+?", c) || !isgraph((unsigned char)c))
        return NULL;
    return json_pack("[s#]", &c, 1);
}

static json_t *sequence(const char **at, int depth)
{
    json_t *set = json_pack("[s]", "");
    while (set && **at && **at != '|' && **at != ')') {
        json_auto_t *before = set, *next = atom(at, depth);
        if (next && **at == '?') {
            ++*at;
            add(next, "");
        }
        set = next ? concatenate(before, next) : NULL;
    }
    return set;
}

static json_t *alternatives(const char **at, int depth)
{
    json_auto_t *set = json_array();
    for (;; ++*at) {
        json_auto_t *one = sequence(at, depth);
        if (!one)
            return NULL;
        for (size_t i = 0; i < json_array_size(one); i++)
            if (!add(set, json_or_empty_(json_array_get(one, i))))
                return NULL;
        if (**at != '|')
            return json_incref(set);
    }
}

json_t *ingress_path_expand(const char *expression)
{
    json_auto_t *set = strlen(expression) <= EXPRESSION_MAX ? alternatives(&expression, 0) : NULL;
    json_auto_t *paths = json_array();
    if (!set || *expression)
        return NULL;
    for (size_t i = 0; i < json_array_size(set); i++) {
        const char *text = json_or_empty_(json_array_get(set, i));
        const size_t len = unmarked_length(text);
        if (len && *text != '/')
            return NULL;
        json_array_append_new(paths, json_pack("{ss% ss}", "path", text, len, "pathType",
                                               text[len] == *NOTHING ? "Exact" : "ImplementationSpecific"));
    }
    return json_incref(paths);
}
