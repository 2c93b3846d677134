/* See snippet.h. */
#include "ingress/filter/snippet.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/json.h"
#include "ingress/filter/template.h"

#include <fnmatch.h>

#define SPACE " \t\r"
#define WORD_MAX 128
#define ALWAYS_SET "host|x-real-ip|x-forwarded-@(for|host|port|proto)" /* by the ingress */

/* Reads a word, without its quotes, up to the space, semicolon or line feed that ends it. */
static json_t *take_word(const char **text)
{
    buf_auto struct buf word = BUF_INIT;
    const char *at = *text;
    for (char quote = 0; *at && *at != '\n' && (quote || !strchr(SPACE ";", *at)); at++) {
        if (*at == '\\' && at[1] && at[1] != '\n')
            buf_putc(&word, *++at);
        else if (*at == quote)
            quote = 0;
        else if (!quote && (*at == '"' || *at == '\''))
            quote = *at;
        else
            buf_putc(&word, *at);
    }
    *text = at;
    return json_stringn_nocheck(buf_str(&word), word.len);
}

/* The words of the next statement, as a new array; NULL at the end. A line feed ends one, too, as it does for
 * other controllers; *complete says whether a semicolon did. */
static json_t *take_statement(const char **at, bool *complete)
{
    while (*(*at += strspn(*at, SPACE "\n;")) == '#')
        *at = strchrnul(*at, '\n');
    if (!**at)
        return NULL;
    json_t *words = json_array();
    for (; **at && **at != '\n' && **at != ';'; *at += strspn(*at, SPACE))
        json_array_append_new(words, take_word(at));
    *complete = **at == ';';
    return words;
}

static const char *word_at(const json_t *words, size_t i)
{
    return json_or_empty_(json_array_get(words, i));
}

/* An empty value removes the header. */
static bool add_header(json_t *filters, enum ingress_filter_type type, const char *name, const char *value,
                       bool append)
{
    struct err err;
    json_auto_t *template = ingress_template_nginx(value, &err);
    for (size_t i = 0; type == FILTER_RESPONSE_HEADER && i < json_array_size(template); i++)
        if (json_is_integer(json_array_get(template, i)))
            return false; /* the request is gone by then */
    return template && !ingress_filter_add(filters, type,
                                           json_pack("{ss sO* sb}", "name", name, "value",
                                                     *value ? template : NULL, "append", append),
                                           &err);
}

/* Arguments of the form "NAME: VALUE", or "NAME" to remove it. */
static bool add_header_lines(json_t *filters, enum ingress_filter_type type, const json_t *words)
{
    for (size_t i = 1; i < json_array_size(words); i++)
        if (*word_at(words, i) == '-')
            return false; /* a condition */
    bool all = true;
    for (size_t i = 1; i < json_array_size(words); i++) {
        const char *line = word_at(words, i), *colon = strchrnul(line, ':');
        mem_auto char *name = mem_strndup(line, (size_t)(colon - line));
        all &= add_header(filters, type, name, colon + strspn(colon, ": "), false);
    }
    return all;
}

static bool is_any_of(const char *word, const char *pattern)
{
    return strlen(word) < WORD_MAX && !fnmatch(pattern, word, FNM_EXTMATCH | FNM_CASEFOLD);
}

/* The client's own header must not pass for one that cannot be set. */
static bool set_request_header(json_t *filters, const char *name, const char *value)
{
    if (is_any_of(name, "@(upgrade|connection)")) /* for WebSockets, which need no configuration here */
        return true;
    if (add_header(filters, FILTER_REQUEST_HEADER, name, value, false))
        return true;
    if (!is_any_of(name, "@(" ALWAYS_SET ")"))
        add_header(filters, FILTER_REQUEST_HEADER, name, "", false);
    return false;
}

static bool read_statement(json_t *filters, const json_t *words)
{
    const char *command = word_at(words, 0), *name = word_at(words, 1), *value = word_at(words, 2);
    const size_t count = json_array_size(words);
    if (!strcmp(command, "more_set_headers") || !strcmp(command, "more_clear_headers") ||
        !strcmp(command, "proxy_hide_header"))
        return add_header_lines(filters, FILTER_RESPONSE_HEADER, words);
    if (!strcmp(command, "add_header") && *value &&
        (count == 3 || (count == 4 && !strcmp(word_at(words, 3), "always"))))
        return add_header(filters, FILTER_RESPONSE_HEADER, name, value, true);
    if (!strcmp(command, "proxy_set_header") && count == 3)
        return set_request_header(filters, name, value);
    return false;
}

bool ingress_snippet_read(json_t *filters, const char *snippet)
{
    bool all = true, complete;
    for (json_t *words; (words = take_statement(&snippet, &complete)); json_decref(words))
        all &= complete && read_statement(filters, words);
    return all;
}

bool ingress_snippet_is_harmless(const char *snippet)
{
    static const char harmless[] =
        "@(add_header|more_set_headers|more_clear_headers|proxy_*_header|proxy_buffer*|proxy_*_timeout|"
        "proxy_http_version|proxy_request_buffering|client_*_size|client_*_timeout|keepalive_timeout|expires|"
        "gzip*|charset|timeout)";
    bool all = true, complete;
    for (json_t *words; all && (words = take_statement(&snippet, &complete)); json_decref(words))
        all = is_any_of(word_at(words, 0), harmless);
    return all;
}

bool ingress_snippet_sets_other_headers(const char *snippet)
{
    static const char usual[] =
        "@(" ALWAYS_SET "|connection|content-length|x-forwarded-@(method|uri)|x-original-@(method|ur[il]))";
    bool others = false, complete;
    for (json_t *words; (words = take_statement(&snippet, &complete)); json_decref(words))
        others |= !strcmp(word_at(words, 0), "proxy_set_header") && !is_any_of(word_at(words, 1), usual);
    return others;
}
