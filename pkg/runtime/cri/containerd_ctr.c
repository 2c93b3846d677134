/* Finds the ctr that fits a containerd; see containerd.h. */
#include "cri/containerd_internal.h"

#include "base/mem.h"
#include "base/subprocess.h"

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

pid_t containerd__listener(const char *endpoint)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct ucred peer = {0};
    socklen_t len = sizeof(peer);
    if (snprintf(address.sun_path, sizeof(address.sun_path), "%s", endpoint) >= (int)sizeof(address.sun_path))
        return 0;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return 0;
    bool known = connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
                 getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0;
    close(fd);
    return known && peer.uid == 0 ? peer.pid : 0;
}

/* Whether both are the same file. A process in a container has paths that mean other files to us. */
static bool is_same_file(const char *one, const char *other)
{
    struct stat a, b;
    return stat(one, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

char *containerd_find_ctr(const char *endpoint)
{
    const pid_t pid = containerd__listener(endpoint);
    char binary[PATH_MAX] = "";
    mem_auto char *link = mem_printf("/proc/%d/exe", (int)pid);
    if (pid && readlink(link, binary, sizeof(binary) - 1) > 0) {
        mem_auto char *ours = mem_printf("%s/ctr", dirname(binary));
        mem_auto char *its = mem_printf("/proc/%d/root%s", (int)pid, ours);
        if (access(ours, X_OK) == 0 && is_same_file(ours, its))
            return mem_strdup(ours);
    }
    return subprocess_find("ctr");
}
