/* The certificates that Ingresses ask for by ACME, and the routes for their challenges. See plan_internal.h.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "codec/json_texts.h"
#include "ingress/acme/record.h"
#include "ingress/settings.h"

#define NAME_MAX_BYTES 253

static bool is_active(const struct planning *p)
{
    return ingress_asks_for_acme(p->ingress) && json_at(p->plan->settings, SETTING_ACME_EMAIL);
}

static bool has_secret_for(const json_t *entries, const char *host)
{
    const json_t *entry;
    size_t i;
    json_array_foreach(entries, i, entry)
    {
        if (*json_str_or_empty(entry, "secretName") && json_has_text(json_at(entry, "hosts"), host))
            return true;
    }
    return false;
}

/* Each host gets a certificate of its own, so that one with a wrong DNS record does not hold up the others.
 */
json_t *planning_tls_entries(const struct planning *p)
{
    json_t *entries = json_copy(json_at(p->ingress, "spec", "tls")) ?: json_array();
    const json_t *rule;
    size_t i;
    json_array_foreach(ingress_asks_for_acme(p->ingress) ? json_at(p->ingress, "spec", "rules") : NULL, i,
                       rule)
    {
        const char *host = json_str_or_empty(rule, "host");
        if (i == ACME_HOSTS_MAX)
            break;
        if (*host && *host != '*' && strlen(ACME_SECRET_PREFIX) + strlen(host) <= NAME_MAX_BYTES &&
            !has_secret_for(entries, host))
            json_array_append_new(entries, json_pack("{s[s] so}", "hosts", host, "secretName",
                                                     json_sprintf(ACME_SECRET_PREFIX "%s", host)));
    }
    return entries;
}

/* The key goes to the namespace, so the host has to be its own. */
static bool may_order(struct planning *p, const char *host, const char *secret)
{
    const char *other = json_str(p->secured, host);
    if (other && strcmp(other, secret) != 0 && !planning_is_foreign(p, other))
        return false;
    const char *why = *host == '*'         ? "HTTP-01 cannot validate a wildcard"
                      : !strchr(host, '.') ? "it is not a fully qualified name"
                      : !planning_claim_host(p, host) || !json_at(p->plan->claims.of[CLAIM_HOST], host) ||
                              planning_rival(p, CLAIM_HOST, host) || planning_certificate_rival(p, host)
                          ? "another namespace had it first"
                          : NULL;
    if (why)
        planning_fault(p, "CertificateOrderFailed", "no certificate is ordered for %s: %s", host, why);
    return !why;
}

static int by_text(const json_t *list, size_t i, const char *text)
{
    return strcmp(json_or_empty_(json_array_get(list, i)), text);
}

static void add_host(struct planning *p, const char *key, const json_t *secret, const char *host)
{
    if (!json_at(p->plan->orders, key))
        json_object_set_new(p->plan->orders, key,
                            json_pack("{ss s[] sO* ss so}", "secret", key, "hosts", "version",
                                      json_at(secret, "metadata", "resourceVersion"), "subject", p->key,
                                      "ingress", ingress_subject_reference(p->key, kube_uid(p->ingress))));
    json_t *hosts = json_at(p->plan->orders, key, "hosts");
    size_t place = 0;
    while (place < json_array_size(hosts) && by_text(hosts, place, host) < 0)
        place++;
    if (!by_text(hosts, place, host))
        return;
    if (json_array_size(hosts) == ACME_HOSTS_MAX) {
        planning_fault(p, "CertificateOrderFailed", "Secret %s may have %d hosts", key, ACME_HOSTS_MAX);
        return;
    }
    json_array_insert_new(hosts, place, json_string(host));
    if (p->plan->thumbprint)
        planning_add_challenge_route(p, host);
}

bool planning_order(struct planning *p, const json_t *tls)
{
    const char *name = json_str_or_empty(tls, "secretName");
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(p->ingress), name);
    const json_t *secret = json_at(p->world->objects[INGRESS_SECRETS], key), *host;
    size_t i;
    if (ingress_asks_for_acme(p->ingress) && !is_active(p) && !secret) {
        planning_fault(p, "CertificateOrderFailed",
                       "no certificate is ordered: the ConfigMap " INGRESS_SETTINGS_KEY
                       " has no " SETTING_ACME_EMAIL);
        return true;
    }
    if (!is_active(p) || !*name || (secret && !kube_label(secret, ACME_SECRET_LABEL)))
        return false;
    json_array_foreach(json_at(tls, "hosts"), i, host)
    {
        if (may_order(p, json_or_empty_(host), key))
            add_host(p, key, secret, json_or_empty_(host));
    }
    return json_array_size(json_at(tls, "hosts"));
}
