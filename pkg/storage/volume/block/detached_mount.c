/* See detached_mount.h. */
#include "volume/block/detached_mount.h"

#include "pack/flow.h"

#include <sys/mount.h>

int detached_mount_open(const char *type, const char *device, const char *option, unsigned attributes)
{
    flow_auto_fd int context = fsopen(type, FSOPEN_CLOEXEC);
    if (context < 0 || fsconfig(context, FSCONFIG_SET_STRING, "source", device, 0) != 0 ||
        fsconfig(context, FSCONFIG_SET_FLAG, option, NULL, 0) != 0 ||
        fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) != 0)
        return -1;
    return fsmount(context, FSMOUNT_CLOEXEC, attributes);
}
