/*
 * The capabilities of a node's binary, as the node publishes them in its validator object (registry.h):
 *
 *   "program":{"kinds":"apps:daemonsets,statefulsets batch:jobs","level":1,"version":"0.2.0"}
 *
 *   kinds        what it serves in addition to the kinds of 0.1.0: groups, each with its resources; the core
 *                group has no name. Left out when there are none.
 *   level        its feature level: the newest rules, formats and protocol that it supports; 0 in 0.1.0.
 *   lowestLevel  the lowest level of any binary that this node has run. Releases before 0.11.0 drop it.
 *   version      of the binary, for people.
 *
 * 0.1.0 publishes nothing, and drops this member when it rewrites other nodes' objects. No rule of the chain
 * depends on any of this.
 */
#ifndef KATENA_VALIDATOR_PROGRAM_H
#define KATENA_VALIDATOR_PROGRAM_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PROGRAM_LEVEL 9           /* of this program */
#define PROGRAM_LEVEL_COUNTERS 2  /* limits of counters bind blocks, and rebased claims need not fit */
#define PROGRAM_LEVEL_SEALING 3   /* Secrets may be sealed with later keys */
#define PROGRAM_LEVEL_LOST 4      /* a validator may be Lost */
#define PROGRAM_LEVEL_PARTITION 5 /* partition policies; in force once all members have this level */
#define PROGRAM_LEVEL_LOCKS 6     /* objects may be locked to user keys */
#define PROGRAM_LEVEL_BILLING 6   /* all nodes keep unpaid blocks, and guard owners and funds */
#define PROGRAM_LEVEL_KEYS 7      /* the cluster's keys may be replaced, and certificates revoked */
#define PROGRAM_LEVEL_AGENTS 7    /* nodes that are not members may join */
#define PROGRAM_LEVEL_COMMITTEE 7 /* members need not vote, or be connected to each other */
#define PROGRAM_LEVEL_POD_CIDRS 7 /* there may be several pod ranges */
#define PROGRAM_LEVEL_VOIDING 8   /* new locks are dated, and all servers together can void them */
#define PROGRAM_LEVEL_READ_INDEX \
    8 /* a node tells its head when it is asked; in force for each that has this level */
#define PROGRAM_LEVEL_MAJORITY 8 /* blocks may have BLOCK_MAJORITY, which the fork choice prefers */
#define PROGRAM_LEVEL_STAGED 8   /* blocks may have BLOCK_STAGED, and rounds are fine (consensus/round.h) */
#define PROGRAM_LEVEL_FINAL 9    /* with a quorum, the writes of all clients are staged */
#define PROGRAM_LEVEL_SENT_HEIGHT 9 /* forwarded transactions name the height at which they were sent */
#define PROGRAM_LEVEL_DISTANCE 9    /* voters that are far from a quorum produce no blocks */
#define PROGRAM_VERSION_MAX 32
#define PROGRAM_KINDS_MAX 2048

struct program {
    uint32_t level; /* 0: the first release, or a node that has not said anything yet */
    char version[PROGRAM_VERSION_MAX];
    char kinds[PROGRAM_KINDS_MAX];
    uint32_t lowest_level; /* 0: a release before 0.11.0 has run on the node */
};

/* The member of a validator's object. What cannot be read counts as not said. */
void program_parse(struct program *out, const json_t *value);
json_t *program_dump(const struct program *program); /* the caller's; NULL when nothing is said */

bool program_equal(const struct program *a, const struct program *b);

/* Adds a kind, unless the first release knows it. Those of a group come one after the other. False: there is
 * no room. */
bool program_add_kind(struct program *program, const char *group, const char *resource);

/* Whether a program that says this of its kinds (program.kinds) serves one; "" is the first release. */
bool program_serves(const char *kinds, const char *group, const char *resource);
/* Each kind of such a text; the strings are valid during the call. */
typedef void (*program_kind_fn)(void *arg, const char *group, const char *resource);
void program_each_kind(const char *kinds, program_kind_fn fn, void *arg);
/* How many it serves beside those of the first release. */
size_t program_kind_count(const char *kinds);

#endif
