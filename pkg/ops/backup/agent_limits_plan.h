/*
 * How much of a server's time and of its backup target an agent gets, which may be stolen
 * (docs/internals/agents.md#backups). Pure; times are monotonic.
 */
#ifndef KATENA_BACKUP_AGENT_LIMITS_PLAN_H
#define KATENA_BACKUP_AGENT_LIMITS_PLAN_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#define AGENT_COPIES_MAX 32                  /* at once */
#define AGENT_COPIES_YOUNG_MAX 4             /* of those, that began less than this time ago: */
#define AGENT_COPY_YOUNG_US INT64_C(5000000) /* an ordinary one has ended by then */
#define AGENT_DAY_US INT64_C(86400000000)

/* How long a copy may take that begins beside so many others; 0: it may not begin yet. The last places are
 * given only for minutes, so that no number of agents can hold them all. */
int64_t agent_copy_duration_us(size_t running, size_t young);

/* The bytes that an agent with this array of volumes may add in a day. It cannot raise their capacities. */
int64_t agent_daily_bytes(const json_t *volumes);
/* What counts as sent after some time, of the bytes that counted before. */
int64_t agent_sent_bytes(int64_t before, int64_t daily, int64_t elapsed_us);

#endif
