/*
 * The volumes of a node that is restored. Each has a result of its own: one that is damaged or does not fit
 * is removed again and marked (volume/local/unrestored.h), and the restore goes on.
 */
#include "backup/restore_internal.h"

#include "backup/copy.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/printable.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/cow/cow.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/path_link.h"
#include "volume/local/size_limit.h"
#include "volume/local/unrestored.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* The other volumes would fail too, and repeating the restore later brings them all. */
static bool is_about_target(int rc)
{
    return rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_FORBIDDEN || rc == ERR_UNAUTHORIZED ||
           rc == ERR_TOO_MANY;
}

/* The volume's path is only a link, so whoever has moved that away has left the image under the volume's
 * name. */
static int set_image_aside(const struct restore *r, const json_t *volume, struct err *err)
{
    char suffix[7];
    mem_auto char *image = size_limit_image_file(volume);
    if (!image || access(image, F_OK) != 0 ||
        faccessat(AT_FDCWD, local_volume_path(volume), F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        return 0;
    rand_suffix(suffix, sizeof(suffix) - 1);
    mem_auto char *aside = mem_printf("%s.before-restore-%s", image, suffix);
    if (size_limit_shrink(volume, err))
        return err->code;
    if (renameat2(AT_FDCWD, image, AT_FDCWD, aside, RENAME_NOREPLACE) != 0)
        return err_set_errno(err, "cannot move %s aside", image);
    fprintf(r->report, "the previous image of %s is now %s: read it with `mount -o loop`, or remove it\n",
            local_volume_path(volume), aside);
    return 0;
}

static int make_volume(json_t *volume, struct err *err)
{
    const char *way = kube_annotation(volume, STORAGE_LIMITED_BY);
    const char *wish = !way                        ? LOCAL_LIMIT_NEVER
                       : strcmp(way, "image") != 0 ? LOCAL_LIMIT_IF_POSSIBLE
                                                   : LOCAL_LIMIT_ALWAYS;
    if (!local_volume_has_own_directory(volume))
        return volume_make_dirs(local_volume_path(volume), 0755, err);
    path_link_make(volume, &(struct err){0}); /* the volume works without it */
    return size_limit_make(volume, wish, err) ?: size_limit_open(volume, err);
}

/* The directory of a static volume stays, since it may be a mount point. What cannot be removed does no harm
 * beside the mark. */
static void remove_partial_data(const json_t *volume)
{
    const char *path = local_volume_path(volume);
    if (local_volume_has_own_directory(volume)) {
        if (!size_limit_end(volume, &(struct err){0}))
            tree_remove(path);
        return;
    }
    DIR *dir = opendir(path);
    if (!dir)
        return;
    for (const struct dirent *entry; (entry = readdir(dir));)
        if (restore_is_content(entry->d_name))
            tree_remove_at(dirfd(dir), entry->d_name, SIZE_MAX);
    closedir(dir);
}

/* Only what this call has written is ever removed. An image that could not be mounted has looked empty. */
static int fill_volume(struct restore *r, const json_t *volume, const json_t *copy, struct err *err)
{
    const char *path = local_volume_path(volume);
    mem_auto char *real = realpath(path, NULL);
    if (!copy || restore_has_arrived(r, path, json_at(copy, "pack")))
        return 0;
    if (!restore_is_free(path))
        return err_set(err, ERR_EXISTS, "%s is not empty, and a restore overwrites nothing", path);
    int rc = copy_folder_back(r->vault, copy, real ?: path, err);
    if (rc == ERR_TOO_LARGE && cow_replace_full_image(volume))
        rc = copy_folder_back(r->vault, copy, path, err);
    rc = rc ?: restore_note_arrival(r, path, json_str_or_empty(copy, "pack"), err);
    if (rc && !is_about_target(rc)) {
        json_object_set_new(r->paths, path, json_true());
        remove_partial_data(volume);
    }
    return rc;
}

static int leave_out(struct restore *r, const json_t *volume, struct err *why, struct err *err)
{
    const char *namespace = json_str_or_empty(volume, "spec", "claimRef", "namespace"),
               *claim = json_str_or_empty(volume, "spec", "claimRef", "name");
    char time[TIMEFMT_MAX];
    make_printable(why->message); /* it may have the name of a file */
    timefmt_micro(time, r->data.from_us);
    fprintf(r->report, "volume of %s/%s: NOT RESTORED, %s\n", namespace, claim, why->message);
    json_array_append_new(
        r->left_out, json_pack("{ss so ss so}", "volume", kube_name(volume), "claim",
                               json_sprintf("%s/%s", namespace, claim), "reason", why->message, "command",
                               json_sprintf("katena restore pvc/%s -n %s --at %s", claim, namespace, time)));
    return unrestored_mark(local_volume_path(volume), why->message, err);
}

/* Only with this note does the node use the backup of a replicated volume. time "": removes it. */
static int note_replicated(const struct restore *r, const json_t *volume, const char *time, struct err *err)
{
    mem_auto char *beside = restore_path_beside(r, volume), *file = mem_printf("%s" LOCAL_KEPT_NOTE, beside);
    json_auto_t *note = json_pack("{ss ss}", "volume", kube_name(volume), "time", time);
    buf_auto struct buf text = BUF_INIT;
    if (strcmp(local_volume_path(volume), beside) != 0)
        return 0;
    if (!time[0])
        return unlink(file) == 0 || errno == ENOENT ? 0 : err_set_errno(err, "remove %s", file);
    json_dump_buf(&text, note);
    return file_replace_durably(file, text.data, text.len, err);
}

static int bring_volume(struct restore *r, json_t *volume, const json_t *copy, struct err *err)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    char time[TIMEFMT_MAX] = "";
    struct err why;
    if (note_replicated(r, volume, "", err)) /* of an earlier attempt */
        return err->code;
    if ((copy && set_image_aside(r, volume, &why)) || make_volume(volume, &why))
        return leave_out(r, volume, &why, err);
    int rc = fill_volume(r, volume, copy, &why);
    if (rc)
        return is_about_target(rc) ? (*err = why).code : leave_out(r, volume, &why, err);
    unrestored_clear(local_volume_path(volume)); /* of an earlier attempt */
    if (copy)
        timefmt_seconds(time, json_int_or(0, copy, "time") / 1000000);
    fprintf(r->report, "volume of %s/%s: %s%s\n", json_str_or_empty(claim, "namespace"),
            json_str_or_empty(claim, "name"),
            copy ? "restored to "
            : !restore_is_free(local_volume_path(volume))
                ? "unchanged, the backup has no copy of it from before that time"
                : "EMPTY, the backup has no copy of it from before that time",
            time);
    return note_replicated(r, volume, time, err);
}

struct sized_volume {
    json_t *volume;
    const json_t *copy; /* may be NULL */
    uint64_t bytes;
};

static int by_size(const void *a, const void *b)
{
    const struct sized_volume *x = a, *y = b;
    return ((x->bytes > y->bytes) - (x->bytes < y->bytes))
               ?: strcmp(kube_name(x->volume), kube_name(y->volume));
}

/* The smallest come first, so that one large volume cannot take the space of many. */
int restore_volumes(struct restore *r, const json_t *volumes, const json_t *copies, struct err *err)
{
    size_t count = json_array_size(volumes);
    mem_auto struct sized_volume *all = mem_calloc(count, sizeof(*all));
    for (size_t i = 0; i < count; i++) {
        all[i].volume = json_array_get(volumes, i);
        all[i].copy = json_at(copies, kube_name(all[i].volume));
        if (all[i].copy && is_about_target(copy_folder_size(r->vault, all[i].copy, &all[i].bytes, err)))
            return err_wrap(err, "volume %s", kube_name(all[i].volume));
    }
    qsort(all, count, sizeof(*all), by_size);
    for (size_t i = 0; i < count; i++)
        if (bring_volume(r, all[i].volume, all[i].copy, err))
            return err_wrap(err, "volume %s", kube_name(all[i].volume));
    return 0;
}

int restore_check_complete(const struct restore *r, struct err *err)
{
    buf_auto struct buf claims = BUF_INIT;
    for (size_t i = 0; i < json_array_size(r->left_out); i++)
        buf_printf(&claims, "%s%s", i ? ", " : "",
                   json_str_or_empty(json_array_get(r->left_out, i), "claim"));
    return claims.len ? err_set(err, ERR_IO, "the node can start, but these volumes are not restored: %s",
                                claims.data)
                      : 0;
}
