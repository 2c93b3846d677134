/* Shared by the parts of devices.h. */
#ifndef KATENA_SCHEDULER_DEVICES_INTERNAL_H
#define KATENA_SCHEDULER_DEVICES_INTERNAL_H

#include "scheduler/devices.h"

#define SCHED__PICKS_MAX 256 /* devices that one pod gets at once */

/* A device of a slice. */
struct sched__offer {
    const json_t *slice; /* its spec */
    const json_t *device;
    const json_t *place; /* which of the two says where it can be used */
    char *id;
    bool taken;            /* as a whole */
    const json_t *shares;  /* what claims have of its capacity; NULL: none has a share */
    json_t *needs;         /* the counters that it would consume; NULL: none, or it does already */
    json_t *counters_left; /* of its pool, whose devices all have the same object */
};

/* One way to meet a request. */
struct sched__wish {
    const json_t *claim, *class;
    json_t *tolerations;
    json_t *tainted; /* the ids of the offers that it does not tolerate */
    json_t *shares; /* by the id of each offer that allows multiple allocations, what it would take of that */
    char *name;     /* "request" or "request/alternative" */
    size_t rank;    /* among the ways of its request */
    size_t next;    /* the first wish of the next request */
    size_t count;   /* 0: all */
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
    json_t *shares;  /* those of the offers, by their ids */
    struct sched__wish *wishes;
    size_t wish_count;
    /* What the last search has found; preemption asks about one node many times. */
    char *searched;
    const char *failure;
    struct sched__pick picks[SCHED__PICKS_MAX];
    size_t pick_count;
};

/* ---- devices_sharing.c ---- */

/* Adds what a claim has of the capacity of devices. */
void sched__note_shares(json_t *shares, const json_t *claim);
/* Sets needs and counters_left of the offers of a pool, which is a list of the specs of its slices. */
void sched__count_pool(struct sched__offer *offers, size_t count, const json_t *pool);
/* Whether a device has the capacity that a request asks for. If it allows multiple allocations, *share is
 * what the request would take, and is the caller's. */
bool sched__has_capacity(const struct sched__offer *offer, json_t *requests, json_t **share);
/* NULL: it takes the whole device. */
json_t *sched__share_of(struct sched__pick pick);
/* Whether counters and capacity suffice for one more pick. Adds its work to *steps. */
bool sched__has_room(const struct sched_devices *d, struct sched__pick pick, int64_t *steps);
/* Adds shareID and consumedCapacity to the result of a pick that is a share. */
void sched__add_share(json_t *result, struct sched__pick pick);

/* ---- devices_binding.c ---- */

/* Why an allocation will not be ready for binding; NULL: it is, or may become so. */
const char *sched__binding_failure(const json_t *claim, int64_t now_us);

#endif
