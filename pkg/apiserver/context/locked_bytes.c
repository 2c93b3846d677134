/* See locked_bytes.h. */
#include "context/locked_bytes.h"

#include "context/encryption_keys.h"
#include "context/object_bytes.h"

#include <sodium.h>

struct derived {
    uint8_t salt[LOCK_SALT_SIZE];
    uint8_t nonce[OBJECT_NONCE_SIZE];
};

/* As in SIV, the nonce is a keyed hash of all that is encrypted, so it never repeats for another message. */
static struct derived derive(const uint8_t secret[PKI_SEAL_KEY_SIZE], const struct resource_key *key,
                             const struct lock *lock, const struct buf *text)
{
    buf_auto struct buf name = BUF_INIT;
    uint8_t subkey[crypto_generichash_KEYBYTES];
    crypto_generichash_state state;
    struct derived out;
    key_encode(&name, key);
    crypto_kdf_derive_from_key(subkey, sizeof(subkey), 1, "keylocks", secret);
    crypto_generichash_init(&state, subkey, sizeof(subkey), sizeof(out));
    crypto_generichash_update(&state, lock->revision, HASH_SIZE);
    crypto_generichash_update(&state, (const uint8_t *)name.data, name.len + 1);
    crypto_generichash_update(&state, (const uint8_t *)text->data, text->len);
    crypto_generichash_final(&state, (uint8_t *)&out, sizeof(out));
    sodium_memzero(subkey, sizeof(subkey));
    return out;
}

bool locked_encrypt(struct api_server *server, const struct resource_key *key, const struct buf *text,
                    uint32_t rv_offset, struct lock *lock, uint8_t salt[LOCK_SALT_SIZE], struct buf *out)
{
    const uint8_t *secret = encryption_keys_in_use(server->seal_keys);
    json_auto_t *object = lock_parse(text->data, text->len, rv_offset);
    uint8_t hash[HASH_SIZE];
    size_t start = out->len;
    if (!object)
        return false;
    const struct derived derived = derive(secret, key, lock, text);
    memcpy(salt, derived.salt, LOCK_SALT_SIZE);
    lock_digest(lock->digest, object, salt);
    object_encrypt(secret, derived.nonce, key, text->data, text->len, out);
    hash_content(hash, out->data + start, out->len - start);
    lock_ciphertext_hash(lock->ciphertext, hash, rv_offset);
    return true;
}

int locked_decrypt(const struct encryption_keys *keys, const struct state_object *state,
                   uint8_t salt[LOCK_SALT_SIZE], struct buf *out, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    struct lock lock;
    lock_decode(&lock, state->lock, state->lock_len);
    for (size_t i = encryption_keys_count(keys); i-- > 0;) {
        const uint8_t *secret = encryption_keys_at(keys, i);
        if (!object_decrypt(state, secret, &text))
            continue;
        json_auto_t *object = lock_parse(text.data, text.len, state->rv_offset);
        memcpy(salt, derive(secret, &state->key, &lock, &text).salt, LOCK_SALT_SIZE);
        if (!lock_matches(&lock, object, salt))
            return err_set(err, ERR_CORRUPT, "encrypted object %s does not match its lock", state->key.name);
        buf_append(out, text.data, text.len);
        return 0;
    }
    encryption_keys_note_missing(keys);
    return err_set(err, ERR_CORRUPT, "encrypted object %s cannot be decrypted with this node's key",
                   state->key.name);
}
