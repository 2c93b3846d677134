/* Regular expressions: matches, find and findAll. */
#include "cel/function_internal.h"

#include "pattern/pattern.h"

#define STEPS_TO_COMPILE 500
#define STEPS_TO_REFUSE 10000000 /* a pattern that is too large is found to be so late */

const char *cel__pattern_compile(struct cel_run *run, struct pattern **out, struct cel_value source)
{
    struct err err;
    /* A class such as \pL has hundreds of ranges, in three characters. */
    cel__spend(run, STEPS_TO_COMPILE + source.len * 8ULL);
    for (size_t i = 1; i < source.len; i++)
        if (source.text[i - 1] == '\\' && (source.text[i] | 0x20) == 'p')
            cel__spend(run, 10 * STEPS_TO_COMPILE);
    pattern_free(*out);
    *out = pattern_compile(source.text, source.len, &err);
    bool too_large = !*out && strstr(err.message, "too large");
    cel__spend(run, *out ? pattern_size(*out) * 16 : too_large ? STEPS_TO_REFUSE : 0);
    return *out ? NULL : cel__printf(run, "%s", err.message);
}

/* NULL with *fault if the second argument is no pattern. */
static const struct pattern *pattern_of(const struct cel__call *call, const char **fault)
{
    *fault = call->pattern ? NULL : cel__pattern_compile(call->run, &call->run->_pattern, call->args[1]);
    const struct pattern *pattern = call->pattern ? call->pattern : call->run->_pattern;
    if (pattern)
        cel__spend(call->run, call->args[0].len * pattern_size(pattern) / 16);
    return pattern;
}

static struct cel_value matches(const struct cel__call *call)
{
    const char *fault;
    const struct pattern *pattern = pattern_of(call, &fault);
    return pattern ? cel__bool(pattern_matches(pattern, call->args[0].text, call->args[0].len))
                   : cel__fault(fault);
}

/* An empty match right behind another one does not count. */
static struct cel_value find_some(const struct cel__call *call, uint64_t limit)
{
    const char *fault;
    const struct pattern *pattern = pattern_of(call, &fault);
    if (!pattern)
        return cel_error(call->run, "Illegal regex: %s", fault);
    struct cel_value string = call->args[0], list = cel__container(call->run, CEL_LIST, 1);
    size_t start, end, last_end = SIZE_MAX;
    for (size_t from = 0; from <= string.len && list.len < limit; last_end = end) {
        cel__spend(call->run, 4 + (string.len - from) / 32); /* each search may read all the rest */
        if (!pattern_find(pattern, &start, &end, string.text, string.len, from))
            break;
        if (end != last_end)
            cel__append(call->run, &list, cel__string(string.text + start, end - start));
        from = end > start ? end : cel__next_character(string, end);
    }
    return list;
}

static struct cel_value find(const struct cel__call *call)
{
    struct cel_value list = find_some(call, 1);
    if (list.kind == CEL_ERROR)
        return list;
    return list.len ? list.items->at[0] : cel__str("");
}

/* A negative limit is none. */
static struct cel_value find_all(const struct cel__call *call)
{
    return find_some(call, call->count > 2 ? call->args[2].natural : UINT64_MAX);
}

const struct cel__overload cel__patterns[] = {
    {"matches", {T_STRING, T_STRING}, T_BOOL, .function = matches},
    {".matches", {T_STRING, T_STRING}, T_BOOL, matches, .price = PRICE_MATCH},
    {".find", {T_STRING, T_STRING}, T_STRING, find, .price = PRICE_FIND},
    {".findAll", {T_STRING, T_STRING}, T_LIST(T_STRING), find_all, .price = PRICE_FIND},
    {".findAll", {T_STRING, T_STRING, T_INT}, T_LIST(T_STRING), find_all, .price = PRICE_FIND},
    {0},
};
