/*
 * What the files of report.h share. Times are the chain's (ledger_clock_us); sets are JSON objects.
 *
 *   report.c           the thread, and the journal of the current merge
 *   report_contact.c   which members were unreachable, and when; pure
 *   report_steps.c     records the rolled-back transactions (orphans) in the journal
 *   report_branch.c    finds in the chain the outcome of each, and what the other sides did
 *   report_twice.c     split brain: what ran on both sides; pure
 *   report_join.c      combines what several nodes report; pure
 *   report_store.c     writes MergeReports, and removes old ones
 */
#ifndef KATENA_MERGE_REPORT_INTERNAL_H
#define KATENA_MERGE_REPORT_INTERNAL_H

#include "merge/replayer_internal.h"
#include "merge/report/report.h"

/* Nodes that notice the end of a partition within this time report the same merge. */
#define REPORT_SAME_MERGE_US INT64_C(60000000)
#define REPORT_STEPS_MAX 100   /* listed for one node */
#define REPORT_INSTANCES_MAX 8 /* that are named of what ran twice */
#define REPORT_COUNTS_MAX 100  /* rows of counts for one node */

extern const struct client_resource report_resource;

/* ---- report_contact.c ---- */

struct contact {
    json_t
        *absences; /* by name: "since", "until" (absent while it lasts), "initial" (from this node's start) */
    json_t *names; /* by key in hex */
    char self[254];
    int64_t started_us;
    bool by_witness;
    int64_t witness_from_us, witness_until_us; /* when this side last was the majority by the witness */
};

void contact_init(struct contact *c, int64_t now_us);
void contact_free(struct contact *c);
void contact_observe(struct contact *c, const struct ledger_validator *members, size_t count, bool by_witness,
                     int64_t now_us);
/* Whether orphans, of which the first was accepted at first_us, come of a partition. */
bool contact_was_partition(const struct contact *c, int64_t first_us, int64_t now_us);
/* When that partition began. */
int64_t contact_lost_at(const struct contact *c, int64_t first_us);
/* Divides the members at its end: into side (with this node) and others, which may be down. Those of which
 * this node does not know, since it has restarted, go to neither. */
void contact_sides(const struct contact *c, int64_t first_us, int64_t now_us, json_t *side, json_t *others);
/* When the first member came back since then; 0: none has. */
int64_t contact_returned_since(const struct contact *c, int64_t time_us);
bool contact_reaches(const struct contact *c, const char *name);
/* Of the absences that ended after time_us and were more than a short interruption, when the latest began;
 * 0: there is none. */
int64_t contact_long_absence(const struct contact *c, int64_t time_us);
/* If a member that came back after time_us was out of reach at made_us, and not just starting: when it came
 * back. Else 0. */
int64_t contact_was_apart(const struct contact *c, const uint8_t key[TX_KEY_SIZE], int64_t made_us,
                          int64_t time_us);

/* ---- report_twice.c ---- */

/* Gathers in facts, an object, what one side's writes tell of pods, Jobs and Leases. */
bool side_facts_want(const struct resource_key *key);
void side_facts_note(json_t *facts, const struct orphan_part *part, int64_t time_us);
/* The items of a report's ranTwice, the caller's. nodes: the names of each side. */
json_t *report_ran_twice(const json_t *const facts[2], const json_t *const nodes[2]);

/* ---- report_steps.c ---- */

void report_note_orphan(struct api_server *server, json_t *journal, const struct tx *tx);
bool report_has_step(const json_t *journal, const uint8_t id[TX_ID_SIZE]);
void report_note_facts(struct api_server *server, json_t *facts, const struct tx *tx, int64_t time_us);
/* Which node accepted it, as a key in hex, and when. */
void report_writer_of(char node[2 * TX_KEY_SIZE + 1], int64_t *time_us, const struct tx *tx);
/* At most max bytes of a text, in whole characters; the caller's. */
json_t *report_text(const char *text, size_t len, size_t max);

/* ---- report_branch.c ---- */

/* What this node has to report of the merge in a journal, as a MergeReport without metadata; the caller's.
 * names: of the members, by key. NULL: it was stopped. */
json_t *report_of_journal(struct api_server *server, const json_t *journal, const json_t *names,
                          const atomic_bool *stop);

/* Whether the journal has another side's orphans, although this node's side has won. While three sides
 * reconnect, a node may follow another branch for a moment, and then return to its own. */
bool report_side_prevailed(struct api_server *server, const json_t *journal, const json_t *names);

/* ---- report_join.c ---- */

json_t *report_new(int64_t start_us, int64_t end_us);
json_t *report_names(const json_t *set); /* a sorted array */
bool report_is_same_merge(const json_t *a, const json_t *b);
/* Adds what one node knows. What it says of the writes that it accepted itself (node) replaces what others
 * have said of them. */
void report_join(json_t *report, const json_t *addition, const char *node);

/* ---- report_store.c ---- */

/* Joins addition with the report of its merge. ERR_NOT_FOUND: there is none, and create is false. */
int report_store(struct api_server *server, const json_t *addition, const char *node, bool create,
                 struct err *err);

#endif
