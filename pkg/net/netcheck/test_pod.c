/* See test_pod.h. */
#include "netcheck/test_pod.h"

#include "base/fnv.h"
#include "host/host_links.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define INNER_LINK "eth0"

static int open_current_namespace(void)
{
    return open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
}

/* The thread must not go on in the pod's namespace. */
static void leave(const struct test_pod *pod)
{
    int error = errno, rc = setns(pod->host_namespace, CLONE_NEWNET);
    assert(!rc);
    errno = error;
}

static int make_namespace(struct test_pod *pod, struct err *err)
{
    pod->host_namespace = open_current_namespace();
    if (pod->host_namespace >= 0 && !setns(pod->host_namespace, CLONE_NEWNET) && !unshare(CLONE_NEWNET)) {
        pod->namespace = open_current_namespace();
        leave(pod);
    }
    return pod->namespace < 0 ? err_set_errno(err, "create a network namespace") : 0;
}

/* Returns 0 or an errno. */
static int configure_inside(const struct test_pod *pod)
{
    if (setns(pod->namespace, CLONE_NEWNET))
        return errno;
    unsigned index = if_nametoindex(INNER_LINK);
    int error = host_link_set_up(index);
    for (size_t i = 0; !error && i < pod->bridge->networks.count; i++) {
        const struct ip *network = &pod->bridge->networks.items[i];
        const struct ip own = pod_bridge_spare_address(network), gateway = pod_bridge_gateway(network);
        error = host_link_add_address(index, &own, network->bits) ?: host_link_add_default_route(&gateway);
    }
    leave(pod);
    return error;
}

/* The bridge gets its addresses before its port, so that the proxy finds nothing to repair. */
static int attach(struct test_pod *pod, struct err *err)
{
    host_state_auto struct host_state host;
    repairs_auto struct repairs repairs = {0};
    if (host_state_read(&host, err))
        return err->code;
    pod->was_unused = !pod_bridge_has_ports(&host, pod->bridge->name);
    unsigned bridge = pod_bridge_ensure(pod->bridge, &host, &repairs);
    if (!bridge)
        return err_set(err, ERR_IO, "cannot create %s", buf_str(&repairs.failed));
    const struct host_link *link = host_link_at(&host, bridge);
    if (host_link_named(&host, pod->link))
        host_link_remove(pod->link);
    errno =
        host_link_add_veth(pod->link, bridge, link ? link->mtu : pod->bridge->mtu, INNER_LINK, pod->namespace)
            ?: configure_inside(pod);
    return errno ? err_set_errno(err, "attach a network namespace to %s", pod->bridge->name) : 0;
}

int test_pod_open(struct test_pod *pod, const struct pod_bridge *bridge, struct err *err)
{
    *pod = (struct test_pod){.bridge = bridge, .namespace = -1, .host_namespace = -1};
    snprintf(pod->link, sizeof(pod->link), "vethkt%08" PRIx32, fnv32(bridge->name, strlen(bridge->name)));
    return make_namespace(pod, err) ?: attach(pod, err);
}

/* A node without pods leaves no address behind, which would keep another cluster from using the same range.
 */
void test_pod_close(struct test_pod *pod)
{
    host_state_auto struct host_state host = {0};
    if (pod->namespace >= 0) {
        host_link_remove(pod->link);
        close(pod->namespace);
    }
    if (pod->host_namespace >= 0)
        close(pod->host_namespace);
    if (pod->was_unused && !host_state_read(&host, &(struct err){0}))
        pod_bridge_release(pod->bridge, &host);
}

int test_pod_socket(const struct test_pod *pod, enum ip_family family, int type)
{
    if (setns(pod->namespace, CLONE_NEWNET))
        return -1;
    int fd = socket(ip_family_domain(family), type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    leave(pod);
    return fd;
}
