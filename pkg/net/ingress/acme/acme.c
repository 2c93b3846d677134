/* See acme.h. A pass reads the Secrets anew and places one order at most, so it never acts on an old plan. */
#include "ingress/acme/acme.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/event.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "ingress/acme/keys.h"
#include "ingress/acme/protocol.h"
#include "ingress/acme/record.h"
#include "ingress/certificate.h"
#include "ingress/settings.h"
#include "reconcile/reconciler.h"

#include <sys/param.h>

#define ACCOUNT_SECRET "katena-ingress-acme"
#define ACCOUNT_KEY "account.key"
#define SECOND_US INT64_C(1000000)
#define SPREAD_S 3 /* until all nodes answer the challenges of a new host */
#define RETRY_MAX_US (300 * SECOND_US)
#define PASS_MAX_S 3600 /* the clock may be set meanwhile */

struct acme {
    struct client *client;
    struct event_recorder *events;
    struct reconciler *reconciler;
    json_t *unstored;  /* the reconciler's: a Secret that was issued and could not be written yet */
    json_t *announced; /* likewise, by the key of an order: {"hosts", "time": since when they are wanted} */
    pthread_mutex_t lock;
    json_t *wanted; /* under lock: {"orders", "settings"}; replaced, never changed */
};

struct pass {
    struct acme *acme;
    json_t *orders, *settings;
    json_t *record, *data, *attempts, *failures,
        *issued; /* owned; the last four are what the record is to have */
    int64_t now_s, next_s;
    struct err err;
};

/* ---- objects ---- */

/* *out stays NULL if there is none. */
static int get(struct pass *p, const struct client_resource *resource, const char *key, json_t **out)
{
    mem_auto char *parts = mem_strdup(key);
    const char *namespace, *name;
    kube_key_split(parts, &namespace, &name);
    int rc = client_get(p->acme->client, resource, namespace, name, out, &p->err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static json_t *object_at(const char *kind, const char *key)
{
    const size_t len = strcspn(key, "/");
    return json_pack("{ss ss s{ss% ss}}", "apiVersion", "v1", "kind", kind, "metadata", "namespace", key, len,
                     "name", key + len + 1);
}

static int put(struct pass *p, const struct client_resource *resource, const json_t *object, json_t **out)
{
    return json_at(object, "metadata", "resourceVersion")
               ? client_update(p->acme->client, resource, NULL, object, out, &p->err)
               : client_create(p->acme->client, resource, kube_namespace(object), object, out, &p->err);
}

static void set_data(json_t *secret, const char *name, const char *text)
{
    buf_auto struct buf encoded = BUF_INIT;
    base64_encode(&encoded, text, strlen(text));
    json_set_str(json_object_ensure(secret, "data"), name, buf_str(&encoded));
}

static void set_dump(json_t *data, const char *name, const json_t *value, bool is_empty)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, value);
    if (is_empty)
        json_object_del(data, name);
    else
        json_set_str(data, name, text.data);
}

static int write_record(struct pass *p)
{
    set_dump(p->data, "attempts", p->attempts, !json_array_size(p->attempts));
    set_dump(p->data, "failures", p->failures, !json_object_size(p->failures));
    set_dump(p->data, "issued", p->issued, !json_object_size(p->issued));
    if (kube_equal(json_at(p->record, "data"), p->data))
        return 0;
    json_auto_t *record = p->record ?: object_at("ConfigMap", ACME_RECORD_KEY);
    p->record = NULL;
    json_object_set(record, "data", p->data);
    return put(p, &kube_configmaps, record, &p->record);
}

/* ---- the account ---- */

/* The caller frees it. */
static char *account_key(struct pass *p)
{
    json_auto_t *secret = NULL;
    struct buf key = BUF_INIT;
    if (get(p, &kube_secrets, ACME_NAMESPACE "/" ACCOUNT_SECRET, &secret))
        return NULL;
    if (!secret) {
        mem_auto char *made = acme_key_new();
        secret = object_at("Secret", ACME_NAMESPACE "/" ACCOUNT_SECRET);
        set_data(secret, ACCOUNT_KEY, made ?: "");
        if (put(p, &kube_secrets, secret, NULL))
            return NULL;
    }
    base64_decode(&key, json_str_or_empty(secret, "data", ACCOUNT_KEY));
    buf_puts(&key, "\n");
    return buf_steal(&key);
}

/* ---- orders ---- */

static void note_failure(struct pass *p, const json_t *order, const char *why, int64_t retry_s)
{
    const char *key = json_str_or_empty(order, "subject");
    char time[TIMEFMT_MAX];
    timefmt_seconds(time, retry_s);
    json_auto_t *before = acme_failures(p->record);
    json_t *message = json_sprintf("no certificate for %s: %s; the next attempt is at %s",
                                   json_or_empty_(json_array_get(json_at(order, "hosts"), 0)), why, time);
    if (!json_at(p->failures, key) && !json_equal(json_at(before, key), message)) {
        log_warn("ingress", "%s: %s", key, json_or_empty_(message));
        event_record_kind(p->acme->events, json_str(order, "ingress", "apiVersion"),
                          json_str(order, "ingress", "kind"), json_at(order, "ingress"), EVENT_WARNING,
                          "CertificateOrderFailed", "%s", json_or_empty_(message));
    }
    json_object_update_missing_new(p->failures, json_pack("{so}", key, message));
}

/* Whether all nodes have had the time to answer the challenges of its hosts. */
static bool is_announced(struct pass *p, const json_t *before, const char *key, const json_t *order)
{
    const bool same = json_equal(json_at(before, key, "hosts"), json_at(order, "hosts"));
    const int64_t since_us = same ? json_int_or(0, before, key, "time") : clock_mono_us();
    json_object_set_new(p->acme->announced, key,
                        json_pack("{sO sI}", "hosts", json_at(order, "hosts"), "time", (json_int_t)since_us));
    return clock_mono_us() - since_us >= SPREAD_S * SECOND_US;
}

/* The order that is placed next. */
struct choice {
    const json_t *order;
    bool renewal;
    int64_t last_s; /* of an attempt of its namespace */
};

/* Renewals come first, and namespaces take turns. */
static void consider(const struct pass *p, struct choice *next, const json_t *order, bool renewal)
{
    const struct choice choice = {order, renewal, acme_last_attempt_at(p->attempts, order)};
    if (!next->order || renewal > next->renewal || (renewal == next->renewal && choice.last_s < next->last_s))
        *next = choice;
}

/* Finds an order that is due and allowed, if any. */
static int find_next(struct pass *p, struct choice *next)
{
    const char *key, *why;
    const json_t *order;
    json_auto_t *before = p->acme->announced;
    p->acme->announced = json_object();
    /* The Secrets are trusted once, for the certificates that an earlier release has not recorded. */
    const bool adopts = json_object_size(p->orders) && !json_object_del(p->data, "account");
    json_object_foreach(p->orders, key, order)
    {
        const bool announced = is_announced(p, before, key, order);
        json_auto_t *secret = NULL;
        if (get(p, &kube_secrets, key, &secret))
            return p->err.code;
        if (secret && !kube_label(secret, ACME_SECRET_LABEL))
            continue;
        json_auto_t *certificate = ingress_certificate_summary(secret);
        const int64_t due_s = acme_due_at(order, certificate);
        if (adopts && json_int_or(0, certificate, "until") > p->now_s)
            acme_issued_add(p->issued, order, certificate);
        const bool renewal = acme_is_renewal(p->issued, order);
        const json_t *genuine = acme_if_issued(p->issued, order, certificate);
        const int64_t at_s =
            due_s > p->now_s ? due_s : acme_allowed_at(p->attempts, order, renewal, genuine, p->now_s, &why);
        if (due_s <= p->now_s && at_s > p->now_s)
            note_failure(p, order, why, at_s);
        if (at_s <= p->now_s && announced)
            consider(p, next, order, renewal);
        p->next_s = MIN(p->next_s, announced ? at_s : MAX(at_s, p->now_s + 1));
    }
    return 0;
}

/* Only over a Secret that has the label. Its other keys and its metadata stay. */
static int store(struct pass *p)
{
    const json_t *issued = p->acme->unstored;
    json_auto_t *secret = NULL;
    char key[KUBE_KEY_MAX];
    kube_key(key, issued);
    int rc = get(p, &kube_secrets, key, &secret);
    if (!rc && (!secret || kube_label(secret, ACME_SECRET_LABEL))) {
        secret = secret ?: json_deep_copy(issued);
        json_object_update(json_object_ensure(secret, "data"), json_at(issued, "data"));
        rc = put(p, &kube_secrets, secret, NULL);
    }
    if (rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_CONFLICT || rc == ERR_EXISTS)
        return rc;
    json_decref(p->acme->unstored);
    p->acme->unstored = NULL;
    return rc;
}

/* A new summary of what the CA has sent. NULL: it would be due at once, and for ever. */
static json_t *check_issued(const json_t *secret, const json_t *order, struct err *err)
{
    json_auto_t *certificate = ingress_certificate_summary(secret);
    if (!acme_due_at(order, certificate))
        err_set(err, ERR_INVALID, "the CA has sent no certificate for the key and all hosts");
    else if (json_int_or(0, certificate, "until") <= clock_wall_us() / SECOND_US)
        err_set(err, ERR_INVALID, "the CA has sent a certificate that has expired: check the clocks");
    else
        return json_incref(certificate);
    return NULL;
}

/* Returns as check_issued. A dry run shows that a quota or a policy would refuse the Secret before a
 * certificate is wasted. */
static json_t *issue(struct pass *p, const struct acme_account *account, const json_t *order, struct err *err)
{
    buf_auto struct buf chain = BUF_INIT;
    mem_auto char *key = acme_key_new();
    json_auto_t *secret = object_at("Secret", json_str(order, "secret"));
    json_set_str(secret, "type", "kubernetes.io/tls");
    json_set_str(json_object_ensure(json_at(secret, "metadata"), "labels"), ACME_SECRET_LABEL, "true");
    set_data(secret, "tls.crt", "");
    set_data(secret, "tls.key", "");
    json_auto_t *existing = NULL;
    const struct client_request trial = {.verb = CLIENT_CREATE,
                                         .resource = kube_secrets,
                                         .namespace = kube_namespace(secret),
                                         .body = secret,
                                         .dry_run = true};
    if (!get(p, &kube_secrets, json_str(order, "secret"), &existing) && !existing &&
        client_do(p->acme->client, &trial, NULL, err)) {
        err_wrap(err, "its Secret cannot be created");
        return NULL;
    }
    if (acme_issue(account, json_at(order, "hosts"), key ?: "", reconciler_stopping(p->acme->reconciler),
                   &chain, err))
        return NULL;
    set_data(secret, "tls.crt", buf_str(&chain));
    set_data(secret, "tls.key", key ?: "");
    json_t *certificate = check_issued(secret, order, err);
    p->acme->unstored = certificate ? json_incref(secret) : NULL;
    return certificate;
}

static void set_error(json_t *attempt, const char *message)
{
    buf_auto struct buf text = BUF_INIT;
    utf8_append_mended(&text, message, strlen(message));
    json_set_str(attempt, "error", buf_str(&text));
}

static int place(struct pass *p, const struct choice *choice, const char *key)
{
    const struct acme_account account = {json_str(p->settings, SETTING_ACME_SERVER),
                                         json_str(p->settings, SETTING_ACME_EMAIL), key};
    const json_t *order = choice->order;
    json_t *attempt = acme_attempt_add(p->attempts, order, choice->renewal, p->now_s);
    struct err err;
    if (write_record(p))
        return p->err.code;
    json_auto_t *certificate = issue(p, &account, order, &err);
    if (!certificate) {
        set_error(attempt, err.message);
        return write_record(p);
    }
    acme_attempt_succeed(attempt, certificate, clock_wall_us() / SECOND_US);
    acme_issued_add(p->issued, order, certificate);
    event_record_kind(p->acme->events, json_str(order, "ingress", "apiVersion"),
                      json_str(order, "ingress", "kind"), json_at(order, "ingress"), EVENT_NORMAL,
                      "CertificateIssued", "a certificate was issued for Secret %s",
                      json_str(order, "secret"));
    const int rc = store(p);
    return write_record(p) ?: rc;
}

/* ---- passes ---- */

static int reconcile(struct pass *p)
{
    struct choice next = {.order = NULL};
    if ((p->acme->unstored && store(p)) || get(p, &kube_configmaps, ACME_RECORD_KEY, &p->record))
        return p->err.code;
    p->data = json_deep_copy(json_at(p->record, "data")) ?: json_object();
    p->attempts = acme_attempts(p->record);
    p->issued = acme_issued(p->record, p->now_s);
    if (find_next(p, &next))
        return p->err.code;
    if (!next.order)
        return write_record(p);
    mem_auto char *key = account_key(p), *thumbprint = key ? acme_key_thumbprint(key) : NULL;
    if (!thumbprint)
        return key ? err_set(&p->err, ERR_INVALID,
                             "Secret " ACCOUNT_SECRET " has no key on the curve P-256: delete it")
                   : p->err.code;
    if (!strcmp(json_str_or_empty(p->data, "thumbprint"), thumbprint))
        return place(p, &next, key);
    json_set_str(p->data, "thumbprint", thumbprint);
    json_object_clear(p->acme->announced);
    return write_record(p);
}

static int64_t run_pass(void *arg)
{
    struct acme *acme = arg;
    pthread_mutex_lock(&acme->lock);
    json_auto_t *wanted = json_deep_copy(acme->wanted);
    pthread_mutex_unlock(&acme->lock);
    if (!json_at(wanted, "orders") && !acme->unstored)
        return RECONCILE_NEVER;
    const int64_t now_s = clock_wall_us() / SECOND_US;
    struct pass p = {
        acme,           json_at(wanted, "orders"),   json_at(wanted, "settings"), .failures = json_object(),
        .now_s = now_s, .next_s = now_s + PASS_MAX_S};
    const int rc = p.orders ? reconcile(&p) : store(&p);
    json_decref(p.record);
    json_decref(p.data);
    json_decref(p.attempts);
    json_decref(p.failures);
    json_decref(p.issued);
    if (rc && rc != ERR_CONFLICT && rc != ERR_EXISTS)
        log_warn("ingress", "ACME: %s", p.err.message);
    if (rc || !json_object_size(p.orders))
        return rc ? RECONCILE_FAILED : RECONCILE_NEVER;
    return (p.next_s - now_s) * SECOND_US;
}

struct acme *acme_start(struct client *client, const char *node)
{
    struct acme *acme = mem_zalloc(sizeof(*acme));
    acme->client = client;
    acme->events = event_recorder_new(client, "ingress", node);
    pthread_mutex_init(&acme->lock, NULL);
    acme->reconciler = reconciler_new(&(struct reconciler_options){
        "ingress-acme", client, .arg = acme, .pass = run_pass, .gate = GATE_LOCAL,
        .backoff_min_us = SECOND_US, .backoff_max_us = RETRY_MAX_US});
    return acme;
}

void acme_update(struct acme *acme, const json_t *orders, const json_t *settings)
{
    json_auto_t *wanted =
        json_pack("{so* so}", "orders", json_deep_copy(orders), "settings", json_deep_copy(settings));
    pthread_mutex_lock(&acme->lock);
    if (!json_equal(wanted, acme->wanted)) {
        json_decref(acme->wanted);
        acme->wanted = json_incref(wanted);
        reconciler_wake(acme->reconciler);
    }
    pthread_mutex_unlock(&acme->lock);
}

void acme_stop(struct acme *acme)
{
    if (!acme)
        return;
    reconciler_free(acme->reconciler);
    event_recorder_free(acme->events);
    pthread_mutex_destroy(&acme->lock);
    json_decref(acme->wanted);
    json_decref(acme->unstored);
    json_decref(acme->announced);
    free(acme);
}
