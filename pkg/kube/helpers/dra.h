/*
 * Dynamic resource allocation (DRA): reads and writes ResourceClaims through a client; object/dra.h
 * interprets them. Any thread.
 */
#ifndef KATENA_HELPERS_DRA_H
#define KATENA_HELPERS_DRA_H

#include "client/client.h"
#include "object/dra.h"

extern const struct client_resource kube_deviceclasses, kube_resourceclaims, kube_resourceclaimtemplates,
    kube_resourceslices, kube_devicetaintrules;

/* The claim of a pod's entry, the caller's; NULL where none is needed. ERR_NOT_FOUND: it is not there, or
 * another pod's. ERR_UNAVAILABLE: it is still to be made. */
int dra_read_claim(struct client *client, const json_t *pod, const json_t *entry, json_t **out,
                   struct err *err);
/* Writes a claim or its status if nobody else has since it was read, and replaces *claim by the answer. */
int dra_write_claim(struct client *client, const char *subresource, json_t **claim, struct err *err);
/* The same, to give it DRA_FINALIZER or take that away, if need be. */
int dra_protect(struct client *client, json_t **claim, bool protect, struct err *err);

/* Whether the devices of an allocation, of a slice's spec or one of its devices, can be used on a node. */
bool dra_reaches(const json_t *where, const char *node, const json_t *labels);

#endif
