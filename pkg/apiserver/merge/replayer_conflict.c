/*
 * Reports the changes that a merge lost: a Conflict that stays in the chain for a week, and an Event on the
 * object. The name of a Conflict is derived from the transaction, so two nodes that reach the same result
 * report it once. For a Secret it names the fields but no values.
 *
 * They are written together after a batch: a user who wrote a field ten times on the losing side has lost
 * only the last value, and replaced the other nine themselves.
 */
#include "merge/replayer_internal.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/timefmt.h"
#include "blockstore/blockstore.h"
#include "chain/block.h"
#include "client/kube.h"
#include "object/registry.h"
#include "object/storage.h"
#include "request/local.h"

#include <stdatomic.h>
#include <stdio.h>

#define LOSSES_MAX 64
#define VALUE_MAX 1024 /* bytes of a value's text; the rest is cut */
#define CONFLICTS_MAX 10000
#define CONFLICTS_AGE_US (7 * 24 * 3600 * INT64_C(1000000))
#define WRITERS_MAX 8  /* threads, with the caller */
#define BETWEEN_MAX 64 /* versions between two losses of which one replaces the other */
#define NAME_DIGITS 16
/* Of conflicts of objects in no namespace, or in one that is gone: not everybody may read them. */
#define FALLBACK_NAMESPACE "kube-system"

static const struct client_resource conflicts_resource = {"katena.io", "v1alpha1", "conflicts"};

/* One that is not written yet. */
struct untold {
    json_t *conflict;
    json_t *object;                 /* for the Event */
    const struct kind_set *kinds;   /* a reference, for kind */
    const struct schema_kind *kind; /* NULL: there is to be none */
    json_t *event;                  /* made when they are written */
    bool replaced;                  /* on its own side: not told */
    uint8_t tx_id[TX_ID_SIZE];
    size_t built_on; /* the nearest one before it on its side, counted from 1; 0: none */
};

struct orphan_conflicts {
    struct api_server *server;
    struct client *client; /* NULL until there is something to tell */
    struct untold *untold; /* in the order of the orphans */
    size_t untold_count;
    json_t *steps; /* see orphan_history; NULL: none */
};

struct orphan_conflicts *orphan_conflicts_new(struct api_server *server)
{
    struct orphan_conflicts *conflicts = mem_zalloc(sizeof(*conflicts));
    conflicts->server = server;
    return conflicts;
}

static void forget_all(struct orphan_conflicts *conflicts)
{
    for (size_t i = 0; i < conflicts->untold_count; i++) {
        json_decref(conflicts->untold[i].conflict);
        json_decref(conflicts->untold[i].object);
        json_decref(conflicts->untold[i].event);
        kind_set_release(conflicts->untold[i].kinds);
    }
    conflicts->untold_count = 0;
}

void orphan_conflicts_free(struct orphan_conflicts *conflicts)
{
    if (!conflicts)
        return;
    if (!orphan_conflicts_write(conflicts))
        forget_all(conflicts); /* their orphans are not done: the next run tells them */
    free(conflicts->untold);
    api_local_client_free(conflicts->client);
    free(conflicts);
}

static void start(struct orphan_conflicts *conflicts)
{
    static const char *const groups[] = {"system:masters"};
    if (conflicts->client)
        return;
    conflicts->client = api_local_client(conflicts->server, "system:apiserver", groups, 1);
}

/* ---- the values ---- */

/* A value's text; NULL for an absent one. */
static char *value_text(const struct orphan_part *part, const json_t *value)
{
    if (!value)
        return NULL;
    if (part->kind->sealed)
        return mem_strdup("(not shown)");
    struct buf text = BUF_INIT;
    object_write_value(&text, value);
    if (text.len > VALUE_MAX) {
        size_t len = VALUE_MAX;
        while (len > 0 && ((unsigned char)text.data[len] & 0xc0) == 0x80)
            len--; /* not inside of a character */
        size_t whole = text.len;
        text.data[len] = '\0';
        text.len = len;
        buf_printf(&text, "... (%zu bytes)", whole);
    }
    return buf_steal(&text);
}

static json_t *losses_json(const struct orphan_part *part, const struct replay_decision *decision)
{
    json_t *list = json_array();
    for (size_t i = 0; i < decision->loss_count && i < LOSSES_MAX; i++) {
        const struct replay_loss *loss = &decision->losses[i];
        mem_auto char *winner = value_text(part, loss->winner);
        mem_auto char *loser = value_text(part, loss->loser);
        json_t *item = json_pack("{s:s}", "path", loss->path);
        if (winner)
            json_set_str(item, "winner", winner);
        if (loser)
            json_set_str(item, "loser", loser);
        json_array_append_new(list, item);
    }
    return list;
}

/* ---- the Conflict ---- */

static json_t *reference(const struct orphan_part *part, const json_t *current)
{
    char api_version[256];
    const struct resource_key *key = &part->output->key;
    const char *uid = json_str_or_empty(current, "metadata", "uid");
    registry_api_version(api_version, sizeof(api_version), part->kind);
    json_t *out = json_pack("{s:s, s:s, s:s, s:s}", "kind", part->kind->kind, "name", key->name, "uid",
                            *uid ? uid : part->output->uid, "apiVersion", api_version);
    if (*key->namespace)
        json_set_str(out, "namespace", key->namespace);
    return out;
}

char *orphan_conflict_name(const struct orphan_part *part)
{
    char digits[NAME_DIGITS + 1];
    hex_encode(digits, part->tx->id, NAME_DIGITS / 2);
    size_t index = (size_t)(part->output - part->tx->outputs);
    return index ? mem_printf("%s.%s.%zu", part->kind->plural, digits, index)
                 : mem_printf("%s.%s", part->kind->plural, digits);
}

static char *reason_text(const struct replay_decision *decision, const char *reason, const char *note)
{
    struct buf text = BUF_INIT;
    buf_puts(&text, reason ? reason : "");
    if (note)
        buf_printf(&text, "%s%s", text.len ? "; " : "", note);
    if (decision->loss_count > LOSSES_MAX)
        buf_printf(&text, "%s%zu more fields are not listed", text.len ? "; " : "",
                   decision->loss_count - LOSSES_MAX);
    return buf_steal(&text);
}

static json_t *conflict_object(const struct orphan_part *part, const struct replay_decision *decision,
                               const json_t *current, const char *reason, const char *note)
{
    char id[2 * TX_ID_SIZE + 1], when[TIMEFMT_MAX];
    hex_encode(id, part->tx->id, TX_ID_SIZE);
    timefmt_micro(when, part->tx->time_us);
    mem_auto char *name = orphan_conflict_name(part);
    mem_auto char *why = reason_text(decision, reason, note);
    const char *namespace = part->output->key.namespace;
    json_t *out = json_pack("{s:s, s:s, s:{s:s, s:s}, s:o, s:s, s:s, s:s, s:s, s:s, s:o}", "kind", "Conflict",
                            "apiVersion", "katena.io/v1alpha1", "metadata", "name", name, "namespace",
                            *namespace ? namespace : FALLBACK_NAMESPACE, "object", reference(part, current),
                            "transaction", id, "user", part->tx->user, "verb", part->tx->verb, "time", when,
                            "outcome", reason ? "Lost" : "Merged", "losses", losses_json(part, decision));
    if (*orphan_subresource(part->tx))
        json_set_str(out, "subresource", orphan_subresource(part->tx));
    if (*why)
        json_set_str(out, "reason", why);
    return out;
}

/* A switch may be waiting for this thread. */
static int write_now(struct orphan_conflicts *conflicts, struct client_request request, struct err *err)
{
    request.in_switch = CLIENT_GO_ON;
    return client_do(conflicts->client, &request, NULL, err);
}

/* In its namespace, or, since one that is gone, or going, takes nothing new, in the fallback. ERR_EXISTS: it
 * is there already. */
static int put(struct orphan_conflicts *conflicts, const struct client_resource *resource, json_t *object)
{
    struct err err = {0};
    const char *namespace = kube_namespace(object);
    struct client_request request = {
        .verb = CLIENT_CREATE, .resource = *resource, .namespace = namespace, .body = object};
    int rc = write_now(conflicts, request, &err);
    if (rc && rc != ERR_EXISTS && !orphan_is_temporary(rc) && strcmp(namespace, FALLBACK_NAMESPACE) != 0) {
        json_set_str(json_object_get(object, "metadata"), "namespace", FALLBACK_NAMESPACE);
        request.namespace = FALLBACK_NAMESPACE;
        rc = write_now(conflicts, request, &err);
    }
    if (rc && rc != ERR_EXISTS)
        log_error("replay", "a conflict could not be recorded: %s", err.message);
    return rc;
}

static void add_untold(struct orphan_conflicts *conflicts, struct untold item)
{
    conflicts->untold =
        mem_reallocarray(conflicts->untold, conflicts->untold_count + 1, sizeof(*conflicts->untold));
    conflicts->untold[conflicts->untold_count++] = item;
}

static bool is_about(const json_t *conflict, const struct orphan_part *part)
{
    return !strcmp(json_str_or_empty(conflict, "object", "name"), part->output->key.name) &&
           !strcmp(json_str_or_empty(conflict, "object", "namespace"), part->output->key.namespace) &&
           !strcmp(json_str_or_empty(conflict, "object", "kind"), part->kind->kind);
}

/* Orphans come from several branches, so the order does not tell who knew of whom. */
static size_t find_built_on(const struct orphan_conflicts *conflicts, const struct orphan_part *part)
{
    struct blockstore *store = ledger_store(conflicts->server->ledger);
    const struct tx_input *input = orphan_direct_input(part->tx, &part->output->key);
    struct tx *between = NULL;
    size_t found = 0;
    for (int steps = 0; input && steps < BETWEEN_MAX; steps++) {
        struct tx *before;
        for (size_t i = 0; !found && i < conflicts->untold_count; i++)
            if (!memcmp(conflicts->untold[i].tx_id, input->tx_id, TX_ID_SIZE) &&
                is_about(conflicts->untold[i].conflict, part))
                found = i + 1;
        if (found || !blockstore_was_abandoned(store, input->tx_id) ||
            blockstore_tx(store, input->tx_id, &before, NULL))
            break;
        tx_free(between);
        between = before;
        input = orphan_direct_input(between, &part->output->key);
    }
    tx_free(between);
    return found;
}

void orphan_conflict_tell(struct orphan_conflicts *conflicts, const struct orphan_part *part,
                          const struct replay_decision *decision, const json_t *current, const char *reason,
                          const char *note)
{
    const json_t *object = current ? current : part->orphan ? part->orphan : part->base;
    struct untold item = {.conflict = conflict_object(part, decision, current, reason, note),
                          .object = json_deep_copy(object),
                          .kinds = kind_set_hold(part->kinds),
                          .kind = part->kind,
                          .built_on = find_built_on(conflicts, part)};
    memcpy(item.tx_id, part->tx->id, TX_ID_SIZE);
    add_untold(conflicts, item);
    const char *why = reason ?: note ?: "";
    log_warn("replay", "%s of %s %s/%s by %s lost %zu field%s%s%.*s", part->tx->verb,
             part->output->key.resource, part->output->key.namespace, part->output->key.name, part->tx->user,
             decision->loss_count, decision->loss_count == 1 ? "" : "s", *why ? ": " : "",
             orphan_reason_summary_len(why), why);
}

bool orphan_is_conflict(const struct orphan_part *part)
{
    return !strcmp(part->output->key.resource, conflicts_resource.resource) &&
           !strcmp(part->output->key.group, conflicts_resource.group) && part->verb == REPLAY_CREATE &&
           part->orphan;
}

/* Its namespace may be gone on this side, and it says more than that. */
void orphan_conflict_again(struct orphan_conflicts *conflicts, const json_t *conflict)
{
    json_t *copy = json_deep_copy(conflict);
    json_object_set_new(copy, "metadata",
                        json_pack("{s:s, s:s}", "name", json_str_or_empty(conflict, "metadata", "name"),
                                  "namespace", json_str_or_empty(conflict, "metadata", "namespace")));
    add_untold(conflicts, (struct untold){.conflict = copy});
}

/* ---- what was replaced on its own side ---- */

static bool has_path(const json_t *conflict, const char *path)
{
    const json_t *losses = json_object_get(conflict, "losses");
    for (size_t i = 0; i < json_array_size(losses); i++)
        if (!strcmp(json_str_or_empty(json_array_get(losses, i), "path"), path))
            return true;
    return false;
}

/* Takes the fields of one from those that it was built on. */
static void drop_replaced(struct orphan_conflicts *conflicts, const struct untold *later)
{
    for (size_t at = later->built_on; at; at = conflicts->untold[at - 1].built_on) {
        struct untold *earlier = &conflicts->untold[at - 1];
        json_t *losses = json_object_get(earlier->conflict, "losses");
        size_t before = json_array_size(losses);
        for (size_t i = before; i-- > 0;)
            if (has_path(later->conflict, json_str_or_empty(json_array_get(losses, i), "path")))
                json_array_remove(losses, i);
        earlier->replaced |= before && !json_array_size(losses);
    }
}

/* ---- their end ---- */

struct old_conflict {
    uint64_t rv; /* it is never changed, so this says when it was made */
    char *namespace, *name;
};

static int by_age(const void *a, const void *b)
{
    const struct old_conflict *x = a, *y = b;
    return (x->rv > y->rv) - (x->rv < y->rv);
}

static size_t read_old(struct ledger *ledger, struct old_conflict **out)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct resource_key all = {conflicts_resource.group, conflicts_resource.resource, NULL, ""};
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, &all);
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    struct state_object state;
    size_t count = 0;
    while (ops->iter_next(iter, &state)) {
        if (!strncmp(state.key.name, STORAGE_CONFLICT_PREFIX, strlen(STORAGE_CONFLICT_PREFIX)))
            continue; /* it lasts until somebody decides */
        *out = mem_reallocarray(*out, count + 1, sizeof(**out));
        (*out)[count++] =
            (struct old_conflict){state.rv, mem_strdup(state.key.namespace), mem_strdup(state.key.name)};
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return count;
}

static void trim(struct orphan_conflicts *conflicts)
{
    struct old_conflict *list = NULL;
    size_t count = read_old(conflicts->server->ledger, &list);
    int64_t oldest = clock_wall_us() - CONFLICTS_AGE_US;
    if (count)
        qsort(list, count, sizeof(*list), by_age);
    for (size_t i = 0; i < count; i++) {
        struct client_request request = {.verb = CLIENT_DELETE,
                                         .resource = conflicts_resource,
                                         .namespace = list[i].namespace,
                                         .name = list[i].name};
        if (count - i > CONFLICTS_MAX || block_time_of_rv(list[i].rv) < oldest)
            write_now(conflicts, request, NULL);
        free(list[i].namespace);
        free(list[i].name);
    }
    free(list);
}

size_t orphan_conflicts_untold(const struct orphan_conflicts *conflicts)
{
    return conflicts->untold_count;
}

json_t *orphan_conflicts_steps(struct orphan_conflicts *conflicts)
{
    if (!conflicts->steps)
        conflicts->steps = json_object();
    return conflicts->steps;
}

struct writing {
    struct orphan_conflicts *conflicts;
    atomic_bool failed;
};

/* The Event first: whenever the node ends, there is no Conflict without one. */
static void write_one(void *arg, size_t i)
{
    struct writing *w = arg;
    const struct untold *it = &w->conflicts->untold[i];
    if (w->failed || it->replaced)
        return;
    if ((it->event && orphan_is_temporary(put(w->conflicts, &kube_events, it->event))) ||
        orphan_is_temporary(put(w->conflicts, &conflicts_resource, it->conflict)))
        w->failed = true;
}

/* Returns how many are to be written. */
static size_t prepare(struct orphan_conflicts *conflicts)
{
    size_t count = 0;
    for (size_t i = 0; i < conflicts->untold_count; i++)
        drop_replaced(conflicts, &conflicts->untold[i]);
    for (size_t i = 0; i < conflicts->untold_count; i++) {
        struct untold *it = &conflicts->untold[i];
        count += !it->replaced;
        if (!it->kind || it->replaced)
            continue;
        json_decref(it->event);
        it->event = orphan_event(it->conflict, it->object, it->kind, conflicts->server->node_name);
    }
    return count;
}

/* Several at once, so that they share blocks. */
static bool write_all(struct orphan_conflicts *conflicts)
{
    struct writing writing = {.conflicts = conflicts};
    size_t count = prepare(conflicts), width = count < WRITERS_MAX ? count : WRITERS_MAX;
    thread_parallel_for(THREAD("api-conflicts"), conflicts->untold_count, width, write_one, &writing);
    return !writing.failed;
}

bool orphan_conflicts_write(struct orphan_conflicts *conflicts)
{
    json_decref(conflicts->steps);
    conflicts->steps = NULL;
    if (!conflicts->untold_count)
        return true;
    start(conflicts);
    if (!write_all(conflicts))
        return false;
    forget_all(conflicts);
    trim(conflicts);
    return true;
}
