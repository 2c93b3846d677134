/*
 * Records which Ingress owns a host, a certificate or a path. The claims of a plan are stored in a ConfigMap,
 * and bind the next plan of every node, because neither an Ingress nor a Secret shows since when it has named
 * a host. Pure.
 */
#ifndef KATENA_INGRESS_CLAIMS_H
#define KATENA_INGRESS_CLAIMS_H

#include <jansson.h>

#define INGRESS_RECORD_NAMESPACE "kube-system"
#define INGRESS_RECORD_NAME "katena-ingress-claims"
#define INGRESS_RECORD_KEY INGRESS_RECORD_NAMESPACE "/" INGRESS_RECORD_NAME
#define INGRESS_RECORD_BYTES (512 << 10)

/* In the order in which they get room in the record. */
enum ingress_claim {
    CLAIM_HOST,        /* host or wildcard; "" for rules without a host */
    CLAIM_CERTIFICATE, /* host or wildcard */
    CLAIM_DEFAULT,     /* the host whose other paths a defaultBackend gets */
    CLAIM_PATH,        /* host and folded path */
    CLAIM_KINDS,
};

struct ingress_claims {
    json_t *of[CLAIM_KINDS]; /* name: the key of an Ingress */
};

/* From the data of the ConfigMap; NULL gives none. Malformed lines are skipped. */
void ingress_claims_parse(struct ingress_claims *out, const json_t *data);

/* The data of the ConfigMap, the caller's; NULL: there are no claims. If they do not fit, the namespaces that
 * have most lose some. */
json_t *ingress_claims_print(const struct ingress_claims *claims);

void ingress_claims_free(struct ingress_claims *claims);

/* The same ConfigMap lists the objects that are not served in full, for alerts. */
#define INGRESS_RECORD_BLOCKED "blocked"

/* The text for a set of subjects, a new string; NULL if that is empty. The list is limited, also for each
 * namespace. */
json_t *ingress_blocked_print(const json_t *blocked);
json_t *ingress_recorded_blocked(const json_t *data); /* a new array of subjects */

#endif
