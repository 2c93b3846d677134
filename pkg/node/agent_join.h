/*
 * How an agent gets and renews its certificate (docs/internals/joining.md#agents). The calls block on the
 * network and the disk. Any thread, but one call at a time for a data directory.
 */
#ifndef KATENA_NODE_AGENT_JOIN_H
#define KATENA_NODE_AGENT_JOIN_H

#include "base/err.h"
#include "base/fingerprint.h"

#include <stdint.h>

struct agent_join_options {
    const char *data_dir;
    const char *servers; /* https://HOST:PORT, or several with commas */
    const char *token;   /* of any form; may be NULL for a renewal */
    const char *name;    /* this and the following are only for the join */
    const char *labels;  /* of --node-label, with commas, which the token has to have; may be NULL */
    const char *taints;  /* of --node-taint, likewise; may be NULL */
};

struct agent_credentials {
    char *name;
    char *ca, *cert, *key;      /* PEM */
    int64_t renew_s;            /* when to renew the certificate, in seconds since 1970 */
    char pins[FINGERPRINT_MAX]; /* of the keys of the servers that it trusts */
};
void agent_credentials_free(struct agent_credentials *credentials);

struct agent_trust;
void agent_pins_fingerprint(char out[FINGERPRINT_MAX], const struct agent_trust *trust);

/* The path of the key that the agent has registered, the caller's. */
char *agent_key_file(const char *data_dir);

/* ERR_NOT_FOUND: the agent has not joined. */
int agent_credentials_load(struct agent_credentials *out, const char *data_dir, struct err *err);

/* Registers the agent, which creates its Node with a pod CIDR, and stores the credentials. It can be repeated
 * after any failure. ERR_UNAVAILABLE and ERR_TOO_MANY may pass; other errors need the user. */
int agent_join(const struct agent_join_options *options, struct err *err);

/* Tries each server once, and stores a new certificate, and the cluster's present CA and server keys. It
 * needs no valid certificate, and writes nothing to the cluster. ERR_UNAUTHORIZED: a verified server that has
 * a quorum reports that the agent was removed. */
int agent_renew(const struct agent_join_options *options, struct err *err);

#endif
