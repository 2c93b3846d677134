/*
 * What all nodes know of the cluster's ACME orders, in a ConfigMap, and what follows from it for the CA's
 * rate limits. Pure. The members of its data:
 *
 *     thumbprint  of the account's key; with it any node answers a challenge
 *     account     of releases before 0.11.0, which did not record what was issued
 *     attempts    JSON: [{"time" in seconds, "secret", "hosts", "error": unless it succeeded, "due": when the
 *                 certificate that it got has to be renewed, "renewal": true if it was one}], oldest first
 *     issued      JSON: {digest of the hosts of a certificate: the day on which it expires}
 *     failures    JSON: {subject of an order: why it has no valid certificate}
 *
 * An order is {"secret": its key, "hosts": sorted, "subject" and "ingress": who asks for it, as in
 * ingress/subject.h}. A certificate is {"names", "from", "until"}, with times in seconds.
 */
#ifndef KATENA_INGRESS_ACME_RECORD_H
#define KATENA_INGRESS_ACME_RECORD_H

#include <jansson.h>
#include <stdbool.h>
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
json_t *acme_issued(const json_t *record, int64_t now_s); /* without those that have expired long ago */

/* Records that the CA has issued a certificate for an order. */
void acme_issued_add(json_t *issued, const json_t *order, const json_t *certificate);

/* Whether the CA has issued a certificate for its hosts. A Secret cannot show that, because its namespace may
 * put any certificate there. */
bool acme_is_renewal(const json_t *issued, const json_t *order);

/* The certificate of an order's Secret if its hosts and its day of expiry are those in the record; else NULL.
 * Only such a one may shorten the pauses between attempts. */
const json_t *acme_if_issued(const json_t *issued, const json_t *order, const json_t *certificate);

/* Appends an attempt that counts as failed until it has succeeded, and returns it, borrowed. Drops
 * those that no limit counts any more. */
json_t *acme_attempt_add(json_t *attempts, const json_t *order, bool renewal, int64_t now_s);
void acme_attempt_succeed(json_t *attempt, const json_t *certificate, int64_t now_s);

/* The time of the last attempt in the namespace of an order; 0: there is none. */
int64_t acme_last_attempt_at(const json_t *attempts, const json_t *order);

/* From when an order may be placed; certificate is the one that it replaces, or NULL. *why is the reason for
 * a later time than now_s: the last error, which is borrowed, or a limit. */
int64_t acme_allowed_at(const json_t *attempts, const json_t *order, bool renewal, const json_t *certificate,
                        int64_t now_s, const char **why);

/* From when a certificate has to be ordered: at once, unless it has all hosts; else in the last third of its
 * lifetime. certificate may be NULL. */
int64_t acme_due_at(const json_t *order, const json_t *certificate);

#endif
