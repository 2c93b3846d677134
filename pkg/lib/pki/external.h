/*
 * A PKI that uses files which somebody else has made, as kube-apiserver's options name them. It is for a
 * server without peers and pods, since those trust only the cluster's own CA.
 *
 * Threads: as pki_open.
 */
#ifndef KATENA_PKI_EXTERNAL_H
#define KATENA_PKI_EXTERNAL_H

#include "pki/pki.h"

/* Paths of PEM files, which are read once. */
struct pki_external {
    const char *cert, *key;               /* the serving certificate for all clients, and its key */
    const char *client_ca;                /* trusted besides the cluster's CA; NULL: none */
    const char *token_key;                /* signs service account tokens; NULL: the cluster's own */
    const char *const *token_public_keys; /* NULL-terminated; each has to belong to the signing key */
};

/* As pki_open; the signing key is copied into the data directory. An error names the file and what is wrong
 * with it. */
int pki_open_external(struct pki **out, const struct pki_options *options, const struct pki_external *files,
                      struct err *err);

#endif
