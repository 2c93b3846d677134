/*
 * A user-provided serving certificate for the API and the dashboard. A client that asks for one of its names
 * (SNI) gets it. Pods and nodes, which trust only the cluster's CA, ask for no name or for one of the
 * cluster's, and get the default certificate.
 *
 * Threads: any; it is immutable.
 */
#ifndef KATENA_PKI_OWN_CERT_H
#define KATENA_PKI_OWN_CERT_H

#include "pki/pki.h"

struct gnutls_session_int;

/* Whether two files have a certificate with a name, perhaps with its chain, and its key. ERR_INVALID says why
 * not; ERR_IO: one cannot be read. */
int own_cert_check(const char *cert_file, const char *key_file, struct err *err);

/* From now on pki has it; before any session. The texts outlive pki. After an error it has none. */
int own_cert_load(struct pki *pki, const char *cert_file, const char *key_file, const char *node_name,
                  struct err *err);

/* Whether the files have another certificate by now, which could be loaded. */
bool own_cert_replaced(const struct pki *pki, const char *cert_file, const char *key_file);

/* The time that it is good for, in seconds since 1970. False: there is none. */
bool own_cert_lifetime(const struct pki *pki, int64_t *from_s, int64_t *until_s);

/* For a server's session, before its handshake. It also offers the newest certificate of serving_names.h. */
void own_cert_offer(const struct pki *pki, struct gnutls_session_int *session);

#endif
