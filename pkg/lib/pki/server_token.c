/* See server_token.h. */
#include "pki/server_token.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"
#include "pki/join_secret.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

#define HEX_DIGITS "0123456789abcdefABCDEF"
#define CA_HASH_DIGITS 64
#define PARTIAL_HASH_DIGITS 16 /* "K1" and so many digits are a part of a token, and not a chosen secret */
#define K3S_PREFIX "K10"
#define K3S_SERVER "server:"
#define K3S_AGENT "node:"

/* Part of the protocol: a joining node does not take these from the server. */
#define ARGON2_PASSES 3
#define ARGON2_MEMORY ((size_t)32 << 20)

#define VERIFIER_FIELD "verifier"
#define BOX_SIZE (sizeof(struct server_token_verifier) + crypto_box_SEALBYTES)

/* ---- the text ---- */

/* What follows "K10HASH::" in a token of k3s, whose hash may be empty; NULL: it is not one. */
static const char *k3s_credentials(const char *text)
{
    if (strncmp(text, K3S_PREFIX, strlen(K3S_PREFIX)) != 0)
        return NULL;
    const char *hash = text + strlen(K3S_PREFIX);
    size_t digits = strspn(hash, HEX_DIGITS);
    return (!digits || digits == CA_HASH_DIGITS) && !strncmp(hash + digits, "::", 2) ? hash + digits + 2
                                                                                     : NULL;
}

int server_token_parse(const char **secret, const char *text, struct err *err)
{
    const char *credentials = k3s_credentials(text);
    *secret = NULL;
    if (!credentials && !strncmp(text, "K1", 2) && strspn(text + 2, HEX_DIGITS) >= PARTIAL_HASH_DIGITS) {
        struct join_token token;
        int code = join_token_parse(&token, text, err);
        explicit_bzero(&token, sizeof(token));
        return code;
    }
    if (credentials && strncmp(credentials, K3S_SERVER, strlen(K3S_SERVER)) != 0)
        return err_set(err, ERR_INVALID,
                       "the token is one for agents of k3s, and cannot make a server: use the "
                       "server token, or one from `katena token create`");
    const char *chosen = credentials ? credentials + strlen(K3S_SERVER) : text;
    if (!*chosen)
        return err_set(err, ERR_INVALID, "the token is empty");
    if (strlen(text) > SERVER_TOKEN_MAX)
        return err_set(err, ERR_INVALID, "the token is longer than %d bytes", SERVER_TOKEN_MAX);
    *secret = chosen;
    return 0;
}

int agent_token_parse(const char **secret, const char *text, struct err *err)
{
    const char *credentials = k3s_credentials(text);
    bool for_agents = credentials && !strncmp(credentials, K3S_AGENT, strlen(K3S_AGENT));
    return server_token_parse(secret, for_agents ? credentials + strlen(K3S_AGENT) : text, err);
}

/* ---- the verifier ---- */

int server_token_hash(struct server_token_verifier *verifier, const char *secret, struct err *err)
{
    if (sodium_init() < 0 ||
        crypto_pwhash(verifier->hash, sizeof(verifier->hash), secret, strlen(secret), verifier->salt,
                      ARGON2_PASSES, ARGON2_MEMORY, crypto_pwhash_ALG_ARGON2ID13) != 0)
        return err_set(err, ERR_INTERNAL, "there is not enough memory to hash the token");
    return 0;
}

static void derive_key_pair(uint8_t public_key[crypto_box_PUBLICKEYBYTES],
                            uint8_t secret_key[crypto_box_SECRETKEYBYTES], const uint8_t *seal_key)
{
    static const char domain[] = "katena server token key";
    uint8_t seed[crypto_box_SEEDBYTES];
    crypto_generichash(seed, sizeof(seed), (const uint8_t *)domain, sizeof(domain), seal_key,
                       PKI_SEAL_KEY_SIZE);
    crypto_box_seed_keypair(public_key, secret_key, seed);
    explicit_bzero(seed, sizeof(seed));
}

void server_token_public_key(uint8_t out[SERVER_TOKEN_KEY_SIZE], const uint8_t seal_key[PKI_SEAL_KEY_SIZE])
{
    uint8_t secret_key[crypto_box_SECRETKEYBYTES];
    derive_key_pair(out, secret_key, seal_key);
    explicit_bzero(secret_key, sizeof(secret_key));
}

/* It is stored as the token's digest, which the approval covers, also on nodes of earlier releases. */
static void digest_of(char out[2 * crypto_hash_sha256_BYTES + 1], const uint8_t box[BOX_SIZE])
{
    uint8_t digest[crypto_hash_sha256_BYTES];
    crypto_hash_sha256(digest, box, BOX_SIZE);
    hex_encode(out, digest, sizeof(digest));
}

int server_token_make(json_t **out, const char *secret, const uint8_t public_key[SERVER_TOKEN_KEY_SIZE],
                      struct err *err)
{
    struct server_token_verifier verifier;
    uint8_t box[BOX_SIZE];
    char digits[2 * BOX_SIZE + 1], digest[2 * crypto_hash_sha256_BYTES + 1];
    rand_bytes(verifier.salt, sizeof(verifier.salt));
    int code = server_token_hash(&verifier, secret, err);
    if (!code && crypto_box_seal(box, (const uint8_t *)&verifier, sizeof(verifier), public_key) != 0)
        code = err_set(err, ERR_INVALID, "the cluster's key for the server token is invalid");
    explicit_bzero(&verifier, sizeof(verifier));
    if (code)
        return code;
    hex_encode(digits, box, sizeof(box));
    digest_of(digest, box);
    *out = join_secret_make(&(struct join_token){.id = SERVER_TOKEN_ID}, 0, false, "the server token");
    json_set_str(json_at(*out, "stringData"), VERIFIER_FIELD, digits);
    json_set_str(json_at(*out, "stringData"), JOIN_TOKEN_DIGEST, digest);
    return 0;
}

void server_token_for_agents(json_t *secret, const char *labels, const char *taints)
{
    json_set_str(json_at(secret, "metadata"), "name", AGENT_TOKEN_NAME);
    json_set_str(json_at(secret, "stringData"), "token-id", AGENT_TOKEN_ID);
    json_set_str(json_at(secret, "stringData"), "description", "the agent token");
    join_secret_limit_to_agents(secret, labels, taints);
}

bool server_token_open(struct server_token_verifier *out, const json_t *stored,
                       const uint8_t seal_key[PKI_SEAL_KEY_SIZE])
{
    uint8_t box[BOX_SIZE], public_key[crypto_box_PUBLICKEYBYTES], secret_key[crypto_box_SECRETKEYBYTES];
    char digest[2 * crypto_hash_sha256_BYTES + 1];
    mem_auto char *digits = join_secret_field(stored, VERIFIER_FIELD);
    mem_auto char *approved_digest = join_secret_field(stored, JOIN_TOKEN_DIGEST);
    if (!join_secret_is_token(stored) || !hex_decode(box, sizeof(box), digits))
        return false;
    digest_of(digest, box);
    derive_key_pair(public_key, secret_key, seal_key);
    bool opened = !strcmp(digest, approved_digest) &&
                  !crypto_box_seal_open((uint8_t *)out, box, sizeof(box), public_key, secret_key);
    explicit_bzero(secret_key, sizeof(secret_key));
    return opened;
}

/* ---- join tokens for those who have proved it ---- */

/* It does not depend on the secret, so a join request cannot be used to test a guess. */
void server_token_grant(struct join_token *token, const json_t *stored,
                        const uint8_t node_key[SERVER_TOKEN_KEY_SIZE],
                        const uint8_t seal_key[PKI_SEAL_KEY_SIZE])
{
    static const char domain[] = "katena server token grant";
    mem_auto char *digest = join_secret_field(stored, JOIN_TOKEN_DIGEST);
    uint8_t hash[JOIN_TOKEN_SECRET_LEN / 2];
    crypto_generichash_state state;
    crypto_generichash_init(&state, seal_key, PKI_SEAL_KEY_SIZE, sizeof(hash));
    crypto_generichash_update(&state, (const uint8_t *)domain, sizeof(domain));
    crypto_generichash_update(&state, node_key, SERVER_TOKEN_KEY_SIZE);
    crypto_generichash_update(&state, (const uint8_t *)digest, strlen(digest));
    crypto_generichash_final(&state, hash, sizeof(hash));
    static_assert(sizeof(SERVER_TOKEN_ID) == sizeof(token->id), "it is the id of a join token");
    memcpy(token->id, SERVER_TOKEN_ID, sizeof(token->id));
    hex_encode(token->secret, hash, sizeof(hash));
    explicit_bzero(hash, sizeof(hash));
}

bool server_token_granted(const struct join_token *token, const json_t *stored,
                          const uint8_t node_key[SERVER_TOKEN_KEY_SIZE],
                          const uint8_t seal_key[PKI_SEAL_KEY_SIZE])
{
    struct join_token granted;
    server_token_grant(&granted, stored, node_key, seal_key);
    bool same = !sodium_memcmp(granted.secret, token->secret, JOIN_TOKEN_SECRET_LEN);
    explicit_bzero(&granted, sizeof(granted));
    return same;
}
