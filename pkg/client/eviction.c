/* See eviction.h. */
#include "client/eviction.h"

#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

bool pod_evicted_as_unreachable(const json_t *pod)
{
    return kube_deleting(pod) && !strcmp(kube_condition_status(pod, EVICTION_CONDITION), "True");
}

static int delete_as(struct client *client, const json_t *pod, const char *manager, json_t *options,
                     struct err *err)
{
    json_object_set_new(options, "preconditions", json_pack("{ss}", "uid", kube_uid(pod)));
    const struct client_request request = {.verb = CLIENT_DELETE,
                                           .resource = kube_pods,
                                           .namespace = kube_namespace(pod),
                                           .name = kube_name(pod),
                                           .body = options,
                                           .field_manager = manager};
    int rc = client_do(client, &request, NULL, err);
    return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? 0 : rc;
}

int eviction_request(struct client *client, const json_t *pod, struct err *err)
{
    json_auto_t *options = json_object();
    return delete_as(client, pod, EVICTION_MANAGER_EVICT, options, err);
}

int eviction_remove(struct client *client, const json_t *pod, struct err *err)
{
    json_auto_t *options = json_pack("{si}", "gracePeriodSeconds", 0);
    return delete_as(client, pod, EVICTION_MANAGER_REMOVE, options, err);
}
