/* katena volume trash list and purge. */
#include "output.h"
#include "progress.h"
#include "volume.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

#define TRASH_PATH "/katena/v1/trash"

static void add_argument(struct buf *path, const char *name, const char *value)
{
    mem_auto char *escaped = value ? remote_segment(value) : NULL;
    if (escaped)
        buf_printf(path, "%c%s=%s", strchr(buf_str(path), '?') ? '&' : '?', name, escaped);
}

/* Rounded up, as du does. */
static json_t *size_cell(int64_t bytes)
{
    const char *unit = "KMGTPE";
    int64_t amount = (bytes + 1023) / 1024;
    for (; amount >= 10240; unit++)
        amount = (amount + 1023) / 1024;
    return json_sprintf("%lld%ci", (long long)amount, *unit);
}

static void print_entries(const json_t *items)
{
    json_auto_t *rows =
        json_pack("[[sssssss]]", "NAMESPACE", "CLAIM", "NODE", "SIZE", "DELETED", "EXPIRES", "VOLUME");
    const json_t *item;
    size_t i;
    json_array_foreach(items, i, item)
    {
        json_array_append_new(rows, json_pack("[ooooooo]", volume_text_cell(json_str(item, "namespace")),
                                              volume_text_cell(json_str(item, "claim")),
                                              volume_text_cell(json_str(item, "node")),
                                              size_cell(json_int_or(0, item, "bytes")),
                                              volume_text_cell(json_str(item, "deleted")),
                                              volume_text_cell(json_str(item, "expires")),
                                              volume_text_cell(json_str(item, "volume"))));
    }
    volume_print_table(rows);
}

static void print_purged(const json_t *items)
{
    const json_t *item;
    size_t i;
    json_array_foreach(items, i, item)
    {
        printf("%s is purged from node %s\n", json_str_or_empty(item, "volume"),
               json_str_or_empty(item, "node"));
    }
}

/* What the other nodes have answered is printed in any case. */
static int report(const json_t *result, void (*print)(const json_t *items), struct err *err)
{
    const json_t *items = json_at(result, "items"), *failures = json_at(result, "failures"), *failure;
    buf_auto struct buf messages = BUF_INIT;
    size_t i;
    if (output_is_json())
        output_json(result);
    else if (json_array_size(items))
        print(items);
    else if (!json_array_size(failures))
        puts("No volumes found in the trash.");
    json_array_foreach(failures, i, failure)
        buf_printf(&messages, "%s%s", i ? "; " : "", json_str_or_empty(failure, "message"));
    return json_array_size(failures)
               ? err_set(err, ERR_UNAVAILABLE, "the result is incomplete: %s", buf_str(&messages))
               : 0;
}

static int ask(struct remote *remote, const char *method, const struct buf *path, json_t **result,
               struct err *err)
{
    progress_show("Waiting for the nodes");
    int rc = remote_ask(remote, method, buf_str(path), NULL, 0, result, err);
    progress_end();
    return rc == ERR_NOT_FOUND
               ? err_set(err, rc, "the node runs a release before 0.7.0, which has no volume trash")
               : rc;
}

int volume_trash_list_run(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct volume_arguments *a = arguments;
    buf_auto struct buf path = BUF_INIT;
    json_auto_t *result = NULL;
    if (word)
        return err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word);
    buf_puts(&path, TRASH_PATH);
    add_argument(&path, "namespace", a->namespace);
    return ask(remote, "GET", &path, &result, err) ?: report(result, print_entries, err);
}

/* A plain name is a volume's if the trash has such a volume, and otherwise a claim's. */
static int select_named(struct remote *remote, const struct volume_arguments *a, const char *word,
                        struct buf *path, struct err *err)
{
    const char *slash = strchr(word, '/');
    mem_auto char *namespace = slash ? mem_strndup(word, (size_t)(slash - word)) : NULL;
    buf_auto struct buf probe = BUF_INIT;
    json_auto_t *found = NULL;
    if (namespace && a->namespace && strcmp(namespace, a->namespace) != 0)
        return err_set(err, ERR_INVALID, "\"%s\" is not in namespace %s", word, a->namespace);
    buf_puts(&probe, TRASH_PATH);
    add_argument(&probe, "volume", word);
    if (!slash && ask(remote, "GET", &probe, &found, err))
        return err->code;
    bool is_volume = json_array_size(json_at(found, "items"));
    add_argument(path, is_volume ? "volume" : "claim", slash ? slash + 1 : word);
    add_argument(path, "namespace", is_volume ? a->namespace : namespace ?: remote_namespace(remote, a->namespace));
    return 0;
}

int volume_trash_purge_run(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct volume_arguments *a = arguments;
    buf_auto struct buf path = BUF_INIT;
    json_auto_t *result = NULL;
    if (a->all == (word != NULL))
        return err_set(err, ERR_INVALID,
                       "specify either a claim or volume, or --all: see `katena volume trash list`");
    buf_puts(&path, word ? TRASH_PATH : TRASH_PATH "?all=true");
    if (!word)
        add_argument(&path, "namespace", a->namespace);
    if ((word && select_named(remote, a, word, &path, err)) || ask(remote, "DELETE", &path, &result, err))
        return err->code;
    if (word && !json_array_size(json_at(result, "items")) && !json_array_size(json_at(result, "failures")))
        return err_set(err, ERR_NOT_FOUND,
                       "\"%s\" is not in the trash: see `katena volume trash list`, and write a claim as "
                       "NAMESPACE/CLAIM",
                       word);
    return report(result, print_purged, err);
}
