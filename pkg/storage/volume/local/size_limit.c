/* See size_limit.h. */
#include "volume/local/size_limit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/block/ext4.h"
#include "volume/claim_volume.h"
#include "volume/cow/cow.h"
#include "volume/local/local_volume_plan.h"
#include "volume/volume.h"

#include <fnmatch.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

/* In the order in which they are tried. */
static const struct size_limit_way *const ways[] = {&size_limit__project, &size_limit__btrfs,
                                                    &size_limit__image};
#define WAYS (sizeof(ways) / sizeof(*ways))

/* *held is the caller's to free when the place is done with. */
static struct size_limit_place place_of(const json_t *volume, char **held)
{
    *held = mem_strdup(local_volume_path(volume));
    return (struct size_limit_place){local_volume_path(volume), dirname(*held), kube_name(volume)};
}

static const struct size_limit_way *way_of(const json_t *volume)
{
    const char *name = kube_annotation(volume, STORAGE_LIMITED_BY);
    for (size_t i = 0; name && i < WAYS; i++)
        if (!strcmp(ways[i]->name, name) && local_volume_has_own_directory(volume))
            return ways[i];
    return NULL;
}

/* An image takes all its room at once, which has to be asked for. */
static bool is_wished(const struct size_limit_way *way, const char *wish)
{
    return !strcmp(wish, LOCAL_LIMIT_ALWAYS) ||
           (!strcmp(wish, LOCAL_LIMIT_IF_POSSIBLE) && way != &size_limit__image);
}

int size_limit_make(json_t *volume, const char *wish, struct err *err)
{
    mem_auto char *held = NULL;
    struct size_limit_place place = place_of(volume, &held);
    int rc = volume_make_dirs(place.parent, 0755, err);
    if (rc)
        return rc;
    for (size_t i = 0; i < WAYS && !storage_is_shared(volume); i++) {
        rc = is_wished(ways[i], wish)
                 ? ways[i]->make(&place, storage_size(json_at(volume, "spec", "capacity")), err)
                 : ERR_METHOD;
        if (rc == ERR_METHOD)
            continue;
        json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_LIMITED_BY, ways[i]->name);
        return rc;
    }
    return cow_make_directory(volume, place.path, 0, err);
}

/* Only the provisioner's links are trusted. Any other path may be in a directory where a pod can plant a link
 * and an image of its own. */
static bool has_provisioned_path(const json_t *volume)
{
    const char *last = strrchr(local_volume_path(volume), '/');
    bool is_provisioned = storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY));
    return (is_provisioned && local_volume_has_own_directory(volume)) ||
           (last && !fnmatch("/pvc-*_*", last, 0));
}

/* The image that the path leads into, the caller's; NULL: none. A PersistentVolume that was written by hand
 * for retained data has another name than its image, and no annotation. */
static char *linked_image(const json_t *volume)
{
    mem_auto char *held = NULL, *target = claim_volume_path(local_volume_path(volume));
    struct size_limit_place place = place_of(volume, &held);
    char *slash = target ? strchr(target, '/') : NULL;
    if (!slash || strcmp(slash, "/data") != 0 || strncmp(target, "pvc-", strlen("pvc-")) != 0 ||
        !has_provisioned_path(volume))
        return NULL;
    *slash = '\0';
    mem_auto char *image = mem_printf("%s/%s.img", place.parent, target);
    return access(image, F_OK) == 0 ? mem_strdup(image) : NULL;
}

int size_limit_open(const json_t *volume, struct err *err)
{
    if (!has_provisioned_path(volume))
        return 0;
    mem_auto char *image = way_of(volume) ? NULL : linked_image(volume);
    if (image) {
        mem_auto char *point = mem_strndup(image, (size_t)(strrchr(image, '.') - image));
        return ext4_mount_image(image, point, false, err);
    }
    mem_auto char *held = NULL;
    struct size_limit_place place = place_of(volume, &held);
    const struct size_limit_way *way = way_of(volume);
    return way && way->open ? way->open(&place, err) : cow_open(place.path, err);
}

int size_limit_grow(const json_t *volume, int64_t bytes, struct err *err)
{
    mem_auto char *held = NULL;
    struct size_limit_place place = place_of(volume, &held);
    const struct size_limit_way *way = way_of(volume);
    return way ? way->grow(&place, bytes, err) : cow_grow(place.path, bytes, err);
}

int size_limit_end(const json_t *volume, struct err *err)
{
    mem_auto char *held = NULL;
    struct size_limit_place place = place_of(volume, &held);
    const struct size_limit_way *way = way_of(volume);
    return way ? way->end(&place, err) : cow_delete_image(place.path, err);
}

char *size_limit_image_file(const json_t *volume)
{
    mem_auto char *held = NULL;
    struct size_limit_place place = place_of(volume, &held);
    return way_of(volume) == &size_limit__image ? mem_printf("%s/%s.img", place.parent, place.name)
                                                : linked_image(volume);
}

int size_limit_shrink(const json_t *volume, struct err *err)
{
    mem_auto char *held = NULL;
    struct size_limit_place place = place_of(volume, &held);
    const struct size_limit_way *way = way_of(volume);
    cow_close(place.path);
    return way && way->shrink ? way->shrink(&place, err) : 0;
}

int size_limit_reallocate(const json_t *volume, struct err *err)
{
    mem_auto char *held = NULL;
    struct size_limit_place place = place_of(volume, &held);
    const struct size_limit_way *way = way_of(volume);
    return way && way->reallocate ? way->reallocate(&place, err) : cow_reopen(place.path, err);
}
