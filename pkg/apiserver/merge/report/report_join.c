/*
 * Combines the contributions of a merge's nodes into one MergeReport, within its size limits. Adding the same
 * one twice changes nothing.
 */
#include "merge/report/report_internal.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"

#define BRANCHES_MAX 32
#define ALL_STEPS_MAX 400
#define TWICE_MAX 100

json_t *report_new(int64_t start_us, int64_t end_us)
{
    char start[TIMEFMT_MAX], end[TIMEFMT_MAX];
    timefmt_micro(start, start_us);
    timefmt_micro(end, end_us);
    return json_pack("{ss ss}", "start", start, "end", end);
}

static int64_t time_of(const json_t *report, const char *name)
{
    return kube_time(json_str_or_empty(report, name));
}

bool report_is_same_merge(const json_t *a, const json_t *b)
{
    return time_of(a, "start") <= time_of(b, "end") && time_of(b, "start") <= time_of(a, "end") &&
           llabs(time_of(a, "end") - time_of(b, "end")) <= REPORT_SAME_MERGE_US;
}

/* ---- sides ---- */

json_t *report_names(const json_t *set)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(set, &count);
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_string(names[i]));
    return list;
}

static void add_names(json_t *set, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        json_object_set_new(set, json_or_empty_(json_array_get(list, i)), json_true());
}

static bool intersect(const json_t *a, const json_t *b)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)a, name, value)
    {
        if (json_at(b, name))
            return true;
    }
    return false;
}

/* losing is an array of sets, of which no two have a node in common. */
static void add_sides(json_t *prevailing, json_t *losing, const json_t *sides)
{
    for (size_t i = 0; i < json_array_size(sides); i++) {
        const json_t *side = json_array_get(sides, i);
        if (json_bool_at(side, "prevailed")) {
            add_names(prevailing, json_at(side, "nodes"));
            continue;
        }
        json_t *nodes = json_object();
        add_names(nodes, json_at(side, "nodes"));
        for (size_t k = json_array_size(losing); k-- > 0;) {
            if (!intersect(nodes, json_array_get(losing, k)))
                continue;
            json_object_update(nodes, json_array_get(losing, k));
            json_array_remove(losing, k);
        }
        json_array_append_new(losing, nodes);
    }
}

static json_t *side_of(const json_t *nodes, bool prevailed, const json_t *witnessed)
{
    return json_pack("{so sb sb}", "nodes", report_names(nodes), "prevailed", prevailed, "byWitness",
                     intersect(nodes, witnessed));
}

/* A node takes all that it could not reach for the prevailing side, until those report a branch of their own.
 */
static void join_sides(json_t *report, const json_t *addition)
{
    json_auto_t *prevailing = json_object(), *losing = json_array(), *witnessed = json_object();
    json_t *sides = json_array(), *nodes, *value;
    const char *name;
    size_t i;
    add_names(witnessed, json_at(report, "reachedWitness"));
    add_names(witnessed, json_at(addition, "reachedWitness"));
    add_sides(prevailing, losing, json_at(report, "sides"));
    add_sides(prevailing, losing, json_at(addition, "sides"));
    json_array_foreach(losing, i, nodes)
    {
        json_array_append_new(sides, side_of(nodes, false, witnessed));
        json_object_foreach(nodes, name, value) json_object_del(prevailing, name);
    }
    json_array_insert_new(sides, 0, side_of(prevailing, true, witnessed));
    json_object_set_new(report, "sides", sides);
    json_object_set_new(report, "reachedWitness", report_names(witnessed));
}

/* ---- lists ---- */

/* The place of the item that has the same values as like in these members; the list's size if none has. */
static size_t find(const json_t *list, const json_t *like, const char *const *members)
{
    size_t i = 0;
    for (; i < json_array_size(list); i++) {
        const char *const *member = members;
        while (*member && kube_equal(json_at(json_array_get(list, i), *member), json_at(like, *member)))
            member++;
        if (!*member)
            break;
    }
    return i;
}

static void limit_steps(json_t *branches)
{
    size_t i, share = ALL_STEPS_MAX / (json_array_size(branches) ?: 1);
    json_t *branch;
    json_array_foreach(branches, i, branch)
    {
        json_t *steps = json_at(branch, "notReplayed");
        for (size_t count = json_array_size(steps); count > share; count--) {
            json_array_remove(steps, count - 1);
            json_set_int(branch, "notReplayedOmitted", json_int_or(0, branch, "notReplayedOmitted") + 1);
        }
    }
}

static void join_writes(json_t *report, const json_t *addition, const char *node)
{
    static const char *const identity[] = {"node", NULL};
    json_t *all = json_array_ensure(report, "writes"), *item;
    size_t i;
    json_array_foreach(json_at(addition, "writes"), i, item)
    {
        size_t at = find(all, item, identity);
        if (at == json_array_size(all) && at < BRANCHES_MAX)
            json_array_append_new(all, json_deep_copy(item));
        else if (at < json_array_size(all) && !strcmp(json_str_or_empty(item, "node"), node))
            json_array_set_new(all, at, json_deep_copy(item));
        else if (at == BRANCHES_MAX)
            json_object_set_new(report, "incomplete", json_true());
    }
    limit_steps(all);
}

static bool lists(const json_t *list, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), value))
            return true;
    return false;
}

/* Each losing side knows only its own pods and those of the prevailing side. Once the list is incomplete, it
 * cannot tell what is new, and the count is a lower bound. */
static void join_instances(json_t *known, const json_t *item)
{
    json_t *instances = json_array_ensure(known, "instances"), *instance;
    int64_t count = json_int_or(0, known, "count"), other = json_int_or(0, item, "count");
    bool complete = count == (int64_t)json_array_size(instances);
    size_t i;
    json_array_foreach(json_at(item, "instances"), i, instance)
    {
        if (!complete || lists(instances, instance))
            continue;
        count++;
        if (json_array_size(instances) < REPORT_INSTANCES_MAX)
            json_array_append(instances, instance);
    }
    json_set_int(known, "count", count > other ? count : other);
}

static void join_twice(json_t *report, const json_t *addition)
{
    static const char *const identity[] = {"what", "namespace", "name", NULL};
    json_t *all = json_array_ensure(report, "ranTwice"), *item;
    int64_t omitted = json_int_or(0, addition, "ranTwiceOmitted");
    size_t i;
    json_array_foreach(json_at(addition, "ranTwice"), i, item)
    {
        size_t at = find(all, item, identity);
        if (at == TWICE_MAX)
            omitted++;
        else if (at == json_array_size(all))
            json_array_append_new(all, json_deep_copy(item));
        else
            join_instances(json_array_get(all, at), item);
    }
    /* The nodes of one side omit the same ones. */
    if (omitted > json_int_or(0, report, "ranTwiceOmitted"))
        json_set_int(report, "ranTwiceOmitted", omitted);
}

void report_join(json_t *report, const json_t *addition, const char *node)
{
    if (!json_at(report, "start") || time_of(addition, "start") < time_of(report, "start"))
        json_set_str(report, "start", json_str_or_empty(addition, "start"));
    if (time_of(addition, "end") > time_of(report, "end"))
        json_set_str(report, "end", json_str_or_empty(addition, "end"));
    if (json_bool_at(addition, "incomplete"))
        json_object_set_new(report, "incomplete", json_true());
    if (json_bool_at(addition, "majorityLost"))
        json_object_set_new(report, "majorityLost", json_true());
    join_sides(report, addition);
    join_writes(report, addition, node);
    join_twice(report, addition);
}
