/*
 * Adds names to the serving certificate of a running node. New connections get the new certificate, and the
 * next pki_open finds it on the disk.
 */
#ifndef KATENA_PKI_SERVING_NAMES_H
#define KATENA_PKI_SERVING_NAMES_H

#include "pki/pki.h"

/* Reissues the certificate for the names of pki_open and these (NULL-terminated), unless it has them all. One
 * thread at a time, while any others serve connections. ERR_TOO_MANY: not until the next pki_open. */
int serving_names_add(struct pki *pki, const char *const *names, struct err *err);

#endif
