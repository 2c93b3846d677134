/*
 * The objects that name Secrets for the ingress. This decides both what an agent that serves Ingresses may
 * read, and what is reported as exposed when it is stolen. Pure.
 */
#ifndef KATENA_INGRESS_SECRET_SOURCES_H
#define KATENA_INGRESS_SECRET_SOURCES_H

#include <jansson.h>
#include <stdbool.h>

enum ingress_secret_use { INGRESS_SECRET_CERTIFICATE, INGRESS_SECRET_USERS, INGRESS_SECRET_CAS };

struct ingress_secret_source {
    enum ingress_secret_use use;
    const char *group, *resource;
    /* Adds NAMESPACE/NAME of each Secret that the object names to a set. */
    void (*add)(json_t *keys, const json_t *object);
    const char *namespace, *name; /* of the only object that counts; NULL: all do */
    bool by_grant;                /* it may name a Secret of another namespace, given a ReferenceGrant */
};

/* Up to one whose resource is NULL. */
extern const struct ingress_secret_source ingress_secret_sources[];

/* Whether a Secret has a certificate from ACME, which no object needs to name. secret: NULL if it is absent.
 */
bool ingress_secret_is_from_acme(const char *name, const json_t *secret);

/* A new array with the names of the Secrets that have the CAs of a ServersTransport. */
json_t *ingress_transport_cas(const json_t *transport);

#endif
