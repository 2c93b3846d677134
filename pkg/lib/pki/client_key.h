/*
 * Client certificates whose private key never leaves the client. All texts are PEM, and results are the
 * caller's. No I/O; any thread.
 */
#ifndef KATENA_PKI_CLIENT_KEY_H
#define KATENA_PKI_CLIENT_KEY_H

#include "pki/pki.h"

/* On the client. Free both texts also after a failure. */
int client_key_make(char **private_key, char **public_key, struct err *err);

/* On a server: a certificate with the usual lifetime. ERR_INVALID: the key is not one of client_key_make. */
int client_key_certify(const struct pki *pki, const char *public_key, const char *user,
                       const char *const *groups, size_t group_count, char **cert, struct err *err);

/* When two thirds of a certificate's lifetime are over. Fails if it is not for this key. */
int client_key_renewal(int64_t *renew_s, const char *cert, const char *private_key, struct err *err);

#endif
