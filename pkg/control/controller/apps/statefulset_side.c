/* See statefulset_side.h. */
#include "controller/apps/statefulset_side.h"

#include "codec/json.h"
#include "helpers/partition/unreachable.h"

#define DOUBT_US 1000000 /* until a node that is away is looked at again */

struct side {
    struct controller *self;
    const struct statefulset_view *view;
    struct start_check check;
};

/* Decides whether an item of a list of the plan stays in it. */
typedef int keeps_fn(struct side *side, const json_t *item, bool *keeps, struct err *err);

static int filter(struct side *side, json_t *list, keeps_fn *keeps, struct err *err)
{
    for (size_t i = json_array_size(list); i-- > 0;) {
        bool kept = false;
        int rc = keeps(side, json_array_get(list, i), &kept, err);
        if (rc)
            return rc;
        if (!kept)
            json_array_remove(list, i);
    }
    return 0;
}

static int may_start(struct side *side, int64_t number, bool *starts, struct err *err)
{
    json_auto_t *pod = statefulset_pod(side->view, number, controller_reference(side->self, side->view->set));
    return start_check_pod(&side->check, pod, starts, err);
}

static int keeps_creation(struct side *side, const json_t *number, bool *keeps, struct err *err)
{
    return may_start(side, json_integer_value(number), keeps, err);
}

/* A rollout takes no pod away that it cannot bring back. */
static int keeps_removal(struct side *side, const json_t *pod, bool *keeps, struct err *err)
{
    const json_t *set = side->view->set;
    *keeps = !kube_pod_active(pod) || !statefulset_wants(set, pod);
    return *keeps ? 0 : may_start(side, statefulset_number(set, pod), keeps, err);
}

/* Under Strict the pod must have stopped first, which the taint controller waits for. */
static int keeps_eviction(struct side *side, const json_t *pod, bool *keeps, struct err *err)
{
    struct client *client = side->self->client;
    const struct partition_view *partition = &side->check.facts.view;
    const char *name = json_str_or_empty(pod, "spec", "nodeName");
    json_auto_t *node = NULL, *volumes = NULL;
    if (!partition_may_take_over(partition) || partition->policy == PARTITION_STRICT ||
        client_liveness(client, name) != CLIENT_DOWN)
        return 0;
    int rc = client_get_lean(client, &kube_nodes, NULL, name, &node, err)
                 ?: start_read_volumes(client, kube_namespace(pod), pod, &volumes, err);
    if (rc || node_is_autonomous(node) || !statefulset_can_have_twin(pod, volumes))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return may_start(side, statefulset_number(side->view->set, pod), keeps, err);
}

/* What runs on nodes that are away is none of this side's business. While one of them may be back in a
 * moment, with pods that it has made meanwhile, none is made here. */
static int plan_without_away(struct statefulset_plan *plan, struct client *client,
                             struct statefulset_view view, int64_t *again_us, struct err *err)
{
    json_auto_t *away = NULL;
    bool doubtful;
    int rc = unreachable_find(client, &away, &doubtful, err);
    if (rc || !json_object_size(away))
        return rc;
    statefulset_plan_free(plan);
    view.away = away;
    statefulset_plan(plan, &view);
    if (doubtful && json_array_size(plan->create)) {
        json_array_clear(plan->create);
        *again_us = DOUBT_US;
    }
    return 0;
}

int statefulset_plan_here(struct statefulset_plan *out, struct controller *self, struct start_gate *gate,
                          const struct statefulset_view *view, int64_t *again_us, struct err *err)
{
    struct side side = {.self = self, .view = view};
    statefulset_plan(out, view);
    if (!json_array_size(out->create) && !json_array_size(out->remove) && !json_array_size(out->evicted))
        return 0;
    int rc = plan_without_away(out, self->client, *view, again_us, err);
    if (!rc)
        rc = start_check_begin(&side.check, gate, self->client, view->set, err);
    if (!rc)
        rc = filter(&side, out->create, keeps_creation, err);
    if (!rc)
        rc = filter(&side, out->remove, keeps_removal, err);
    if (!rc)
        rc = filter(&side, out->evicted, keeps_eviction, err);
    pods_wait(self, &side.check, again_us);
    start_check_free(&side.check);
    return rc;
}
