/* Renders what haproxy needs for TLS with clients: its lists of certificates, and the checks of theirs. Pure.
 */
#ifndef KATENA_INGRESS_HAPROXY_TLS_H
#define KATENA_INGRESS_HAPROXY_TLS_H

#include "base/buf.h"
#include "ingress/plan.h"

/* The name of the file with the certificates of a socket, which the caller frees. */
char *haproxy_certificate_list(int socket);

/* Adds those lists and the files that they and the rules name. */
void haproxy_add_tls_files(json_t *files, const struct ingress_plan *plan);

/* Lines of the section "global". */
void haproxy_put_tls_settings(struct buf *out, const struct ingress_plan *plan);

/* Rules of the clients' frontend, which set txn.tls to the version of TLS. For a verified client certificate
 * they set txn.ca to the name of its CAs in the plan, txn.subject and txn.issuer. */
void haproxy_put_tls_variables(struct buf *out, const struct ingress_plan *plan);

/* Rules that enforce the plan's required_cas. They read txn.ca, txn.host and the backend in txn.to. */
void haproxy_put_required_cas(struct buf *out, const struct ingress_plan *plan);

#endif
