/* Ed25519 public keys as decentralized identifiers (the did:key method). Pure. */
#ifndef KATENA_LOCK_DID_H
#define KATENA_LOCK_DID_H

#include "chain/tx.h"

#define DID_PREFIX "did:key:z"
#define DID_DIGITS 47

struct did {
    char text[sizeof(DID_PREFIX) + DID_DIGITS];
};

struct did did_of(const uint8_t key[TX_KEY_SIZE]);

/* False unless the text names a valid Ed25519 key. */
bool did_parse(uint8_t key[TX_KEY_SIZE], const char *text);

#endif
