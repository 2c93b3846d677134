/* See dns_launch.h. */
#include "dns/dns_launch.h"

#include "base/child.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "dns/dns_server.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

const struct client_resource *const dns_launch_resources[DNS_KINDS] = {&kube_services, &kube_endpointslices,
                                                                       &kube_pods, &kube_nodes};

pid_t dns_launch_find(const char *data_dir)
{
    struct flock lock = {.l_type = F_WRLCK};
    int dir = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return 0;
    bool found = !fcntl(dir, F_GETLK, &lock) && lock.l_type == F_RDLCK && lock.l_pid > 0;
    close(dir);
    mem_auto char *path = mem_printf("/proc/%d/comm", found ? lock.l_pid : 0);
    buf_auto struct buf name = BUF_INIT;
    return found && !file_read(&name, path, NULL) && !strcmp(buf_str(&name), DNS_SERVER_NAME "\n")
               ? lock.l_pid
               : 0;
}

/* flock is independent of the server's fcntl lock on the same directory. */
int dns_launch_lock(const char *data_dir)
{
    int dir = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir >= 0)
        TEMP_FAILURE_RETRY(flock(dir, LOCK_EX));
    return dir;
}

void dns_launch_unlock(int lock)
{
    if (lock < 0)
        return;
    flock(lock, LOCK_UN); /* a child that is about to start another program may have a copy */
    close(lock);
}

int dns_launch_process(pid_t *out, int fd, struct err *err)
{
    const char *const argv[] = {"katena", DNS_SERVER_COMMAND, NULL};
    errno = child_start_detached(out, argv, fd, -1);
    return errno ? err_set_errno(err, "cannot start the DNS server") : 0;
}

json_t *dns_launch_settings(const struct dns_options *o)
{
    return json_pack("{ss ss* ss* ss so* si ss}", "address", o->address, "clusterCIDR", o->cluster_cidr,
                     "serviceCIDR", o->service_cidr, "domain", resolver_cluster_domain(), "dataDir",
                     json_string(o->data_dir), "logLevel", (int)log_current_level(), "logFormat",
                     log_current_format());
}

json_t *dns_launch_records(enum zone_kind kind, const json_t *object, bool is_gone)
{
    char key[ZONE_KEY_MAX];
    zone_key(key, kind, object);
    return json_pack("{ss so*}", "key", key, "records", is_gone ? NULL : zone_records(kind, object));
}
