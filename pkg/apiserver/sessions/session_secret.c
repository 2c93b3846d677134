/* See session_secret.h. A secret has 128 random bits, so a fast hash is enough. */
#include "sessions/session_secret.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <sodium.h>
#include <string.h>

#define NONCE crypto_secretbox_NONCEBYTES
#define OVERHEAD (NONCE + crypto_secretbox_MACBYTES)
#define FOR_ID "katena dashboard session id"
#define FOR_KEY "katena dashboard session key"

static void derive(uint8_t *out, size_t size, const char *secret, const char *purpose)
{
    crypto_generichash(out, size, (const uint8_t *)secret, strlen(secret), (const uint8_t *)purpose,
                       strlen(purpose));
}

void session_secret_draw(char out[SESSION_SECRET_SIZE])
{
    uint8_t bytes[SESSION_RANDOM_BYTES];
    rand_bytes(bytes, sizeof(bytes));
    hex_encode(stpcpy(out, SESSIONS_PREFIX), bytes, sizeof(bytes));
}

void session_secret_id(uint8_t out[SESSION_ID_SIZE], const char *secret)
{
    derive(out, SESSION_ID_SIZE, secret, FOR_ID);
}

json_t *session_secret_encrypt(const json_t *credential, const char *secret)
{
    const char *token = json_str(credential, "token");
    json_t *copy = json_deep_copy(credential);
    if (!token)
        return copy;
    size_t len = strlen(token);
    uint8_t key[crypto_secretbox_KEYBYTES];
    mem_auto uint8_t *box = mem_alloc(OVERHEAD + len);
    buf_auto struct buf text = BUF_INIT;
    derive(key, sizeof(key), secret, FOR_KEY);
    rand_bytes(box, NONCE);
    crypto_secretbox_easy(box + NONCE, (const uint8_t *)token, len, box, key);
    base64_encode(&text, box, OVERHEAD + len);
    json_object_del(copy, "token");
    json_set_str(copy, "encryptedToken", buf_str(&text));
    return copy;
}

json_t *session_secret_decrypt(const json_t *credential, const char *secret)
{
    if (!json_at(credential, "encryptedToken"))
        return json_deep_copy(credential);
    buf_auto struct buf bytes = BUF_INIT;
    if (!base64_decode(&bytes, json_str_or_empty(credential, "encryptedToken")) || bytes.len < OVERHEAD)
        return NULL;
    const uint8_t *box = (const uint8_t *)bytes.data;
    uint8_t key[crypto_secretbox_KEYBYTES];
    mem_auto char *token = mem_zalloc(bytes.len - OVERHEAD + 1);
    derive(key, sizeof(key), secret, FOR_KEY);
    if (crypto_secretbox_open_easy((uint8_t *)token, box + NONCE, bytes.len - NONCE, box, key) != 0)
        return NULL;
    json_t *copy = json_deep_copy(credential);
    json_object_del(copy, "encryptedToken");
    json_set_str(copy, "token", token);
    return copy;
}
