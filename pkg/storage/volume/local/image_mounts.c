/* See image_mounts.h. A link leads to the image file, whose mount point has the same name without the
 * extension. */
#include "volume/local/image_mounts.h"

#include "base/mem.h"
#include "client/kube.h"
#include "volume/local/size_limit.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#define LINKS "%s/volume-images"

int image_mounts_add(const char *data_dir, const json_t *volume, struct err *err)
{
    mem_auto char *image = size_limit_image_file(volume), *dir = mem_printf(LINKS, data_dir);
    mem_auto char *link = mem_printf("%s/%s", dir, kube_name(volume));
    if (!image)
        return 0;
    if (volume_make_dirs(dir, 0700, err))
        return err->code;
    return symlink(image, link) == 0 || errno == EEXIST ? 0 : err_set_errno(err, "link %s", link);
}

void image_mounts_remove(const char *data_dir, const json_t *volume)
{
    mem_auto char *link = mem_printf(LINKS "/%s", data_dir, kube_name(volume));
    unlink(link);
}

void image_mounts_detach(const char *data_dir)
{
    mem_auto char *dir = mem_printf(LINKS, data_dir);
    DIR *links = opendir(dir);
    if (!links)
        return;
    for (const struct dirent *link; (link = readdir(links));) {
        char path[PATH_MAX] = "";
        char *extension =
            readlinkat(dirfd(links), link->d_name, path, sizeof(path) - 1) > 0 ? strrchr(path, '.') : NULL;
        if (!extension || access(path, F_OK) != 0)
            continue;
        *extension = '\0';
        umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
    }
    closedir(links);
}
