/*
 * Authentication: identities, and service account tokens (the claims of Kubernetes' bound tokens, KEP-1205).
 *
 * A token is valid only while its service account, and the pod, node or secret that it is bound to, still
 * exist with the same UID. That is a lookup in the state, so a deleted account is locked out at once.
 */
#include "request/authn.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/object_bytes.h"
#include "context/profile.h"
#include "ledger/versions.h"
#include "request/revocations.h"

#include <string.h>

#define GROUP_AUTHENTICATED "system:authenticated"
#define GROUP_SERVICE_ACCOUNTS "system:serviceaccounts"
#define DELETION_TIME "deletionTimestamp"
#define DELETION_LEEWAY_S 60

void api_identity_free(struct api_identity *identity)
{
    free(identity->name);
    free(identity->uid);
    for (size_t i = 0; i < identity->group_count; i++)
        free(identity->groups[i]);
    free(identity->groups);
    json_decref(identity->extra);
    json_decref(identity->audiences);
    json_decref(identity->claims);
    *identity = (struct api_identity){0};
}

struct api_user api_identity_user(const struct api_identity *identity)
{
    return (struct api_user){
        .name = identity->name,
        .uid = identity->uid ? identity->uid : "",
        .groups = (const char *const *)identity->groups,
        .group_count = identity->group_count,
        .extra = identity->extra,
        .token = json_object_get(identity->claims, "kubernetes.io"),
    };
}

void api_identity_add_group(struct api_identity *identity, const char *group)
{
    for (size_t i = 0; i < identity->group_count; i++)
        if (strcmp(identity->groups[i], group) == 0)
            return;
    identity->groups =
        mem_reallocarray(identity->groups, identity->group_count + 1, sizeof(*identity->groups));
    identity->groups[identity->group_count++] = mem_strdup(group);
}

void api_identity_add_authenticated(struct api_identity *identity)
{
    for (size_t i = 0; i < identity->group_count; i++)
        if (!strcmp(identity->groups[i], "system:unauthenticated"))
            return;
    if (strcmp(identity->name, AUTHN_ANONYMOUS) != 0)
        api_identity_add_group(identity, GROUP_AUTHENTICATED);
}

void api_identity_add_extra(struct api_identity *identity, const char *name, const char *value)
{
    if (!identity->extra)
        identity->extra = json_object();
    json_array_append_new(json_array_ensure(identity->extra, name), json_string(value));
}

void api_identity_add_token_id(struct api_identity *identity, const json_t *claims)
{
    const char *id = json_str_or_empty(claims, "jti");
    mem_auto char *credential = mem_printf("JTI=%s", id);
    if (*id)
        api_identity_add_extra(identity, "authentication.kubernetes.io/credential-id", credential);
}

struct life {
    const char *uid;
    struct buf key;
    bool lives;
};

static void note_life(void *arg, const void *key, size_t key_len, const struct state_object *object)
{
    struct life *life = arg;
    (void)key;
    if (key_len == life->key.len)
        life->lives = object && object->uid && strcmp(object->uid, life->uid) == 0;
}

/* Whether an object lives with this UID. One that a switch of branches has displaced counts as it was seen.
 */
static bool object_lives(struct api_server *server, const char *resource, const char *namespace,
                         const char *name, const char *uid)
{
    struct ledger *ledger = server->ledger;
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct resource_key key = {.group = "", .resource = resource, .namespace = namespace, .name = name};
    struct life life = {.uid = uid};
    struct state_object object;
    struct ledger_told told;
    uint64_t since = ledger_placings(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    note_life(&life, NULL, 0, ops->get(snapshot, &key, &object, NULL) ? NULL : &object);
    ops->snapshot_end(snapshot);
    if (!ledger_may_displace(ledger, since))
        return life.lives;
    key_encode(&life.key, &key);
    if (ledger_displaces(ledger, life.key.data, life.key.len, since))
        ledger_told(ledger, life.key.data, life.key.len, &told, note_life, &life);
    buf_free(&life.key);
    return life.lives;
}

/* Which of the audiences the token names: a new array, or NULL when there is none. */
static json_t *audiences_of(const json_t *claims, const char *const *audiences, size_t count)
{
    json_t *fitting = NULL;
    for (size_t k = 0; k < count; k++) {
        size_t i;
        const json_t *value;
        json_array_foreach(json_at(claims, "aud"), i, value)
        {
            if (strcmp(json_or_empty_(value), audiences[k]) != 0)
                continue;
            fitting = fitting ? fitting : json_array();
            json_array_append_new(fitting, json_string(audiences[k]));
            break;
        }
    }
    return fitting;
}

static int check_times(const json_t *claims, int64_t now_s, struct err *err)
{
    /* A token without an end was never issued here. */
    if (json_int_or(0, claims, "exp") <= now_s)
        return err_set(err, ERR_UNAUTHORIZED, "service account token has expired");
    if (json_int_or(0, claims, "nbf") > now_s + 60)
        return err_set(err, ERR_UNAUTHORIZED, "service account token is not valid yet");
    return 0;
}

/* The service account and what else the token is bound to. */
static int check_bound(struct api_server *server, const json_t *claims, struct err *err)
{
    const char *namespace = json_str_or_empty(claims, "kubernetes.io", "namespace");
    static const struct {
        const char *claim, *resource;
        bool namespaced;
    } bound[] = {{"pod", "pods", true}, {"secret", "secrets", true}, {"node", "nodes", false}};
    const char *account = json_str_or_empty(claims, "kubernetes.io", "serviceaccount", "name");
    mem_auto char *subject = mem_printf("system:serviceaccount:%s:%s", namespace, account);
    if (!*namespace || !*account || strcmp(subject, json_str_or_empty(claims, "sub")) != 0)
        return err_set(err, ERR_UNAUTHORIZED, "service account token has no valid subject");
    if (!object_lives(server, "serviceaccounts", namespace, account,
                      json_str_or_empty(claims, "kubernetes.io", "serviceaccount", "uid")))
        return err_set(err, ERR_UNAUTHORIZED, "service account %s/%s has been deleted", namespace, account);
    for (size_t i = 0; i < sizeof(bound) / sizeof(*bound); i++) {
        const json_t *object = json_at(claims, "kubernetes.io", bound[i].claim);
        /* A token of a pod also names its node for information, and depends on it only if that is an agent.
         */
        if (!object || (!bound[i].namespaced && json_at(claims, "kubernetes.io", "pod") &&
                        !json_at(claims, "kubernetes.io", "agent")))
            continue;
        const char *name = json_str_or_empty(object, "name");
        if (!object_lives(server, bound[i].resource, bound[i].namespaced ? namespace : "", name,
                          json_str_or_empty(object, "uid")))
            return err_set(err, ERR_UNAUTHORIZED, "%s %s, which the token is bound to, has been deleted",
                           bound[i].claim, name);
    }
    return 0;
}

/* The extension of a token ends with the grace period of its pod, which a finalizer or a lost node may keep
 * for ever. The time that was requested is not shortened: the pod's node may yet revoke an eviction. */
static int check_extension(struct api_server *server, const json_t *claims, int64_t now_s, struct err *err)
{
    if (now_s < json_int_or(INT64_MAX, claims, "kubernetes.io", "warnafter"))
        return 0;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    const struct resource_key key = {"", "pods", json_str_or_empty(claims, "kubernetes.io", "namespace"),
                                     json_str_or_empty(claims, "kubernetes.io", "pod", "name")};
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object stored;
    bool may_be_deleted = !ops->get(snapshot, &key, &stored, NULL) &&
                          memmem(stored.content, stored.content_len, DELETION_TIME, strlen(DELETION_TIME));
    json_auto_t *pod = may_be_deleted ? object_parse(server, &stored, NULL) : NULL;
    ops->snapshot_end(snapshot);
    const char *end = json_str(pod, "metadata", DELETION_TIME);
    return end && kube_time(end) / 1000000 + DELETION_LEEWAY_S < now_s
               ? err_set(err, ERR_UNAUTHORIZED, "pod %s, which the token is bound to, has been deleted",
                         key.name)
               : 0;
}

bool authn_still_bound(struct api_server *server, const json_t *claims)
{
    const char *serial = revocations_serial(claims);
    return serial ? !revocations_has(server, serial) : !check_bound(server, claims, NULL);
}

static void add_extra_claim(struct api_identity *out, const json_t *claims, const char *object,
                            const char *member, const char *name)
{
    const char *value = json_str_or_empty(claims, "kubernetes.io", object, member);
    if (*value)
        api_identity_add_extra(out, name, value);
}

static void identity_from_claims(struct api_identity *out, const json_t *claims)
{
    const char *namespace = json_str_or_empty(claims, "kubernetes.io", "namespace");
    mem_auto char *group = mem_printf("%s:%s", GROUP_SERVICE_ACCOUNTS, namespace);
    *out = (struct api_identity){
        .name = mem_strdup(json_str_or_empty(claims, "sub")),
        .uid = mem_strdup(json_str_or_empty(claims, "kubernetes.io", "serviceaccount", "uid")),
    };
    api_identity_add_group(out, GROUP_SERVICE_ACCOUNTS);
    api_identity_add_group(out, group);
    api_identity_add_group(out, GROUP_AUTHENTICATED);
    api_identity_add_token_id(out, claims);
    add_extra_claim(out, claims, "node", "name", "authentication.kubernetes.io/node-name");
    add_extra_claim(out, claims, "node", "uid", "authentication.kubernetes.io/node-uid");
    add_extra_claim(out, claims, "pod", "name", "authentication.kubernetes.io/pod-name");
    add_extra_claim(out, claims, "pod", "uid", "authentication.kubernetes.io/pod-uid");
}

int api_authn_token(struct api_server *server, const char *token, const char *const *audiences,
                    size_t audience_count, int64_t now_s, struct api_identity *out, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int code = pki_verify_token(server->pki, token, &text, err);
    if (code)
        return code;
    json_auto_t *claims = json_parse(buf_str(&text), text.len, err);
    if (!claims)
        return err_set(err, ERR_UNAUTHORIZED, "the token's claims are malformed");
    if (!api_profile_has_issuer(json_str_or_empty(claims, "iss")))
        return err_set(err, ERR_UNAUTHORIZED, "the token was not issued by this cluster");
    if (!audiences) {
        audiences = api_profile()->audiences;
        for (audience_count = 0; audiences[audience_count];)
            audience_count++;
    }
    json_auto_t *fitting = audiences_of(claims, audiences, audience_count);
    if (!fitting)
        return err_set(err, ERR_UNAUTHORIZED, "token audiences do not include the requested one");
    code = check_times(claims, now_s, err);
    if (!code)
        code = check_bound(server, claims, err) ?: check_extension(server, claims, now_s, err);
    if (code)
        return code;
    identity_from_claims(out, claims);
    out->audiences = json_incref(fitting);
    out->claims = json_incref(claims);
    return 0;
}
