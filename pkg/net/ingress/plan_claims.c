/*
 * Decides which namespace owns a host, a certificate or a path: the one in the record of claims, or else that
 * of the first Ingress to ask for it. See plan_internal.h.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"

static bool same_namespace(const char *key, const char *other)
{
    return key && other && !strncmp(key, other, strcspn(key, "/") + 1);
}

bool planning_is_foreign(const struct planning *p, const char *key)
{
    return key && !same_namespace(p->key, key);
}

static const char *if_foreign(const struct planning *p, const char *key)
{
    return planning_is_foreign(p, key) ? key : NULL;
}

static bool is_recorded_as_own(const struct planning *p, enum ingress_claim kind, const char *name)
{
    return same_namespace(p->key, json_str(p->record->of[kind], name));
}

const char *planning_rival(const struct planning *p, enum ingress_claim kind, const char *name)
{
    return if_foreign(p, json_str(p->record->of[kind], name) ?: json_str(p->plan->claims.of[kind], name));
}

const char *planning_claim(struct planning *p, enum ingress_claim kind, const char *name)
{
    const char *rival = planning_rival(p, kind, name);
    if (!rival && !json_at(p->plan->claims.of[kind], name))
        json_set_str(p->plan->claims.of[kind], name, p->key);
    return rival;
}

/* ---- hosts ---- */

char *planning_wildcard_of(const char *host)
{
    const char *dot = strchr(host, '.');
    return dot && *host != '*' ? mem_printf("*%s", dot) : NULL;
}

json_t *planning_by_wildcard(json_t *claims)
{
    json_t *below = json_object(), *ingress;
    const char *host;
    json_object_foreach(claims, host, ingress)
    {
        mem_auto char *wildcard = planning_wildcard_of(host);
        if (wildcard)
            json_object_set(json_object_ensure(below, wildcard), host, ingress);
    }
    return below;
}

const char *planning_certificate_rival(const struct planning *p, const char *host)
{
    mem_auto char *wildcard = planning_wildcard_of(host);
    if (!wildcard || is_recorded_as_own(p, CLAIM_CERTIFICATE, host))
        return planning_rival(p, CLAIM_CERTIFICATE, host);
    return planning_rival(p, CLAIM_CERTIFICATE, host) ?: planning_rival(p, CLAIM_CERTIFICATE, wildcard);
}

/* users: {host or wildcard: {namespace: key}}, where the users of a host are also under "." and its domain.
 */
static void add_user(json_t *users, const char *host, const char *ingress)
{
    mem_auto char *wildcard = planning_wildcard_of(host);
    mem_auto char *namespace = mem_strndup(ingress, strcspn(ingress, "/"));
    const char *const names[] = {host, wildcard ? wildcard + 1 : NULL, NULL};
    for (const char *const *name = names; *name; name++)
        if (!json_at(users, *name, namespace))
            json_set_str(json_object_ensure(users, *name), namespace, ingress);
}

json_t *planning_users_of(json_t *hosts)
{
    json_t *users = json_object();
    const char *host;
    const json_t *ingress;
    json_object_foreach(hosts, host, ingress) add_user(users, host, json_or_empty_(ingress));
    return users;
}

/* An Ingress of another namespace that uses the host, its wildcard or, for a wildcard, a host below it. */
static const char *find_other_user(const struct planning *p, const json_t *users, const char *host)
{
    mem_auto char *wildcard = planning_wildcard_of(host);
    const char *const names[] = {host, *host == '*' ? host + 1 : wildcard, NULL}, *namespace;
    const json_t *ingress;
    for (const char *const *name = names; *name; name++) {
        json_object_foreach(json_at(users, *name), namespace, ingress)
        {
            if (planning_is_foreign(p, json_string_value(ingress)))
                return json_string_value(ingress);
        }
    }
    return NULL;
}

/* A shared host is claimed just as an exclusive one, so that the option can be set later. */
bool planning_claim_host(struct planning *p, const char *host)
{
    const char *other = find_other_user(p, p->users, host);
    const char *first = is_recorded_as_own(p, CLAIM_HOST, host) ? NULL : find_other_user(p, p->recorded_users, host) ?: other;
    if (first && p->world->exclusive_hosts) {
        planning_lose(p, "%s is ignored: hosts are exclusive, and %s was first",
                      *host ? host : "the rule without a host", ingress_subject_title(first).text);
        return false;
    }
    if (other && *host) {
        planning_fault(p, "SharedHost", "%s is shared with %s of another namespace", host,
                       ingress_subject_title(other).text);
        planning_report(p, other, "SharedHost", "%s is shared with %s of another namespace", host,
                        ingress_subject_title(p->key).text);
    }
    if (!first)
        planning_claim(p, CLAIM_HOST, host);
    add_user(p->users, host, p->key);
    return true;
}

const char *planning_host_owner(const struct planning *p, const char *host)
{
    const char *owner = json_str(p->record->of[CLAIM_HOST], host)
                            ?: json_str(p->plan->claims.of[CLAIM_HOST], host),
               *namespace;
    const json_t *user;
    json_object_foreach(json_at(p->users, host), namespace, user) owner =
        owner ?: if_foreign(p, json_string_value(user));
    return if_foreign(p, owner);
}

/* ---- the record ---- */

void planning_keep_claims(struct planning *p, enum ingress_claim kind)
{
    json_object_set_new(p->keeping, p->key, json_integer(json_int_or(0, p->keeping, p->key) | (1 << kind)));
}

void planning_finish_claims(struct planning *p)
{
    const char *name;
    json_t *ingress;
    for (enum ingress_claim kind = 0; kind < CLAIM_KINDS; kind++) {
        json_object_foreach(p->record->of[kind], name, ingress)
        {
            const bool keeps = json_int_or(0, p->keeping, json_or_empty_(ingress)) & (1 << kind);
            if (keeps && !json_at(p->plan->claims.of[kind], name))
                json_object_set(p->plan->claims.of[kind], name, ingress);
        }
    }
}

bool planning_release_claims(struct ingress_claims *record, const struct ingress_claims *renewed)
{
    bool released = false;
    const char *name;
    const json_t *ingress;
    void *next;
    for (enum ingress_claim kind = 0; kind < CLAIM_KINDS; kind++) {
        json_object_foreach_safe(record->of[kind], next, name, ingress)
        {
            if (json_at(renewed->of[kind], name))
                continue;
            json_object_del(record->of[kind], name);
            released = true;
        }
    }
    return released;
}
