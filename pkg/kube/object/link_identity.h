/* The public identity of a cluster, by which a ClusterLink names it (docs/internals/cluster-links.md). Pure.
 */
#ifndef KATENA_OBJECT_LINK_IDENTITY_H
#define KATENA_OBJECT_LINK_IDENTITY_H

#include <stdbool.h>
#include <stdint.h>

#define LINK_LEVEL 6 /* the feature level from which all nodes sign statements for linked clusters */
#define LINK_KEY_SIZE 32
#define LINK_HASH_SIZE 32

/* An entry in a cluster's log of validator sets. */
struct link_trust {
    uint32_t number; /* from 1 */
    uint8_t digest[LINK_HASH_SIZE];
};

struct link_identity {
    uint8_t key[LINK_KEY_SIZE];
    uint8_t chain[LINK_HASH_SIZE];
    struct link_trust trust;
};

char *link_identity_print(const struct link_identity *identity); /* the caller frees it */
bool link_identity_parse(struct link_identity *out, const char *text);

/* The X25519 key pair with which a cluster encrypts its messages. */
struct link_keys {
    uint8_t public_key[LINK_KEY_SIZE], secret_key[LINK_KEY_SIZE];
};
/* From a secret that all nodes share, and which the pair does not reveal. */
void link_keys_derive(struct link_keys *out, const uint8_t secret[LINK_KEY_SIZE]);

#endif
