/*
 * What all nodes know of the cluster's ACME orders, in a ConfigMap, and what follows from it for the CA's
 * rate limits. Pure. The members of its data:
 *
 *     thumbprint  of the account's key; with it any node answers a challenge
 *     account     a digest of what was registered at the CA
 *     attempts    JSON: [{"time" in seconds, "secret", "hosts", "error": unless it succeeded}], oldest first
 *     failures    JSON: {key of an Ingress: why it has no valid certificate}
 *
 * An order is {"secret": its key, "hosts": sorted, "ingress": as an object with only metadata}.
 */
#ifndef KATENA_INGRESS_ACME_RECORD_H
#define KATENA_INGRESS_ACME_RECORD_H

#include <jansson.h>
#include <stdint.h>

#define ACME_NAMESPACE "kube-system"
#define ACME_RECORD_NAME "katena-ingress-acme"
#define ACME_RECORD_KEY ACME_NAMESPACE "/" ACME_RECORD_NAME
#define ACME_SECRET_LABEL "katena.io/acme" /* marks the Secrets that may be replaced */
#define ACME_SECRET_PREFIX "acme-"         /* before a host for which the Ingress names no Secret */
#define ACME_HOSTS_MAX 100                 /* in one certificate */

/* NULL: the record, which may be NULL, has no valid one. Borrowed. */
const char *acme_thumbprint(const json_t *record);

/* New values; empty if the record has none. */
json_t *acme_attempts(const json_t *record);
json_t *acme_failures(const json_t *record);

/* Appends an attempt that counts as failed until its "error" is removed, and returns it, borrowed. Drops
 * those that no limit counts any more. */
json_t *acme_attempt_add(json_t *attempts, const json_t *order, int64_t now_s);

/* From when an order may be placed. *why is the reason for a later time than now_s: the last error, which is
 * borrowed, or a limit. */
int64_t acme_allowed_at(const json_t *attempts, const json_t *order, int64_t now_s, const char **why);

/* From when a certificate has to be ordered: at once, unless it has all hosts; else in the last third of its
 * lifetime. certificate is {"names", "from", "until"}, or NULL. */
int64_t acme_due_at(const json_t *order, const json_t *certificate);

#endif
