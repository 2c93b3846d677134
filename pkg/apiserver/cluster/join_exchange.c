/* See join_exchange.h. */
#include "cluster/join_exchange.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"

#include <sodium.h>
#include <string.h>

#define BOX_SIZE (JOIN_TOKEN_SECRET_LEN + crypto_secretbox_MACBYTES)

static const uint8_t nonce[crypto_secretbox_NONCEBYTES]; /* each key encrypts one message */

static void set_hex(json_t *object, const char *name, const uint8_t *bytes, size_t len)
{
    mem_auto char *digits = mem_alloc(2 * len + 1);
    hex_encode(digits, bytes, len);
    json_set_str(object, name, digits);
}

static bool get_hex(uint8_t *out, size_t len, const json_t *object, const char *name)
{
    return hex_decode(out, len, json_str_or_empty(object, name));
}

static json_t *parse(const struct buf *text)
{
    return json_parse(text->data ?: "", text->len, NULL);
}

/* ---- both sides ---- */

static void begin(struct cpace *out, const struct join_exchange_request *request,
                  const struct server_token_verifier *verifier, const uint8_t ca_hash[PKI_HASH_SIZE])
{
    static const char domain[] = "katena join exchange";
    uint8_t scalar[CPACE_SCALAR_SIZE], channel[sizeof(domain) + PKI_HASH_SIZE];
    memcpy(channel, domain, sizeof(domain));
    memcpy(channel + sizeof(domain), ca_hash, PKI_HASH_SIZE);
    crypto_core_ristretto255_scalar_random(scalar);
    cpace_begin(out, scalar, (struct cpace_input){verifier->hash, sizeof(verifier->hash)},
                (struct cpace_input){channel, sizeof(channel)},
                (struct cpace_input){request->session, sizeof(request->session)});
    explicit_bzero(scalar, sizeof(scalar));
}

static bool derive_key(uint8_t out[crypto_secretbox_KEYBYTES], const struct join_exchange_request *request,
                       const struct cpace *own, enum cpace_role role, const uint8_t other[CPACE_SHARE_SIZE])
{
    static const char domain[] = "katena join exchange key";
    const struct cpace_input associated[] = {{request->key, sizeof(request->key)}, {"", 0}};
    uint8_t shared[CPACE_KEY_SIZE];
    if (!cpace_finish(shared, own, role, other,
                      (struct cpace_input){request->session, sizeof(request->session)}, associated))
        return false;
    crypto_generichash(out, crypto_secretbox_KEYBYTES, (const uint8_t *)domain, sizeof(domain), shared,
                       sizeof(shared));
    explicit_bzero(shared, sizeof(shared));
    return true;
}

/* ---- the joining node ---- */

int join_exchange_salt_decode(uint8_t salt[SERVER_TOKEN_SALT_SIZE], const struct buf *text, struct err *err)
{
    json_auto_t *value = parse(text);
    return get_hex(salt, SERVER_TOKEN_SALT_SIZE, value, "salt")
               ? 0
               : err_set(err, ERR_BAD_REQUEST, "the response has no salt");
}

void join_exchange_begin(struct join_exchange *exchange, struct buf *out,
                         const struct server_token_verifier *verifier, const uint8_t ca_hash[PKI_HASH_SIZE],
                         const uint8_t key[SERVER_TOKEN_KEY_SIZE])
{
    struct join_exchange_request *request = &exchange->request;
    memcpy(request->key, key, sizeof(request->key));
    rand_bytes(request->session, sizeof(request->session));
    begin(&exchange->cpace, request, verifier, ca_hash);
    memcpy(request->share, exchange->cpace.share, sizeof(request->share));
    json_auto_t *value = json_object();
    set_hex(value, "key", request->key, sizeof(request->key));
    set_hex(value, "session", request->session, sizeof(request->session));
    set_hex(value, "share", request->share, sizeof(request->share));
    json_dump_buf(out, value);
}

bool join_exchange_finish(const struct join_exchange *exchange, const struct buf *response,
                          struct join_token *token)
{
    uint8_t share[CPACE_SHARE_SIZE], box[BOX_SIZE], key[crypto_secretbox_KEYBYTES];
    json_auto_t *value = parse(response);
    bool opened = get_hex(share, sizeof(share), value, "share") &&
                  get_hex(box, sizeof(box), value, "token") &&
                  derive_key(key, &exchange->request, &exchange->cpace, CPACE_INITIATOR, share) &&
                  !crypto_secretbox_open_easy((uint8_t *)token->secret, box, sizeof(box), nonce, key);
    explicit_bzero(key, sizeof(key));
    if (opened) {
        memcpy(token->id, SERVER_TOKEN_ID, sizeof(token->id));
        token->secret[JOIN_TOKEN_SECRET_LEN] = '\0';
    }
    return opened;
}

/* ---- the server ---- */

void join_exchange_salt_encode(struct buf *out, const uint8_t salt[SERVER_TOKEN_SALT_SIZE])
{
    json_auto_t *value = json_object();
    set_hex(value, "salt", salt, SERVER_TOKEN_SALT_SIZE);
    json_dump_buf(out, value);
}

int join_exchange_request_decode(struct join_exchange_request *out, const struct buf *text, struct err *err)
{
    json_auto_t *value = parse(text);
    if (get_hex(out->key, sizeof(out->key), value, "key") &&
        get_hex(out->session, sizeof(out->session), value, "session") &&
        get_hex(out->share, sizeof(out->share), value, "share"))
        return 0;
    return err_set(err, ERR_BAD_REQUEST, "key, session or share is missing or damaged");
}

int join_exchange_respond(struct buf *out, const struct join_exchange_request *request,
                          const struct server_token_verifier *verifier, const struct join_token *token,
                          struct err *err)
{
    struct cpace own;
    uint8_t box[BOX_SIZE], key[crypto_secretbox_KEYBYTES];
    begin(&own, request, verifier, token->ca_hash);
    bool valid = derive_key(key, request, &own, CPACE_RESPONDER, request->share);
    if (valid) {
        json_auto_t *value = json_object();
        crypto_secretbox_easy(box, (const uint8_t *)token->secret, JOIN_TOKEN_SECRET_LEN, nonce, key);
        set_hex(value, "share", own.share, sizeof(own.share));
        set_hex(value, "token", box, sizeof(box));
        json_dump_buf(out, value);
    }
    explicit_bzero(&own, sizeof(own));
    explicit_bzero(key, sizeof(key));
    return valid ? 0 : err_set(err, ERR_BAD_REQUEST, "the share is not a valid group element");
}
