/* See alert_plan.h. */
#include "alert/alert_plan.h"

#include "base/fingerprint.h"
#include "codec/json.h"
#include "health/problem.h"

struct plan {
    const struct alert_facts *facts;
    json_t *before, *since;
    json_t *gone; /* told, and not found */
    json_t *alerts, *record;
};

static bool is_due(struct plan *plan, const char *id, const json_t *problem, const char *state)
{
    const struct alert_facts *facts = plan->facts;
    int64_t since_us = json_int_or(facts->now_us, plan->before, id, state), wait_us = facts->after_us;
    bool mine = !strcmp(json_str(problem, "node") ?: json_str_or_empty(problem, "by"), facts->self);
    const char *name;
    const json_t *live;
    json_object_foreach(facts->members, name, live)
    {
        if (!mine && json_is_true(live) && strcmp(name, facts->self) < 0)
            wait_us += ALERT_TURN_US;
    }
    json_set_int(json_object_ensure(plan->since, id), state, since_us);
    return facts->now_us - since_us >= wait_us;
}

/* A node of release 0.2.0 resolves each entry with a "title" whose trouble it does not find. Entries of
 * reasons that it does not alert have a "summary" instead. */
static const char *title_member(const char *reason)
{
    static const char *const old[] = {"NodeAway",   "NodePressure", "DiskFills",       "DiskForgets",
                                      "BackupLate", "UpdateFailed", "CertificateEnds", "PodFailing"};
    for (size_t i = 0; i < sizeof(old) / sizeof(*old); i++)
        if (!strcmp(old[i], reason))
            return "title";
    return "summary";
}

/* NULL: the entry is not katena's, or has a reason of a later release. */
static const char *title_of(const json_t *entry)
{
    bool known = problem_reason_named(json_str_or_empty(entry, "reason")) != PROBLEM_REASONS;
    return json_str(entry, "title") ?: known ? json_str(entry, "summary") : NULL;
}

static void begin(struct plan *plan, const char *id, const json_t *problem)
{
    const char *reason = json_str_or_empty(problem, "reason");
    bool away = !strcmp(reason, problem_reason_name(PROBLEM_NODE_AWAY)) ||
                !strcmp(reason, problem_reason_name(PROBLEM_COMMITTEE_NO_QUORUM));
    json_auto_t *entry = json_pack("{s:s, s:s, s:s*, s:s*}", "reason", reason, title_member(reason),
                                   json_str_or_empty(problem, "title"), "node", json_str(problem, "node"),
                                   "by", away ? plan->facts->self : NULL);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, entry);
    json_set_str(plan->record, id, buf_str(&text));
    json_t *alert = json_deep_copy(problem);
    json_object_del(alert, "urgent");
    json_set_str(alert, "id", id);
    json_set_str(alert, "status", "firing");
    json_array_append_new(plan->alerts, alert);
}

/* What only one node can see is over when that one says so, or has left the cluster. That holds for who is
 * away, too: with one broken link, nodes would else contradict each other for ever. */
static bool may_end(const struct alert_facts *facts, const json_t *entry)
{
    const char *witness = json_str(entry, "node") ?: json_str(entry, "by");
    return !witness || !strcmp(witness, facts->self) || !json_object_get(facts->members, witness);
}

static void end(struct plan *plan, const char *id, const json_t *entry)
{
    json_object_set_new(plan->record, id, json_null());
    json_array_append_new(plan->alerts,
                          json_pack("{s:s, s:s, s:s, s:s}", "reason", json_str_or_empty(entry, "reason"),
                                    "title", title_of(entry), "id", id, "status", "resolved"));
}

/* The troubles of one reason that have not been told, by their ids. *told_count: how many others there are.
 */
static json_t *untold_of(struct plan *plan, enum problem_reason reason, size_t *told_count)
{
    json_t *untold = json_object(), *problem;
    const char *key;
    *told_count = 0;
    json_object_foreach(plan->facts->found, key, problem)
    {
        char id[FINGERPRINT_MAX];
        if (strcmp(json_str_or_empty(problem, "reason"), problem_reason_name(reason)) != 0)
            continue;
        fingerprint(id, key, strlen(key));
        if (json_object_del(plan->gone, id) == 0)
            ++*told_count;
        else
            json_object_set(untold, id, problem);
    }
    return untold;
}

static void begin_all_of(struct plan *plan, enum problem_reason reason)
{
    size_t count;
    json_auto_t *untold = untold_of(plan, reason, &count);
    const char *id;
    const json_t *problem;
    if (plan->facts->ignored >> reason & 1)
        return;
    json_object_foreach(untold, id, problem)
    {
        bool has_room = count < ALERT_TOLD_MAX || !*json_str_or_empty(problem, "object", "namespace");
        if (has_room && is_due(plan, id, problem, "found")) {
            begin(plan, id, problem);
            count++;
        }
    }
}

json_t *alert_plan(const struct alert_facts *facts, json_t *since)
{
    json_auto_t *before = json_copy(since), *alerts = json_array(), *record = json_object();
    json_auto_t *gone = json_copy(facts->told);
    struct plan plan = {facts, before, since, gone, alerts, record};
    const char *id;
    const json_t *value;
    json_object_clear(since);
    for (enum problem_reason reason = 0; reason < PROBLEM_REASONS; reason++)
        begin_all_of(&plan, reason);
    json_object_foreach(gone, id, value)
    {
        json_auto_t *entry = json_parse(json_or_empty_(value), json_string_length(value), NULL);
        if (title_of(entry) && may_end(facts, entry) && is_due(&plan, id, entry, "gone"))
            end(&plan, id, entry);
    }
    return json_array_size(alerts) ? json_pack("{s:O, s:O}", "alerts", alerts, "record", record) : NULL;
}
