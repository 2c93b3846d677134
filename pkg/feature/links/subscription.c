/* The task of a LinkSubscription: fetches the export, verifies its proof, and has it applied. */
#include "links/links_internal.h"

#include "base/rand.h"
#include "base/worker.h"
#include "links/bundle.h"

#include <sodium.h>

#define FETCHING_MAX 2 /* of one link, so that a dead cluster holds few threads */
#define FAILURES_IGNORED 2
#define RETRY_US (30 * LINKS_SECOND_US)
#define REAPPLY_RETRY_MAX_US (300 * LINKS_SECOND_US)

struct pass {
    struct link_entry *entry;
    struct link_peer peer;
    json_t *subscription, *stored_status;
    json_t *response, *objects; /* objects NULL: the export is unchanged */
    struct err err;
};

static int save_status(struct pass *pass)
{
    json_auto_t *stored = NULL;
    struct links *links = pass->entry->links;
    if (links->stopping)
        return ERR_UNAVAILABLE;
    if (kube_equal(json_at(pass->subscription, "status"), pass->stored_status))
        return 0;
    if (client_update(links->writer, &links_subscriptions, "status", pass->subscription, &stored, &pass->err))
        return pass->err.code;
    json_object_update(pass->subscription, stored);
    json_decref(pass->stored_status);
    pass->stored_status = json_deep_copy(json_at(stored, "status"));
    return 0;
}

static int report(struct pass *pass, const char *reason, const char *message)
{
    links_condition_set(pass->subscription,
                        (struct condition){"Synced", !strcmp(reason, "Synced"), reason, message},
                        strcmp(reason, "Unavailable") != 0);
    json_set_int(json_at(pass->subscription, "status"), "observedGeneration",
                 json_int_or(0, pass->subscription, "metadata", "generation"));
    return save_status(pass);
}

static int open_link(struct pass *pass)
{
    const char *link = json_str_or_empty(pass->subscription, "spec", "link"),
               *name = json_str_or_empty(pass->subscription, "spec", "serviceAccountName");
    json_auto_t *account =
        links_object(pass->entry->links, &kube_serviceaccounts, pass->entry->namespace, name);
    if (link_peer_open(&pass->peer, pass->entry->links, link, "", &pass->err))
        return pass->err.code;
    if (!account)
        return err_set(&pass->err, ERR_NOT_FOUND, "spec.serviceAccountName: there is no ServiceAccount %s",
                       name);
    if (!pass->peer.url)
        return err_set(&pass->err, ERR_INVALID, "spec.link: the ClusterLink %s needs a URL for subscriptions",
                       link);
    if (!strcmp(kube_condition_status(pass->peer.object, "Connected"), "False"))
        return err_set(&pass->err, ERR_UNAVAILABLE, "the ClusterLink %s is down", link);
    return 0;
}

/* The block at which the export was last accepted, unless the link has accepted another history since. */
static json_t *accepted_block(const struct pass *pass)
{
    const json_t *status = json_at(pass->subscription, "status");
    if (strcmp(json_str_or_empty(status, "series"), pass->peer.series) != 0)
        return json_null();
    return json_pack("{sI ss}", "height", (json_int_t)json_int_or(0, status, "height"), "hash",
                     json_str_or_empty(status, "hash"));
}

/* known: the digest of the content that need not be sent, or "". */
static int request_export(struct pass *pass, const char *known)
{
    char nonce[RAND_UUID_MAX];
    const char *export = json_str_or_empty(pass->subscription, "spec", "export");
    json_auto_t *view = link_view(&pass->peer), *accepted = accepted_block(pass);
    rand_uuid(nonce);
    json_object_set(view, "accepted", accepted);
    json_auto_t *request =
        json_pack("{sO ss ss ss}", "view", view, "export", export, "nonce", nonce, "digest", known);
    json_decref(pass->response);
    pass->response = link_call(&pass->peer, "export", request, &pass->err);
    if (!pass->response)
        return pass->err.code;
    if (*known && json_bool_at(pass->response, "unchanged"))
        return 0;
    json_auto_t *expected = json_pack("{ss ss ss sO sO}", "type", "export", "export", export, "nonce", nonce,
                                      "anchor", json_at(view, "anchor"), "accepted", accepted);
    const json_t *statement = link_verify_offer(&pass->peer, pass->response, expected, &pass->err);
    if (statement)
        pass->objects = bundle_open(json_at(pass->response, "content"), statement, &pass->err);
    return pass->objects ? 0 : pass->err.code;
}

/* The response "unchanged" has no proof, so it cannot change whether objects are pruned. */
static bool agrees_on_empty(const struct pass *pass)
{
    const char *empty = json_str(pass->response, "empty");
    return !empty || !strcmp(empty, pass->entry->empty ?: "");
}

static int fetch(struct pass *pass)
{
    int rc = request_export(pass, clock_mono_us() < pass->entry->reapply_us ? pass->entry->applied.text : "");
    return rc || pass->objects || agrees_on_empty(pass) ? rc : request_export(pass, "");
}

/* The revision is a keyed hash, so that whoever reads the status cannot test guesses of a Secret. */
static void note_revision(struct pass *pass, const json_t *statement)
{
    json_t *status = json_object_ensure(pass->subscription, "status");
    mem_auto char *text = mem_printf("%s %s %s", kube_uid(pass->subscription), pass->peer.series,
                                     json_str_or_empty(statement, "digest"));
    uint8_t hash[LINK_HASH_SIZE];
    crypto_generichash(hash, sizeof(hash), (const uint8_t *)text, strlen(text),
                       pass->entry->links->keys.secret_key, LINK_KEY_SIZE);
    if (!strcmp(json_str_or_empty(status, "revision"), link_hex(hash).text))
        return;
    json_set_str(status, "revision", link_hex(hash).text);
    json_set_str(status, "series", pass->peer.series);
    json_set_str(status, "hash", json_str_or_empty(statement, "hash"));
    json_set_int(status, "height", json_int_or(0, statement, "height"));
}

/* Reports the result of applying, and returns the delay until the next pass. */
static int64_t conclude(struct pass *pass, int rc)
{
    struct link_entry *entry = pass->entry;
    if (!link_entry_is_current(entry))
        return LINKS_SECOND_US;
    bool failed =
        report(pass, rc ? "ApplyFailed" : "Synced", rc ? pass->err.message : "the export is applied") || rc;
    entry->backoff_us = failed ? worker_backoff(entry->backoff_us, LINKS_SECOND_US, REAPPLY_RETRY_MAX_US) : 0;
    entry->retry_us = clock_mono_us() + entry->backoff_us;
    if (!failed) {
        json_decref(entry->pending);
        entry->pending = NULL;
    }
    return failed && entry->backoff_us < pass->peer.poll_us ? entry->backoff_us : pass->peer.poll_us;
}

/* The objects are recorded first, with their block, so that a crash neither allows a rollback nor loses track
 * of an object. */
static int64_t apply(struct pass *pass)
{
    struct link_entry *entry = pass->entry;
    int rc = links_inventory_add(entry->links, pass->subscription, entry->pending, &pass->err)
                 ?: save_status(pass);
    if (rc && pass->objects && rc != ERR_INVALID && rc != ERR_TOO_MANY) /* the block may not be recorded */
        entry->reapply_us = 0;
    return conclude(pass, rc ?: links_apply(entry, pass->subscription, entry->pending, &pass->err));
}

/* 0.11.0 names an empty source beside the statement, and earlier releases do not name it. */
static void note_empty(struct pass *pass, const json_t *statement)
{
    const char *empty = json_str(statement, "empty") ?: json_str(pass->response, "empty");
    empty = empty ?: json_array_size(pass->objects) ? "" : "the export";
    free(pass->entry->empty);
    pass->entry->empty = *empty ? mem_strndup(empty, BUNDLE_EMPTY_MAX) : NULL;
}

static int64_t accept_export(struct pass *pass)
{
    struct link_entry *entry = pass->entry;
    const json_t *statement = json_at(pass->response, "proof", "statement");
    json_auto_t *live = links_object(entry->links, &links_subscriptions, entry->namespace, entry->name);
    if (!json_equal(live, pass->subscription) || !link_entry_is_current(entry))
        return LINKS_SECOND_US; /* it has changed during the download */
    note_revision(pass, statement);
    note_empty(pass, statement);
    json_decref(entry->pending);
    entry->pending = json_incref(pass->objects);
    entry->reapply_us = clock_mono_us() + pass->peer.anchor_us;
    snprintf(entry->applied.text, sizeof(entry->applied.text), "%s", json_str_or_empty(statement, "digest"));
    return apply(pass);
}

static int64_t fail(struct pass *pass, int code)
{
    struct link_entry *entry = pass->entry;
    const char *reason = links_reason(code);
    if (++entry->failures > FAILURES_IGNORED || strcmp(reason, "Unavailable") != 0) {
        entry->reapply_us = 0;
        report(pass, reason, pass->err.message);
    }
    return entry->backoff_us =
               worker_backoff(entry->backoff_us, LINKS_SECOND_US, pass->peer.poll_us ?: RETRY_US);
}

static int64_t run(struct pass *pass)
{
    int rc = open_link(pass);
    if (rc)
        return fail(pass, rc);
    bool admitted = ++pass->peer.entry->fetching <= FETCHING_MAX;
    rc = admitted ? fetch(pass) : 0;
    pass->peer.entry->fetching--;
    if (!admitted)
        return rand_below(2 * LINKS_SECOND_US);
    if (rc)
        return fail(pass, rc);
    pass->entry->failures = 0;
    if (pass->objects)
        return accept_export(pass);
    return pass->entry->pending && clock_mono_us() >= pass->entry->retry_us ? apply(pass)
                                                                            : pass->peer.poll_us;
}

int64_t links_subscription_pass(struct link_entry *entry)
{
    json_auto_t *subscription =
        links_object(entry->links, &links_subscriptions, entry->namespace, entry->name);
    if (!subscription || kube_deleting(subscription))
        return RETRY_US;
    struct pass pass = {.entry = entry,
                        .subscription = subscription,
                        .stored_status = json_deep_copy(json_at(subscription, "status"))};
    int64_t delay_us = run(&pass);
    link_peer_close(&pass.peer);
    json_decref(pass.stored_status);
    json_decref(pass.response);
    json_decref(pass.objects);
    return delay_us;
}
