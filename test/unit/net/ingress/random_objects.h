/* Random values for objects that the API accepts. Sizes are often the largest that it allows. */
#ifndef KATENA_TEST_INGRESS_RANDOM_OBJECTS_H
#define KATENA_TEST_INGRESS_RANDOM_OBJECTS_H

#include "json_text.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/json.h"

#define PICK(...) \
    pick((const char *const[]){__VA_ARGS__}, sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))

static unsigned random_state;

static inline int below(int count)
{
    return rand_r(&random_state) % count;
}

static inline const char *pick(const char *const *texts, size_t count)
{
    return texts[below((int)count)];
}

static inline int size_up_to(int max)
{
    return below(4) ? below(max < 3 ? max + 1 : 3) : max;
}

static inline json_t *list_of(int count, json_t *(*make)(int index))
{
    json_t *list = json_array();
    for (int i = 0; i < count; i++)
        json_array_append_new(list, make(i));
    return list;
}

/* ---- texts ---- */

static inline json_t *random_text(int max)
{
    buf_auto struct buf text = BUF_INIT;
    const size_t len = below(16) ? 1 + (size_t)below(12) : (size_t)max - 8;
    while (text.len < len)
        buf_puts(&text, PICK("a", "1", "-f", " ", "if", "{", "}", "\"", "'", "\\", "#", "$", "%", "%[src]",
                             ",", "(", ")", "=", "/"));
    buf_putc(&text, 'z');
    return json_string(text.data);
}

static inline json_t *random_path(void)
{
    buf_auto struct buf text = BUF_INIT;
    for (int left = 1 + size_up_to(100); left; left--)
        buf_printf(&text, "/%s", PICK("a", "ab", "a.b", "0", "~", "%20", "a,b", "(a)", "a'", "$1", "*"));
    return json_string(text.data);
}

static inline void put_expression(struct buf *out, int depth, bool foreign)
{
    for (int left = 1 + below(3); left; left--) {
        if (depth < 2 && !below(3)) {
            buf_puts(out, foreign && !below(3) ? PICK("(?=", "(?!", "(?>", "(?(R)", "(?|")
                                               : PICK("(", "(?:", "(?i:"));
            put_expression(out, depth + 1, foreign);
            buf_puts(out, PICK("", "|", "|$"));
            buf_putc(out, ')');
        } else {
            buf_puts(out, foreign && !below(3) ? PICK("(?R)", "(?1)", "\\K", "(*ACCEPT)", "\\1", "(?=(?R))")
                                               : PICK("/", "a", "0", ".", "[^/]", "\\d", "\\pL",
                                                      "[[:alpha:]]", "\\Q'\\E", " ", "#", ",", "\\\\"));
        }
        buf_puts(out, PICK("", "", "*", "+", "?", "*?", "{0}", "{2,5}"));
    }
}

/* Some are not in Go's syntax, which the API does not check. */
static inline json_t *random_expression(void)
{
    buf_auto struct buf text = BUF_INIT;
    buf_puts(&text, PICK("", "", "^", "(?s)", "\\b"));
    put_expression(&text, 0, !below(8));
    return json_string(text.data);
}

static inline json_t *random_replacement(void)
{
    buf_auto struct buf text = BUF_INIT;
    for (int left = size_up_to(6); left; left--)
        buf_puts(&text, PICK("/new", "${0}", "$1", "${9}", "?a=b", "$$", "\\0", "'", "/..", "%"));
    return json_string(buf_str(&text));
}

static inline json_t *header_name(int index)
{
    return json_sprintf("%s%d", PICK("X-", "-f", "a.b_"), index);
}

static inline json_t *header(int index)
{
    return json_pack("{so so}", "name", header_name(index), "value", random_text(4096));
}

static inline json_t *origin(int index)
{
    return json_sprintf("https://%sa%d.test", PICK("", "*."), index);
}

static inline json_t *network(int index)
{
    return json_sprintf(below(2) ? "198.18.%d.%d/32" : "2001:db8:%d:%d::/64", index / 256, index % 256);
}

/* ---- Middlewares ---- */

static inline json_t *headers_by_name(void)
{
    json_t *headers = json_object();
    for (int i = size_up_to(16); i; i--) {
        json_auto_t *name = header_name(i);
        json_object_set_new(headers, json_string_value(name), below(4) ? random_text(8192) : json_string(""));
    }
    return headers;
}

/* An allow list never has the address of the test's client. */
static inline json_t *random_middleware(void)
{
    switch (below(15)) {
    case 0:
        return json_pack("{s{so}}", "addPrefix", "prefix", random_path());
    case 1:
        return json_pack("{s{s[oo]}}", "stripPrefix", "prefixes", random_path(), json_string("/a"));
    case 2:
        return json_pack("{s{s[oo]}}", "stripPrefixRegex", "regex", random_expression(), random_expression());
    case 3:
        return json_pack("{s{so}}", "replacePath", "path", random_path());
    case 4:
    case 5:
        return json_pack("{s{so so}}", "replacePathRegex", "regex", random_expression(), "replacement",
                         random_replacement());
    case 6:
        return json_pack("{s{so so}}", "redirectRegex", "regex", random_expression(), "replacement",
                         random_replacement());
    case 7:
        return jq("{'redirectScheme':{'scheme':'%s','port':'%d'}}", PICK("http", "https"), below(65536));
    case 8:
        return json_pack("{s{so so so}}", "headers", "customRequestHeaders", headers_by_name(),
                         "customResponseHeaders", headers_by_name(), "accessControlAllowOriginList",
                         list_of(size_up_to(100), origin));
    case 9:
        return json_pack("{s{so}}", "ipAllowList", "sourceRange", list_of(1 + size_up_to(999), network));
    case 10:
        return json_pack("{s{ss so}}", "basicAuth", "secret", "users", "headerField", header_name(0));
    case 11:
        return json_pack("{s{ss so}}", "forwardAuth", "address",
                         PICK("http://web", "http://web/a?b=%20", "http://bystander/"), "authResponseHeaders",
                         list_of(size_up_to(100), header_name));
    case 12:
        return jq("{'rateLimit':{'average':%s,'burst':%s,'period':'%s'}}", PICK("1", "2147483647"),
                  PICK("1", "2147483647"), PICK("1ms", "1h", "87600h"));
    case 13:
        return jq("{'inFlightReq':{'amount':%s,'sourceCriterion':%s}}", PICK("1", "2147483647"),
                  PICK("{}", "{'requestHeaderName':'-f'}", "{'ipStrategy':{'depth':9}}"));
    default:
        return jq("%s", PICK("{'compress':{}}", "{'buffering':{'maxRequestBodyBytes':1}}",
                             "{'buffering':{'maxRequestBodyBytes':4000000000000}}"));
    }
}

/* ---- the rules of HTTPRoutes ---- */

/* The member "example" has a value that matches. */
static inline json_t *value_match(int index)
{
    json_t *match = header(index);
    if (!below(8))
        json_object_update_new(match,
                               jq("{'type':'RegularExpression','value':'it is|[0-9]+','example':'17'}"));
    else if (json_string_length(json_at(match, "value")) > 1024 || !below(2))
        json_set_str(match, "value", "-v");
    return match;
}

static inline json_t *random_match(int index)
{
    const bool largest = !below(4);
    json_t *path =
        !below(2) ? jq("{'type':'RegularExpression','value':'/m%d/.*','example':'/m%d/a'}", index, index)
        : below(4)
            ? json_pack("{ss so}", "type", PICK("Exact", "PathPrefix"), "value", random_path())
            : json_pack("{ss so sn}", "type", "RegularExpression", "value", random_expression(), "example");
    return json_pack("{so ss* so so}", "path", path, "method", largest || below(2) ? "GET" : NULL, "headers",
                     list_of(largest ? 16 : below(3), value_match), "queryParams",
                     list_of(largest ? 16 : below(3), value_match));
}

static inline json_t *header_changes(void)
{
    return json_pack("{so so so}", "set", list_of(size_up_to(16), header), "add",
                     list_of(size_up_to(16), header), "remove", list_of(size_up_to(16), header_name));
}

static inline json_t *path_change(void)
{
    return below(2) ? json_pack("{ss so}", "type", "ReplaceFullPath", "replaceFullPath", random_text(1024))
                    : json_pack("{ss so}", "type", "ReplacePrefixMatch", "replacePrefixMatch", random_path());
}

static inline json_t *random_route_filter(int index)
{
    switch ((index + below(5)) % 5) {
    case 0:
        return json_pack("{ss so}", "type", "RequestHeaderModifier", "requestHeaderModifier",
                         header_changes());
    case 1:
        return json_pack("{ss so}", "type", "ResponseHeaderModifier", "responseHeaderModifier",
                         header_changes());
    case 2:
        return json_pack("{ss s{so si}}", "type", "RequestRedirect", "requestRedirect", "path", path_change(),
                         "port", 1 + below(65535));
    case 3:
        return json_pack("{ss s{so ss}}", "type", "URLRewrite", "urlRewrite", "path", path_change(),
                         "hostname", "other.test");
    default:
        return json_pack("{ss s{so so}}", "type", "CORS", "cors", "allowOrigins",
                         list_of(size_up_to(64), origin), "allowHeaders",
                         list_of(size_up_to(64), header_name));
    }
}

static inline json_t *random_backend(int index)
{
    return jq("{'name':'web','port':80,'weight':%s}", index ? PICK("0", "1", "1000000") : "1");
}

static inline json_t *random_rule(int index)
{
    (void)index;
    return json_pack("{so so so so}", "matches", list_of(1 + below(4), random_match), "filters",
                     list_of(below(2) * below(4), random_route_filter), "backendRefs",
                     list_of(1 + size_up_to(15), random_backend), "timeouts",
                     jq("{'request':'%s'}", PICK("0s", "1m", "99999h")));
}

#endif
