/* See tls_suites.h. A set has a bit for each cipher with ECDSA, and above those one for each with RSA. */
#include "http/tls_suites.h"

#include "base/buf.h"
#include "base/mem.h"

#include <fnmatch.h>
#include <string.h>

#define CIPHERS 3
#define CIPHER_MASK ((1U << CIPHERS) - 1)

static const struct {
    const char *pattern, *priority;
} ciphers[CIPHERS] = {
    {"*_WITH_AES_128_GCM_SHA256", "AES-128-GCM"},
    {"*_WITH_AES_256_GCM_SHA384", "AES-256-GCM"},
    {"*_WITH_CHACHA20_POLY1305*", "CHACHA20-POLY1305"},
};

static bool matches(const char *pattern, const char *name)
{
    return !fnmatch(pattern, name, 0);
}

int tls_suites_parse(unsigned *out, const char *names, struct err *err)
{
    mem_auto char *items = mem_strdup(names);
    char *rest = NULL;
    *out = 0;
    for (const char *name = strtok_r(items, ", ", &rest); name; name = strtok_r(NULL, ", ", &rest)) {
        bool has_rsa = matches("TLS_ECDHE_RSA_*", name);
        if (!matches("TLS_*_SHA*", name) && !matches("TLS_*_POLY1305", name))
            return err_set(err, ERR_INVALID, "takes the names of cipher suites, not \"%s\"", name);
        for (unsigned i = 0; i < CIPHERS; i++)
            if ((has_rsa || matches("TLS_ECDHE_ECDSA_*", name)) && matches(ciphers[i].pattern, name))
                *out |= 1U << (has_rsa ? CIPHERS + i : i);
    }
    return 0;
}

/* Where the two kinds of keys have no cipher in common, ECDSA stays, because the node's own key is of that
 * kind. */
char *tls_suites_priority(unsigned off, bool requires_1_3)
{
    unsigned ecdsa = ~off & CIPHER_MASK, rsa = ~off >> CIPHERS & CIPHER_MASK;
    unsigned chosen = (ecdsa & rsa) ?: ecdsa ?: rsa;
    struct buf text = BUF_INIT;
    buf_puts(&text, "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL");
    for (unsigned i = 0; i < CIPHERS; i++)
        if (chosen >> i & 1)
            buf_printf(&text, ":+%s", ciphers[i].priority);
    if (!requires_1_3)
        buf_printf(&text, ":+VERS-TLS1.2:-KX-ALL%s%s:-SIGN-RSA-SHA1:-SIGN-ECDSA-SHA1",
                   chosen & ecdsa ? ":+ECDHE-ECDSA" : "", chosen & rsa ? ":+ECDHE-RSA" : "");
    return buf_steal(&text);
}
