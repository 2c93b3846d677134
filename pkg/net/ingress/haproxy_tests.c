/* See haproxy_tests.h. An ACL is named by the digest of its test, so equal tests share one. */
#include "ingress/haproxy_tests.h"

#include "base/fingerprint.h"
#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "ingress/haproxy_text.h"
#include "ingress/path.h"
#include "ingress/plan.h"

#define RULE "  http-request "
#define PEER "req.hdr_ip(x-forwarded-for,-1)" /* also for a request that a predecessor has passed on */

static const struct {
    const char *sample; /* NULL: it depends on the test */
    const char *method; /* for a value; NULL: it has to be equal */
    const char *folded; /* the sample of the folded path */
} types[TEST_TYPES + 1] = {
    [TEST_SCHEME] = {.sample = "var(txn.table)"},
    [TEST_GROUP] = {.sample = "var(txn.site)", .method = "sub"},
    [TEST_NAMESPACE] = {.sample = "var(txn.choice),field(5,:)"},
    [TEST_HOST] = {.sample = "var(txn.host)"},
    [TEST_DOMAIN] = {.sample = "var(txn.domain)"},
    [TEST_ROUTE] = {"var(txn.path),concat(/?)", "beg", "var(txn.path),concat(/?)"},
    [TEST_PREFIX] = {"var(txn.path)", "beg", "var(txn.folded)"},
    [TEST_PATH] = {"var(txn.path),url_dec", NULL, "var(txn.folded),url_dec"},
    [TEST_METHOD] = {.sample = "method"},
    [TEST_PEER] = {.method = "ip"},
};

struct acl {
    char id[FINGERPRINT_MAX];
    enum routing_test_type type;
    const char *name, *value, *pattern; /* only the last may be NULL */
    bool negated;
};

static struct acl acl_at(const json_t *condition, size_t index)
{
    const json_t *test = json_array_get(json_at(condition, "tests"), index);
    struct acl acl = {.type = routing_test_type(test),
                      .name = json_str_or_empty(test, "name"),
                      .value = json_str_or_empty(test, "value"),
                      .pattern = json_str(test, "pattern"),
                      .negated = json_bool_at(test, "negated")};
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, test);
    fingerprint(acl.id, text.data, text.len);
    return acl;
}

/* ---- samples ---- */

/* An ACL on the parameter itself would try all of its values. */
static bool reads_first_parameter(const struct acl *acl)
{
    return acl->type == TEST_FIRST_PARAMETER || (acl->type == TEST_ANY_PARAMETER && acl->pattern);
}

/* The caller frees it. A long header is shortened, because a converter that fails would hide the next ones.
 */
static char *sample_of(const struct acl *acl)
{
    if (types[acl->type].sample)
        return mem_strdup(types[acl->type].sample);
    if (reads_first_parameter(acl))
        return mem_printf("var(txn.t%s),url_dec(1)", acl->id);
    if (acl->type == TEST_PEER)
        return mem_printf("var(txn.t%s)", acl->id);
    if (acl->type == TEST_ANY_HEADER && !acl->pattern)
        return mem_printf("req.fhdr(%s),bytes(0,%d)", acl->name, ROUTING_VALUE_MAX + 1);
    return mem_printf("req.fhdr(%s,1)", acl->name);
}

/* The families are kept apart: haproxy would find an address of IPv4 in ::/0. */
static void put_variable(struct buf *out, const struct acl *acl, const char *scope)
{
    if (acl->type == TEST_PEER) {
        buf_printf(out, RULE "set-var(txn.t%s) " PEER " if%s %s{ req.hdr(x-forwarded-for,-1) -m sub : }\n",
                   acl->id, scope, strchr(acl->value, ':') ? "" : "!");
    } else if (reads_first_parameter(acl)) {
        mem_auto char *parameter = mem_printf("urlp(%s)", acl->name);
        buf_printf(out, RULE "set-var(txn.t%s)", acl->id);
        haproxy_put_word(out, parameter);
        buf_printf(out, " if%s\n", scope);
    }
}

/* A pattern for a text in a query, however that is encoded. The caller frees it. */
static char *in_any_encoding(const char *text)
{
    buf_auto struct buf pattern = BUF_INIT;
    for (const unsigned char *at = (const unsigned char *)text; *at; at++) {
        buf_printf(&pattern, "(?:%%(?i:%02x)", *at);
        if (!strchr("%&;+", *at))
            buf_printf(&pattern, "|\\x%02x", *at == ' ' ? '+' : *at);
        buf_putc(&pattern, ')');
    }
    return mem_strdup(buf_str(&pattern));
}

/* ---- ACLs ---- */

static void put_acl(struct buf *out, const struct acl *acl, const char *suffix, const char *sample,
                    const char *method, const char *operand)
{
    buf_printf(out, "  acl %s%s", acl->id, suffix);
    haproxy_put_word(out, sample);
    buf_printf(out, " -m %s", method);
    if (operand)
        haproxy_put_word(out, operand);
    buf_putc(out, '\n');
}

/* A value is compared in hexadecimal, so that it cannot be taken for an option. */
static void define_equality(struct buf *out, const struct acl *acl, const char *sample)
{
    mem_auto char *digits = mem_zalloc((2 * strlen(acl->value)) + 1),
                  *expression = mem_printf("%s,hex", sample);
    hex_encode(digits, (const uint8_t *)acl->value, strlen(acl->value));
    put_acl(out, acl, "", expression, "str -i", digits);
}

static void define_any_parameter(struct buf *out, const struct acl *acl)
{
    mem_auto char *name = in_any_encoding(acl->name), *value = in_any_encoding(acl->value);
    mem_auto char *pattern = mem_printf("(?<![^&;])%s=%s(?![^&;])", name, *value ? value : "?");
    put_acl(out, acl, "", "query", "reg", pattern);
}

static void define_folded(struct buf *out, const struct acl *acl)
{
    if (acl->pattern) {
        put_acl(out, acl, "-folded", types[acl->type].folded, "reg -i", acl->pattern);
        if (!acl->negated) /* also without a final slash */
            put_acl(out, acl, "-folded", types[acl->type].sample, "reg -i", acl->pattern);
        return;
    }
    mem_auto char *folded = ingress_path_folded(acl->value);
    put_acl(out, acl, "-folded", types[acl->type].folded, "beg", folded);
}

static void define(struct buf *out, const struct acl *acl)
{
    mem_auto char *sample = sample_of(acl);
    if (acl->pattern)
        put_acl(out, acl, "", sample, "reg", acl->pattern);
    else if (types[acl->type].method)
        put_acl(out, acl, "", sample, types[acl->type].method, acl->value);
    else if (acl->type == TEST_ANY_PARAMETER)
        define_any_parameter(out, acl);
    else
        define_equality(out, acl, sample);
    if (types[acl->type].folded)
        define_folded(out, acl);
}

/* False: the set had it. */
static bool is_new(json_t *defined, const struct acl *acl, const char *suffix)
{
    mem_auto char *name = mem_printf("%s%s", acl->id, suffix);
    return !json_object_get(defined, name) && !json_object_set_new(defined, name, json_true());
}

/* ---- patterns that cannot be decided ---- */

/* A match that has reached its limit of steps looks like a mismatch. Then the opposite pattern fails too. */
static void refuse_at_limit(struct buf *out, const struct acl *acl, const char *scope, json_t *defined)
{
    const char *body = strchr(acl->pattern, '^') + 1;
    mem_auto char *sample = sample_of(acl),
                  *opposite = mem_printf("%.*s(?!%s)", (int)(body - acl->pattern), acl->pattern, body);
    if (is_new(defined, acl, "-opposite")) {
        put_acl(out, acl, "-opposite", sample, "reg", opposite);
        put_acl(out, acl, "-found", sample, "found", NULL);
    }
    buf_printf(out, RULE "deny deny_status 400 if%s %s-found !%s-opposite !%s\n", scope, acl->id, acl->id,
               acl->id);
}

/* A pattern sees one value, which bounds its time, and only the beginning of a long path in normal form. */
static void refuse_unseen(struct buf *out, const struct acl *acl, const char *scope)
{
    if (acl->type == TEST_PATH) {
        buf_printf(out, RULE "return status 414 if unusual%s { path,length gt %d }\n", scope,
                   INGRESS_ROUTE_MAX);
    } else if (acl->type == TEST_ANY_HEADER) {
        mem_auto char *count = mem_printf("req.fhdr_cnt(%s)", acl->name);
        buf_printf(out, RULE "deny deny_status 400 if%s {", scope);
        haproxy_put_word(out, count);
        buf_puts(out, " gt 1 }\n");
    } else if (acl->type == TEST_ANY_PARAMETER) {
        mem_auto char *name = in_any_encoding(acl->name);
        mem_auto char *pattern =
            mem_printf("(?<![^&;])(?:\\Q%s\\E=.*[&;]|(?!\\Q%s\\E=))%s(?![^=&;])", acl->name, acl->name, name);
        buf_printf(out, RULE "deny deny_status 400 if%s { query -m reg", scope);
        haproxy_put_word(out, pattern);
        buf_puts(out, " }\n");
    }
}

/* ---- conditions ---- */

static void put_name(struct buf *out, const struct acl *acl, bool folded)
{
    buf_printf(out, " %s%s%s", acl->negated ? "!" : "", acl->id,
               folded && types[acl->type].folded ? "-folded" : "");
}

/* A test matters only for the requests that have passed those before it. Patterns that may be slow do not
 * narrow that, or each would run again for all later ones. */
void haproxy_prepare_tests(struct buf *out, const json_t *condition, const char *scope, json_t *defined)
{
    buf_auto struct buf passed = BUF_INIT;
    mem_auto char *for_host = NULL; /* the folded pass needs the variables too, whatever the path */
    buf_puts(&passed, scope);
    for (size_t i = 0; i < json_array_size(json_at(condition, "tests")); i++) {
        const struct acl acl = acl_at(condition, i);
        if (is_new(defined, &acl, ""))
            define(out, &acl);
        if (!for_host && types[acl.type].folded)
            for_host = mem_strdup(passed.data);
        put_variable(out, &acl, for_host ?: scope);
        if (!acl.pattern) {
            put_name(&passed, &acl, false);
            continue;
        }
        refuse_unseen(out, &acl, passed.data);
        if (!json_bool_at(condition, "lenient"))
            refuse_at_limit(out, &acl, passed.data, defined);
    }
}

void haproxy_put_tests(struct buf *out, const json_t *condition, bool folded)
{
    for (size_t i = 0; i < json_array_size(json_at(condition, "tests")); i++) {
        const struct acl acl = acl_at(condition, i);
        put_name(out, &acl, folded);
    }
    buf_putc(out, '\n');
}
