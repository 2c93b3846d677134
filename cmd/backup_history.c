/*
 * The backup as the archive of `katena chain log` and `show`. The node reads it, since its options may come
 * from its command line. While the node is stopped, the configuration file is used.
 */
#include "backup.h"
#include "server.h"

#include "backup/backup.h"
#include "backup/catalog.h"
#include "backup/changes.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "cluster/backups.h"
#include "codec/base64.h"
#include "codec/json.h"

#define ASK_TIMEOUT_MS (120L * 1000)

struct archive {
    struct blockstore *store;
    const char *data_dir, *node;
    struct remote remote;
};

/* As the backup names it; the caller frees it. */
static char *cluster_of(struct blockstore *store)
{
    const struct state_store_ops *ops = blockstore_ops();
    const struct resource_key key = {"", "namespaces", "", "kube-system"};
    struct state_object object;
    struct state_snapshot *snapshot = ops->snapshot_begin(store);
    char *uid = mem_strdup(ops->get(snapshot, &key, &object, NULL) ? "" : object.uid);
    ops->snapshot_end(snapshot);
    return uid;
}

static int read_directly(const struct archive *a, const json_t *question, json_t **answer, struct err *err)
{
    json_auto_t *given = json_object(), *mistakes = json_array(),
                *settings = server_settings_complete(given, mistakes);
    struct backup_options options;
    struct repository vault;
    int rc = server_take_backup(&options, settings, err);
    if (rc || !options.target)
        return rc;
    repository_open(&vault, &options, a->node, NULL);
    rc = catalog_answer(&(struct catalog){.vault = &vault}, question, answer, err);
    repository_close(&vault);
    return rc;
}

/* *answer stays NULL if there is no backup. */
static int ask(struct archive *a, const json_t *question, json_t **answer, struct err *err)
{
    mem_auto char *kubeconfig = mem_printf("%s/kubeconfig", a->data_dir);
    buf_auto struct buf body = BUF_INIT;
    https_answer_auto struct https_answer response = {0};
    json_dump_buf(&body, question);
    const struct https_request request = {
        .method = "POST", .url = BACKUPS_PATH, .body = &body, .timeout_ms = ASK_TIMEOUT_MS};
    int rc = a->remote.https ? 0 : remote_open_at(&a->remote, kubeconfig, NULL, err);
    rc = rc ?: remote_do(&a->remote, request, &response, err);
    if (rc && !response.status)
        return read_directly(a, question, answer, err);
    if (!rc)
        *answer = json_parse(buf_str(&response.body), response.body.len, NULL);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

struct range {
    uint64_t after_rv, before_rv;
    history_visit_fn visit;
    void *arg;
    bool done;
};

/* The files of two nodes may overlap. */
static bool visit_in_range(void *arg, const struct history_entry *entry)
{
    struct range *range = arg;
    if (entry->rv >= range->before_rv)
        return true;
    range->before_rv = entry->rv;
    range->done = entry->rv <= range->after_rv || !range->visit(range->arg, entry);
    return !range->done;
}

/* A backup that cannot be read only shortens the history. */
static int walk(void *archive, uint64_t after_rv, uint64_t before_rv, history_visit_fn visit, void *arg,
                struct err *err)
{
    struct archive *a = archive;
    struct range range = {after_rv, before_rv, visit, arg, false};
    mem_auto char *cluster = cluster_of(a->store);
    struct err why;
    if (!backup_concerns(&(struct backup_options){0}, a->data_dir))
        return 0;
    for (int64_t until_us = block_time_of_rv(before_rv); !range.done && until_us > 0;) {
        json_auto_t *answer = NULL, *question = json_pack("{ss ss sI}", "action", "changes", "cluster",
                                                          cluster, "until", (json_int_t)until_us);
        buf_auto struct buf file = BUF_INIT;
        int rc = ask(a, question, &answer, &why);
        base64_decode(&file, json_str_or_empty(answer, "file"));
        if (rc || changes_visit(&file, visit_in_range, &range, &why))
            return err_set(err, ERR_EXPIRED, "older changes may be in the backup, which cannot be read: %s",
                           why.message);
        until_us = json_int_or(0, answer, "time") - 1;
    }
    bool listed_all = !range.done && before_rv != UINT64_MAX && range.before_rv != before_rv;
    return listed_all ? err_set(err, ERR_EXPIRED,
                                "the oldest changes are from the backup, which has only those by people, and "
                                "none before these")
                      : 0;
}

static void close_archive(void *archive)
{
    remote_close(&((struct archive *)archive)->remote);
    free(archive);
}

void backup_extend_history(struct history *history, struct blockstore *store, const char *data_dir,
                           const char *node)
{
    struct archive *a = mem_alloc(sizeof(*a));
    *a = (struct archive){.store = store, .data_dir = data_dir, .node = node};
    history_set_archive(history, &(struct history_archive){walk, close_archive, a});
}
