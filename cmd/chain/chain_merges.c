/*
 * katena chain merges: the reports of partitions that have healed (docs/concepts/partitions.md). They are
 * objects of the cluster, kind MergeReport, read here from the state. What needs a decision is not stored in
 * them: it is the Conflicts that nobody has deleted yet.
 */
#include "chain.h"
#include "output.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"

#include <stdarg.h>
#include <string.h>

#define DECISIONS_MAX 50

static int64_t seconds_of(const json_t *object, const char *name)
{
    return kube_time(json_str_or_empty(object, name)) / 1000000;
}

/* ---- what needs a decision ---- */

static json_t *decision_of(const json_t *conflict)
{
    const char *kind = json_str_or_empty(conflict, "object", "kind");
    bool volume = !strcmp(kind, "PersistentVolume") || !strcmp(kind, "PersistentVolumeClaim");
    json_t *command = volume ? json_string("katena volume list")
                             : json_sprintf("kubectl get conflict -n %s %s -o yaml", kube_namespace(conflict),
                                            kube_name(conflict));
    return json_pack("{ss ss ss ss ss so}", "conflict", kube_name(conflict), "kind", kind, "namespace",
                     json_str_or_empty(conflict, "object", "namespace"), "name",
                     json_str_or_empty(conflict, "object", "name"), "reason",
                     json_str(conflict, "reason") ?: "two sides changed the same fields", "command", command);
}

/* A Conflict belongs to the last partition that began before it was written. reports are newest first. */
static void add_decisions(json_t *reports, const json_t *conflicts)
{
    size_t i, k;
    json_t *report, *conflict;
    json_array_foreach(reports, k, report) json_object_set_new(report, "needsDecision", json_array());
    json_array_foreach(conflicts, i, conflict)
    {
        json_array_foreach(reports, k, report)
        {
            json_t *list = json_at(report, "needsDecision");
            if (seconds_of(report, "start") > kube_created(conflict) / 1000000)
                continue;
            if (json_array_size(list) < DECISIONS_MAX)
                json_array_append_new(list, decision_of(conflict));
            else
                json_set_int(report, "needsDecisionOmitted",
                             json_int_or(0, report, "needsDecisionOmitted") + 1);
            break;
        }
    }
}

/* ---- text ---- */

/* Others have chosen the names in it. */
__attribute__((format(printf, 1, 2))) static void print_line(const char *format, ...)
{
    mem_auto char *text = NULL;
    buf_auto struct buf line = BUF_INIT;
    va_list args;
    va_start(args, format);
    int len = vasprintf(&text, format, args);
    va_end(args);
    if (len < 0)
        abort();
    chain_print_json(&line, text);
    puts(buf_str(&line));
}

static char *joined(const json_t *texts)
{
    buf_auto struct buf out = BUF_INIT;
    for (size_t i = 0; i < json_array_size(texts); i++)
        buf_printf(&out, "%s%s", i ? ", " : "", json_or_empty_(json_array_get(texts, i)));
    return mem_strdup(buf_str(&out));
}

/* "namespace/name" */
static char *name_of(const json_t *item)
{
    struct buf out = BUF_INIT;
    if (*json_str_or_empty(item, "namespace"))
        buf_printf(&out, "%s/", json_str(item, "namespace"));
    chain_print_name(&out, json_str_or_empty(item, "name"));
    return buf_steal(&out);
}

static void print_more(int64_t omitted)
{
    if (omitted > 0)
        printf("    and %lld more\n", (long long)omitted);
}

static void print_heading(const char *title, bool any)
{
    printf("  %s:%s\n", title, any ? "" : " nothing");
}

static const char *role_of(const json_t *report, const json_t *side)
{
    size_t i, k;
    json_t *writes, *node;
    if (json_bool_at(side, "prevailed"))
        return "prevailed";
    json_array_foreach(json_at(report, "writes"), i, writes)
    {
        json_array_foreach(json_at(side, "nodes"), k, node)
        {
            if (json_equal(node, json_at(writes, "node")))
                return "replayed";
        }
    }
    return "had nothing to replay";
}

static void print_sides(const json_t *report)
{
    size_t i, witnessed = 0;
    json_t *side;
    puts("  Sides:");
    json_array_foreach(json_at(report, "sides"), i, side)
    {
        mem_auto char *nodes = joined(json_at(side, "nodes"));
        witnessed += json_bool_at(side, "byWitness");
        print_line("    %s: %s%s", *nodes ? nodes : "other nodes", role_of(report, side),
                   json_bool_at(side, "byWitness") ? "; acted as the majority because it reached the witness"
                                                   : "");
    }
    if (witnessed > 1)
        puts("    Both sides reached the witness, so both behaved as under the policy Available.");
    if (json_bool_at(report, "majorityLost"))
        puts("    A side that acted as the majority did not prevail: its conditional writes and leader "
             "elections\n"
             "    may have succeeded on another side too.");
}

/* Of all nodes, by namespace and kind. */
static json_t *sum_counts(const json_t *report, const char *member)
{
    json_t *sums = json_object(), *writes, *row;
    size_t i, k;
    json_array_foreach(json_at(report, "writes"), i, writes)
    {
        json_array_foreach(json_at(writes, member), k, row)
        {
            json_t *kinds = json_object_ensure(sums, json_str_or_empty(row, "namespace"));
            const char *kind = json_str_or_empty(row, "kind");
            json_set_int(kinds, kind, json_int_or(0, kinds, kind) + json_int_or(0, row, "count"));
        }
    }
    return sums;
}

static int64_t sum_omitted(const json_t *report, const char *member)
{
    int64_t sum = 0;
    for (size_t i = 0; i < json_array_size(json_at(report, "writes")); i++)
        sum += json_int_or(0, json_array_get(json_at(report, "writes"), i), member);
    return sum;
}

static void print_counts(const char *label, const json_t *kinds)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(kinds, &count);
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < count; i++)
        buf_printf(&text, "%s%lld %s", i ? ", " : "", (long long)json_int_or(0, kinds, names[i]), names[i]);
    print_line("    %s: %s", label, buf_str(&text));
}

static void print_merged(const json_t *report)
{
    size_t count;
    json_auto_t *sums = sum_counts(report, "merged");
    mem_auto const char **namespaces = json_sorted_keys(sums, &count);
    print_heading("Merged", count > 0);
    for (size_t i = 0; i < count; i++)
        print_counts(*namespaces[i] ? namespaces[i] : "(cluster)", json_at(sums, namespaces[i]));
    print_more(sum_omitted(report, "mergedOmitted"));
}

static void print_step(const json_t *step, const char *node)
{
    char when[TIMEFMT_MAX];
    const char *subresource = json_str_or_empty(step, "subresource");
    mem_auto char *name = name_of(step);
    buf_auto struct buf user = BUF_INIT;
    chain_print_name(&user, json_str_or_empty(step, "user"));
    timefmt_seconds(when, seconds_of(step, "time"));
    print_line("    %-10s  %s  %s %s%s%s %s by %s at %s: %s", json_str_or_empty(step, "outcome"), when,
               json_str_or_empty(step, "verb"), json_str_or_empty(step, "kind"), *subresource ? "/" : "",
               subresource, name, buf_str(&user), node, json_str_or_empty(step, "reason"));
}

static void print_not_replayed(const json_t *report)
{
    json_auto_t *routine = sum_counts(report, "routineDropped");
    bool any = json_at(routine, "");
    json_t *writes, *step;
    size_t i, k;
    json_array_foreach(json_at(report, "writes"), i, writes) any |=
        json_array_size(json_at(writes, "notReplayed")) > 0;
    print_heading("Not replayed", any);
    json_array_foreach(json_at(report, "writes"), i, writes)
    {
        json_array_foreach(json_at(writes, "notReplayed"), k, step)
            print_step(step, json_str_or_empty(writes, "node"));
    }
    print_more(sum_omitted(report, "notReplayedOmitted"));
    if (json_at(routine, ""))
        print_counts("routine writes of controllers and kubelets", json_at(routine, ""));
}

static void print_duplicate(const json_t *item)
{
    static const char *const words[][3] = {{"Job", "Job", "pods"},
                                           {"CronJob", "CronJob", "both sides started"},
                                           {"StatefulSetPod", "StatefulSet pod", "pods"},
                                           {"Replicas", "replicas of", "pods"},
                                           {"Lease", "Lease", "holders"}};
    const char *what = json_str_or_empty(item, "what"), *label = what, *detail = "instances";
    mem_auto char *name = name_of(item), *instances = joined(json_at(item, "instances"));
    int64_t more = json_int_or(0, item, "count") - (int64_t)json_array_size(json_at(item, "instances"));
    mem_auto char *rest = more > 0 ? mem_printf(" and %lld more", (long long)more) : NULL;
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (!strcmp(words[i][0], what)) {
            label = words[i][1];
            detail = words[i][2];
        }
    print_line("    %s %s: %s %s%s", label, name, detail, instances, rest ?: "");
}

static void print_decision(const json_t *item)
{
    mem_auto char *name = name_of(item);
    print_line("    %s %s: %s", json_str_or_empty(item, "kind"), name, json_str_or_empty(item, "reason"));
    print_line("      %s", json_str_or_empty(item, "command"));
}

static void print_list(const char *title, const json_t *list, int64_t omitted, void (*print)(const json_t *))
{
    print_heading(title, json_array_size(list) > 0);
    for (size_t i = 0; i < json_array_size(list); i++)
        print(json_array_get(list, i));
    print_more(omitted);
}

static void print_report(const json_t *report)
{
    char start[TIMEFMT_MAX], end[TIMEFMT_MAX], length[TIMEFMT_MAX];
    timefmt_seconds(start, seconds_of(report, "start"));
    timefmt_seconds(end, seconds_of(report, "end"));
    timefmt_age(length, seconds_of(report, "end") - seconds_of(report, "start"));
    print_line("%s: partition of %s, from %s to %s", kube_name(report), length, start, end);
    if (json_bool_at(report, "incomplete"))
        puts("  This report is incomplete: part of the history was pruned, or is too long.");
    print_sides(report);
    print_merged(report);
    print_not_replayed(report);
    print_list("Ran twice (of pods, Jobs and Leases)", json_at(report, "ranTwice"),
               json_int_or(0, report, "ranTwiceOmitted"), print_duplicate);
    print_list("Needs a decision", json_at(report, "needsDecision"),
               json_int_or(0, report, "needsDecisionOmitted"), print_decision);
}

/* ---- the command ---- */

static int keep_named(json_t *reports, const char *name)
{
    struct err err;
    for (size_t i = json_array_size(reports); i-- > 0;)
        if (strcmp(kube_name(json_array_get(reports, i)), name) != 0)
            json_array_remove(reports, i);
    if (json_array_size(reports))
        return 0;
    err_set(&err, ERR_NOT_FOUND, "there is no merge report \"%.100s\"; katena chain merges lists them", name);
    return chain_fail(&err);
}

int chain_merges(struct blockstore *store, const struct chain_arguments *a)
{
    struct err err;
    if (a->word_count > 1 || a->namespace) {
        err_set(&err, ERR_BAD_REQUEST, "chain merges takes at most one report name, and no namespace");
        return chain_fail(&err);
    }
    json_auto_t *reports = chain_records(store, "mergereports", NULL, "start");
    json_auto_t *conflicts = chain_records(store, "conflicts", NULL, "time");
    add_decisions(reports, conflicts);
    int status = a->word_count ? keep_named(reports, a->words[0]) : 0;
    if (status)
        return status;
    if (output_is_json()) {
        chain_print_records("MergeReportList", reports);
        return 0;
    }
    if (!json_array_size(reports))
        puts("No merges.");
    for (size_t i = 0; i < json_array_size(reports); i++) {
        if (i)
            putchar('\n');
        print_report(json_array_get(reports, i));
    }
    return 0;
}
