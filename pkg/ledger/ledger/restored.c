/* See restored.h. */
#include "ledger/restored.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define FILE_NAME "%s/restored.json"
#define RESTORES_MAX 8

static const char *const sources[] = {
    [RESTORED_NOTHING] = "", [RESTORED_BACKUP] = "backup", [RESTORED_LEFT_OVER] = "leftOver"};

/* ---- the cluster's moment ---- */

static void set_moment(json_t *object, int64_t at_us)
{
    if (at_us != RESTORED_NEWEST)
        json_set_int(object, "at", at_us);
}

json_t *restored_cluster(const char *id, int64_t time_us, int64_t at_us, json_t *nodes, const json_t *before)
{
    json_t *cluster = json_pack("{ss sI sO so*}", "id", id, "time", (json_int_t)time_us, "nodes", nodes,
                                "before", json_deep_copy(before));
    json_t *oldest = cluster;
    set_moment(cluster, at_us);
    for (int i = 1; i < RESTORES_MAX; i++)
        oldest = json_at(oldest, "before");
    json_object_del(oldest, "before");
    return cluster;
}

static bool has_id(const json_t *cluster, const char *id)
{
    return *id && !strcmp(json_str_or_empty(cluster, "id"), id);
}

int64_t restored_moment(const json_t *cluster, const char *member_of)
{
    int64_t at_us = RESTORED_NEWEST;
    for (; cluster && !has_id(cluster, member_of); cluster = json_at(cluster, "before")) {
        int64_t its_us = json_int_or(RESTORED_NEWEST, cluster, "at");
        at_us = its_us < at_us ? its_us : at_us;
    }
    return at_us;
}

/* ---- a node's data ---- */

json_t *restored_data_encode(const struct restored_data *data)
{
    json_t *value =
        json_pack("{ss sI ss ss}", "source", sources[data->source], "from", (json_int_t)data->from_us,
                  "memberOf", data->member_of, "follows", data->follows);
    set_moment(value, data->at_us);
    return value;
}

static void copy_id(char out[RESTORED_ID_MAX], const char *text)
{
    snprintf(out, RESTORED_ID_MAX, "%.*s", (int)strspn(text, "0123456789abcdef"), text);
}

void restored_data_decode(struct restored_data *out, const json_t *value)
{
    *out = (struct restored_data){.from_us = json_int_or(0, value, "from"),
                                  .at_us = json_int_or(RESTORED_NEWEST, value, "at")};
    for (enum restored_source source = RESTORED_BACKUP; source <= RESTORED_LEFT_OVER; source++)
        if (!strcmp(json_str_or_empty(value, "source"), sources[source]))
            out->source = source;
    copy_id(out->member_of, json_str_or_empty(value, "memberOf"));
    copy_id(out->follows, json_str_or_empty(value, "follows"));
}

static bool fits(const json_t *cluster, const char *node, const struct restored_data *data)
{
    if (data->source == RESTORED_NOTHING || has_id(cluster, data->follows))
        return true;
    if (data->source == RESTORED_LEFT_OVER && !json_at(cluster, "nodes", node))
        return true;
    /* A member of a cluster that lives may go back to whatever moment the user names. */
    bool member = !cluster || has_id(cluster, data->member_of);
    if (member && !*data->follows)
        return true;
    int64_t wanted_us = restored_moment(cluster, data->member_of);
    return data->from_us <= wanted_us && wanted_us <= data->at_us;
}

static void describe(struct buf *out, int64_t at_us)
{
    char time[TIMEFMT_MAX] = "the latest state";
    if (at_us != RESTORED_NEWEST)
        timefmt_micro(time, at_us);
    buf_puts(out, time);
}

void restored_put_command(struct buf *out, const char *node, int64_t at_us)
{
    buf_printf(out, "katena restore --data-only --node-name %s", node);
    if (at_us == RESTORED_NEWEST)
        return;
    buf_puts(out, " --at ");
    describe(out, at_us);
}

int restored_check(const json_t *cluster, const char *node, const struct restored_data *data, struct err *err)
{
    if (fits(cluster, node, data))
        return 0;
    buf_auto struct buf text = BUF_INIT;
    int64_t wanted_us = restored_moment(cluster, data->member_of);
    bool went_back = wanted_us != RESTORED_NEWEST;
    buf_puts(&text, cluster ? "the cluster was restored to " : "the cluster is at ");
    describe(&text, wanted_us);
    buf_printf(&text, ", but the data of %s is from ", node);
    describe(&text, data->at_us);
    buf_puts(&text, data->source == RESTORED_LEFT_OVER
                        ? ". Move its data directory and volumes away, and run `"
                        : ". Run `");
    restored_put_command(&text, node, wanted_us);
    return err_set(err, ERR_CONFLICT, "%s%s`; or continue with that data by passing --" RESTORED_OVERRIDE,
                   text.data, went_back || !*data->follows ? "" : " --" RESTORED_OVERRIDE);
}

/* ---- the file ---- */

int restored_load(json_t **out, const char *data_dir, struct err *err)
{
    mem_auto char *path = mem_printf(FILE_NAME, data_dir);
    buf_auto struct buf text = BUF_INIT;
    struct err why;
    *out = NULL;
    if (!file_read(&text, path, &why))
        *out = json_parse_stored(buf_str(&text), text.len, NULL);
    else if (errno == ENOENT)
        *out = json_object();
    else
        return err_set(err, why.code, "%s", why.message);
    return *out ? 0 : err_set(err, ERR_CORRUPT, "%s is damaged: remove it", path);
}

int restored_save(const json_t *restored, const char *data_dir, struct err *err)
{
    mem_auto char *path = mem_printf(FILE_NAME, data_dir);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, restored);
    return file_replace_durably(path, text.data, text.len, err);
}

static bool has_entries(const char *path, const char *prefix)
{
    DIR *dir = opendir(path);
    bool found = false;
    for (const struct dirent *entry; dir && !found && (entry = readdir(dir));)
        found = *entry->d_name != '.' && strcmp(entry->d_name, "lost+found") != 0 &&
                !strncmp(entry->d_name, prefix, strlen(prefix));
    if (dir)
        closedir(dir);
    return found;
}

/* The storage path may have other files, too. */
static bool has_volumes(const char *data_dir, const char *storage_path)
{
    mem_auto char *own = mem_printf("%s/storage", data_dir);
    return has_entries(own, "") || (storage_path && has_entries(storage_path, "pvc-"));
}

int restored_data_find(struct restored_data *out, const char *data_dir, const char *storage_path,
                       struct err *err)
{
    json_auto_t *restored = NULL;
    int rc = restored_load(&restored, data_dir, err);
    if (json_at(restored, "paths")) {
        restored_data_decode(out, json_at(restored, "data"));
        return 0;
    }
    *out = (struct restored_data){.source = has_volumes(data_dir, storage_path) ? RESTORED_LEFT_OVER
                                                                                : RESTORED_NOTHING,
                                  .from_us = RESTORED_NEWEST,
                                  .at_us = RESTORED_NEWEST};
    copy_id(out->member_of, json_str_or_empty(restored, "cluster", "id"));
    return rc;
}

int restored_joined(const char *data_dir, json_t *cluster, struct err *err)
{
    json_auto_t *before = NULL;
    int rc = restored_load(&before, data_dir, err);
    json_auto_t *now = json_pack("{sO* sO*}", "cluster", cluster, "data", json_at(before, "data"));
    return rc || json_equal(now, before) ? rc : restored_save(now, data_dir, err);
}
