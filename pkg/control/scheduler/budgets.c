/* Finds the pods that PodDisruptionBudgets protect from preemption; see decide_internal.h. */
#include "scheduler/decide_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/disruption_budget.h"

void sched_model_set_budget(struct sched_model *m, json_t *budget)
{
    json_object_set(json_object_ensure(m->budgets, kube_namespace(budget)), kube_name(budget), budget);
}

void sched_model_remove_budget(struct sched_model *m, const json_t *budget)
{
    json_t *others = json_object_get(m->budgets, kube_namespace(budget));
    json_object_del(others, kube_name(budget));
    if (others && !json_object_size(others))
        json_object_del(m->budgets, kube_namespace(budget));
}

/* Takes the pod from what each of its budgets has left, which taken counts by the budget's uid. */
static bool breaks_one(const json_t *budgets, const struct sched_pod *p, json_t *taken)
{
    bool breaks = false;
    const char *name;
    json_t *budget;
    json_object_foreach((json_t *)budgets, name, budget)
    {
        if (json_at(budget, "status", "disruptedPods", p->key + p->namespace_len + 1) ||
            !budget_covers(budget, p->labels))
            continue;
        int64_t count = json_int_or(0, taken, kube_uid(budget)) + 1;
        json_set_int(taken, kube_uid(budget), count);
        breaks |= count > json_int_or(0, budget, "status", "disruptionsAllowed");
    }
    return breaks;
}

bool *sched_budgets_broken(const struct sched_model *m, const struct sched_pod *const *pods, size_t n)
{
    bool *broken = mem_calloc(n, sizeof(*broken));
    json_auto_t *taken = json_object();
    for (size_t i = 0; i < n; i++) {
        mem_auto char *namespace = mem_strndup(pods[i]->key, pods[i]->namespace_len);
        const json_t *budgets = json_object_get(m->budgets, namespace);
        broken[i] = budgets && breaks_one(budgets, pods[i], taken);
    }
    return broken;
}
