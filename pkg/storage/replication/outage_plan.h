/*
 * The outages of a replica: the periods in which no pod ran on it, because its node was down or had fenced
 * the pods. They distinguish a node that returns after a failure from one that has served through a partition
 * (split_brain_plan.h). Pure.
 *
 * They are the member "service" of the replica's note, in microseconds of the wall clock:
 *
 *     "seen"     when a pod was last seen on it
 *     "stopped"  true: no pod has run since
 *     "outages"  [{"from", "until", and the "boot" and "uptime" of its end}]: the most recent ones
 */
#ifndef KATENA_REPLICATION_OUTAGE_PLAN_H
#define KATENA_REPLICATION_OUTAGE_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct outage_clock {
    int64_t wall_us, uptime_us;
    char boot[40]; /* the kernel's boot ID */
};

/* Records in the note whether a pod runs on the replica now. It also corrects the ends of outages in this
 * boot: a host without a hardware clock starts its pods before it knows the time. */
void outage_observe(json_t *note, bool running, const struct outage_clock *now);

/* Whether the note shows that no pod ran at that time. Notes of releases before 0.11.0 never do. */
bool outage_covers(const json_t *note, int64_t time_us);

#endif
