/* See revocations.h. */
#include "request/revocations.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "context/internal_object.h"
#include "pki/client_cert.h"
#include "pki/rotation.h"
#include "request/verbs.h"
#include "validator/registry.h"
#include "context/feature_level.h"

#define PEER_PREFIX "system:katena:peer:"

struct revocations {
    atomic_bool any;
    pthread_mutex_t lock;
    json_t *serials; /* as members */
};

/* ---- the set ---- */

static void remember(struct revocations *r, const char *serial)
{
    pthread_mutex_lock(&r->lock);
    json_object_set_new(r->serials, serial, json_true());
    pthread_mutex_unlock(&r->lock);
    r->any = true;
}

static void on_block(void *arg, uint64_t height, uint64_t head_rv, const struct state_change *changes,
                     size_t count)
{
    (void)height;
    (void)head_rv;
    for (size_t i = 0; i < count; i++)
        if (internal_object_is_key(&changes[i].object.key, INTERNAL_REVOCATIONS))
            remember(arg, changes[i].object.key.name);
}

struct revocations *revocations_start(struct ledger *ledger)
{
    struct revocations *r = mem_zalloc(sizeof(*r));
    pthread_mutex_init(&r->lock, NULL);
    r->serials = json_object();
    ledger_subscribe(ledger, on_block, r);
    json_auto_t *list = revocations_list(ledger);
    const json_t *item;
    size_t i;
    json_array_foreach(json_at(list, "items"), i, item) remember(r, json_str_or_empty(item, "serial"));
    return r;
}

void revocations_free(struct revocations *r)
{
    pthread_mutex_destroy(&r->lock);
    json_decref(r->serials);
    free(r);
}

bool revocations_exist(struct api_server *server)
{
    return server->verbs->revocations->any;
}

bool revocations_has(struct api_server *server, const char *serial)
{
    struct revocations *r = server->verbs->revocations;
    if (!serial || !r->any)
        return false;
    pthread_mutex_lock(&r->lock);
    bool found = json_object_get(r->serials, serial);
    pthread_mutex_unlock(&r->lock);
    return found;
}

json_t *revocations_claims(const char *serial)
{
    return json_pack("{s{ss}}", "kubernetes.io", "certificate", serial);
}

const char *revocations_serial(const json_t *claims)
{
    return json_str(claims, "kubernetes.io", "certificate");
}

/* ---- the chain ---- */

json_t *revocations_list(struct ledger *ledger)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object object;
    json_t *items = json_array();
    key_encode(&prefix, &(struct resource_key){REGISTRY_GROUP, INTERNAL_REVOCATIONS, NULL, NULL});
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &object))
        json_array_append_new(items, json_parse_without_nul(object.content, object.content_len, NULL));
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return json_pack("{so}", "items", items);
}

static int read_request(struct client_cert *out, struct api_server *server, const json_t *request,
                        struct err *err)
{
    const char *pem = json_str(request, "certificate"), *serial = json_str(request, "serial");
    if (json_object_size(request) != 1 || !(pem || serial))
        return err_set(err, ERR_BAD_REQUEST,
                       "the body must be an object with one of the strings \"certificate\" and \"serial\"");
    if (serial)
        return client_cert_parse_serial(out->serial, serial)
                   ? 0
                   : err_set(err, ERR_INVALID,
                             "serial takes the 32 hexadecimal digits that `openssl x509 -serial` prints");
    int rc = client_cert_read(out, pem, pki_trusted_cas(server->pki), err);
    if (!rc &&
        (!strncmp(out->user, PEER_PREFIX, strlen(PEER_PREFIX)) || !strcmp(out->organization, AGENTS_GROUP)))
        return err_set(
            err, ERR_INVALID,
            "this is the certificate of a server or agent, which can get another: use `katena node "
            "remove NAME --compromised`");
    return rc;
}

static json_t *describe(const struct client_cert *cert, const char *by_user)
{
    char time[TIMEFMT_MAX];
    timefmt_seconds(time, clock_wall_us() / 1000000);
    json_t *item = json_pack("{ss ss}", "serial", cert->serial, "revoked", time);
    json_set_str(item, "revokedBy", by_user);
    if (!*cert->user)
        return item;
    timefmt_seconds(time, cert->expires_s);
    json_set_str(item, "user", cert->user);
    json_set_str(item, "expires", time);
    return item;
}

int revocations_add(struct api_server *server, const char *by_user, const json_t *request, json_t **out,
                    struct err *err)
{
    struct client_cert cert = {0};
    uint8_t tx_id[TX_ID_SIZE];
    int rc = read_request(&cert, server, request, err)
                 ?: feature_level_require(server, PROGRAM_LEVEL_KEYS, "revoking a certificate", err);
    if (rc)
        return rc;
    json_auto_t *item = describe(&cert, by_user);
    struct err refusal = {0};
    rc = internal_object_put(server->ledger, INTERNAL_REVOCATIONS, cert.serial, item, NULL, &refusal);
    if (!rc)
        log_info("api", "the client certificate %s is revoked", cert.serial);
    *out = rc ? internal_object_get(server->ledger, INTERNAL_REVOCATIONS, cert.serial, tx_id)
              : json_incref(item);
    return *out ? 0 : err_set(err, rc, "%s", refusal.message);
}
