/*
 * The service account token controller: a Secret of the type kubernetes.io/service-account-token gets a token
 * for the account that its annotation names, for clients outside the cluster that cannot request a new one
 * every hour. Keys: "ns/name" of such Secrets.
 *
 * The token is bound to the Secret: deleting the Secret invalidates it, and the Secret is deleted with its
 * account.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <sodium.h>
#include <string.h>

#define TYPE "kubernetes.io/service-account-token"
#define ACCOUNT "kubernetes.io/service-account.name"
#define ACCOUNT_UID "kubernetes.io/service-account.uid"
#define LIFETIME_S (1LL << 32)  /* as long as the API allows */
#define ACCOUNT_WAIT_US 2000000 /* both may be made at once, in any order */

struct token_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *accounts; /* key of a Secret to the name of its account */
};

static void token_start(struct controller *self)
{
    struct token_controller *c = (struct token_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->accounts = json_object();
}

static void token_stop(struct controller *self)
{
    struct token_controller *c = (struct token_controller *)self;
    json_decref(c->accounts);
    pthread_mutex_destroy(&c->lock);
}

static void secret_event(struct token_controller *c, enum client_event event, const json_t *secret)
{
    const char *account = kube_annotation(secret, ACCOUNT);
    char key[KUBE_KEY_MAX];
    kube_key(key, secret);
    bool there = account && event != CLIENT_DELETED;
    pthread_mutex_lock(&c->lock);
    if (there)
        json_set_str(c->accounts, key, account);
    else
        json_object_del(c->accounts, key);
    pthread_mutex_unlock(&c->lock);
    if (there)
        controller_add(&c->base, key);
}

static void account_gone(struct token_controller *c, const json_t *account)
{
    size_t len = strlen(kube_namespace(account));
    const char *key;
    json_t *name;
    pthread_mutex_lock(&c->lock);
    json_object_foreach(c->accounts, key, name)
    {
        if (!strncmp(key, kube_namespace(account), len) && key[len] == '/' &&
            !strcmp(json_string_value(name), kube_name(account)))
            controller_add(&c->base, key);
    }
    pthread_mutex_unlock(&c->lock);
}

static void token_event(struct controller *self, const struct watched *kind, enum client_event event,
                        const json_t *object)
{
    if (kind->id == KIND_SECRET)
        secret_event((struct token_controller *)self, event, object);
    else if (kind->id == KIND_SERVICEACCOUNT && event == CLIENT_DELETED)
        account_gone((struct token_controller *)self, object);
}

/* The account, if it is the one that the Secret was made for; else *account is NULL. */
static int find_account(struct controller *self, const json_t *secret, json_t **account, struct err *err)
{
    int rc = client_get(self->client, &kube_serviceaccounts, kube_namespace(secret),
                        kube_annotation(secret, ACCOUNT), account, err);
    const char *uid = kube_annotation(secret, ACCOUNT_UID);
    if (!rc && uid && strcmp(uid, kube_uid(*account)) != 0) {
        json_decref(*account);
        rc = ERR_NOT_FOUND;
    }
    if (rc)
        *account = NULL;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int request_token(struct controller *self, const json_t *secret, json_t **answer, struct err *err)
{
    json_auto_t *body =
        json_pack("{ss ss s{sI s{ss ss ss ss}}}", "apiVersion", "authentication.k8s.io/v1", "kind",
                  "TokenRequest", "spec", "expirationSeconds", (json_int_t)LIFETIME_S, "boundObjectRef",
                  "apiVersion", "v1", "kind", "Secret", "name", kube_name(secret), "uid", kube_uid(secret));
    struct client_request request = {.verb = CLIENT_CREATE,
                                     .resource = kube_serviceaccounts,
                                     .subresource = "token",
                                     .namespace = kube_namespace(secret),
                                     .name = kube_annotation(secret, ACCOUNT),
                                     .body = body};
    return client_do(self->client, &request, answer, err);
}

/* Sets an entry of the data to a text; true when it was another. */
static bool set_data(json_t *secret, const char *name, const char *text)
{
    size_t size = sodium_base64_encoded_len(strlen(text), sodium_base64_VARIANT_ORIGINAL);
    mem_auto char *encoded = mem_alloc(size);
    sodium_bin2base64(encoded, size, (const unsigned char *)text, strlen(text),
                      sodium_base64_VARIANT_ORIGINAL);
    json_t *data = json_object_ensure(secret, "data");
    if (!strcmp(json_str_or_empty(data, name), encoded))
        return false;
    json_set_str(data, name, encoded);
    return true;
}

static bool needs_token(const json_t *secret, const char *prefix)
{
    const char *encoded = json_str_or_empty(secret, "data", "token");
    buf_auto struct buf token = BUF_INIT;
    base64_decode(&token, encoded);
    return !*encoded || strncmp(buf_str(&token), prefix, strlen(prefix)) != 0;
}

static int complete(struct controller *self, json_t *secret, const json_t *account, struct err *err)
{
    bool changed = set_data(secret, "namespace", kube_namespace(secret));
    if (self->options->ca_pem)
        changed |= set_data(secret, "ca.crt", self->options->ca_pem);
    if (!kube_annotation(secret, ACCOUNT_UID)) {
        json_set_str(json_at(secret, "metadata", "annotations"), ACCOUNT_UID, kube_uid(account));
        changed = true;
    }
    if (needs_token(secret, self->options->token_prefix ?: "")) {
        json_auto_t *answer = NULL;
        int rc = request_token(self, secret, &answer, err);
        if (rc)
            return rc;
        changed |= set_data(secret, "token", json_str_or_empty(answer, "status", "token"));
    }
    return changed ? client_update(self->client, &kube_secrets, NULL, secret, NULL, err) : 0;
}

static int remove_secret(struct controller *self, const json_t *secret, struct err *err)
{
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(secret));
    int rc =
        client_delete(self->client, &kube_secrets, kube_namespace(secret), kube_name(secret), options, err);
    return rc == ERR_CONFLICT ? 0 : rc; /* another Secret has its name now */
}

static int token_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *secret = NULL;
    json_auto_t *account = NULL;
    int rc = client_get(self->client, &kube_secrets, namespace, name, &secret, err);
    if (!rc && (strcmp(json_str_or_empty(secret, "type"), TYPE) != 0 || kube_deleting(secret) ||
                !kube_annotation(secret, ACCOUNT)))
        return 0;
    if (!rc)
        rc = find_account(self, secret, &account, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    int64_t age_us = in->now_us - kube_created(secret);
    if (account)
        rc = complete(self, secret, account, err);
    else if (age_us < ACCOUNT_WAIT_US && !kube_annotation(secret, ACCOUNT_UID))
        *again_us = ACCOUNT_WAIT_US - age_us;
    else
        rc = remove_secret(self, secret, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

const struct controller_type token_controller = {
    .name = "serviceaccount-token",
    .size = sizeof(struct token_controller),
    .kind = &kube_secrets,
    .start = token_start,
    .stop = token_stop,
    .event = token_event,
    .sync = token_sync,
};
