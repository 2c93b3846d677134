/* What the chain says about the cluster's keys (validator/rotation.h), compared with this node's. Any thread.
 */
#ifndef KATENA_CONTEXT_CLUSTER_KEYS_H
#define KATENA_CONTEXT_CLUSTER_KEYS_H

#include "context/shared.h"

struct cluster_keys_object {
    json_t *value; /* NULL: this chain has none */
    uint32_t generation;
    bool final;
    bool exists; /* perhaps from another chain; tx_id has made it */
    uint8_t tx_id[TX_ID_SIZE];
};

struct cluster_keys {
    struct cluster_keys_object current, keys, enforced;
};

void cluster_keys_load(struct cluster_keys *out, struct ledger *ledger);
void cluster_keys_free(struct cluster_keys *state);
#define cluster_keys_auto __attribute__((cleanup(cluster_keys_free)))

/* Replaces an object, and waits for the block. ERR_STALE or ERR_EXISTS: it has changed since it was loaded.
 */
int cluster_keys_write(struct ledger *ledger, const struct resource_key *key,
                       const struct cluster_keys_object *before, json_t *value, struct err *err);

/* Of the current rotation. */
bool cluster_keys_in_progress(const struct cluster_keys *state);
bool cluster_keys_is_compromise(const struct cluster_keys *state);

/* Whether the chain has newer keys than this generation, and no reorg can exchange them. */
bool cluster_keys_due(const struct cluster_keys *state, uint32_t generation);
/* Whether the chain has keys that replace those of pki because of a compromise. */
bool cluster_keys_retire(const struct cluster_keys *state, const struct pki *pki);
/* Decrypts the chain's keys with the node's key. Fails as key_envelope_open. */
int cluster_keys_open(json_t **bundle, const struct cluster_keys *state, const char *data_dir,
                      struct err *err);

/* ERR_CONFLICT while a rotation is in progress, or this node lacks its keys. */
int cluster_keys_check_settled(struct api_server *server, struct err *err);
/* Whether objects that were written with stolen keys, such as bootstrap tokens, are yet to be deleted. */
bool cluster_keys_distrusted(struct api_server *server);

/* For a Secret that another node has encrypted before this one has restarted with the new keys: makes them
 * available for decryption. False: the chain has no newer keys for this node. */
bool cluster_keys_learn(struct api_server *server);

#endif
