/* See sandbox.h. */
#include "sandbox/sandbox.h"

#include <errno.h>
#include <grp.h>
#include <linux/capability.h>
#include <seccomp.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NOBODY 65534

/* Of all processors; each has some of them. */
/* clang-format off */
static const char *const always[] = {
    "read", "write", "writev", "close", "exit", "exit_group", "restart_syscall",
    "accept4", "connect", "getsockname", "getsockopt", "setsockopt", "shutdown",
    "recv", "recvfrom", "recvmsg", "send", "sendto", "sendmsg",
    "epoll_create1", "epoll_ctl", "epoll_wait", "epoll_pwait", "eventfd2", "poll", "ppoll", "ppoll_time64",
    "brk", "madvise", "mremap", "munmap", "futex", "futex_time64", "getrandom",
    "clock_gettime", "clock_gettime64", "gettimeofday", "getpid", "gettid", "timer_settime", "timer_settime64",
    "rt_sigaction", "rt_sigprocmask", "rt_sigreturn", "sigreturn", "sigaltstack",
};
/* clang-format on */

/* A user namespace may have no such user. */
static int drop_privileges(struct err *err)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
    int rc = 0;
    if (!geteuid() && (setgroups(0, NULL) || setgid(NOBODY) || setuid(NOBODY)))
        rc = err_set_errno(err, "cannot become the user %d", NOBODY);
    if (syscall(SYS_capset, &header, none) || prctl(PR_SET_DUMPABLE, 0))
        rc = err_set_errno(err, "cannot drop the capabilities");
    return rc;
}

/* condition NULL: with any arguments. */
static int allow(scmp_filter_ctx filter, const char *name, const struct scmp_arg_cmp *condition)
{
    int number = seccomp_syscall_resolve_name(name);
    return number == __NR_SCMP_ERROR
               ? 0
               : seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, number, condition != NULL, condition);
}

static int load_filter(scmp_filter_ctx filter)
{
    const struct scmp_arg_cmp no_code = {2, SCMP_CMP_MASKED_EQ, PROT_EXEC, 0};
    int rc = 0;
    for (size_t i = 0; !rc && i < sizeof(always) / sizeof(*always); i++)
        rc = allow(filter, always[i], NULL);
    rc = rc ?: allow(filter, "mmap", &no_code) ?: allow(filter, "mmap2", &no_code) ?: allow(filter, "mprotect", &no_code);
    rc = rc ?: allow(filter, "socket", &(struct scmp_arg_cmp){0, SCMP_CMP_EQ, AF_INET, 0});
    rc = rc ?: allow(filter, "socket", &(struct scmp_arg_cmp){0, SCMP_CMP_EQ, AF_INET6, 0});
    /* For the zone of a link-local address, and for abort. */
    rc = rc ?: allow(filter, "ioctl", &(struct scmp_arg_cmp){1, SCMP_CMP_EQ, SIOCGIFINDEX, 0});
    rc = rc ?: allow(filter, "tgkill", &(struct scmp_arg_cmp){0, SCMP_CMP_EQ, (scmp_datum_t)getpid(), 0});
    return rc ?: seccomp_load(filter);
}

int sandbox_enter(struct err *err)
{
    for (char **variable = environ; *variable; variable++) /* one may have a token */
        explicit_bzero(*variable, strlen(*variable));
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM)); /* only root may be able to load it */
    int rc = drop_privileges(err), failure = filter ? load_filter(filter) : -ENOMEM;
    seccomp_release(filter);
    errno = -failure;
    return failure ? err_set_errno(err, "cannot load a seccomp filter") : rc;
}
