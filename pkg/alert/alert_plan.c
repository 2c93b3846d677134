/* See alert_plan.h. */
#include "alert/alert_plan.h"

#include "base/fingerprint.h"
#include "codec/json.h"
#include "trouble/trouble.h"

struct plan {
    const struct alert_facts *facts;
    json_t *before, *since;
    json_t *alerts, *record;
};

static bool is_due(struct plan *plan, const char *id, const json_t *trouble, const char *state)
{
    const struct alert_facts *facts = plan->facts;
    int64_t since_us = json_int_or(facts->now_us, plan->before, id, state), wait_us = facts->after_us;
    bool mine = !strcmp(json_str(trouble, "node") ?: json_str_or_empty(trouble, "by"), facts->self);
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

static void begin(struct plan *plan, const char *id, const json_t *trouble)
{
    const char *reason = json_str_or_empty(trouble, "reason");
    bool away = !strcmp(reason, trouble_reason_name(TROUBLE_NODE_AWAY));
    json_auto_t *entry =
        json_pack("{s:s, s:s, s:s*, s:s*}", "reason", reason, "title", json_str_or_empty(trouble, "title"),
                  "node", json_str(trouble, "node"), "by", away ? plan->facts->self : NULL);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, entry);
    json_set_str(plan->record, id, buf_str(&text));
    json_t *alert = json_deep_copy(trouble);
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
    json_array_append_new(
        plan->alerts, json_pack("{s:s, s:s, s:s, s:s}", "reason", json_str_or_empty(entry, "reason"), "title",
                                json_str_or_empty(entry, "title"), "id", id, "status", "resolved"));
}

static json_t *message_of(json_t *alerts, const char *self)
{
    buf_auto struct buf subject = BUF_INIT, text = BUF_INIT;
    const json_t *alert;
    size_t i;
    json_array_foreach(alerts, i, alert)
    {
        bool over = !strcmp(json_str_or_empty(alert, "status"), "resolved");
        long long others = json_int_or(1, alert, "count") - 1;
        buf_printf(&text, "%s%s", over ? "Over: " : "", json_str_or_empty(alert, "title"));
        if (!i)
            buf_printf(&subject, "%s%s", buf_str(&text), json_array_size(alerts) > 1 ? ", and more" : "");
        if (others)
            buf_printf(&text, " (and %lld like it)", others);
        buf_printf(&text, ". %s\n", json_str_or_empty(alert, "detail"));
    }
    buf_printf(&text, "(katena on %s)", self);
    return json_pack("{s:s, s:s, s:s, s:O}", "title", buf_str(&subject), "text", buf_str(&text), "from", self,
                     "alerts", alerts);
}

static bool has_room(const struct plan *plan, const json_t *trouble)
{
    return !*json_str_or_empty(trouble, "object", "namespace") ||
           json_object_size(plan->facts->told) + json_object_size(plan->record) < ALERT_TOLD_MAX;
}

json_t *alert_plan(const struct alert_facts *facts, json_t *since)
{
    json_auto_t *before = json_copy(since), *alerts = json_array(), *record = json_object();
    json_auto_t *gone = json_copy(facts->told);
    struct plan plan = {facts, before, since, alerts, record};
    const char *key;
    const json_t *value;
    json_object_clear(since);
    json_object_foreach(facts->found, key, value)
    {
        char id[FINGERPRINT_MAX];
        fingerprint(id, key, strlen(key));
        json_object_del(gone, id);
        if (json_bool_at(value, "urgent") && !json_object_get(facts->told, id) && has_room(&plan, value) &&
            is_due(&plan, id, value, "found"))
            begin(&plan, id, value);
    }
    json_object_foreach(gone, key, value)
    {
        json_auto_t *entry = json_parse(json_or_empty_(value), json_string_length(value), NULL);
        if (json_str(entry, "title") && may_end(facts, entry) && is_due(&plan, key, entry, "gone"))
            end(&plan, key, entry);
    }
    if (!json_array_size(alerts))
        return NULL;
    return json_pack("{s:o, s:O}", "message", message_of(alerts, facts->self), "record", record);
}
