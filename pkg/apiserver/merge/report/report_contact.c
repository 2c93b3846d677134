/*
 * Tracks which members this node could not reach, and when, which the chain does not record. Only each
 * member's last absence is kept, in memory.
 */
#include "merge/report/report_internal.h"

#include "base/hex.h"

#include <stdio.h>

#define CONNECT_US INT64_C(5000000) /* a node that starts takes a moment to reach the others */
/* A branch that has lasted so long is no race of two producers; nor one that is older than this process. */
#define LONG_FORK_US INT64_C(10000000)
#define INHERITED_FORK_US INT64_C(3000000)
/* A shorter absence is not reported unless there is something to replay; nor one from this node's start. */
#define LONG_ABSENCE_US INT64_C(10000000)
#define LONG_INITIAL_ABSENCE_US INT64_C(30000000)

void contact_init(struct contact *c, int64_t now_us)
{
    *c = (struct contact){.absences = json_object(), .names = json_object(), .started_us = now_us};
}

void contact_free(struct contact *c)
{
    json_decref(c->absences);
    json_decref(c->names);
}

bool contact_reaches(const struct contact *c, const char *name)
{
    return !json_at(c->absences, name) || json_at(c->absences, name, "until");
}

static void observe_member(struct contact *c, const struct ledger_validator *member, bool is_new,
                           int64_t now_us)
{
    bool reached = contact_reaches(c, member->name);
    if (reached && !member->live)
        json_object_set_new(c->absences, member->name,
                            json_pack("{sI sb}", "since", (json_int_t)now_us, "initial", is_new));
    else if (!reached && member->live)
        json_set_int(json_at(c->absences, member->name), "until", now_us);
}

void contact_observe(struct contact *c, const struct ledger_validator *members, size_t count, bool by_witness,
                     int64_t now_us)
{
    json_auto_t *known = c->names, *absences = c->absences;
    c->names = json_object();
    c->absences = json_object();
    for (const struct ledger_validator *member = members; member < members + count; member++) {
        char key[2 * TX_KEY_SIZE + 1];
        hex_encode(key, member->key, TX_KEY_SIZE);
        json_set_str(c->names, key, member->name);
        if (json_at(absences, member->name))
            json_object_set(c->absences, member->name, json_at(absences, member->name));
        if (member->self)
            snprintf(c->self, sizeof(c->self), "%s", member->name);
        else
            observe_member(c, member, !json_at(known, key), now_us);
    }
    if (by_witness && !c->by_witness)
        c->witness_from_us = now_us;
    if (by_witness || c->by_witness)
        c->witness_until_us = now_us;
    c->by_witness = by_witness;
}

/* Whether a member has come back since then, and was not just waited for at the start. */
static bool has_returned(const json_t *absence, int64_t first_us)
{
    int64_t until_us = json_int_or(0, absence, "until");
    return until_us >= first_us &&
           (!json_bool_at(absence, "initial") || until_us - json_int_or(0, absence, "since") >= CONNECT_US);
}

int64_t contact_returned_since(const struct contact *c, int64_t time_us)
{
    const char *name;
    json_t *absence;
    int64_t earliest_us = 0;
    json_object_foreach(c->absences, name, absence)
    {
        int64_t until_us = json_int_or(0, absence, "until");
        if (has_returned(absence, time_us) && (!earliest_us || until_us < earliest_us))
            earliest_us = until_us;
    }
    return earliest_us;
}

bool contact_was_partition(const struct contact *c, int64_t first_us, int64_t now_us)
{
    int64_t long_us = first_us < c->started_us ? INHERITED_FORK_US : LONG_FORK_US;
    return json_object_size(c->names) > 1 &&
           (contact_returned_since(c, first_us) || now_us - first_us >= long_us);
}

/* The latest loss, since a member may have been down for long before. */
int64_t contact_lost_at(const struct contact *c, int64_t first_us)
{
    const char *name;
    json_t *absence;
    int64_t latest_us = 0;
    json_object_foreach(c->absences, name, absence)
    {
        int64_t since_us = json_int_or(0, absence, "since");
        if (has_returned(absence, first_us) && since_us > latest_us)
            latest_us = since_us;
    }
    return latest_us && latest_us < first_us ? latest_us : first_us;
}

int64_t contact_long_absence(const struct contact *c, int64_t time_us)
{
    const char *name;
    json_t *absence;
    int64_t latest_us = 0;
    json_object_foreach(c->absences, name, absence)
    {
        int64_t since_us = json_int_or(0, absence, "since"), until_us = json_int_or(0, absence, "until");
        int64_t long_us = json_bool_at(absence, "initial") ? LONG_INITIAL_ABSENCE_US : LONG_ABSENCE_US;
        if (until_us > time_us && until_us - since_us >= long_us && since_us > latest_us)
            latest_us = since_us;
    }
    return latest_us;
}

int64_t contact_was_apart(const struct contact *c, const uint8_t key[TX_KEY_SIZE], int64_t made_us,
                          int64_t time_us)
{
    char text[2 * TX_KEY_SIZE + 1];
    hex_encode(text, key, TX_KEY_SIZE);
    const json_t *absence = json_at(c->absences, json_str_or_empty(c->names, text));
    int64_t until_us = json_int_or(0, absence, "until");
    bool apart = json_int_or(0, absence, "since") <= made_us && made_us <= until_us - CONNECT_US;
    return apart && until_us > time_us ? until_us : 0;
}

void contact_sides(const struct contact *c, int64_t first_us, int64_t now_us, json_t *side, json_t *others)
{
    const char *key;
    json_t *value;
    json_object_foreach(c->names, key, value)
    {
        const char *name = json_string_value(value);
        const json_t *absence = json_at(c->absences, name);
        int64_t until_us = json_int_or(absence ? now_us : 0, absence, "until");
        bool away = until_us >= first_us && until_us >= now_us - REPORT_SAME_MERGE_US;
        bool unknown = first_us < c->started_us && (!absence || json_bool_at(absence, "initial"));
        if (!strcmp(name, c->self) || !unknown)
            json_object_set_new(away ? others : side, name, json_true());
    }
    if (json_object_size(others))
        return;
    json_object_clear(side); /* the branches were apart although the nodes were connected */
    json_object_set_new(side, c->self, json_true());
}
