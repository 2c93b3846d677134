/* The contents of ClusterTrustBundles: CA certificates as PEM. Any thread. */
#ifndef KATENA_PKI_TRUST_BUNDLE_H
#define KATENA_PKI_TRUST_BUNDLE_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

/* ERR_INVALID unless it has one or more certificates, all of CAs, and none twice. */
int trust_bundle_check(const char *pem, struct err *err);

/* Adds the certificates of a bundle to anchors, an object that begins empty. ERR_INVALID: it is no bundle. */
int trust_bundle_collect(json_t *anchors, const char *pem, struct err *err);
/* Appends each of them once, in an order that depends only on the certificates. */
void trust_bundle_write(struct buf *out, const json_t *anchors);

#endif
