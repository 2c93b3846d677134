/* See agent_request.h. */
#include "cluster/agent_request.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/names.h"

#include <sodium.h>
#include <string.h>

#define REQUEST_MAX 32768

static json_t *hex_string(const uint8_t *bytes, size_t len)
{
    mem_auto char *digits = mem_alloc(2 * len + 1);
    hex_encode(digits, bytes, len);
    return json_string(digits);
}

static json_t *sign(const struct buf *text, const uint8_t *secret_key)
{
    uint8_t signature[crypto_sign_BYTES];
    crypto_sign_detached(signature, NULL, (const uint8_t *)text->data, text->len, secret_key);
    return hex_string(signature, sizeof(signature));
}

static bool verify(const struct buf *text, const char *digits, const uint8_t *key)
{
    uint8_t signature[crypto_sign_BYTES];
    return hex_decode(signature, sizeof(signature), digits) &&
           !crypto_sign_verify_detached(signature, (const uint8_t *)text->data, text->len, key);
}

/* ---- trust ---- */

void agent_trust_add(struct agent_trust *trust, const uint8_t key[TX_KEY_SIZE])
{
    size_t at = 0;
    while (at < trust->server_count && memcmp(trust->servers[at], key, TX_KEY_SIZE) < 0)
        at++;
    if (at == AGENT_PINS_MAX || (at < trust->server_count && !memcmp(trust->servers[at], key, TX_KEY_SIZE)))
        return;
    if (trust->server_count < AGENT_PINS_MAX)
        trust->server_count++;
    memmove(trust->servers + at + 1, trust->servers + at, (trust->server_count - at - 1) * TX_KEY_SIZE);
    memcpy(trust->servers[at], key, TX_KEY_SIZE);
}

bool agent_trust_equal(const struct agent_trust *a, const struct agent_trust *b)
{
    return !memcmp(a->ca_hash, b->ca_hash, PKI_HASH_SIZE) && a->server_count == b->server_count &&
           !memcmp(a->servers, b->servers, a->server_count * TX_KEY_SIZE);
}

json_t *agent_trust_encode(const struct agent_trust *trust)
{
    json_t *servers = json_array();
    for (size_t i = 0; i < trust->server_count; i++)
        json_array_append_new(servers, hex_string(trust->servers[i], TX_KEY_SIZE));
    return json_pack("{so so}", "caHash", hex_string(trust->ca_hash, PKI_HASH_SIZE), "servers", servers);
}

bool agent_trust_decode(struct agent_trust *out, const json_t *value)
{
    const json_t *servers = json_at(value, "servers");
    uint8_t key[TX_KEY_SIZE];
    *out = (struct agent_trust){.server_count = 0};
    for (size_t i = 0; i < json_array_size(servers); i++) {
        if (i == AGENT_PINS_MAX || !hex_decode(key, sizeof(key), json_or_empty_(json_array_get(servers, i))))
            return false;
        agent_trust_add(out, key);
    }
    return hex_decode(out->ca_hash, PKI_HASH_SIZE, json_str_or_empty(value, "caHash"));
}

static void trust_text(struct buf *out, const struct agent_trust *trust, const uint8_t *nonce)
{
    static const char domain[] = "katena agent trust";
    buf_append(out, domain, sizeof(domain));
    buf_append(out, nonce, AGENT_NONCE_SIZE);
    buf_append(out, trust->ca_hash, PKI_HASH_SIZE);
    buf_append(out, trust->servers, trust->server_count * TX_KEY_SIZE);
}

json_t *agent_trust_sign(const struct agent_trust *trust, const uint8_t nonce[AGENT_NONCE_SIZE],
                         const uint8_t secret_key[64])
{
    buf_auto struct buf text = BUF_INIT;
    char key[2 * TX_KEY_SIZE + 1];
    trust_text(&text, trust, nonce);
    hex_encode(key, secret_key + crypto_sign_SEEDBYTES, TX_KEY_SIZE);
    return json_pack("{so}", key, sign(&text, secret_key));
}

/* Half, because that many can remove a stolen server with --force. */
bool agent_trust_confirmed(const struct agent_trust *known, const struct agent_trust *next,
                           const uint8_t nonce[AGENT_NONCE_SIZE], const json_t *signatures)
{
    buf_auto struct buf text = BUF_INIT;
    char key[2 * TX_KEY_SIZE + 1];
    size_t count = 0;
    trust_text(&text, next, nonce);
    for (size_t i = 0; i < known->server_count; i++) {
        hex_encode(key, known->servers[i], TX_KEY_SIZE);
        count += verify(&text, json_str_or_empty(signatures, key), known->servers[i]);
    }
    return count && 2 * count >= known->server_count;
}

/* ---- the request ---- */

static void request_text(struct buf *out, const struct agent_join_request *r)
{
    const char *const texts[] = {
        "katena agent request", r->name, r->certificate_key, r->token.id, r->labels, r->taints};
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        buf_append(out, texts[i], strlen(texts[i]) + 1);
    buf_append(out, r->challenge, sizeof(r->challenge));
    buf_printf(out, "%lld", (long long)r->joined_rv);
    trust_text(out, &r->trust, r->nonce);
}

void agent_join_request_encode(struct buf *out, struct agent_join_request *request,
                               const uint8_t secret_key[64])
{
    buf_auto struct buf text = BUF_INIT;
    char token[JOIN_TOKEN_MAX] = "";
    crypto_sign_ed25519_sk_to_pk(request->key, secret_key);
    request_text(&text, request);
    if (*request->token.id)
        join_token_format(token, &request->token);
    json_auto_t *value = json_object();
    json_set_str(value, "name", request->name);
    json_object_set_new(value, "key", hex_string(request->key, sizeof(request->key)));
    json_set_str(value, "certificateKey", request->certificate_key);
    json_object_set_new(value, "challenge", hex_string(request->challenge, sizeof(request->challenge)));
    json_object_set_new(value, "nonce", hex_string(request->nonce, sizeof(request->nonce)));
    json_set_str(value, "token", token);
    json_set_str(value, "labels", request->labels);
    json_set_str(value, "taints", request->taints);
    json_object_set_new(value, "trust", agent_trust_encode(&request->trust));
    json_set_int(value, "joined", request->joined_rv);
    json_object_set_new(value, "signature", sign(&text, secret_key));
    json_dump_buf(out, value);
    explicit_bzero(token, sizeof(token));
}

static bool read_text(char *out, size_t size, const json_t *value, const char *member)
{
    return memccpy(out, json_str_or_empty(value, member), '\0', size) != NULL;
}

static bool read_fields(struct agent_join_request *out, const json_t *value)
{
    out->joined_rv = json_int_or(0, value, "joined");
    return read_text(out->name, sizeof(out->name), value, "name") &&
           read_text(out->certificate_key, sizeof(out->certificate_key), value, "certificateKey") &&
           read_text(out->labels, sizeof(out->labels), value, "labels") &&
           read_text(out->taints, sizeof(out->taints), value, "taints") &&
           hex_decode(out->key, sizeof(out->key), json_str_or_empty(value, "key")) &&
           hex_decode(out->challenge, sizeof(out->challenge), json_str_or_empty(value, "challenge")) &&
           hex_decode(out->nonce, sizeof(out->nonce), json_str_or_empty(value, "nonce")) &&
           agent_trust_decode(&out->trust, json_at(value, "trust"));
}

int agent_join_request_decode(struct agent_join_request *out, const void *text, size_t len, struct err *err)
{
    buf_auto struct buf signed_text = BUF_INIT;
    struct name_faults faults = {.count = 0};
    json_auto_t *value = len <= REQUEST_MAX ? json_parse_without_nul(text, len, NULL) : NULL;
    memset(out, 0, sizeof(*out));
    if (!read_fields(out, value))
        return err_set(err, ERR_BAD_REQUEST, "the body is not the request of an agent");
    if (!name_check_dns_subdomain(&faults, out->name) || !name_check_label_value(&faults, out->name))
        return err_set(
            err, ERR_INVALID,
            "a node name must consist of up to 63 lower case letters, digits, '-' and '.', and begin "
            "and end with a letter or digit; see --node-name");
    const char *token = json_str_or_empty(value, "token");
    int code = *token ? join_token_parse(&out->token, token, err) : 0;
    if (code)
        return code;
    request_text(&signed_text, out);
    if (!verify(&signed_text, json_str_or_empty(value, "signature"), out->key))
        return err_set(err, ERR_UNAUTHORIZED, "the request is not signed with the key that it contains");
    return 0;
}
