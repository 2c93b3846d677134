/* Validation that Services and their endpoints share: addresses, protocols, and unique ports. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <arpa/inet.h>
#include <string.h>

void check_protocol(struct field_errors *errors, const struct where *at, const json_t *port)
{
    static const char *const protocols[] = {"SCTP", "TCP", "UDP", NULL};
    check_enum(errors, AT(at, "protocol"), text_at(port, "protocol"), protocols);
}

/* Whether an earlier item had the same values of these members, which seen keeps. second may be NULL. */
bool occurs_before(json_t *seen, const json_t *item, const char *first, const char *second)
{
    const json_t *a = json_object_get(item, first), *b = second ? json_object_get(item, second) : a;
    buf_auto struct buf identity = BUF_INIT;
    if (!a || !b)
        return false;
    json_put_identity(&identity, b); /* a protocol has no line break */
    buf_putc(&identity, '\n');
    json_put_identity(&identity, a);
    size_t before = json_object_size(seen);
    json_object_setn_new_nocheck(seen, buf_str(&identity), identity.len, json_true());
    return json_object_size(seen) == before;
}

/* Addresses that no endpoint outside of its host can have. */
void check_endpoint_ip(struct field_errors *errors, const struct where *at, const char *text)
{
    unsigned char v4[4];
    unsigned char v6[16];
    static const unsigned char loopback[16] = {[15] = 1};
    static const unsigned char none[16] = {0};
    bool is_v4 = inet_pton(AF_INET, text, v4) == 1;
    bool is_v6 = !is_v4 && inet_pton(AF_INET6, text, v6) == 1;
    if (!is_v4 && !is_v6) {
        error_invalid_text(errors, at, text, "must be a valid IP address");
        return;
    }
    if (is_v4 ? !memcmp(v4, none, 4) : !memcmp(v6, none, 16)) {
        mem_auto char *detail = mem_printf("may not be unspecified (%s)", text);
        error_invalid_text(errors, at, text, detail);
    }
    if (is_v4 ? v4[0] == 127 : !memcmp(v6, loopback, 16))
        error_invalid_text(errors, at, text, "may not be in the loopback range (127.0.0.0/8, ::1/128)");
    if (is_v4 ? v4[0] == 169 && v4[1] == 254 : v6[0] == 0xfe && (v6[1] & 0xc0) == 0x80)
        error_invalid_text(errors, at, text,
                           "may not be in the link-local range (169.254.0.0/16, fe80::/10)");
    if (is_v4 ? v4[0] == 224 && !v4[1] && !v4[2] : v6[0] == 0xff && (v6[1] & 0x0f) == 2)
        error_invalid_text(errors, at, text,
                           "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)");
}

void check_legacy_ip(struct field_errors *errors, const struct where *at, const char *text)
{
    if (is_ip(text))
        check_endpoint_ip(errors, at, text);
    else
        check_ip(errors, at, text);
}
