/* See flows.h. */
#include "proxy/flows.h"

#include "codec/json.h"
#include "proxy/host_settings.h"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <string.h>

const char *flows_port_of(const json_t *destinations, const struct ifaddrs *here,
                          const struct conntrack_flow *flow)
{
    char text[CONNTRACK_END_MAX];
    const char *exact = json_str(destinations, "destinations", conntrack_print(text, &flow->destination));
    const char *of_host = json_str(destinations, "destinations", strchr(text, ' '));
    return exact ?: of_host && host_interface(here, &flow->destination.ip) ? of_host : NULL;
}

bool flows_has_endpoint(const json_t *destinations, const char *port, const struct conntrack_flow *flow)
{
    char text[CONNTRACK_END_MAX];
    return port && json_at(destinations, "endpoints", port, conntrack_print(text, &flow->endpoint));
}

struct search {
    const json_t *before, *now;
    struct ifaddrs *here;
};

/* Deletes a flow that was sent to a service and is answered by none of its endpoints. */
static uint32_t judge(void *arg, const struct conntrack_flow *flow)
{
    const struct search *s = arg;
    if (flow->protocol != IPPROTO_UDP)
        return CONNTRACK_KEEP;
    const char *port = flows_port_of(s->now, s->here, flow);
    bool stale =
        port ? !flows_has_endpoint(s->now, port, flow) : flows_port_of(s->before, s->here, flow) != NULL;
    return stale ? 0 : CONNTRACK_KEEP;
}

int flows_forget(enum ip_family family, const json_t *before, const json_t *now, struct err *err)
{
    struct search search = {.before = before, .now = now};
    if (before ? json_equal(before, now) : json_object_size(json_at(now, "destinations")) == 0)
        return 0;
    if (getifaddrs(&search.here))
        return err_set_errno(err, "list conntrack entries");
    int rc = conntrack_visit(family, judge, &search, err);
    freeifaddrs(search.here);
    return rc;
}
