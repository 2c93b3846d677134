/*
 * Object serialization: the canonical text that is stored in the chain, the resourceVersion that is inserted
 * when it is read, and the encryption at rest of Secrets.
 *
 * The JSON writer is our own, since every write and every event passes through it and jansson's callback per
 * token costs several times as much.
 */
#include "context/call.h"

#include "codec/json_plain.h"
#include "context/cluster_keys.h"
#include "context/encryption_keys.h"
#include "context/locked_bytes.h"
#include "context/rv.h"
#include "object/registry.h"

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>

static void write_escaped(struct buf *out, unsigned char c)
{
    static const char hex[] = "0123456789abcdef";
    switch (c) {
    case '"':
        buf_append(out, "\\\"", 2);
        return;
    case '\\':
        buf_append(out, "\\\\", 2);
        return;
    case '\n':
        buf_append(out, "\\n", 2);
        return;
    case '\r':
        buf_append(out, "\\r", 2);
        return;
    case '\t':
        buf_append(out, "\\t", 2);
        return;
    default: {
        char text[6] = {'\\', 'u', '0', '0', hex[c >> 4], hex[c & 15]};
        buf_append(out, text, sizeof(text));
    }
    }
}

/* From the first byte of a string that needs an escape. */
static void write_rest(struct buf *out, const char *s, size_t len)
{
    for (size_t at = 0; at < len;) {
        write_escaped(out, (unsigned char)s[at++]);
        size_t plain = json_plain_len(s + at, len - at, 0);
        buf_append(out, s + at, plain);
        at += plain;
    }
}

/* Nearly all are plain, and are put in as one piece with what stands around them. 0: nothing does. */
static inline void write_string(struct buf *out, char before, const char *s, size_t len, char after)
{
    size_t at = json_plain_len(s, len, 0);
    if (out->cap - out->len <= len + 4)
        buf_reserve(out, len + 4);
    char *to = out->data + out->len;
    if (before)
        *to++ = before;
    *to++ = '"';
    to = mempcpy(to, s, at);
    if (at < len) {
        out->len = (size_t)(to - out->data);
        write_rest(out, s + at, len - at);
        buf_reserve(out, 2);
        to = out->data + out->len;
    }
    *to++ = '"';
    if (after)
        *to++ = after;
    *to = '\0';
    out->len = (size_t)(to - out->data);
}

static void write_integer(struct buf *out, int64_t value)
{
    char text[24];
    char *p = text + sizeof(text);
    uint64_t rest = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
    do
        *--p = (char)('0' + rest % 10);
    while (rest /= 10);
    if (value < 0)
        *--p = '-';
    buf_append(out, p, (size_t)(text + sizeof(text) - p));
}

static void write_member(struct buf *out, const char *key, const json_t *value, bool *first)
{
    write_string(out, *first ? 0 : ',', key, strlen(key), ':');
    *first = false;
    object_write_value(out, value);
}

static void write_object(struct buf *out, const json_t *object)
{
    bool first = true;
    buf_putc(out, '{');
    for (void *at = json_object_iter((json_t *)object); at; at = json_object_iter_next((json_t *)object, at))
        write_member(out, json_object_iter_key(at), json_object_iter_value(at), &first);
    buf_putc(out, '}');
}

void object_write_value(struct buf *out, const json_t *value)
{
    switch (json_typeof(value)) {
    case JSON_OBJECT:
        write_object(out, value);
        return;
    case JSON_ARRAY:
        buf_putc(out, '[');
        for (size_t i = 0; i < json_array_size(value); i++) {
            if (i > 0)
                buf_putc(out, ',');
            object_write_value(out, json_array_get(value, i));
        }
        buf_putc(out, ']');
        return;
    case JSON_STRING:
        write_string(out, 0, json_string_value(value), json_string_length(value), 0);
        return;
    case JSON_INTEGER:
        write_integer(out, json_integer_value(value));
        return;
    case JSON_REAL:
        json_dump_buf(out, value);
        return;
    case JSON_TRUE:
        buf_append(out, "true", 4);
        return;
    case JSON_FALSE:
        buf_append(out, "false", 5);
        return;
    case JSON_NULL:
        buf_append(out, "null", 4);
        return;
    }
}

/* Members of metadata in the order of meta/v1's ObjectMeta; anything else follows. */
static const char *const metadata_order[] = {
    "name",
    "generateName",
    "namespace",
    "selfLink",
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "labels",
    "annotations",
    "ownerReferences",
    "finalizers",
    "managedFields",
};
#define METADATA_ORDER (sizeof(metadata_order) / sizeof(*metadata_order))
#define RESOURCE_VERSION 5 /* its place */

/* The place of a member in that order; METADATA_ORDER: it has none. Members mostly follow one another as they
 * should, so the search goes on from the last one's place. */
static size_t metadata_place(const char *name, size_t from)
{
    for (size_t n = 0; n < METADATA_ORDER; n++) {
        size_t i = (from + n) % METADATA_ORDER;
        if (!strcmp(metadata_order[i], name))
            return i;
    }
    return METADATA_ORDER;
}

static void write_placeholder(struct buf *out, bool *first, uint32_t *rv_offset)
{
    buf_puts(out, *first ? "\"resourceVersion\":\"" : ",\"resourceVersion\":\"");
    *first = false;
    *rv_offset = (uint32_t)out->len;
    buf_puts(out, TX_RV_PLACEHOLDER "\"");
}

static void write_metadata(struct buf *out, const json_t *metadata, bool placeholder, uint32_t *rv_offset)
{
    const json_t *ordered[METADATA_ORDER] = {NULL};
    bool first = true, others = false;
    const char *key;
    json_t *value;
    size_t place = 0;
    json_object_foreach((json_t *)metadata, key, value)
    {
        size_t found = metadata_place(key, place);
        others |= found == METADATA_ORDER;
        if (found < METADATA_ORDER)
            ordered[place = found] = value;
    }
    buf_putc(out, '{');
    for (size_t i = 0; i < METADATA_ORDER; i++) {
        if (placeholder && i == RESOURCE_VERSION)
            write_placeholder(out, &first, rv_offset);
        else if (ordered[i])
            write_member(out, metadata_order[i], ordered[i], &first);
    }
    json_object_foreach((json_t *)metadata, key,
                        value) if (others && metadata_place(key, 0) == METADATA_ORDER)
        write_member(out, key, value, &first);
    buf_putc(out, '}');
}

void object_write(struct buf *out, const json_t *object, bool placeholder, uint32_t *rv_offset)
{
    bool first = true;
    const json_t *kind = json_object_get(object, "kind");
    const json_t *api_version = json_object_get(object, "apiVersion");
    const json_t *metadata = json_object_get(object, "metadata");
    buf_putc(out, '{');
    if (kind)
        write_member(out, "kind", kind, &first);
    if (api_version)
        write_member(out, "apiVersion", api_version, &first);
    if (metadata) {
        buf_puts(out, first ? "\"metadata\":" : ",\"metadata\":");
        first = false;
        write_metadata(out, metadata, placeholder, rv_offset);
    }
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)object, key,
                        value) if (value != kind && value != api_version && value != metadata)
        write_member(out, key, value, &first);
    buf_putc(out, '}');
}

void object_splice(struct buf *text, size_t offset, uint64_t rv)
{
    assert(offset + TX_RV_DIGITS <= text->len);
    for (size_t i = TX_RV_DIGITS; i-- > 0; rv /= 10)
        text->data[offset + i] = (char)('0' + rv % 10);
    assert(rv == 0);
}

#define SEAL_NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define SEAL_TAG crypto_aead_xchacha20poly1305_ietf_ABYTES

void object_seal(struct api_server *server, const struct resource_key *key, const void *text, size_t len,
                 struct buf *out)
{
    uint8_t nonce[SEAL_NONCE];
    randombytes_buf(nonce, SEAL_NONCE);
    object_encrypt(encryption_keys_in_use(server->seal_keys), nonce, key, text, len, out);
}

void object_encrypt(const uint8_t secret[PKI_SEAL_KEY_SIZE], const uint8_t nonce[OBJECT_NONCE_SIZE],
                    const struct resource_key *key, const void *text, size_t len, struct buf *out)
{
    buf_auto struct buf bound = BUF_INIT;
    key_encode(&bound, key);
    buf_reserve(out, SEAL_NONCE + len + SEAL_TAG);
    unsigned char *ciphertext = mempcpy(out->data + out->len, nonce, SEAL_NONCE);
    unsigned long long sealed = 0;
    crypto_aead_xchacha20poly1305_ietf_encrypt(
        ciphertext, &sealed, text, len, (const unsigned char *)bound.data, bound.len, NULL, nonce, secret);
    out->len += SEAL_NONCE + sealed;
}

bool object_decrypt(const struct state_object *state, const uint8_t key[PKI_SEAL_KEY_SIZE], struct buf *out)
{
    if (state->content_len < SEAL_NONCE + SEAL_TAG)
        return false;
    buf_auto struct buf bound = BUF_INIT;
    key_encode(&bound, &state->key);
    size_t len = state->content_len - SEAL_NONCE - SEAL_TAG;
    buf_reserve(out, len);
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(
            (unsigned char *)out->data + out->len, NULL, NULL, state->content + SEAL_NONCE,
            state->content_len - SEAL_NONCE, (const unsigned char *)bound.data, bound.len, state->content,
            key))
        return false;
    out->len += len;
    out->data[out->len] = '\0';
    return true;
}

static int unseal(const struct encryption_keys *keys, const struct state_object *state, struct buf *out,
                  struct err *err)
{
    uint8_t salt[LOCK_SALT_SIZE];
    if (lock_has_keys(state->lock, state->lock_len))
        return locked_decrypt(keys, state, salt, out, err);
    if (state->content_len < SEAL_NONCE + SEAL_TAG)
        return err_set(err, ERR_CORRUPT, "encrypted object %s is too short", state->key.name);
    for (size_t i = encryption_keys_count(keys); i-- > 0;)
        if (object_decrypt(state, encryption_keys_at(keys, i), out))
            return 0;
    encryption_keys_note_missing(keys);
    return err_set(err, ERR_CORRUPT,
                   "encrypted object %s cannot be decrypted with this node's key; if other servers can, copy "
                   "pki/seal.key and any pki/seal-later.json from one",
                   state->key.name);
}

/* ---- what is stored ---- */

#define UNREADABLE "katena.io/unreadable"

static int open_text(const struct encryption_keys *keys, const struct state_object *state, struct buf *out,
                     struct err *err)
{
    size_t start = out->len;
    if (state->encoding == TX_CONTENT_SEALED) {
        int rc = unseal(keys, state, out, err);
        if (rc)
            return rc;
    } else {
        buf_reserve(out, state->content_len + 1); /* an answer ends its line */
        buf_append(out, state->content, state->content_len);
    }
    if (state->rv_offset && start + state->rv_offset + TX_RV_DIGITS <= out->len)
        object_splice(out, start + state->rv_offset, state->rv);
    return 0;
}

/* Marks of the contents whose texts were found in order, by their hashes: a list is read again and again, and
 * looking at each text would cost more than copying it. With one mark in a row, a seventh of 10,000 objects
 * would push each other out. */
#define SOUND_ROWS (1 << 14)
#define SOUND_ROW 4
static _Atomic uint32_t sound[SOUND_ROWS][SOUND_ROW];

static _Atomic uint32_t *row_of(const uint8_t *content_hash, uint32_t *mark)
{
    uint16_t place;
    memcpy(&place, content_hash, sizeof(place));
    memcpy(mark, content_hash + sizeof(place), sizeof(*mark));
    return sound[place % SOUND_ROWS];
}

void object_note_sound(const uint8_t *content_hash)
{
    uint32_t mark;
    _Atomic uint32_t *row = row_of(content_hash, &mark);
    for (size_t i = 0; i < SOUND_ROW; i++) /* the oldest goes */
        mark = atomic_exchange_explicit(&row[i], mark, memory_order_relaxed);
}

static bool is_sound(const struct state_object *state, const char *text, size_t len, struct err *why)
{
    uint32_t mark;
    _Atomic uint32_t *row = row_of(state->content_hash, &mark);
    for (size_t i = 0; mark && i < SOUND_ROW; i++)
        if (atomic_load_explicit(&row[i], memory_order_relaxed) == mark)
            return true;
    if (!json_is_stored(text, len, why))
        return false;
    object_note_sound(state->content_hash);
    return true;
}

int object_open(struct api_server *server, const struct state_object *state, struct buf *out, struct err *err)
{
    size_t start = out->len;
    int rc = open_text(server->seal_keys, state, out, err);
    if (rc && cluster_keys_learn(server))
        rc = open_text(server->seal_keys, state, out, err);
    const char *text = buf_str(out) + start;
    size_t len = out->len - start;
    struct err why;
    why.code = 0; /* the message is long, and mostly there is none */
    if (!rc && (!is_sound(state, text, len, &why) || !object_is_named(text, len, state->key.name)))
        rc = err_set(err, ERR_CORRUPT, "stored object %s cannot be read: %s", state->key.name,
                     why.code ? why.message : "its name is missing");
    if (rc && out->len > start) {
        out->len = start;
        out->data[start] = '\0';
    }
    return rc;
}

/* What the key and the position say of an object, and why there is no more. */
static json_t *stand_in(struct api_server *server, const struct state_object *state, const struct err *why)
{
    kind_set_auto const struct kind_set *kinds = kinds_now(server->kinds);
    const struct schema_kind *kind = kind_set_by_resource(kinds, state->key.group, NULL, state->key.resource);
    char api_version[256], digits[RV_TEXT_MAX];
    json_t *object = json_object(), *metadata = json_object();
    if (kind) {
        registry_api_version(api_version, sizeof(api_version), kind);
        json_set_str(object, "kind", kind->kind);
        json_set_str(object, "apiVersion", api_version);
    }
    json_object_set_new(object, "metadata", metadata);
    json_set_str(metadata, "name", state->key.name);
    if (*state->key.namespace)
        json_set_str(metadata, "namespace", state->key.namespace);
    json_set_str(metadata, "uid", state->uid);
    rv_format(digits, state->rv);
    json_set_str(metadata, "resourceVersion", digits);
    json_set_str(json_object_ensure(metadata, "annotations"), UNREADABLE, why->message);
    if (kind && kind_rules(kind)->hold)
        kind_rules(kind)->hold(object);
    return object;
}

bool object_is_stand_in(const json_t *object)
{
    return !json_at(object, "metadata", "creationTimestamp") &&
           json_at(object, "metadata", "annotations", UNREADABLE);
}

bool object_show(struct api_server *server, const struct state_object *state, struct buf *out)
{
    struct err why;
    if (!object_open(server, state, out, &why))
        return true;
    json_auto_t *object = stand_in(server, state, &why);
    object_write(out, object, false, NULL);
    return false;
}

json_t *object_parse(struct api_server *server, const struct state_object *state, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (object_open(server, state, &text, err))
        return NULL;
    return json_parse_stored(buf_str(&text), text.len, err);
}

json_t *object_parse_with_keys(const struct encryption_keys *keys, const struct state_object *state,
                               struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    return open_text(keys, state, &text, err) ? NULL : json_parse_stored(buf_str(&text), text.len, err);
}

json_t *object_parse_shown(struct api_server *server, const struct state_object *state)
{
    buf_auto struct buf text = BUF_INIT;
    object_show(server, state, &text);
    return json_parse_stored(buf_str(&text), text.len, NULL);
}
