/*
 * The certificates of a plan. Each Secret appears once, and a host has one certificate. See plan_internal.h.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "codec/json_texts.h"
#include "ingress/certificate.h"
#include "ingress/settings.h"

#include <stdio.h>

/* haproxy has a TLS context for a certificate, and may have one for a wildcard. */
#define CONTEXT_BYTES (24 << 10)
#define BYTES_PER_PEM_BYTE 12
#define HOST_BYTES 2000
#define ORDER_BYTES (8 << 10) /* for each host, with the route of its challenges */
#define NAME_BYTES 300        /* of a certificate that was only read */
/* Nobody's changes are served while haproxy loads Secrets, so that time counts like memory. A namespace's
 * limit comes to 1,000 Secrets, or 3,400 certificates in long chains. */
#define LOAD_SECRET_BYTES (48 << 10)
#define LOAD_CERTIFICATE_BYTES (16 << 10)
/* Those of a wildcard have to fit a line of haproxy's list. */
#define EXCEPTIONS_MAX 2000
#define EXCEPTIONS_BYTES_MAX 60000

/* {"pem", "names"} or {"fault"} for an entry of spec.tls; NULL: it has no Secret. Fills in the Secret's key.
 */
static const json_t *find(struct planning *p, const json_t *tls, char key[KUBE_KEY_MAX])
{
    const char *name = json_str_or_empty(tls, "secretName");
    const json_t *secret = *name ? planning_use(p, INGRESS_SECRETS, name) : NULL;
    kube_key(key, secret);
    return secret ? p->world->certificate(p->world->arg, secret) : NULL;
}

/* The hosts that an entry lists, else those of its certificate, but these only once for a Secret in `seen`.
 */
static const json_t *hosts_of(const json_t *tls, const json_t *found, const char *secret, json_t *seen)
{
    if (json_array_size(json_at(tls, "hosts")))
        return json_at(tls, "hosts");
    return planning_first_time(seen, secret) ? json_at(found, "names") : NULL;
}

/* ---- cost ---- */

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* A Secret that is unusable may have been read up to the longest chain. */
static int64_t load_cost(const json_t *found)
{
    const char *pem = json_str(found, "pem");
    const size_t certificates = pem ? ingress_certificate_count(pem) : INGRESS_CHAIN_MAX;
    return LOAD_SECRET_BYTES + ((int64_t)certificates * LOAD_CERTIFICATE_BYTES);
}

static int64_t certificate_cost(const json_t *found)
{
    return larger(CONTEXT_BYTES + ((int64_t)json_string_length(json_at(found, "pem")) * BYTES_PER_PEM_BYTE),
                  load_cost(found));
}

/* Certificates take time to read and stay in memory, also those of an Ingress that is refused. So a namespace
 * has an account for them, whose last charge may pass the limit. */
static bool may_read(struct planning *p, const char *key)
{
    const json_t *secret = json_at(p->world->objects[INGRESS_SECRETS], key);
    if (!secret || json_at(p->read, key))
        return true;
    if (!planning_charge(p, "read", 1, p->limit / PLANNING_READ_SHARE))
        return false;
    const json_t *found = p->world->certificate(p->world->arg, secret);
    size_t bytes =
        json_string_length(json_at(found, "pem")) + (json_array_size(json_at(found, "names")) * NAME_BYTES);
    planning_first_time(p->read, key);
    return planning_charge(p, "read", larger((int64_t)bytes, load_cost(found) / PLANNING_READ_SHARE),
                           INT64_MAX);
}

static int64_t hosts_cost(const struct planning *p, const json_t *hosts, json_t *seen)
{
    int64_t bytes = 0;
    size_t i;
    const json_t *host;
    json_array_foreach(hosts, i, host)
    {
        const char *name = json_or_empty_(host);
        if (!json_at(p->secured, name) && planning_first_time(seen, name))
            bytes += HOST_BYTES + (*name == '*' ? CONTEXT_BYTES : 0);
    }
    return bytes;
}

int64_t planning_certificates_cost(struct planning *p)
{
    json_auto_t *secrets = json_object(), *unlisted = json_object(), *hosts = json_object();
    char secret[KUBE_KEY_MAX];
    int64_t bytes = 0;
    size_t i;
    const json_t *tls;
    json_array_foreach(p->tls, i, tls)
    {
        mem_auto char *key =
            mem_printf("%s/%s", kube_namespace(p->ingress), json_str_or_empty(tls, "secretName"));
        if (bytes > p->limit || !may_read(p, key))
            return p->limit + 1;
        const json_t *found = find(p, tls, secret), *pem = json_at(found, "pem");
        if (ingress_asks_for_acme(p->ingress))
            bytes += (int64_t)json_array_size(json_at(tls, "hosts")) * ORDER_BYTES;
        if (!pem)
            continue;
        if (!json_at(p->plan->certificates, secret) && planning_first_time(secrets, secret))
            bytes += certificate_cost(found);
        bytes += hosts_cost(p, hosts_of(tls, found, secret, unlisted), hosts);
    }
    return bytes;
}

/* ---- hosts ---- */

/* The hosts below a wildcard that have another Secret, or that the record keeps for another namespace; the
 * caller's. haproxy would prefer a wildcard with a better kind of key to them. NULL: they are too many. */
static json_t *exceptions_of(const struct planning *p, const char *wildcard, const char *secret)
{
    json_auto_t *exceptions = json_array();
    json_t *one;
    const char *host;
    size_t i, bytes = 0;
    json_array_foreach(json_at(p->secured_below, wildcard), i, one)
    {
        if (json_array_size(exceptions) > EXCEPTIONS_MAX)
            return NULL;
        if (strcmp(json_str_or_empty(p->secured, json_or_empty_(one)), secret) != 0)
            json_array_append(exceptions, one);
    }
    json_object_foreach(json_at(p->recorded_below, wildcard), host, one)
    {
        if (json_array_size(exceptions) > EXCEPTIONS_MAX)
            return NULL;
        if (planning_is_foreign(p, json_string_value(one)) && !json_at(p->secured, host))
            json_array_append_new(exceptions, json_string(host));
    }
    json_array_foreach(exceptions, i, one) bytes += strlen(" !") + json_string_length(one);
    return bytes > EXCEPTIONS_BYTES_MAX || json_array_size(exceptions) > EXCEPTIONS_MAX
               ? NULL
               : json_incref(exceptions);
}

static void assign(struct planning *p, const char *host, const char *secret, json_t *pem, json_t *exceptions)
{
    mem_auto char *wildcard = planning_wildcard_of(host);
    json_t *certificate = json_object_ensure(p->plan->certificates, secret);
    json_object_set(certificate, "pem", pem);
    json_object_set(json_object_ensure(certificate, "hosts"), host, exceptions);
    json_set_str(p->secured, host, secret);
    if (wildcard)
        json_array_append_new(json_array_ensure(p->secured_below, wildcard), json_string(host));
}

static void secure_host(struct planning *p, const char *host, const char *secret, json_t *pem)
{
    const char *before = json_str(p->secured, host);
    if (before && !strcmp(before, secret))
        return;
    const char *other =
        before ? json_str(p->plan->claims.of[CLAIM_CERTIFICATE], host) : planning_certificate_rival(p, host);
    if (other) {
        planning_fault(p, "Conflict", "%s uses the certificate of %s", host,
                       ingress_subject_title(other).text);
        return;
    }
    json_auto_t *exceptions = exceptions_of(p, host, secret);
    if (!exceptions)
        planning_fault(p, "Conflict",
                       "%s matches too many hosts that use the certificates of other Ingresses", host);
    if (!exceptions || !planning_claim_host(p, host))
        return;
    planning_claim(p, CLAIM_CERTIFICATE, host);
    assign(p, host, secret, pem, exceptions);
    /* The rules without a host serve it, if it has none. */
    if (json_object_get(p->requirements, "") && !json_object_get(p->requirements, host) &&
        !planning_rival(p, CLAIM_HOST, host))
        planning_add_client_ca(p, "", host);
}

void planning_add_certificates(struct planning *p)
{
    json_auto_t *unlisted = json_object();
    char secret[KUBE_KEY_MAX];
    size_t i, k;
    const json_t *tls, *host;
    const bool rejected = planning_is_rejected(p);
    json_array_foreach(p->tls, i, tls)
    {
        const json_t *found = find(p, tls, secret);
        const char *name = json_str_or_empty(tls, "secretName");
        const bool ordered = planning_order(p, tls);
        if (json_at(found, "pem") && !rejected) {
            const json_t *hosts = hosts_of(tls, found, secret, unlisted);
            json_array_foreach(hosts, k, host)
                secure_host(p, json_or_empty_(host), secret, json_at(found, "pem"));
        } else if (*name) {
            planning_keep_claims(p, CLAIM_HOST);
            planning_keep_claims(p, CLAIM_CERTIFICATE);
            if (!ordered && !rejected)
                planning_fault(p, "BadCertificate", "Secret %s: %s", name,
                               json_str(found, "fault") ?: "it does not exist");
        }
    }
}

/* ---- hosts that no entry lists ---- */

static const json_t *read_by_key(const struct planning *p, const char *key)
{
    return p->world->certificate(p->world->arg, json_object_get(p->world->objects[INGRESS_SECRETS], key));
}

/* Returns the names of the certificate, borrowed. */
static const json_t *read_default(struct planning *p)
{
    const char *key = json_str(p->plan->settings, SETTING_DEFAULT_CERTIFICATE);
    const json_t *found = key && planning_use_key(p, INGRESS_SECRETS, key) ? read_by_key(p, key) : NULL;
    p->plan->default_pem = json_incref(json_at(found, "pem"));
    if (key && !p->plan->default_pem)
        planning_report(p, "", "BadCertificate", "Secret %s: %s", key,
                        json_str(found, "fault") ?: "it does not exist");
    return json_at(found, "names");
}

/* A new {name: {namespace: key of a Secret}} of the certificates in use, the oldest Ingress' first. */
static json_t *secrets_by_name(const struct planning *p)
{
    json_t *by_name = json_object();
    const json_t *certificate, *name;
    const char *key;
    size_t i;
    json_object_foreach(p->plan->certificates, key, certificate)
    {
        mem_auto char *namespace = mem_strndup(key, strcspn(key, "/"));
        json_array_foreach(json_at(read_by_key(p, key), "names"), i, name)
        {
            if (!json_at(by_name, json_or_empty_(name), namespace))
                json_set_str(json_object_ensure(by_name, json_or_empty_(name)), namespace, key);
        }
    }
    return by_name;
}

static const char *first_of(json_t *secrets)
{
    return json_string_value(json_object_iter_value(json_object_iter(secrets)));
}

/* A certificate of another namespace takes the place only of one that clients would refuse anyway. */
static const char *choose_by_name(const struct planning *p, json_t *by_name, const json_t *default_names,
                                  const char *host)
{
    mem_auto char *namespace = mem_strndup(p->key, strcspn(p->key, "/"));
    mem_auto char *wildcard = planning_wildcard_of(host) ?: mem_strdup(host);
    const char *own = json_str(by_name, host, namespace) ?: json_str(by_name, wildcard, namespace);
    const json_t *claims = p->plan->claims.of[CLAIM_CERTIFICATE];
    const bool is_reserved = json_at(claims, host) || json_at(claims, wildcard); /* its Secret is broken */
    if (json_at(p->secured, host) || json_at(p->secured, wildcard) || planning_certificate_rival(p, host))
        return NULL;
    if (own || is_reserved || p->world->exclusive_hosts || json_has_text(default_names, host) ||
        json_has_text(default_names, wildcard))
        return own;
    return first_of(json_at(by_name, host)) ?: first_of(json_at(by_name, wildcard));
}

void planning_finish_certificates(struct planning *p)
{
    const json_t *default_names = read_default(p), *owner;
    json_auto_t *by_name = secrets_by_name(p);
    const char *host;
    json_object_foreach(p->plan->claims.of[CLAIM_HOST], host, owner)
    {
        snprintf(p->key, sizeof(p->key), "%s", json_or_empty_(owner));
        const char *secret = choose_by_name(p, by_name, default_names, host);
        json_auto_t *exceptions = secret ? exceptions_of(p, host, secret) : NULL;
        if (exceptions)
            assign(p, host, secret, json_at(p->plan->certificates, secret, "pem"), exceptions);
    }
}

void planning_list_host(struct planning *p, const char *host, const char *secret)
{
    json_auto_t *none = json_array();
    assign(p, host, secret, json_at(p->plan->certificates, secret, "pem"), none);
}

json_t *planning_renew_exceptions(struct planning *p, const char *wildcard)
{
    const char *secret = json_str_or_empty(p->secured, wildcard);
    snprintf(p->key, sizeof(p->key), "%s",
             json_str(p->plan->claims.of[CLAIM_CERTIFICATE], wildcard) ?: secret);
    json_t *exceptions = exceptions_of(p, wildcard, secret);
    if (exceptions)
        json_object_set_new(json_at(p->plan->certificates, secret, "hosts"), wildcard, exceptions);
    return exceptions;
}

/* ---- certificates of Gateways ---- */

int planning_load_certificate(struct planning *p, const char *key, const json_t **found, struct err *err)
{
    json_auto_t *seen = json_object();
    if (!planning_use_key(p, INGRESS_SECRETS, key))
        return err_set(err, ERR_NOT_FOUND, "it does not exist");
    if (!may_read(p, key))
        return err_set(err, ERR_INVALID, PLANNING_TOO_LARGE);
    const json_t *read = read_by_key(p, key);
    if (!json_at(read, "pem"))
        return err_set(err, ERR_INVALID, "%s", json_str_or_empty(read, "fault"));
    if (!planning_charge(p, "served", certificate_cost(read) + hosts_cost(p, json_at(read, "names"), seen),
                         p->limit))
        return err_set(err, ERR_INVALID, PLANNING_TOO_LARGE);
    *found = read;
    return 0;
}

void planning_offer_certificate(struct planning *p, const char *host, const char *secret, json_t *pem)
{
    mem_auto char *wildcard = planning_wildcard_of(host) ?: mem_strdup(host);
    const struct ingress_claims *claims = &p->plan->claims;
    if (json_at(p->secured, host) || json_at(p->secured, wildcard) || json_at(claims->of[CLAIM_HOST], host) ||
        json_at(claims->of[CLAIM_HOST], wildcard))
        return;
    json_auto_t *exceptions = exceptions_of(p, host, secret);
    if (exceptions)
        assign(p, host, secret, pem, exceptions);
}
