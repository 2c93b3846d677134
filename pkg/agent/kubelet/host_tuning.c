/* See host_tuning.h. */
#include "kubelet/host_tuning.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/oom_score.h"
#include "pack/flow.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* The inode numbers of the initial namespaces are constants of the kernel. */
#define INITIAL_PID_NAMESPACE 0xEFFFFFFCu
#define INITIAL_USER_NAMESPACE 0xEFFFFFFDu
/* That of the network is not, but no other network namespace has this parameter. */
#define ONLY_IN_INITIAL_NETWORK "/proc/sys/net/core/netdev_max_backlog"

static const struct {
    const char *name, *value;
} sysctls[] = {
    {"kernel/panic", "10"}, /* seconds until the reboot */
    {"kernel/panic_on_oops", "1"},
    {"vm/overcommit_memory", "1"},
    {"vm/panic_on_oom", "0"},
    {"kernel/keys/root_maxkeys", "1000000"}, /* each container has a keyring */
    {"kernel/keys/root_maxbytes", "25000000"},
};

static bool is_namespace(const char *path, ino_t inode)
{
    struct stat st;
    return stat(path, &st) == 0 && st.st_ino == inode;
}

bool host_tuning_owns_kernel(void)
{
    return is_namespace("/proc/self/ns/pid", INITIAL_PID_NAMESPACE) &&
           is_namespace("/proc/self/ns/user", INITIAL_USER_NAMESPACE) &&
           access(ONLY_IN_INITIAL_NETWORK, F_OK) == 0;
}

static void set_sysctl(const char *path, const char *value, bool protect)
{
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, NULL))
        return; /* this kernel lacks it */
    mem_auto char *old = mem_strndup(buf_str(&text), strcspn(buf_str(&text), "\n"));
    if (!strcmp(old, value))
        return;
    if (protect) {
        log_info("node", "%s remains %s (protect-kernel-defaults); Kubernetes sets %s", path, old, value);
        return;
    }
    flow_auto_fd int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    if (fd >= 0 && write(fd, value, strlen(value)) > 0)
        log_info("node", "changed %s from %s to %s", path, old, value);
    else
        log_warn("node", "cannot set %s to %s: %s", path, value, strerror(errno));
}

void host_tuning_set_sysctls(const char *dir, bool protect)
{
    for (size_t i = 0; i < sizeof(sysctls) / sizeof(*sysctls); i++) {
        mem_auto char *path = mem_printf("%s/%s", dir, sysctls[i].name);
        set_sysctl(path, sysctls[i].value, protect);
    }
}

void host_tuning_apply(bool protect_kernel_defaults)
{
    if (!oom_score_protect())
        log_info("node", "katena and containerd are not protected from the OOM killer: %s", strerror(errno));
    if (host_tuning_owns_kernel())
        host_tuning_set_sysctls("/proc/sys", protect_kernel_defaults);
}
