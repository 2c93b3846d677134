/* See template.h. */
#include "ingress/filter/template.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/json.h"
#include "ingress/filter/regex.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
#define LIMITS "(*LIMIT_MATCH=20000)(*LIMIT_HEAP=1024)"
#define EXPRESSION_MAX 2048
#define COMPILED_MAX 8192
#define GROUPS_MAX 9 /* haproxy has room for no more */
/* With these, a result fits haproxy's buffer. */
#define REFERENCES_MAX 6
#define REPLACEMENT_MAX 2048

static json_t *refuse(struct err *err, const char *text, const char *reason)
{
    json_auto_t *value = json_string(text);
    mem_auto char *quoted = json_dumps(value, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
    err_set(err, ERR_INVALID, "%.80s %s", quoted ?: "a value", reason);
    return NULL;
}

/* ---- templates ---- */

json_t *ingress_template_literal(const char *text)
{
    return *text ? json_pack("[s]", text) : json_array();
}

static void end_text(json_t *template, struct buf *text)
{
    if (text->len)
        json_array_append_new(template, json_stringn_nocheck(text->data, text->len));
    buf_clear(text);
}

/* Reads NAME or {NAME} behind a dollar sign. The caller frees the name, which is empty if there is none. */
static char *take_name(const char **at)
{
    const bool braced = **at == '{';
    const size_t len = !braced && isdigit((unsigned char)**at) ? 1 : strspn(*at + braced, NAME_CHARACTERS);
    if (braced && (*at)[len + 1] != '}')
        return mem_strdup("");
    char *name = mem_strndup(*at + braced, len);
    *at += len + (braced ? 2 : 0);
    return name;
}

static enum ingress_variable variable_named(const char *name)
{
    static const struct {
        const char *name;
        enum ingress_variable variable;
    } all[] = {{"scheme", VARIABLE_SCHEME},
               {"pass_access_scheme", VARIABLE_SCHEME},
               {"host", VARIABLE_HOST},
               {"http_host", VARIABLE_AUTHORITY},
               {"best_http_host", VARIABLE_AUTHORITY},
               {"uri", VARIABLE_PATH},
               {"request_uri", VARIABLE_URI},
               {"escaped_request_uri", VARIABLE_ESCAPED_URI},
               {"remote_addr", VARIABLE_CLIENT},
               {"request_method", VARIABLE_METHOD}};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        if (!strcmp(all[i].name, name))
            return all[i].variable;
    return VARIABLES;
}

json_t *ingress_template_nginx(const char *text, struct err *err)
{
    json_auto_t *template = json_array();
    buf_auto struct buf literal = BUF_INIT;
    for (const char *at = text; *at;) {
        if (*at++ != '$') {
            buf_putc(&literal, at[-1]);
            continue;
        }
        mem_auto char *name = take_name(&at);
        if (variable_named(name) == VARIABLES)
            return refuse(err, text, "has a variable that is not supported");
        end_text(template, &literal);
        json_array_append_new(template, json_integer(variable_named(name)));
    }
    end_text(template, &literal);
    return json_incref(template);
}

static bool is_visible(const char *text)
{
    while (*text > ' ' && *text <= '~')
        text++;
    return !*text;
}

json_t *ingress_template_url(const char *url, bool variables, struct err *err)
{
    const bool secure = !strncmp(url, "https://", strlen("https://"));
    if ((!secure && strncmp(url, "http://", strlen("http://")) != 0) || !is_visible(url) || strchr(url, '#'))
        return refuse(err, url, "is not a URL that begins with http:// or https://");
    const char *start = strchr(url, '/') + 2, *rest = start + strcspn(start, ":/?");
    mem_auto char *host = mem_strndup(start, (size_t)(rest - start));
    long port = secure ? 443 : 80;
    if (*rest == ':') {
        port = strtol(rest + 1, NULL, 10);
        rest += 1 + strspn(rest + 1, "0123456789");
    }
    if (!*host || host[strspn(host, variables ? NAME_CHARACTERS "-.${}" : NAME_CHARACTERS "-.")] ||
        (*rest && *rest != '/' && *rest != '?'))
        return refuse(err, url, "does not have a host name");
    for (char *at = host; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    mem_auto char *target = mem_printf("%s%s", *rest == '/' ? "" : "/", rest);
    return json_pack("{ss so sI so}", "scheme", secure ? "https" : "http", "host",
                     ingress_template_nginx(host, err), "port", (json_int_t)port, "target",
                     variables ? ingress_template_nginx(target, err) : ingress_template_literal(target));
}

/* ---- patterns ---- */

static void free_code(pcre2_code **code)
{
    pcre2_code_free(*code);
}
#define code_auto __attribute__((cleanup(free_code)))

/* expression: the user's part, for the error. */
static pcre2_code *compile(const char *pattern, const char *expression, struct err *err)
{
    int error;
    PCRE2_SIZE offset;
    PCRE2_UCHAR message[128];
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, PCRE2_ZERO_TERMINATED, 0, &error, &offset, NULL);
    if (code)
        return code;
    pcre2_get_error_message(error, message, sizeof(message));
    mem_auto char *reason = mem_printf("is not a regular expression: %s", (const char *)message);
    refuse(err, expression, reason);
    return NULL;
}

static bool is_small(pcre2_code *code)
{
    size_t size = 0;
    uint32_t groups = 0;
    pcre2_pattern_info(code, PCRE2_INFO_SIZE, &size);
    pcre2_pattern_info(code, PCRE2_INFO_CAPTURECOUNT, &groups);
    if (size > COMPILED_MAX || groups > GROUPS_MAX)
        return false;
    int rc = pcre2_jit_compile(code, PCRE2_JIT_COMPLETE);
    return !rc || rc == PCRE2_ERROR_JIT_BADOPTION; /* haproxy, too, goes on where there is no JIT */
}

static pcre2_code *compile_between(const char *before, const char *expression, const char *after,
                                   struct buf *pattern, struct err *err)
{
    if (strlen(expression) > EXPRESSION_MAX) {
        refuse(err, expression, "is too long");
        return NULL;
    }
    buf_printf(pattern, LIMITS "%s(?:", before);
    const char *wrong = ingress_regex_translate(pattern, expression);
    if (wrong) {
        mem_auto char *reason =
            mem_printf("is not a regular expression in Go's syntax (RE2) and in ASCII, from byte %d on",
                       (int)(wrong - expression) + 1);
        refuse(err, expression, reason);
        return NULL;
    }
    buf_printf(pattern, ")%s", after);
    pcre2_code *code = compile(pattern->data, expression, err);
    if (!code || is_small(code))
        return code;
    pcre2_code_free(code);
    refuse(err, expression, "is too complex, or has more than 9 groups");
    return NULL;
}

json_t *ingress_pattern(const char *before, const char *expression, const char *after, struct err *err)
{
    buf_auto struct buf pattern = BUF_INIT;
    code_auto pcre2_code *code = compile_between(before, expression, after, &pattern, err);
    return code ? json_string(pattern.data) : NULL;
}

/* Negative: there is none of that name. A number without a group stands for nothing, as in nginx and Go. */
static int group_named(const pcre2_code *code, const char *name)
{
    if (isdigit((unsigned char)*name))
        return name[1] ? -1 : *name - '0';
    return *name ? pcre2_substring_number_from_name(code, (PCRE2_SPTR)name) : -1;
}

static json_t *replacement_of(const pcre2_code *code, const char *text, const char *encode, struct err *err)
{
    json_auto_t *template = json_array();
    buf_auto struct buf literal = BUF_INIT;
    size_t references = 0;
    if (strlen(text) > REPLACEMENT_MAX)
        return refuse(err, text, "is too long");
    for (const char *at = text; *at;) {
        const unsigned char c = (unsigned char)*at++;
        if (c != '$' || *at == '$') {
            at += c == '$';
            if (c <= ' ' || c > '~' || strchr("\"'\\", c) || strchr(encode, c))
                buf_printf(&literal, "%%%02X", c);
            else
                buf_putc(&literal, (char)c);
            continue;
        }
        mem_auto char *name = take_name(&at);
        const int group = group_named(code, name);
        if (group < 0 || ++references > REFERENCES_MAX)
            return refuse(err, text, "refers to something other than at most 6 groups of the pattern");
        end_text(template, &literal);
        json_array_append_new(template, json_integer(group));
    }
    end_text(template, &literal);
    return json_incref(template);
}

json_t *ingress_substitution(const char *before, const char *expression, const char *after,
                             const char *replacement, const char *encode, struct err *err)
{
    buf_auto struct buf pattern = BUF_INIT;
    code_auto pcre2_code *code = compile_between(before, expression, after, &pattern, err);
    if (!code)
        return NULL;
    return json_pack("{ss so}", "pattern", pattern.data, "replacement",
                     replacement_of(code, replacement, encode, err));
}
