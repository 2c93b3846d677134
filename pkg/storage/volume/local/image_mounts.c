/* See image_mounts.h. A link leads to the image file, whose mount point has the same name without the
 * extension. */
#include "volume/local/image_mounts.h"

#include "base/mem.h"
#include "client/kube.h"
#include "volume/claim_volume.h"
#include "volume/cow/cow.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/size_limit.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#define LINKS "%s/volume-images"

int image_mounts_add(const char *data_dir, const json_t *volume, struct err *err)
{
    mem_auto char *image = size_limit_image_file(volume) ?: cow_image_of(local_volume_path(volume));
    mem_auto char *dir = mem_printf(LINKS, data_dir);
    mem_auto char *link = mem_printf("%s/%s", dir, kube_name(volume));
    mem_auto char *before = claim_volume_path(link);
    if (!image || !strcmp(image, before ?: ""))
        return 0;
    unlink(link);
    if (volume_make_dirs(dir, 0700, err))
        return err->code;
    return symlink(image, link) == 0 || errno == EEXIST ? 0 : err_set_errno(err, "link %s", link);
}

void image_mounts_remove(const char *data_dir, const json_t *volume)
{
    mem_auto char *link = mem_printf(LINKS "/%s", data_dir, kube_name(volume));
    unlink(link);
}

/* Takes the directory's path. */
static void add_images(json_t *images, char *dir)
{
    DIR *entries = opendir(dir);
    for (const struct dirent *entry; entries && (entry = readdir(entries));) {
        mem_auto char *path = mem_printf("%s/%s", dir, entry->d_name), *target = claim_volume_path(path);
        const char *image = target ?: path, *extension = strrchr(image, '.');
        if (extension && !strcmp(extension, ".img") && access(image, F_OK) == 0)
            json_object_set_new_nocheck(images, image, json_true());
    }
    if (entries)
        closedir(entries);
    free(dir);
}

/* A replicated volume may have several images on a node, and no PersistentVolume names the others. */
json_t *image_mounts_list(const char *data_dir)
{
    json_t *images = json_object();
    add_images(images, mem_printf(LINKS, data_dir));
    add_images(images, mem_printf("%s/storage/" COW_IMAGES, data_dir));
    return images;
}

void image_mounts_detach(const char *data_dir)
{
    json_auto_t *images = image_mounts_list(data_dir);
    const char *image;
    json_t *value;
    json_object_foreach(images, image, value)
    {
        mem_auto char *point = mem_strndup(image, (size_t)(strrchr(image, '.') - image));
        umount2(point, MNT_DETACH | UMOUNT_NOFOLLOW);
    }
}
