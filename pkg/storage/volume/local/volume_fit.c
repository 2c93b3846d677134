/* See volume_fit.h. */
#include "volume/local/volume_fit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "pack/disk_reserve.h"
#include "volume/cow/cow.h"
#include "volume/cow/subvolume.h"
#include "volume/drivers/host_program.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/size_limit.h"
#include "volume/volume.h"

#include <pthread.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define IMAGE_INODES 8 /* for its file, mount point, link, directories and notes */

struct volume_fit {
    uint64_t (*replica_space)(int64_t capacity);
    pthread_mutex_t lock;
    json_t *promised; /* the capacities of mirrored volumes without a replica, by name */
};

struct volume_fit *volume_fit_new(uint64_t (*replica_space)(int64_t capacity))
{
    struct volume_fit *fit = mem_alloc(sizeof(*fit));
    *fit = (struct volume_fit){.replica_space = replica_space, .promised = json_object()};
    pthread_mutex_init(&fit->lock, NULL);
    return fit;
}

void volume_fit_free(struct volume_fit *fit)
{
    pthread_mutex_destroy(&fit->lock);
    json_decref(fit->promised);
    free(fit);
}

static int64_t capacity_of(const json_t *volume)
{
    return storage_size(json_at(volume, "spec", "capacity"));
}

void volume_fit_note(struct volume_fit *fit, const json_t *volume, bool is_here)
{
    bool awaits_replica =
        is_here && storage_is_mirrored(volume) && !cow_is_replica(local_volume_path(volume));
    pthread_mutex_lock(&fit->lock);
    if (awaits_replica)
        json_set_int(fit->promised, kube_name(volume), capacity_of(volume));
    else
        json_object_del(fit->promised, kube_name(volume));
    pthread_mutex_unlock(&fit->lock);
}

static uint64_t replica_space(const struct volume_fit *fit, int64_t capacity)
{
    return fit->replica_space ? fit->replica_space(capacity) : (uint64_t)capacity;
}

/* A replica that does not fit takes nothing. Release 0.11.0 has bound such volumes. */
static uint64_t space_left(struct volume_fit *fit, const char *dir)
{
    uint64_t left = disk_reserve_available(dir);
    const char *name;
    json_t *capacity;
    pthread_mutex_lock(&fit->lock);
    json_object_foreach(fit->promised, name, capacity)
    {
        uint64_t bytes = replica_space(fit, json_integer_value(capacity));
        left -= bytes <= left ? bytes : 0;
    }
    pthread_mutex_unlock(&fit->lock);
    return left;
}

static int check_image(enum cow_format format, uint64_t needed, uint64_t left, struct err *err)
{
    if (needed > left)
        return err_set(err, ERR_TOO_LARGE,
                       "the volume needs %ju MiB of disk space, and %ju MiB are available",
                       (uintmax_t)(needed >> 20), (uintmax_t)(left >> 20));
    return host_program_check(format == COW_EXT4 ? "mkfs.ext4" : "mkfs.btrfs", err);
}

/* btrfs has no fixed number of inodes, and reports 0. */
static int check_inodes(const char *dir, struct err *err)
{
    struct statvfs fs;
    if (statvfs(dir, &fs) != 0 || !fs.f_files || fs.f_favail >= IMAGE_INODES)
        return 0;
    return err_set(err, ERR_TOO_LARGE, "the disk of %s has only %ju free inodes", dir,
                   (uintmax_t)fs.f_favail);
}

/* Where an image is only the default of a class of 0.11.0, a plain directory will do. */
int volume_fit_check(struct volume_fit *fit, const json_t *volume, const json_t *class, struct err *err)
{
    mem_auto char *parent = local_volume_parent(volume);
    enum cow_format format = cow_format_of(volume);
    bool is_shared = storage_is_shared(volume),
         is_limited = !strcmp(local_volume_limit(class), LOCAL_LIMIT_ALWAYS);
    bool asks_for_image = format == COW_EXT4 && json_at(class, "parameters", "copyOnWrite");
    if (!is_shared && !is_limited && !asks_for_image && !storage_is_mirrored(volume))
        return 0;
    if (volume_make_dirs(parent, 0755, err) || check_inodes(parent, err))
        return err->code;
    if (storage_is_mirrored(volume))
        return check_image(format, replica_space(fit, capacity_of(volume)), space_left(fit, parent), err);
    if (lstat(local_volume_path(volume), &(struct stat){0}) == 0)
        return 0; /* an earlier attempt has taken the space */
    if (!is_shared && is_limited)
        return size_limit_check_image(volume, err);
    if (!is_shared && subvolume_can_create(parent))
        return 0;
    uint64_t needed = cow_space_needed(format, format == COW_EXT4 ? (uint64_t)capacity_of(volume) : 0);
    return check_image(format, needed, space_left(fit, parent), err);
}
