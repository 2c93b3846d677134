/*
 * The crash record: what the threads of a process were working on when it died. For quarantine.c.
 *
 * The record is a mapped file on a tmpfs (file_run_dir): it survives the process but not a reboot, and costs
 * no disk write. A clean exit removes it. A process that finds one tracks its work for ten minutes. If it
 * dies, too, the next one looks for a suspect: the work that had taken the most memory, if that was much, or
 * else the work of the thread that crashed. Merely being in progress at a SIGKILL makes no work a suspect. A
 * second crash with the same suspect confirms it as the cause.
 */
#ifndef KATENA_QUARANTINE_CRASH_RECORD_H
#define KATENA_QUARANTINE_CRASH_RECORD_H

#include <stdbool.h>

struct crash_subject {
    char component[96], group[256], resource[64], key[512], family[128];
};

struct crash_verdict {
    struct crash_subject subject;
    bool crashed; /* else it took the memory */
};

/* Begins the record of this run, which has a name of its own in each process of a node.
 * True: the runs before it have convicted *verdict. Neither this nor close may
 * run beside the other functions. */
bool crash_record_open(const char *data_dir, const char *name, struct crash_verdict *verdict);
void crash_record_close(void);

/* Any thread. */
bool crash_record_tracks(void);
/* NULL: the work is not tracked. The same thread leaves the slot. */
struct crash_slot *crash_record_enter(const struct crash_subject *subject);
void crash_record_leave(struct crash_slot *slot);

#endif
