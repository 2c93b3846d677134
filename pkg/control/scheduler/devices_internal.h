/* Shared by the parts of devices.h. */
#ifndef KATENA_SCHEDULER_DEVICES_INTERNAL_H
#define KATENA_SCHEDULER_DEVICES_INTERNAL_H

#include "scheduler/devices.h"

#define SCHED__PICKS_MAX 256 /* devices that one pod gets at once */

/* A device of a slice. */
struct sched__offer {
    const json_t *slice; /* its spec */
    const json_t *device;
    bool taken;
};

/* One way to meet a request. */
struct sched__wish {
    const json_t *claim, *class;
    char *name;   /* "request" or "request/alternative" */
    size_t rank;  /* among the ways of its request */
    size_t next;  /* the first wish of the next request */
    size_t count; /* 0: all */
    bool admin;
    const struct sched__offer **offers; /* that its selectors take */
    size_t offer_count;
};

struct sched__pick {
    const struct sched__wish *wish;
    const struct sched__offer *offer;
};

struct sched_devices {
    struct sched_device_objects objects;
    char *refusal;
    struct sched__offer *offers;
    size_t offer_count;
    json_t *unsound; /* the specs of the slices whose pools are being written, or name a device twice */
    struct sched__wish *wishes;
    size_t wish_count;
    /* What the last search has found; preemption asks about one node many times. */
    char *searched;
    const char *failure;
    struct sched__pick picks[SCHED__PICKS_MAX];
    size_t pick_count;
};

#endif
