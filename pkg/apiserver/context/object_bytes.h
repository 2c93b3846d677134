/*
 * The storage encoding of objects in the chain: canonical text, encrypted at rest for some kinds, with a
 * placeholder for the resourceVersion. Any thread.
 */
#ifndef KATENA_CONTEXT_OBJECT_BYTES_H
#define KATENA_CONTEXT_OBJECT_BYTES_H

#include "context/shared.h"

/* Appends the compact JSON text of any value. */
void object_write_value(struct buf *out, const json_t *value);
/* Appends an object's canonical text: kind, apiVersion, metadata in the order of the schema, the rest. With
 * placeholder, metadata.resourceVersion is TX_RV_PLACEHOLDER and *rv_offset its place in out; otherwise
 * whatever the object has. */
void object_write(struct buf *out, const json_t *object, bool placeholder, uint32_t *rv_offset);
/* Puts the digits of rv at offset. */
void object_splice(struct buf *text, size_t offset, uint64_t rv);
/* Appends the text of a stored object, opened when it is sealed, with its resourceVersion. ERR_CORRUPT, and
 * nothing in out, when it does not open or is no object's text: it came into the chain by another way than
 * this program's. */
int object_open(struct api_server *server, const struct state_object *state, struct buf *out,
                struct err *err);
/* The same, parsed; NULL with err. */
json_t *object_parse(struct api_server *server, const struct state_object *state, struct err *err);
/* The same without a server. */
struct encryption_keys;
json_t *object_parse_with_keys(const struct encryption_keys *keys, const struct state_object *state,
                               struct err *err);
/* A content with this hash is made by object_write: who opens it next need not look through it. */
void object_note_sound(const uint8_t *content_hash);
/* Opening for lists, watches and deletions, which one object must not stop: for one that cannot be read
 * there stands another one with its name and the reason, which is to be shown and not to be worked with.
 * object_show: whether it is the object itself. */
bool object_show(struct api_server *server, const struct state_object *state, struct buf *out);
json_t *object_parse_shown(struct api_server *server, const struct state_object *state);
bool object_is_stand_in(const json_t *object);
/* Whether an object's text, which is valid JSON, has this metadata.name. */
bool object_is_named(const char *text, size_t len, const char *name);
/* metadata.labels out of an object's canonical text, without parsing the rest: for selectors over long lists.
 * NULL when there are none; the caller owns it. */
json_t *object_labels(const struct buf *text);
/* Where the labels of such a text stand, if it has any, with their length in *len, which had the text's. */
const char *object_labels_text(const char *text, size_t *len);
/* Whether the labels in such a text may have these bytes; what is behind them is not read. */
bool object_labels_spell(const char *text, size_t len, const char *part);
/* Whether such a text may be of an object that has an owner or is being deleted. */
bool object_is_tied(const char *text, size_t len);
/* Appends nonce and ciphertext of text, bound to key. */
void object_seal(struct api_server *server, const struct resource_key *key, const void *text, size_t len,
                 struct buf *out);
/* The same with a given key and nonce. */
#define OBJECT_NONCE_SIZE 24
void object_encrypt(const uint8_t secret[PKI_SEAL_KEY_SIZE], const uint8_t nonce[OBJECT_NONCE_SIZE],
                    const struct resource_key *key, const void *text, size_t len, struct buf *out);
/* Appends the text of an encrypted object. False: it has another key. */
bool object_decrypt(const struct state_object *state, const uint8_t key[PKI_SEAL_KEY_SIZE], struct buf *out);

#endif
