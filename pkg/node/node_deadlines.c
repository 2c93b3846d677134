/*
 * The node's deadline monitor (base/deadline.h). A late task without a condition of its own gets the Node
 * condition TASK + "OnTime", from which all nodes can alert. It is first written when the task is late.
 * The condition for settings that endanger data is written with them.
 */
#include "node/node_internal.h"

#include "base/clock.h"
#include "base/deadline.h"
#include "client/kube.h"
#include "codec/json.h"
#include "health/late.h"
#include "health/unsafe_settings.h"

static int publish(void *arg)
{
    struct node *node = arg;
    json_auto_t *object = NULL, *late = late_tasks();
    struct err err;
    int rc = client_get(node->deadlines_client, &kube_nodes, NULL, node->name, &object, &err);
    bool has_news = json_object_size(late) || json_array_size(unsafe_settings());
    if (rc)
        return rc == ERR_NOT_FOUND && (node->options.control_plane_only || !has_news) ? 0 : rc;
    json_auto_t *changes = late_condition_changes(object, late, clock_wall_us());
    json_auto_t *unsafe = unsafe_settings_condition(object, clock_wall_us());
    if (unsafe)
        json_array_append(changes, unsafe);
    json_auto_t *patch = json_pack("{s{sO}}", "status", "conditions", changes);
    if (!json_array_size(changes))
        return 0;
    return client_patch(node->deadlines_client, &kube_nodes, "status", NULL, node->name,
                        CLIENT_PATCH_STRATEGIC, patch, NULL, &err);
}

void node_start_deadlines(struct node *node)
{
    node->deadlines_client = node_client(node, NULL, RIGHTS_OF_NODE);
    node->renewal_deadline = deadline_new("CertificateRenewal", NULL, NULL, NULL);
    node->deadline_monitor = deadline_monitor_start(publish, node);
}

void node_stop_deadlines(struct node *node)
{
    deadline_monitor_stop(node->deadline_monitor);
    deadline_free(node->renewal_deadline);
}
