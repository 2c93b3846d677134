/* See foreign_volume.h. */
#include "volume/local/foreign_volume.h"

#include "base/foreign_dir.h"
#include "base/mem.h"
#include "client/kube.h"
#include "volume/local/local_volume_plan.h"

#include <fnmatch.h>

/* See local_volume_name. The names of Rancher's provisioner end with the claim's UID. */
#define OWN_NAME "pvc-*-*-*-*-*-????????"

int foreign_volume_check(const json_t *volume, struct err *err)
{
    mem_auto char *parent = local_volume_parent(volume);
    struct foreign_dir other;
    if (!fnmatch(OWN_NAME, kube_name(volume), 0) || !foreign_dir_around(&other, parent))
        return 0;
    return err_set(
        err, ERR_FORBIDDEN,
        "%s is not deleted, because %s has the files of %s, which may still use it. To delete only "
        "the PersistentVolume, set its reclaim policy to Retain first",
        local_volume_path(volume), other.path, other.owner);
}
