/* See envelope.h. */
#include "links/envelope.h"

#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"

#include <sodium.h>

#define TAG_SIZE crypto_aead_xchacha20poly1305_ietf_ABYTES
#define OVERHEAD (ENVELOPE_NONCE_SIZE + TAG_SIZE)

static void encrypt_message(const struct envelope *envelope, const uint8_t *nonce, const json_t *message,
                            struct buf *out)
{
    uint8_t tag[TAG_SIZE];
    buf_append(out, nonce, ENVELOPE_NONCE_SIZE);
    size_t start = out->len;
    json_dump_buf(out, message);
    uint8_t *text = (uint8_t *)out->data + start;
    crypto_aead_xchacha20poly1305_ietf_encrypt_detached(text, tag, NULL, text, out->len - start,
                                                        envelope->request_nonce, ENVELOPE_NONCE_SIZE, NULL,
                                                        nonce, envelope->send_key);
    buf_append(out, tag, sizeof(tag));
}

static json_t *decrypt_message(const struct envelope *envelope, const uint8_t *bytes, size_t len)
{
    if (len <= OVERHEAD)
        return NULL;
    mem_auto uint8_t *text = mem_zalloc(len);
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(text, NULL, NULL, bytes + ENVELOPE_NONCE_SIZE,
                                                   len - ENVELOPE_NONCE_SIZE, envelope->request_nonce,
                                                   ENVELOPE_NONCE_SIZE, bytes, envelope->receive_key))
        return NULL;
    json_auto_t *message = json_parse_without_nul(text, len - OVERHEAD, NULL);
    return json_is_object(message) ? json_incref(message) : NULL;
}

bool envelope_write_request(struct envelope *envelope, const struct link_keys *own,
                            const uint8_t server[LINK_KEY_SIZE], const json_t *message, struct buf *out)
{
    if (crypto_kx_client_session_keys(envelope->receive_key, envelope->send_key, own->public_key,
                                      own->secret_key, server))
        return false;
    rand_bytes(envelope->request_nonce, ENVELOPE_NONCE_SIZE);
    buf_append(out, own->public_key, LINK_KEY_SIZE);
    encrypt_message(envelope, envelope->request_nonce, message, out);
    return true;
}

json_t *envelope_open_response(const struct envelope *envelope, const struct buf *bytes)
{
    return decrypt_message(envelope, (const uint8_t *)bytes->data, bytes->len);
}

const uint8_t *envelope_sender(const struct buf *bytes)
{
    return bytes->len > LINK_KEY_SIZE + OVERHEAD ? (const uint8_t *)bytes->data : NULL;
}

json_t *envelope_open_request(struct envelope *envelope, const struct link_keys *own, const struct buf *bytes)
{
    const uint8_t *sender = envelope_sender(bytes);
    if (!sender || crypto_kx_server_session_keys(envelope->receive_key, envelope->send_key, own->public_key,
                                                 own->secret_key, sender))
        return NULL;
    memcpy(envelope->request_nonce, sender + LINK_KEY_SIZE, ENVELOPE_NONCE_SIZE);
    return decrypt_message(envelope, sender + LINK_KEY_SIZE, bytes->len - LINK_KEY_SIZE);
}

void envelope_write_response(const struct envelope *envelope, const json_t *message, struct buf *out)
{
    uint8_t nonce[ENVELOPE_NONCE_SIZE];
    rand_bytes(nonce, sizeof(nonce));
    encrypt_message(envelope, nonce, message, out);
}
