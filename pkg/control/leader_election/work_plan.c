/* Assigns Works to members: the oldest first, and one at a time per member. See plan.h. */
#include "leader_election/plan.h"

#include "base/mem.h"

bool work_is_held(const json_t *status)
{
    return plan_says("Assigned", status, "phase") || plan_says("Running", status, "phase");
}

static void end(json_t *status, const char *phase, const char *message, int64_t now_us)
{
    json_set_str(status, "phase", phase);
    json_set_str(status, "message", message);
    json_object_del(status, "copies");
    plan_set_time(status, "completionTime", now_us);
}

void work_finish(json_t *status, const char *result, int64_t now_us)
{
    end(status, "Finished", "", now_us);
    json_set_str(status, "result", result);
}

void work_give_back(json_t *status, const json_t *work, const char *why, int64_t now_us)
{
    mem_auto char *message = mem_printf("%s: %s", json_str_or_empty(status, "component"), why);
    if (json_int_or(0, status, "attempts") > json_int_or(0, work, "spec", "retries")) {
        end(status, "Failed", message, now_us);
        return;
    }
    json_set_str(status, "phase", "Pending");
    json_set_str(status, "message", message);
}

/* Nobody here could go on with it. Where it is left alone, what the other side of a partition does survives
 * the merge. */
static bool is_out_of_reach(const json_t *status, const json_t *nodes)
{
    const json_t *copies = json_at(status, "copies");
    bool down = false, live = false;
    for (size_t i = 0; i < json_array_size(copies); i++) {
        const json_t *node = json_at(nodes, json_or_empty_(json_array_get(copies, i)));
        down |= node && !json_bool_at(node, "live");
        live |= json_bool_at(node, "live");
    }
    return down && !live && json_array_size(json_at(status, "checkpoints"));
}

static void review(json_t *status, const json_t *work, const json_t *members, const json_t *nodes,
                   struct plan_time *time)
{
    int64_t seconds = json_int_or(0, work, "spec", "deadlineSeconds"),
            start_us = kube_time(json_str(status, "startTime"));
    int64_t end_us = seconds && start_us ? start_us + seconds * SECOND_US : INT64_MAX;
    if (end_us <= time->now_us) {
        end(status, "Failed", "its deadline has passed", time->now_us);
        return;
    }
    plan_due(time, end_us);
    if (work_is_held(status) && !is_out_of_reach(status, nodes) &&
        !plan_find(members, "uid", json_str_or_empty(status, "componentUID")))
        work_give_back(status, work, "is no longer a member", time->now_us);
}

/* Who had it last gets it only when nobody else is free. */
static void assign(json_t *status, json_t *idle, int64_t now_us)
{
    size_t chosen = json_array_size(idle) > 1 &&
                    plan_says(json_str_or_empty(status, "componentUID"), json_array_get(idle, 0), "uid");
    const json_t *member = json_array_get(idle, chosen);
    json_set_str(status, "phase", "Assigned");
    json_set_str(status, "component", json_str_or_empty(member, "pod"));
    json_set_str(status, "componentUID", json_str_or_empty(member, "uid"));
    json_set_int(status, "attempts", json_int_or(0, status, "attempts") + 1);
    if (!json_str(status, "startTime"))
        plan_set_time(status, "startTime", now_us);
    json_array_remove(idle, chosen);
}

json_t *work_plan(const json_t *works, const json_t *network, const json_t *nodes, struct plan_time *time)
{
    const json_t *members = json_at(network, "status", "members");
    json_auto_t *held = json_array(), *idle = json_array();
    json_t *statuses = json_array(), *item;
    size_t i;
    json_array_foreach(works, i, item)
    {
        json_t *status = json_deep_copy(json_at(item, "status")) ?: json_object();
        review(status, item, members, nodes, time);
        if (work_is_held(status))
            json_array_append(held, status);
        json_array_append_new(statuses, status);
    }
    json_array_foreach(members, i, item)
    {
        if (json_bool_at(item, "takesWork") &&
            !plan_find(held, "componentUID", json_str_or_empty(item, "uid")))
            json_array_append(idle, item);
    }
    json_array_foreach(statuses, i, item)
    {
        if (json_array_size(idle) && plan_says("Pending", item, "phase") && !is_out_of_reach(item, nodes))
            assign(item, idle, time->now_us);
    }
    return statuses;
}

/* ---- which checkpoints stay ---- */

static int64_t version_of(const json_t *work)
{
    return strtoll(json_str_or_empty(work, "metadata", "resourceVersion"), NULL, 10);
}

static json_t *with_those_named(const json_t *checkpoints, const json_t *work)
{
    json_auto_t *all = json_array();
    json_array_extend(all, (json_t *)checkpoints);
    json_array_extend(all, json_at(work, "status", "checkpoints"));
    return json_deep_copy(all);
}

void work_announce(json_t *announced, const json_t *work, const json_t *checkpoints)
{
    if (version_of(work) > json_int_or(0, announced, "version"))
        json_set_int(announced, "version", version_of(work));
    json_object_set_new(announced, "checkpoints", with_those_named(checkpoints, work));
}

json_t *work_checkpoints_needed(const json_t *work, const json_t *announced)
{
    bool lags = !announced || version_of(work) < json_int_or(0, announced, "version");
    return lags ? NULL : with_those_named(json_at(announced, "checkpoints"), work);
}
