/*
 * The CAs of client certificates, and the server names for which haproxy asks for such a certificate. See
 * plan_internal.h. A request is admitted by the CAs that its server name has here, so haproxy has to choose
 * exactly those in the handshake.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"

#include <stdio.h>

#define SECRETS_MAX 16         /* of one TLSOption */
#define READ_BYTES (12 << 10)  /* for a Secret, besides its text */
#define HOST_BYTES (26 << 10)  /* haproxy may have a TLS context for each */
#define DEFAULT_CERTIFICATE "" /* in the place of a Secret's key */

static int read_secret(struct planning *p, const char *namespace, const char *name, bool with_crl,
                       struct buf *pem, struct buf *crl, struct err *err)
{
    mem_auto char *of_secret = mem_printf("%s/%s", namespace, name);
    const json_t *secret = planning_use_key(p, INGRESS_SECRETS, of_secret);
    if (!secret)
        return err_set(err, ERR_NOT_FOUND, "Secret %.253s: it does not exist", name);
    mem_auto char *key = mem_printf("CA %s", of_secret);
    const bool is_new = !json_object_get(p->read, key);
    if (is_new && !planning_charge(p, "read", READ_BYTES, p->limit / PLANNING_READ_SHARE))
        return err_set(err, ERR_TOO_LARGE, "its namespace refers to too many Secrets");
    const json_t *found = p->world->client_ca(p->world->arg, secret);
    planning_first_time(p->read, key);
    if (!json_at(found, "pem"))
        return err_set(err, ERR_INVALID, "Secret %s: %s", name, json_str_or_empty(found, "fault"));
    /* Each use takes time for the digest. */
    const size_t bytes =
        json_string_length(json_at(found, "pem")) + json_string_length(json_at(found, "crl"));
    if (!planning_charge(p, "read", (int64_t)bytes, p->limit / PLANNING_READ_SHARE))
        return err_set(err, ERR_TOO_LARGE, "its namespace refers to too many Secrets");
    buf_puts(pem, json_str(found, "pem"));
    buf_puts(crl, with_crl ? json_str_or_empty(found, "crl") : "");
    return 0;
}

int planning_read_cas(struct planning *p, char id[FINGERPRINT_MAX], const char *namespace,
                      const json_t *secrets, bool with_crl, struct err *err)
{
    buf_auto struct buf pem = BUF_INIT, crl = BUF_INIT;
    if (!json_array_size(secrets) || json_array_size(secrets) > SECRETS_MAX)
        return err_set(err, ERR_INVALID, "it has to name 1 to %d Secrets with CAs", SECRETS_MAX);
    for (size_t i = 0; i < json_array_size(secrets); i++)
        if (read_secret(p, namespace, json_or_empty_(json_array_get(secrets, i)), with_crl, &pem, &crl, err))
            return err->code;
    mem_auto char *both = mem_printf("%s%s", buf_str(&pem), buf_str(&crl));
    fingerprint(id, both, strlen(both));
    if (!json_object_get(p->client_cas, id))
        json_object_set_new(p->client_cas, id,
                            json_pack("{ss ss*}", "pem", buf_str(&pem), "crl", crl.len ? crl.data : NULL));
    return 0;
}

int planning_require_client_ca(struct planning *p, json_t *requirement, const json_t *secrets, bool with_crl,
                               struct err *err)
{
    char id[FINGERPRINT_MAX];
    if (planning_read_cas(p, id, kube_namespace(p->ingress), secrets, with_crl, err))
        return err->code;
    json_set_str(requirement, "clientCa", id);
    return 0;
}

int64_t planning_client_ca_cost(struct planning *p, const char *host)
{
    const json_t *ca = json_object_get(p->client_cas, planning_client_ca_for(p, host) ?: "");
    const size_t bytes = json_string_length(json_at(ca, "pem")) + json_string_length(json_at(ca, "crl"));
    return ca && !json_object_get(p->plan->client_hosts, host)
               ? HOST_BYTES + ((int64_t)bytes * PLANNING_BYTES_PER_PEM_BYTE)
               : 0;
}

/* The original controllers check in the handshake, so that also holds for the requests of wider rules. */
static void note_required(struct planning *p, const char *host, const char *id)
{
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(p->ingress), host);
    json_set_str(p->plan->required_cas, key,
                 strcmp(json_str(p->plan->required_cas, key) ?: id, id) ? "" : id);
}

void planning_add_client_ca(struct planning *p, const char *host, const char *server_name)
{
    const char *id = planning_client_ca_for(p, host);
    if (*host && p->asks.https && !p->closed && json_object_size(p->client_cas))
        note_required(p, host, id ?: "");
    if (!id || json_object_get(p->plan->client_hosts, server_name))
        return;
    json_set_str(p->plan->client_hosts, server_name, id);
    json_object_set(p->plan->client_cas, id, json_object_get(p->client_cas, id));
}

/* ---- after the last Gateway ---- */

static const char *ca_of(const struct planning *p, const char *name)
{
    return json_str_or_empty(p->plan->client_hosts, name);
}

/* Gives a name a line of its own in haproxy's list, with the certificate that it has had, unless the line
 * that it falls on has the same CAs. A name that another namespace has reserved may fall on either of two. */
static void list_name(struct planning *p, const char *name)
{
    mem_auto char *wildcard = planning_wildcard_of(name);
    const char *secret = wildcard ? json_str(p->secured, wildcard) : NULL;
    const bool differs = strcmp(ca_of(p, name), ca_of(p, secret ? wildcard : "")) != 0;
    if (*name && !json_object_get(p->secured, name) && (differs || *ca_of(p, name)))
        planning_list_host(p, name, secret ?: DEFAULT_CERTIFICATE);
}

/* haproxy prefers a wildcard to a name if the client likes its kind of key better. So a wildcard needs
 * exceptions for all other certificates below it. If they do not fit, it asks for no client certificate, and
 * so admits nobody. */
static void finish_wildcard(struct planning *p, const char *wildcard)
{
    json_t *exceptions = planning_renew_exceptions(p, wildcard), *name;
    size_t i;
    if (!exceptions)
        json_set_str(p->plan->client_hosts, wildcard, "");
    json_array_foreach(exceptions, i, name)
    {
        if (!json_object_get(p->secured, json_or_empty_(name)))
            planning_list_host(p, json_or_empty_(name), DEFAULT_CERTIFICATE);
    }
}

void planning_finish_client_cas(struct planning *p)
{
    json_t *hosts = p->plan->client_hosts;
    const char *name;
    const json_t *value;
    if (!json_object_size(hosts))
        return;
    json_object_foreach(p->plan->claims.of[CLAIM_HOST], name, value)
    {
        if (!json_object_get(hosts, name))
            json_set_str(hosts, name, "");
    }
    for (int wildcards = 1; wildcards >= 0; wildcards--) {
        json_object_foreach(hosts, name, value)
        {
            if ((*name == '*') == wildcards)
                list_name(p, name);
        }
    }
    json_auto_t *listed = json_copy(p->secured);
    json_object_foreach(listed, name, value)
    {
        if (*name == '*')
            finish_wildcard(p, name);
    }
    json_object_foreach(p->secured, name, value) /* a name without rules is served by those of its wildcard */
    {
        mem_auto char *wildcard = planning_wildcard_of(name);
        if (!json_object_get(hosts, name))
            json_set_str(hosts, name, wildcard ? ca_of(p, wildcard) : "");
    }
}
