/*
 * Decides whether a Helm release's unit is replayed: only if nobody else has written the release's records
 * since its branch forked.
 *
 * Several branches may be abandoned at once, and each would find the release unchanged. So a branch first
 * claims the release with an Event, and the first claim in the chain wins. The claim also fixes the verdict
 * for the other nodes of that branch, and for a node that restarts in the middle of the replay.
 */
#include "merge/release/release_internal.h"

#include "base/clock.h"
#include "base/fingerprint.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "blockstore/blockstore.h"
#include "client/kube.h"
#include "request/local.h"

#define CLAIM_NAMESPACE "kube-system" /* where tenants cannot write one */
#define CLAIM_PREFIX "helm-release."
#define CLAIM_NODES "katena.io/accepted-by" /* annotation: the unit's nodes */
#define CLAIM_DIGITS 16
#define CLAIM_MESSAGE_MAX 700
#define API_SERVER "system:apiserver"
#define REWRITES_MAX 16

struct inquiry {
    struct api_server *server;
    struct release_unit *unit;
    size_t records, expected; /* that the chain has; of those, how many the unit found there */
    bool changed;             /* by somebody else */
    int64_t latest;           /* revision */
    char *latest_text;
    uint64_t claim_rv; /* of the first claim since the fork; 0: none */
    json_t *claim;
};

typedef void (*visit_fn)(struct inquiry *q, const struct state_object *state);

/* The objects whose names begin with that of key. */
static void visit(struct inquiry *q, struct resource_key key, visit_fn fn)
{
    const struct state_store_ops *ops = ledger_store_ops(q->server->ledger);
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object state;
    key_encode(&prefix, &key);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(q->server->ledger));
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &state))
        fn(q, &state);
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
}

/* ---- records ---- */

/* The write that gave a record its content. */
struct author {
    char id[2 * TX_ID_SIZE + 1];
    struct tx *tx;  /* NULL: pruned */
    bool rewritten; /* as it was, by the server (replayer_again.c) */
    bool found;     /* the unit was built on it, or on a rewrite */
};

static struct author author_of(struct blockstore *store, const struct state_object *state, const char *found)
{
    struct author out = {0};
    uint8_t id[TX_ID_SIZE];
    memcpy(id, state->tx_id, TX_ID_SIZE);
    for (int i = 0;; i++) {
        hex_encode(out.id, id, TX_ID_SIZE);
        out.found |= !strcmp(out.id, found);
        if (blockstore_tx(store, id, &out.tx, NULL))
            out.tx = NULL;
        const struct tx_input *input = out.tx ? orphan_direct_input(out.tx, &state->key) : NULL;
        if (!input || strcmp(out.tx->user, API_SERVER) != 0 || i == REWRITES_MAX)
            return out;
        memcpy(id, input->tx_id, TX_ID_SIZE);
        tx_free(out.tx);
        out.rewritten = true;
    }
}

/* It came back from the unit's branch, or is a later step of a run that goes on over the switch. */
static bool is_own(const struct inquiry *q, const struct tx *tx, const struct resource_key *key)
{
    struct blockstore *store = ledger_store(q->server->ledger);
    return tx && release_unit_has_node(q->unit, tx) &&
           (blockstore_was_abandoned(store, tx->id) || blockstore_was_abandoned(store, tx->original) ||
            orphan_direct_input(tx, key));
}

/* The fork is a guess after a restart or a snapshot, so what the unit's writes were built on counts first. */
static bool is_changed(const struct inquiry *q, const struct state_object *state, int64_t revision,
                       const json_t *record, const struct author *author)
{
    const json_t *written = json_at(q->unit->records, state->key.name);
    if (is_own(q, author->tx, &state->key))
        return false;
    /* A run that began before the fork has created nothing since, and the latest record is its own. */
    if (!written)
        return (q->unit->lowest_created && revision > q->unit->highest) ||
               (state->rv > q->unit->fork_rv && !author->rewritten);
    json_auto_t *data = release_record_data(record);
    return !author->found && !json_equal(data, json_at(written, "data"));
}

static void visit_record(struct inquiry *q, const struct state_object *state)
{
    struct release_record name;
    if (!release_record_of(&name, &state->key) || strcmp(name.release, q->unit->release) != 0)
        return;
    const char *found = json_str_or_empty(q->unit->records, state->key.name, "found");
    json_auto_t *record = object_parse(q->server, state, NULL);
    struct author author = author_of(ledger_store(q->server->ledger), state, found);
    q->records++;
    q->expected += *found != '\0';
    q->changed |= is_changed(q, state, name.revision, record, &author);
    if (name.revision > q->latest) {
        q->latest = name.revision;
        free(q->latest_text);
        q->latest_text = release_describe(&state->key, record, author.tx);
    }
    tx_free(author.tx);
}

static bool records_are_gone(const struct inquiry *q)
{
    const char *name;
    json_t *written;
    size_t found = 0;
    json_object_foreach(q->unit->records, name, written) found += json_at(written, "found") != NULL;
    return q->expected < found || (!q->records && q->unit->lowest_created > 1);
}

/* What stays if the records are not as the unit found them, the caller's; else NULL. */
static char *rival_in_records(struct inquiry *q)
{
    mem_auto char *prefix = mem_printf(HELM_RECORD_PREFIX "%s.v", q->unit->release);
    visit(q, (struct resource_key){"", "secrets", q->unit->namespace, prefix}, visit_record);
    visit(q, (struct resource_key){"", "configmaps", q->unit->namespace, prefix}, visit_record);
    if (q->changed || records_are_gone(q))
        return q->latest_text ?: mem_strdup("the uninstall on the side that prevailed");
    free(q->latest_text);
    return NULL;
}

/* ---- claims ---- */

bool release_is_claim(const struct resource_key *key)
{
    return !strncmp(key->name, CLAIM_PREFIX, strlen(CLAIM_PREFIX)) && !*key->group &&
           !strcmp(key->resource, "events") && !strcmp(key->namespace, CLAIM_NAMESPACE);
}

static char *claim_prefix(const struct release_unit *unit)
{
    char digest[FINGERPRINT_MAX];
    mem_auto char *name = mem_printf("%s/%s", unit->namespace, unit->release);
    fingerprint(digest, name, strlen(name));
    return mem_printf(CLAIM_PREFIX "%s.", digest);
}

static void visit_claim(struct inquiry *q, const struct state_object *state)
{
    if (state->rv <= q->unit->fork_rv || (q->claim_rv && q->claim_rv < state->rv))
        return;
    json_decref(q->claim);
    q->claim = object_parse(q->server, state, NULL);
    q->claim_rv = state->rv;
}

/* Whether the release is claimed; sets unit->rival if by another branch. */
static bool read_claim(struct api_server *server, struct release_unit *unit)
{
    struct inquiry q = {.server = server, .unit = unit};
    mem_auto char *prefix = claim_prefix(unit);
    const char *node;
    json_t *value;
    bool own = false;
    visit(&q, (struct resource_key){"", "events", CLAIM_NAMESPACE, prefix}, visit_claim);
    json_auto_t *claim = q.claim;
    if (!claim)
        return false;
    json_object_foreach(unit->nodes, node, value) own |=
        strstr(kube_annotation(claim, CLAIM_NODES) ?: "", node) != NULL;
    if (!own)
        unit->rival = mem_strdup(json_str_or_empty(claim, "message"));
    return true;
}

static json_t *claim_event(const struct api_server *server, const struct release_unit *unit)
{
    char digits[CLAIM_DIGITS + 1], now[TIMEFMT_MAX];
    buf_auto struct buf nodes = BUF_INIT;
    mem_auto char *prefix = claim_prefix(unit);
    const char *node;
    json_t *value;
    json_object_foreach(unit->nodes, node, value) buf_printf(&nodes, "%s%s", nodes.len ? "," : "", node);
    hex_encode(digits, unit->first_id, CLAIM_DIGITS / 2);
    timefmt_micro(now, clock_wall_us());
    const char *result = unit->result ?: "the removal of its history";
    return json_pack("{s{ss+ ss s{ss}} s{ss ss ss} ss ss ss ss ss ss ss}", "metadata", "name", prefix, digits,
                     "namespace", CLAIM_NAMESPACE, "annotations", CLAIM_NODES, buf_str(&nodes),
                     "involvedObject", "kind", "HelmRelease", "namespace", unit->namespace, "name",
                     unit->release, "reason", "ReleaseMerged", "message",
                     strlen(result) <= CLAIM_MESSAGE_MAX ? result : "another side's revision", "type",
                     "Normal", "eventTime", now, "action", "Replay", "reportingComponent", "replay",
                     "reportingInstance", server->node_name);
}

static int write_claim(struct api_server *server, const struct release_unit *unit, struct err *err)
{
    static const char *const groups[] = {"system:masters"};
    json_auto_t *event = claim_event(server, unit);
    const struct client_request request = {.verb = CLIENT_CREATE,
                                           .resource = kube_events,
                                           .namespace = CLAIM_NAMESPACE,
                                           .body = event,
                                           .in_switch = CLIENT_GO_ON};
    struct client *client = api_local_client(server, API_SERVER, groups, 1);
    int rc = client_do(client, &request, NULL, err);
    api_local_client_free(client);
    if (rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_TOO_MANY)
        return rc;
    if (rc && rc != ERR_EXISTS) /* an admission policy refuses it: replay has to go on */
        log_warn("replay", "Helm release %s/%s is replayed without a claim: %s", unit->namespace,
                 unit->release, err->message);
    err_clear(err);
    return 0;
}

int release_decide(struct api_server *server, struct release_unit *unit, struct err *err)
{
    struct inquiry q = {.server = server, .unit = unit};
    if (read_claim(server, unit))
        return 0;
    char *rival = rival_in_records(&q);
    /* Another node of this branch may have claimed and begun meanwhile. */
    if (rival && !read_claim(server, unit)) {
        unit->rival = rival;
        return 0;
    }
    if (rival) {
        free(rival);
        return 0;
    }
    int rc = write_claim(server, unit, err);
    if (!rc)
        read_claim(server, unit);
    return rc;
}
