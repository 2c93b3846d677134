/* See key_envelope.h. */
#include "context/key_envelope.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <sodium.h>
#include <string.h>

#define PUBLIC_SIZE crypto_sign_PUBLICKEYBYTES
#define NONCE_SIZE crypto_secretbox_NONCEBYTES
#define OVERHEAD (NONCE_SIZE + crypto_secretbox_MACBYTES)

/* What a recipient gets. The hash keeps another recipient from exchanging the bundle. */
struct ticket {
    uint8_t key[crypto_secretbox_KEYBYTES];
    uint8_t hash[crypto_generichash_BYTES];
};

static const char *const repeated[] = {"generation", "compromisedGeneration", NULL};

static json_t *encrypt_bytes(const void *plain, size_t len, const uint8_t key[crypto_secretbox_KEYBYTES])
{
    mem_auto uint8_t *box = mem_alloc(OVERHEAD + len);
    buf_auto struct buf text = BUF_INIT;
    rand_bytes(box, NONCE_SIZE);
    crypto_secretbox_easy(box + NONCE_SIZE, plain, len, box, key);
    base64_encode(&text, box, OVERHEAD + len);
    return json_string(buf_str(&text));
}

/* out is empty. */
static bool decrypt_bytes(struct buf *out, const char *text, const uint8_t key[crypto_secretbox_KEYBYTES])
{
    buf_auto struct buf bytes = BUF_INIT;
    if (!base64_decode(&bytes, text) || bytes.len <= OVERHEAD)
        return false;
    const uint8_t *box = (const uint8_t *)bytes.data;
    buf_append(out, box, bytes.len - OVERHEAD);
    return !crypto_secretbox_open_easy((uint8_t *)out->data, box + NONCE_SIZE, bytes.len - NONCE_SIZE, box,
                                       key);
}

/* The key of crypto_box between two nodes, from the X25519 forms of their Ed25519 keys. */
static bool pair_key(uint8_t out[crypto_box_BEFORENMBYTES], const uint8_t own[NODE_KEY_SIZE],
                     const char *other)
{
    uint8_t signing[PUBLIC_SIZE], public[crypto_box_PUBLICKEYBYTES], secret[crypto_box_SECRETKEYBYTES];
    bool valid = hex_decode(signing, sizeof(signing), other) &&
                 !crypto_sign_ed25519_pk_to_curve25519(public, signing) &&
                 !crypto_sign_ed25519_sk_to_curve25519(secret, own) &&
                 !crypto_box_beforenm(out, public, secret);
    sodium_memzero(secret, sizeof(secret));
    return valid;
}

static void public_digits(char out[2 * PUBLIC_SIZE + 1], const uint8_t node_key[NODE_KEY_SIZE])
{
    hex_encode(out, node_key + NODE_KEY_SIZE - PUBLIC_SIZE, PUBLIC_SIZE);
}

static void hash_text(uint8_t out[crypto_generichash_BYTES], const struct buf *text)
{
    crypto_generichash(out, crypto_generichash_BYTES, (const uint8_t *)text->data, text->len, NULL, 0);
}

json_t *key_envelope_make(const json_t *bundle, json_t *recipients, const uint8_t issuer[NODE_KEY_SIZE])
{
    buf_auto struct buf text = BUF_INIT;
    char digits[2 * PUBLIC_SIZE + 1];
    uint8_t pair[crypto_box_BEFORENMBYTES];
    struct ticket ticket;
    const char *recipient;
    json_t *tickets = json_object(), *name;
    json_dump_buf(&text, bundle);
    rand_bytes(ticket.key, sizeof(ticket.key));
    hash_text(ticket.hash, &text);
    json_object_foreach(recipients, recipient, name)
    {
        if (pair_key(pair, issuer, recipient))
            json_object_set_new(tickets, recipient, encrypt_bytes(&ticket, sizeof(ticket), pair));
    }
    public_digits(digits, issuer);
    json_t *envelope = json_pack("{ss so so}", "issuer", digits, "ciphertext",
                                 encrypt_bytes(text.data, text.len, ticket.key), "recipients", tickets);
    for (const char *const *member = repeated; *member; member++)
        json_set_int(envelope, *member, json_int_or(0, bundle, "keyHistory", *member));
    return envelope;
}

static json_t *open_with(const json_t *envelope, const struct ticket *ticket)
{
    buf_auto struct buf text = BUF_INIT;
    uint8_t hash[crypto_generichash_BYTES];
    if (!decrypt_bytes(&text, json_str_or_empty(envelope, "ciphertext"), ticket->key))
        return NULL;
    hash_text(hash, &text);
    if (memcmp(hash, ticket->hash, sizeof(hash)) != 0)
        return NULL;
    json_auto_t *bundle = json_parse_without_nul(text.data, text.len, NULL);
    for (const char *const *member = repeated; *member; member++)
        if (json_int_or(0, envelope, *member) != json_int_or(0, bundle, "keyHistory", *member))
            return NULL;
    return json_incref(bundle);
}

int key_envelope_open(json_t **bundle, const json_t *envelope, const uint8_t node_key[NODE_KEY_SIZE],
                      struct err *err)
{
    buf_auto struct buf ticket = BUF_INIT;
    char digits[2 * PUBLIC_SIZE + 1];
    uint8_t pair[crypto_box_BEFORENMBYTES];
    public_digits(digits, node_key);
    const char *own = json_str(envelope, "recipients", digits);
    *bundle = NULL;
    if (!own)
        return err_set(err, ERR_NOT_FOUND, "the cluster's new keys were not encrypted for this node");
    if (pair_key(pair, node_key, json_str_or_empty(envelope, "issuer")) &&
        decrypt_bytes(&ticket, own, pair) && ticket.len == sizeof(struct ticket))
        *bundle = open_with(envelope, (const struct ticket *)ticket.data);
    return *bundle ? 0 : err_set(err, ERR_CORRUPT, "the cluster's new keys cannot be decrypted");
}
