/* See pod_hostname.h. */
#include "kubelet/container/pod_hostname.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "dns/resolver.h"

#include <string.h>

#define LABEL_MAX 63
#define KERNEL_MAX 64 /* of Linux's utsname */

char *pod_hostname(const json_t *pod)
{
    const char *replaced = json_str_or_empty(pod, "spec", "hostnameOverride");
    const char *given = json_str_or_empty(pod, "spec", "hostname");
    char *name = mem_strndup(*replaced ? replaced : *given ? given : kube_name(pod), LABEL_MAX);
    size_t len = strlen(name);
    while (len && strchr("-.", name[len - 1])) /* where it was cut */
        name[--len] = '\0';
    return name;
}

char *pod_domain(const json_t *pod)
{
    const char *subdomain = json_str_or_empty(pod, "spec", "subdomain");
    if (!*subdomain || *json_str_or_empty(pod, "spec", "hostnameOverride"))
        return NULL;
    return mem_printf("%s.%s.svc.%s", subdomain, kube_namespace(pod), resolver_cluster_domain());
}

int pod_kernel_hostname(char **out, const json_t *pod, struct err *err)
{
    char *host = pod_hostname(pod), *domain mem_auto = pod_domain(pod);
    *out = host;
    if (!domain || !json_bool_at(pod, "spec", "setHostnameAsFQDN"))
        return 0;
    *out = mem_printf("%s.%s", host, domain);
    free(host);
    if (strlen(*out) <= KERNEL_MAX)
        return 0;
    return err_set(err, ERR_INVALID,
                   "Failed to construct FQDN from pod hostname and cluster domain, FQDN %s is too long (%d "
                   "characters is the max, %zu characters requested)",
                   *out, KERNEL_MAX, strlen(*out));
}
