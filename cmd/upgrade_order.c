/* katena upgrade start and stop: the order to update (autoupgrade/order.h). */
#include "output.h"
#include "settings.h"
#include "upgrade.h"

#include "autoupgrade/order.h"
#include "autoupgrade/release.h"
#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"

#define CONFIGMAPS "/api/v1/namespaces/" ORDER_NAMESPACE "/configmaps"
#define ORDER CONFIGMAPS "/" ORDER_NAME

json_t *upgrade_order(struct remote *remote)
{
    json_auto_t *order = NULL;
    struct err err;
    remote_ask(remote, "GET", ORDER, NULL, UPGRADE_TIMEOUT_S, &order, &err);
    return json_incref(json_at(order, "data"));
}

/* Unchecked: that is for each node. */
static json_t *release_of(const json_t *data)
{
    const char *text = json_str_or_empty(data, "release");
    return json_parse(text, strlen(text), NULL);
}

bool upgrade_order_done(const json_t *data, const json_t *nodes)
{
    json_auto_t *states = order_others(data, "");
    const json_t *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (strcmp(json_str_or_empty(states, json_str_or_empty(node, "name")), ORDER_DONE) != 0)
            return false;
    }
    return true;
}

static void print_agents(const json_t *data)
{
    json_auto_t *states = order_other_agents(data, "");
    const char *name;
    json_t *state;
    json_object_foreach(states, name, state) printf("  %s (agent): %s\n", name, json_or_empty_(state));
    if (json_at(data, ORDER_AGENT_FAILED))
        printf("The upgrade of agents has stopped: %s.\n", json_str_or_empty(data, ORDER_AGENT_FAILED));
}

void upgrade_print_order(const json_t *data, const json_t *nodes)
{
    json_auto_t *release = release_of(data), *states = order_others(data, "");
    const json_t *node;
    size_t i;
    printf("\nAutomatic upgrade to %s (maintenance window: %s):\n", json_str_or_empty(release, "version"),
           json_str(data, "window") ?: "any time");
    json_array_foreach(nodes, i, node)
    {
        const char *name = json_str_or_empty(node, "name"), *state = json_str_or_empty(states, name);
        printf("  %s: %s\n", name,
               *state ? state : "no status yet; a node without a release-key is not upgraded");
    }
    print_agents(data);
    if (json_at(data, "failed"))
        printf("The upgrade has stopped: %s.\n", json_str_or_empty(data, "failed"));
}

int upgrade_check_no_trial(struct remote *remote, struct err *err)
{
    json_auto_t *data = upgrade_order(remote), *states = order_others(data, "");
    const char *name;
    json_t *state;
    json_object_foreach(states, name, state)
    {
        if (!strcmp(json_or_empty_(state), ORDER_TRYING))
            return err_set(err, ERR_CONFLICT,
                           "%s is still in its trial of a new release, and may have to roll back: wait for "
                           "it or, if the node is lost, run `katena upgrade stop`",
                           name);
    }
    return 0;
}

static int delete_order(struct remote *remote, struct err *err)
{
    int rc = remote_ask(remote, "DELETE", ORDER, NULL, UPGRADE_TIMEOUT_S, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int upgrade_stop(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    (void)arguments;
    int rc = word ? err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word) : delete_order(remote, err);
    if (!rc)
        output_result(json_pack("{sb}", "stopped", true),
                      "The upgrade is stopped. Nodes that are already upgraded keep the new release.");
    return rc;
}

/* ---- starting ---- */

static int stage(struct blobs *blobs, const char *path, const struct blob *named, struct err *err)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct blob staged;
    if (file_read(&bytes, path, err))
        return err->code;
    if (strcmp(blob_of(buf_str(&bytes), bytes.len).digest, named->digest) != 0)
        return err_set(err, ERR_CORRUPT, "%s is not the binary that was signed", path);
    return blob_stage(blobs, ORDER_SHELF, buf_str(&bytes), bytes.len, &staged, err);
}

static int shelve(const char *data_dir, const char *dir, const json_t *release, struct err *err)
{
    struct blobs *blobs = blobs_new(data_dir, NULL);
    struct blob all[RELEASE_ARCHITECTURES];
    size_t count = 0;
    int rc = 0;
    for (size_t i = 0; !rc && i < RELEASE_ARCHITECTURES; i++) {
        mem_auto char *path = mem_printf(RELEASE_PROGRAM, dir, release_architectures[i]);
        if (release_program(&all[count], release, release_architectures[i]))
            rc = stage(blobs, path, &all[count++], err);
    }
    if (!rc)
        rc = count ? blob_commit(blobs, ORDER_SHELF, all, count, err)
                   : err_set(err, ERR_INVALID, RELEASE_FILE " lists no binary", dir);
    if (!rc)
        blob_keep_only(blobs, ORDER_SHELF, all, count);
    blobs_free(blobs);
    return rc;
}

/* A new object each time: by its uid a node knows an order at which it has failed. */
static int place_order(struct remote *remote, json_t *data, struct err *err)
{
    json_auto_t *status = NULL,
                *order = json_pack("{s{ss} sO}", "metadata", "name", ORDER_NAME, "data", data);
    int rc = remote_ask(remote, "GET", "/katena/v1/status", NULL, UPGRADE_TIMEOUT_S, &status, err)
                 ?: delete_order(remote, err);
    json_set_str(data, "source", json_str_or_empty(status, "node"));
    return rc ? rc : remote_ask(remote, "POST", CONFIGMAPS, order, UPGRADE_TIMEOUT_S, NULL, err);
}

/* Earlier releases do not tell. */
static int check_release_key(struct remote *remote, struct err *err)
{
    json_auto_t *status = NULL;
    int rc = remote_ask(remote, "GET", "/katena/v1/upgrade", NULL, UPGRADE_TIMEOUT_S, &status, err);
    if (rc || !json_is_false(json_at(status, "hasReleaseKey")))
        return rc;
    return err_set(err, ERR_INVALID,
                   "this node has no release-key, so it cannot verify a release: set release-key to the "
                   "output of `katena release key` in the configuration of each node, and reload the nodes");
}

int upgrade_start(struct remote *remote, const void *arguments, const char *dir, struct err *err)
{
    const struct upgrade_arguments *a = arguments;
    const struct remote_options here = {.data_dir = a->remote.data_dir ?: settings_data_dir()};
    if (!dir || a->remote.kubeconfig)
        return err_set(err, ERR_INVALID,
                       "run this on a node, with the directory of a release: katena upgrade start DIR");
    mem_auto char *path = mem_printf(RELEASE_FILE, dir);
    buf_auto struct buf text = BUF_INIT;
    struct order_times times;
    if (file_read(&text, path, err))
        return err_wrap(err, "the release must be signed with `katena release sign` first");
    json_auto_t *file = json_parse(buf_str(&text), text.len, NULL), *release = release_of(file);
    json_auto_t *data = json_pack("{ss ss ss* ss* ss*}", "release", json_str_or_empty(file, "release"),
                                  "signature", json_str_or_empty(file, "signature"), "window", a->window,
                                  "trial", a->trial, "timeout", a->timeout);
    remote_close(remote); /* $KUBECONFIG may name another node than the one that gets the files */
    if (order_read_times(&times, data, err) || remote_open_options(remote, &here, err) ||
        check_release_key(remote, err) || upgrade_check_no_trial(remote, err) ||
        shelve(here.data_dir, dir, release, err) || place_order(remote, data, err))
        return err->code;
    output_result(json_pack("{sb ss}", "started", true, "version", json_str_or_empty(release, "version")),
                  "The upgrade has started. The nodes verify the signature and upgrade one at a time: see "
                  "`katena upgrade status`.");
    return 0;
}
