/* See late.h. */
#include "health/late.h"

#include "base/deadline.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "health/problem.h"
#include "object/condition.h"

#define SUFFIX "OnTime"
#define REASON_MISSED "DeadlineMissed"
#define MESSAGE_MISSED "No run has finished in time. See the node's log for the reason."

static void note_late(void *tasks, const struct deadline_state *state)
{
    if (state->overdue_us && !state->own_condition)
        json_object_set_new(tasks, state->task, json_true());
}

json_t *late_tasks(void)
{
    json_t *tasks = json_object();
    deadlines_each(note_late, tasks);
    return tasks;
}

/* ---- conditions ---- */

static json_t *shown_as_late(const json_t *node)
{
    json_t *tasks = json_object(), *condition;
    size_t i;
    json_array_foreach(json_at(node, "status", "conditions"), i, condition)
    {
        const char *type = json_str_or_empty(condition, "type");
        size_t len = strlen(type) - strlen(SUFFIX);
        if (strlen(type) > strlen(SUFFIX) && !strcmp(type + len, SUFFIX) &&
            !strcmp(json_str_or_empty(condition, "reason"), REASON_MISSED))
            json_object_setn_new(tasks, type, len, json_true());
    }
    return tasks;
}

static json_t *condition_of(const char *task, bool late, int64_t now_us)
{
    mem_auto char *type = mem_printf("%s" SUFFIX, task);
    const struct condition on_time = {type, !late, late ? REASON_MISSED : "DeadlineMet",
                                      late ? MESSAGE_MISSED : "No run is overdue."};
    return condition_stamp(condition_new(NULL, &on_time, now_us), "lastHeartbeatTime", now_us);
}

json_t *late_condition_changes(const json_t *node, json_t *tasks, int64_t now_us)
{
    json_auto_t *shown = shown_as_late(node);
    json_t *changes = json_array(), *unused;
    const char *task;
    json_object_foreach(tasks, task, unused)
    {
        if (json_object_del(shown, task))
            json_array_append_new(changes, condition_of(task, true, now_us));
    }
    json_object_foreach(shown, task, unused)
        json_array_append_new(changes, condition_of(task, false, now_us));
    return changes;
}

/* ---- troubles ---- */

static void add_problems(json_t *problems, json_t *tasks, const char *node_name, bool local)
{
    json_auto_t *added = json_object();
    json_t *unused;
    const char *task;
    json_object_foreach(tasks, task, unused)
    {
        mem_auto char *subject = mem_printf("%s/%s", node_name, task);
        json_t *problem = problem_add(added, PROBLEM_TASK_LATE, subject, MESSAGE_MISSED,
                                      "Node %s has an overdue task: %s", node_name, task);
        if (local)
            json_set_str(problem, "node", node_name);
    }
    json_object_update_missing(problems, added);
}

void late_judge_node(json_t *problems, const json_t *node)
{
    json_auto_t *tasks = shown_as_late(node);
    add_problems(problems, tasks, kube_name(node), false);
}

void late_judge_self(json_t *problems, const char *node_name)
{
    json_auto_t *tasks = late_tasks();
    add_problems(problems, tasks, node_name, true);
}

/* ---- metrics ---- */

static void note_worst(void *worst, const struct deadline_state *state)
{
    if (state->overdue_us > json_int_or(-1, worst, state->task))
        json_set_int(worst, state->task, state->overdue_us);
}

void late_metrics(struct buf *out)
{
    json_auto_t *worst = json_object();
    const char *task;
    json_t *overdue_us;
    deadlines_each(note_worst, worst);
    buf_puts(out,
             "# HELP katena_task_overdue_seconds How long ago a periodic task missed its deadline; 0: it "
             "is on time.\n# TYPE katena_task_overdue_seconds gauge\n");
    json_object_foreach(worst, task, overdue_us)
        buf_printf(out, "katena_task_overdue_seconds{task=\"%s\"} %lld\n", task,
                   (long long)(json_integer_value(overdue_us) + 999999) / 1000000);
}
