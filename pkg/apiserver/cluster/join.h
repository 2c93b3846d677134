/*
 * The join protocol between two nodes. The joining node sends:
 *
 *     GET  /katena/v1/ca      the cluster's CA (PEM), unverified: compared with the hash in the token
 *     GET  /katena/v1/join    {"version":1,"challenge":"64 hex digits"}: from here on TLS verified by that CA
 *     POST /katena/v1/join    join_request: its identity, its token, and a signature by its node key
 *
 * The response is join_answer: everything that it needs to be a node of the cluster. The first two requests
 * need no authentication, the third is authenticated by the token in it. The signature covers the challenge,
 * the token's id, and name, key and addresses, so that nobody registers a key that is not theirs.
 *
 * This file has the two messages and their JSON; it does no I/O. The admitting node's checks are in
 * join_admit.c, the joining node's steps in pkg/node.
 */
#ifndef KATENA_CLUSTER_JOIN_H
#define KATENA_CLUSTER_JOIN_H

#include "base/buf.h"
#include "base/err.h"
#include "ledger/restored.h"
#include "pki/join_token.h"
#include "pki/pki.h"
#include "validator/registry.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define JOIN_VERSION 1 /* raised when an old node cannot join a new one, or the other way round */
#define JOIN_PATH "/katena/v1/join"
#define JOIN_CA_PATH "/katena/v1/ca"
#define JOIN_CHALLENGE_SIZE 32
#define JOIN_SIGNATURE_SIZE 64
#define JOIN_CIDR_MAX 64

struct join_request {
    int version;
    char program[64]; /* "katena/0.3.0", for messages */
    uint32_t level; /* that the program can (validator/program.h); 0: the first release, which does not say */
    struct program binary; /* for its validator's object; 0.3.0 and earlier send none */
    struct join_token token;
    char name[REGISTRY_NAME_MAX]; /* of the node */
    uint8_t key[TX_KEY_SIZE];     /* its public key */
    char addresses[REGISTRY_ADDRESSES_MAX][REGISTRY_ADDRESS_MAX];
    size_t address_count;
    bool replaces; /* a node of this name that is down is to be taken out for it */
    bool has_bls;  /* from a program that is built for it; the key proves itself */
    struct bls_identity bls;
    struct restored_data data; /* earlier releases tell of none */
    uint8_t challenge[JOIN_CHALLENGE_SIZE];
    uint8_t signature[JOIN_SIGNATURE_SIZE];
};

void join_request_sign(struct join_request *request, const uint8_t secret_key[64]);
bool join_request_verify(const struct join_request *request);

void join_request_encode(struct buf *out, const struct join_request *request);
/* ERR_BAD_REQUEST for what is no request; ERR_INVALID for a field that cannot be. Wrong versions decode. */
int join_request_decode(struct join_request *out, const void *text, size_t len, struct err *err);

struct join_answer {
    int version;
    uint8_t chain_id[TX_ID_SIZE];
    struct pki_shared shared;
    json_t *history;    /* pki/rotation.h; owned, may be NULL */
    json_t *later_keys; /* context/encryption_keys.h; owned, may be NULL */
    json_t *restored;   /* "cluster" of ledger/restored.h; owned, may be NULL */
    char cluster_cidr[JOIN_CIDR_MAX], service_cidr[JOIN_CIDR_MAX];
    char cluster_domain[JOIN_CIDR_MAX], node_port_range[JOIN_CIDR_MAX]; /* "": the default */
    int64_t ahead_us;                                                   /* ledger_ahead_us */
    struct registry_validator *peers; /* of each: name, key, addresses; owned */
    size_t peer_count;
};

/* The text has the cluster's keys in it: wipe it. */
void join_answer_encode(struct buf *out, const struct join_answer *answer);
/* Release *out with join_answer_free only after success. */
int join_answer_decode(struct join_answer *out, const void *text, size_t len, struct err *err);
void join_answer_free(struct join_answer *answer);

/* The version that a challenge, or an Answer of another version, names; 0 for none. */
int join_challenge_decode(uint8_t challenge[JOIN_CHALLENGE_SIZE], const void *text, size_t len,
                          struct err *err);
void join_challenge_encode(struct buf *out, const uint8_t challenge[JOIN_CHALLENGE_SIZE]);

/* A challenge is the time and a keyed hash of it: every node of the cluster can check it and none keeps it.
 */
void join_challenge_make(uint8_t out[JOIN_CHALLENGE_SIZE], const uint8_t seal_key[PKI_SEAL_KEY_SIZE],
                         int64_t now_s);
bool join_challenge_holds(const uint8_t challenge[JOIN_CHALLENGE_SIZE],
                          const uint8_t seal_key[PKI_SEAL_KEY_SIZE], int64_t now_s);

/* HOST:PORT, [IPv6]:PORT; nothing that could be taken for anything else. */
bool join_address_valid(const char *text);

#endif
