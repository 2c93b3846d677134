/*
 * Users' signing keys: Ed25519 in PKCS #8 PEM files, as OpenSSL writes them. A key is named by its file, if
 * the word has a slash or a dot, and otherwise by its name in the key directory.
 */
#ifndef KATENA_CMD_LOCKS_KEY_FILE_H
#define KATENA_CMD_LOCKS_KEY_FILE_H

#include "lock/did.h"

#define KEY_FILE_SUFFIX ".key"

struct user_key {
    uint8_t public_key[TX_KEY_SIZE], secret[64];
};
void user_key_wipe(struct user_key *key);
#define user_key_auto __attribute__((cleanup(user_key_wipe)))

/* The caller frees these. */
char *key_file_directory(void);
char *key_file_path(const char *word);

/* ERR_EXISTS: the file exists, and is unchanged. */
int key_file_create(struct user_key *out, const char *word, struct err *err);
/* ERR_NOT_FOUND: there is no such file. Refuses one that other users can access. */
int key_file_read(struct user_key *out, const char *word, struct err *err);
/* The word may also be a DID. */
int key_file_public(uint8_t out[TX_KEY_SIZE], const char *word, struct err *err);

#endif
