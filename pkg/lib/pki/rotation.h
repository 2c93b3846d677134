/*
 * Generations of the keys that all nodes share (docs/internals/key-rotation.md). A new cluster has generation
 * 0. A *bundle* is a JSON object with all keys of one generation. It is installed while no pki is open, so an
 * open one never changes its keys.
 *
 * Any thread. Returned texts belong to the pki.
 */
#ifndef KATENA_PKI_ROTATION_H
#define KATENA_PKI_ROTATION_H

#include "pki/pki.h"

#include <jansson.h>

uint32_t pki_generation(const struct pki *pki);
uint32_t pki_stored_generation(const char *data_dir);
/* The newest generation that was created because of a compromise; 0: none. pki_seal_key changes with it. */
uint32_t pki_compromised_generation(const struct pki *pki);

/* The CA, and the former ones whose overlap had not ended at pki_open: those that clients may come from. */
const char *pki_trusted_cas(const struct pki *pki);
/* The one of them that has this pki_ca_hash, or NULL. */
const char *pki_trusted_ca_by_hash(const struct pki *pki, const uint8_t hash[PKI_HASH_SIZE]);
/* When the overlap of the previous generation ends, in seconds since 1970; 0: there is none. */
int64_t pki_overlap_end_s(const struct pki *pki);
/* When the first overlap ends, and the pki has to be opened again; INT64_MAX: never. */
int64_t pki_trust_changes_s(const struct pki *pki);
/* Whether the cluster of a data directory once had the CA with this hash. */
bool pki_had_ca(const char *data_dir, const uint8_t hash[PKI_HASH_SIZE]);

/* The record of the former generations, for a node that joins: the caller's; NULL in generation 0. */
json_t *pki_history(const struct pki *pki);
int pki_history_store(const char *data_dir, const json_t *history, struct err *err);

/* How the service account tokens of this generation begin. */
const char *pki_token_prefix(const struct pki *pki);

/* Marks the keys as stolen: nobody is to be authenticated until the node has restarted with new ones. */
void pki_retire(struct pki *pki);
bool pki_is_retired(const struct pki *pki);

struct pki_rotation {
    uint32_t generation;
    bool compromised;
    int64_t now_s, overlap_s;
    const json_t *later_seal_keys; /* what seal-later.json has; may be NULL */
};
/* Creates the keys that follow those of pki. The bundle is the caller's. */
int pki_bundle_make(json_t **out, const struct pki *pki, const struct pki_rotation *rotation,
                    struct err *err);
/* Stores a bundle durably for pki_install_staged. An invalid one is refused. */
int pki_bundle_stage(const char *data_dir, const json_t *bundle, struct err *err);
/* Replaces the key files with those of the staged bundle, if there is one. Repeat it after a crash. */
int pki_install_staged(const char *data_dir, struct err *err);

#endif
