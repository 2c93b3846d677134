/* See summary_plan.h. */
#include "health/summary_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/json_texts.h"
#include "health/problem.h"

#include <string.h>

#define DIAGNOSE "katena diagnose"

/* ---- nodes and backups ---- */

static json_t *count_nodes(const json_t *nodes)
{
    json_t *down = json_array();
    const json_t *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (!json_bool_at(node, "live") && !json_bool_at(node, "self"))
            json_array_append(down, json_at(node, "name"));
    }
    return json_pack("{sI sI so}", "all", (json_int_t)json_array_size(nodes), "up",
                     (json_int_t)(json_array_size(nodes) - json_array_size(down)), "down", down);
}

static const char *name_of_self(const json_t *nodes)
{
    const json_t *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (json_bool_at(node, "self"))
            return json_str(node, "name");
    }
    return NULL;
}

/* The age is that of the server whose last copy is the oldest. */
static json_t *summarize_backups(const json_t *states, int64_t now_us)
{
    json_t *summary = json_pack("{s[] s[] s[] s[]}", "on", "without", "late", "unknown");
    const json_t *state;
    bool lacks_copy = false;
    size_t i;
    json_array_foreach(states, i, state)
    {
        const char *time = json_str(state, "lastCopy"), *oldest = json_str(summary, "lastCopy");
        const char *list = json_at(state, "error") ? "unknown" : json_at(state, "target") ? "on" : "without";
        json_array_append(json_at(summary, list), json_at(state, "node"));
        if (json_at(state, "late"))
            json_array_append(json_at(summary, "late"), json_at(state, "node"));
        lacks_copy |= json_at(state, "target") && !time;
        if (time && (!oldest || kube_time(time) < kube_time(oldest)))
            json_set_str(summary, "lastCopy", time);
    }
    if (lacks_copy)
        json_object_del(summary, "lastCopy");
    int64_t age_us = now_us - kube_time(json_str_or_empty(summary, "lastCopy"));
    if (json_at(summary, "lastCopy"))
        json_set_int(summary, "ageSeconds", age_us > 0 ? age_us / 1000000 : 0);
    return summary;
}

/* ---- losses ---- */

static int rank_of_loss(const json_t *loss)
{
    static const char *const worst_last[] = {"Unknown", "SinceCopy", "SinceBackup", "Everything"};
    for (int rank = sizeof(worst_last) / sizeof(*worst_last); rank > 0; rank--)
        if (!strcmp(json_str_or_empty(loss, "loses"), worst_last[rank - 1]))
            return rank;
    return 0;
}

static void insert_loss(json_t *losses, json_t *loss)
{
    size_t at = json_array_size(losses);
    while (at && rank_of_loss(json_array_get(losses, at - 1)) < rank_of_loss(loss))
        at--;
    json_array_insert_new(losses, at, loss);
}

/* With several servers, each has all objects. */
static json_t *loss_of_objects(const json_t *status)
{
    if (json_int_or(0, status, "servers", "all") != 1 || !json_at(status, "backup") ||
        json_array_size(json_at(status, "backup", "on")))
        return NULL;
    bool is_known = !json_array_size(json_at(status, "backup", "unknown"));
    return json_pack("{sO* ss ss}", "node", json_at(status, "node"), "loses",
                     is_known ? "Everything" : "Unknown", "message",
                     is_known ? "all objects of the cluster: there is no other server and no backup"
                              : "all objects of the cluster, unless they have a backup");
}

/* Whether every server with a backup has listed its copies, and none has this volume. */
static bool backup_lacks(const json_t *states, const char *volume)
{
    const json_t *state;
    bool is_listed = false;
    size_t i;
    json_array_foreach(states, i, state)
    {
        const json_t *volumes = json_at(state, "volumes");
        if (json_has_text(volumes, volume) || json_at(state, "error") ||
            (json_at(state, "target") && !volumes))
            return false;
        is_listed |= volumes != NULL;
    }
    return is_listed;
}

/* Worst first. What would lose nothing is left out. */
static json_t *list_losses(const json_t *status, const json_t *claims, const json_t *backups)
{
    json_t *losses = json_array(), *claim;
    size_t i;
    json_array_append_new(losses, loss_of_objects(status));
    json_array_foreach(claims, i, claim)
    {
        if (!rank_of_loss(json_at(claim, "ifNodeDies")))
            continue;
        json_t *loss = json_pack("{sO* sO* sO*}", "node", json_at(claim, "node"), "namespace",
                                 json_at(claim, "namespace"), "claim", json_at(claim, "claim"));
        json_object_update(loss, json_at(claim, "ifNodeDies"));
        if (!strcmp(json_str_or_empty(loss, "loses"), "SinceBackup") &&
            backup_lacks(backups, json_str_or_empty(claim, "volume"))) {
            json_set_str(loss, "loses", "Everything");
            json_set_str(loss, "message", "everything: the backup has no copy of it");
        }
        insert_loss(losses, loss);
    }
    return losses;
}

/* ---- problems ---- */

static const char *command_for(enum problem_reason reason)
{
    static const char *const commands[PROBLEM_REASONS + 1] = {
        [PROBLEM_NODE_AWAY] = "katena node list",
        [PROBLEM_COMMITTEE_NO_QUORUM] = "katena committee status",
        [PROBLEM_NETWORK_FAULT] = "katena check",
        [PROBLEM_DISK_FILLS] = "katena check",
        [PROBLEM_UNSAFE_SETTING] = "katena check",
        [PROBLEM_HOST_DEFECT] = "katena check",
        [PROBLEM_BACKUP_LATE] = "katena backup now",
        [PROBLEM_BACKUP_INCOMPLETE] = "katena backup status",
        [PROBLEM_VOLUME_NOT_KEPT] = "katena volume list",
        [PROBLEM_VOLUME_RETAINED] = "katena volume list",
        [PROBLEM_UPDATE_FAILED] = "katena upgrade status",
        [PROBLEM_CONSISTENCY_SUSPENDED] = "katena upgrade status",
        [PROBLEM_PROGRAM_REFUSED] = "katena partition status",
        [PROBLEM_POD_RANGES_FULL] = "katena pod-range list",
        [PROBLEM_CONFLICT] = "katena chain conflicts",
    };
    return commands[reason] ?: DIAGNOSE;
}

static json_t *new_problem(const char *reason, const char *message, const char *next)
{
    return json_pack("{ss ss ss}", "reason", reason, "message", message, "next", next);
}

static bool has_finding_in(const json_t *findings, const json_t *namespace)
{
    const json_t *finding;
    size_t i;
    json_array_foreach(findings, i, finding)
    {
        if (json_equal(json_at(finding, "symptom", "object", "namespace"), namespace))
            return true;
    }
    return false;
}

/* The health checks see only that a workload fails. A finding also says why. */
static bool is_symptom(enum problem_reason reason)
{
    return reason == PROBLEM_POD_FAILING || reason == PROBLEM_POD_WAITING ||
           reason == PROBLEM_WORKLOAD_SHORT || reason == PROBLEM_JOB_FAILED ||
           reason == PROBLEM_INGRESS_UNAVAILABLE;
}

static void add_trouble(json_t *status, const json_t *trouble, const struct summary_facts *facts)
{
    const char *name = json_str_or_empty(trouble, "reason");
    enum problem_reason reason = problem_reason_named(name);
    if (is_symptom(reason) &&
        has_finding_in(json_at(facts->diagnosis, "findings"), json_at(trouble, "object", "namespace")))
        return;
    json_t *item = new_problem(name, json_str_or_empty(trouble, "title"), command_for(reason));
    if (*json_str_or_empty(trouble, "detail"))
        json_object_set(item, "detail", json_at(trouble, "detail"));
    /* VolumeStale outlasts the repair. Until then, the volume also counts as not replicated. */
    bool counts = (json_bool_at(trouble, "urgent") && reason != PROBLEM_VOLUME_STALE) ||
                  reason == PROBLEM_VOLUME_LOST || reason == PROBLEM_LOAD_BALANCER_PENDING ||
                  (is_symptom(reason) && !facts->diagnosis);
    json_array_append_new(json_at(status, counts ? "problems" : "warnings"), item);
}

static bool repeats(const json_t *finding, const json_t *problems)
{
    const char *symptom = json_str_or_empty(finding, "symptom", "message");
    const json_t *problem;
    size_t i;
    json_array_foreach(problems, i, problem)
    {
        const char *title = json_str_or_empty(problem, "message");
        if (!strncmp(symptom, title, strlen(title)))
            return true;
    }
    return false;
}

static void add_finding(json_t *status, const json_t *finding)
{
    const char *reason = json_str_or_empty(finding, "reason");
    const char *namespace = json_str_or_empty(finding, "symptom", "object", "namespace");
    mem_auto char *diagnose = mem_printf(DIAGNOSE "%s%s", *namespace ? " -n " : "", namespace);
    if (repeats(finding, json_at(status, "problems")) || repeats(finding, json_at(status, "warnings")))
        return;
    json_t *item = new_problem(reason, json_str_or_empty(finding, "symptom", "message"), diagnose);
    if (!json_equal(json_at(finding, "symptom"), json_at(finding, "cause")))
        json_object_set_new(item, "detail",
                            json_sprintf("Cause: %s", json_str_or_empty(finding, "cause", "message")));
    json_array_append_new(json_at(status, "problems"), item);
}

/* A server that runs no pods has no Node, and an agent's Node may be late to show its absence. */
static void add_absent(json_t *status, const json_t *names)
{
    const json_t *name;
    size_t i;
    json_array_foreach(names, i, name)
    {
        mem_auto char *message = mem_printf("Node %s is unreachable", json_or_empty_(name));
        json_auto_t *finding = json_pack("{s{ss}}", "symptom", "message", message);
        if (!repeats(finding, json_at(status, "problems")))
            json_array_append_new(
                json_at(status, "problems"),
                new_problem(problem_reason_name(PROBLEM_NODE_AWAY), message, command_for(PROBLEM_NODE_AWAY)));
    }
}

static void add_unusable_backup(json_t *status, const json_t *state)
{
    if (!json_str(state, "unusable") || json_at(state, "late")) /* then it has an alert */
        return;
    mem_auto char *message = mem_printf("Node %s has no usable backup", json_str_or_empty(state, "node"));
    json_t *item =
        new_problem(problem_reason_name(PROBLEM_BACKUP_LATE), message, command_for(PROBLEM_BACKUP_LATE));
    json_object_set(item, "detail", json_at(state, "unusable"));
    json_array_append_new(json_at(status, "problems"), item);
}

static void add_problems(json_t *status, const struct summary_facts *facts)
{
    const json_t *item;
    size_t i;
    if (json_is_false(json_at(status, "majority")))
        json_array_append_new(
            json_at(status, "problems"),
            new_problem("NoMajority", "This server is not part of a majority", "katena partition status"));
    json_array_foreach(json_at(facts->troubles, "troubles"), i, item) add_trouble(status, item, facts);
    json_array_foreach(json_at(facts->backups, "items"), i, item) add_unusable_backup(status, item);
    add_absent(status, json_at(status, "servers", "down"));
    add_absent(status, json_at(status, "agents", "down"));
    json_array_foreach(json_at(facts->diagnosis, "findings"), i, item) add_finding(status, item);
}

/* ---- the result ---- */

static void conclude(json_t *status)
{
    const json_t *problems = json_at(status, "problems"), *problem;
    json_t *next = json_array();
    size_t i;
    json_array_foreach(json_array_size(problems) ? problems : json_at(status, "warnings"), i, problem)
    {
        if (!json_has_text(next, json_str_or_empty(problem, "next")))
            json_array_append(next, json_at(problem, "next"));
    }
    json_object_set_new(status, "next", next);
    json_set_str(status, "state",
                 json_array_size(problems)                      ? "Degraded"
                 : json_object_size(json_at(status, "unknown")) ? "Unknown"
                                                                : "Healthy");
}

void summary_add_problem(json_t *status, const char *reason, const char *message, const char *next)
{
    json_array_insert_new(json_at(status, "problems"), 0, new_problem(reason, message, next));
    conclude(status);
}

json_t *summary_plan(const struct summary_facts *facts)
{
    json_t *status = json_pack(
        "{ss ss* sO* sO* s[] s[] so}", "state", "", "node", name_of_self(json_at(facts->nodes, "items")),
        "majority", json_at(facts->partition, "majority"), "quorum", json_at(facts->partition, "quorum"),
        "problems", "warnings", "unknown", json_deep_copy(facts->failures) ?: json_object());
    if (facts->nodes) {
        json_object_set_new(status, "servers", count_nodes(json_at(facts->nodes, "items")));
        json_object_set_new(status, "agents", count_nodes(json_at(facts->nodes, "agents")));
    }
    if (facts->backups)
        json_object_set_new(status, "backup",
                            summarize_backups(json_at(facts->backups, "items"), facts->now_us));
    if (facts->claims)
        json_object_set_new(
            status, "ifNodeDies",
            list_losses(status, json_at(facts->claims, "items"), json_at(facts->backups, "items")));
    add_problems(status, facts);
    conclude(status);
    return status;
}
