/* See volume_fill.h. */
#include "volume/local/volume_fill.h"

#include "base/file.h"
#include "base/fnv.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "codec/json.h"
#include "pack/flow.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/path_link.h"
#include "volume/local/size_limit.h"
#include "volume/local/storage_disk.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define RECORDS "%s/volume-fills"

static char *mark_of(const json_t *volume)
{
    mem_auto char *parent = local_volume_parent(volume);
    return mem_printf("%s/%s.filling", parent, kube_name(volume));
}

static char *key_of(const json_t *volume)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    return mem_printf("%s/%s", json_str_or_empty(claim, "namespace"), json_str_or_empty(claim, "name"));
}

/* A key can be longer than a file's name. */
static char *record_of(const char *data_dir, const char *key)
{
    return mem_printf(RECORDS "/%016" PRIx64, data_dir, fnv64_text(FNV64_START, key));
}

static int write_record(const char *data_dir, const json_t *volume, struct err *err)
{
    mem_auto char *records = mem_printf(RECORDS, data_dir), *key = key_of(volume);
    mem_auto char *record = record_of(data_dir, key), *text = json_dumps(volume, JSON_COMPACT);
    return volume_make_dirs(records, 0700, err) ?: file_replace_durably(record, text, strlen(text), err);
}

bool volume_fill_is_complete(const json_t *volume)
{
    mem_auto char *mark = mark_of(volume);
    return faccessat(AT_FDCWD, local_volume_path(volume), F_OK, AT_SYMLINK_NOFOLLOW) == 0 &&
           access(mark, F_OK) != 0;
}

/* size_limit_make notes in the volume what has to be removed with it, also when it fails. */
int volume_fill_begin(const char *data_dir, json_t *volume, const char *limit, struct err *err)
{
    mem_auto char *parent = local_volume_parent(volume), *mark = mark_of(volume);
    if (write_record(data_dir, volume, err) || volume_make_dirs(parent, 0755, err) ||
        file_replace_durably(mark, "", 0, err))
        return err->code;
    if (!size_limit_make(volume, limit, err))
        return write_record(data_dir, volume, err);
    write_record(data_dir, volume, &(struct err){0});
    return err->code;
}

int volume_fill_end(const char *data_dir, const json_t *volume, struct err *err)
{
    mem_auto char *parent = local_volume_parent(volume), *mark = mark_of(volume), *key = key_of(volume);
    mem_auto char *record = record_of(data_dir, key);
    if (unlink(mark) == 0 ? !flow_sync(parent) : errno != ENOENT && errno != ENOTDIR)
        return err_set_errno(err, "remove %s", mark);
    unlink(record); /* without the mark it has no effect */
    return 0;
}

int volume_fill_discard(const char *data_dir, const char *namespace, const char *claim, struct err *err)
{
    mem_auto char *key = mem_printf("%s/%s", namespace, claim), *record = record_of(data_dir, key);
    json_auto_t *volume = json_load_file(record, 0, NULL);
    if (!volume)
        return 0;
    mem_auto char *parent = local_volume_parent(volume), *mark = mark_of(volume);
    if (access(mark, F_OK) != 0)
        return storage_disk_check(data_dir, parent, err) ?: volume_fill_end(data_dir, volume, err);
    if (size_limit_end(volume, err))
        return err->code;
    if (tree_remove(local_volume_path(volume)) != 0)
        return err_set_errno(err, "remove %s", local_volume_path(volume));
    path_link_remove(volume);
    return volume_fill_end(data_dir, volume, err);
}

json_t *volume_fill_claims(const char *data_dir)
{
    mem_auto char *records = mem_printf(RECORDS, data_dir);
    json_t *keys = json_array();
    DIR *dir = opendir(records);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        mem_auto char *record = mem_printf("%s/%s", records, entry->d_name);
        json_auto_t *volume = *entry->d_name == '.' ? NULL : json_load_file(record, 0, NULL);
        mem_auto char *key = volume ? key_of(volume) : NULL;
        if (key)
            json_array_append_new(keys, json_string(key));
    }
    if (dir)
        closedir(dir);
    return keys;
}
