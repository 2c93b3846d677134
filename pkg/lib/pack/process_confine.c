/*
 * Confines the child process to one directory (docs/internals/security.md#confined-processes).
 *
 * It keeps CAP_SYS_ADMIN, without which trusted.* attributes are invisible. The seccomp filter takes away all
 * else that this capability allows: the process cannot mount, change its root, or use an ioctl.
 */
#include "pack/process_internal.h"

#include "base/mem.h"
#include "base/oom_score.h"
#include "pack/pack_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <linux/capability.h>
#include <seccomp.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <zstd.h>

#define BIT(capability) (UINT64_C(1) << (capability))
#define CAPABILITIES_TO_READ (BIT(CAP_DAC_OVERRIDE) | BIT(CAP_FOWNER) | BIT(CAP_SYS_ADMIN))
#define CAPABILITIES_TO_WRITE                                                                      \
    (CAPABILITIES_TO_READ | BIT(CAP_CHOWN) | BIT(CAP_FSETID) | BIT(CAP_MKNOD) | BIT(CAP_SETFCAP) | \
     BIT(CAP_MAC_ADMIN))

/* Of all processors; each has some of them. */
/* clang-format off */
static const char *const calls_to_read[] = {
    "read", "write", "sendmsg", "close", "exit", "exit_group", "restart_syscall",
    "brk", "madvise", "mremap", "munmap", "futex", "futex_time64", "getrandom", "sysinfo", "sched_yield",
    "clock_gettime", "clock_gettime64", "gettimeofday", "getpid", "gettid",
    "rt_sigaction", "rt_sigprocmask", "rt_sigreturn", "sigreturn", "sigaltstack",
    "open", "openat", "fcntl", "fcntl64", "getdents64", "readlinkat", "listxattr", "getxattr",
    "fstat", "fstat64", "newfstatat", "fstatat64", "statx", "fstatfs", "fstatfs64",
    "lseek", "_llseek", "pread64", "sync_file_range", "sync_file_range2", "arm_sync_file_range", NULL,
};
static const char *const calls_to_write[] = {
    "mkdirat", "mknodat", "symlinkat", "linkat", "unlinkat", "renameat", "renameat2", "faccessat", "faccessat2",
    "ftruncate", "ftruncate64", "fchownat", "chmod", "fchmodat", "setxattr", "utimensat", "utimensat_time64", NULL,
};
/* clang-format on */

/* The libraries must not look for their files in the volume. */
static void prepare_libraries(void)
{
    json_set_alloc_funcs(mem_alloc, free); /* the other constructors may not have run */
    json_object_seed(0);
    ZSTD_versionNumber(); /* loads it (base/deferred.h) */
}

/* A sanitizer maps far more memory than it uses, and reports to the standard error. */
static void limit_resources(const struct process_job *job)
{
    oom_score_unprotect_self();
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
#ifdef KATENA_WATCHED_MALLOC
    (void)job;
#else
    flow_auto_fd int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    dup2(nowhere, STDERR_FILENO);
    setrlimit(RLIMIT_DATA, &(struct rlimit){job->memory_bytes, job->memory_bytes});
#endif
}

/* A device node in the volume would give access to a whole disk. Before Linux 5.12, and for a directory in
 * a detached mount on some kernels, the mount stays as it is. */
static void restrict_mount(int dir, bool writes)
{
    struct mount_attr attributes = {.attr_set = MOUNT_ATTR_NODEV | (writes ? 0 : MOUNT_ATTR_RDONLY),
                                    .propagation = MS_PRIVATE};
    flow_auto_fd int copy = open_tree(dir, "", AT_EMPTY_PATH | AT_RECURSIVE | OPEN_TREE_CLONE);
    if (copy >= 0 && !mount_setattr(copy, "", AT_EMPTY_PATH | AT_RECURSIVE, &attributes, sizeof(attributes)))
        dup2(copy, dir);
}

/* Files are opened through /proc/self/fd. That becomes the working directory, as a detached mount, from which
 * ".." leads nowhere. */
static int enter_directory(int dir, struct err *err)
{
    int descriptors = open_tree(AT_FDCWD, "/proc/self/fd", OPEN_TREE_CLONE);
    if (descriptors < 0 || fchdir(descriptors) != 0)
        return err_set_errno(err, "cannot mount /proc/self/fd");
    pack__descriptors = "";
    struct fd_path root = pack__path(dir);
    return chroot(root.text) == 0 ? 0 : err_set_errno(err, "cannot change the root directory");
}

static int keep_capabilities(uint64_t kept, struct err *err)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
    syscall(SYS_capget, &header, sets);
    for (size_t i = 0; i < _LINUX_CAPABILITY_U32S_3; i++) {
        uint32_t left = sets[i].effective & (uint32_t)(kept >> (32 * i));
        sets[i] = (struct __user_cap_data_struct){.effective = left, .permitted = left};
    }
    return syscall(SYS_capset, &header, sets) == 0 ? 0 : err_set_errno(err, "cannot drop the capabilities");
}

/* condition NULL: with any arguments. */
static int allow(scmp_filter_ctx filter, const char *const *names, const struct scmp_arg_cmp *condition)
{
    int rc = 0;
    for (; !rc && *names; names++) {
        int number = seccomp_syscall_resolve_name(*names);
        if (number != __NR_SCMP_ERROR)
            rc = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, number, condition != NULL, condition);
    }
    return rc;
}

/* Loading it also sets no_new_privs. tgkill is for abort. */
static int load_filter(scmp_filter_ctx filter, bool writes, struct err *err)
{
    static const char *const maps[] = {"mmap", "mmap2", "mprotect", NULL}, *const kills[] = {"tgkill", NULL};
    int rc = filter ? allow(filter, calls_to_read, NULL) : -ENOMEM;
    if (!rc && writes)
        rc = allow(filter, calls_to_write, NULL);
    rc = rc ?: allow(filter, maps, &(struct scmp_arg_cmp){2, SCMP_CMP_MASKED_EQ, PROT_EXEC, 0});
    rc = rc ?: allow(filter, kills, &(struct scmp_arg_cmp){0, SCMP_CMP_EQ, (scmp_datum_t)getpid(), 0});
    rc = rc ?: seccomp_load(filter);
    errno = -rc;
    return rc ? err_set_errno(err, "cannot load a seccomp filter") : 0;
}

int process_confine(int dir, const struct process_job *job, struct err *err)
{
    bool writes = job->task == PROCESS_UNPACK;
    for (char **variable = environ; *variable; variable++) /* one may have a token or the backup key */
        explicit_bzero(*variable, strlen(*variable));
    prctl(PR_SET_NAME, PROCESS_NAME);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(ENOSYS)); /* glibc then tries an older call */
    prepare_libraries();
    limit_resources(job);
    restrict_mount(dir, writes);
    int rc = enter_directory(dir, err);
    rc = keep_capabilities(writes ? CAPABILITIES_TO_WRITE : CAPABILITIES_TO_READ, err) ?: rc;
    rc = load_filter(filter, writes, err) ?: rc;
    seccomp_release(filter);
    return rc;
}
