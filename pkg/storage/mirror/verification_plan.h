/*
 * When a secondary compares which part of its replica with the primary's. Pure.
 *
 * DRBD does not tell a verification that has ended from one that was aborted. So a slice counts only if the
 * local disk has read that much, and the record's epoch, which rises with each resync, is the same.
 * A pause as long as the slice follows it, and a node verifies one slice at a time. DRBD takes all that a
 * slow node has meanwhile, so a slice is sized to last VERIFICATION_SLICE_US at the rate of the one before.
 */
#ifndef KATENA_MIRROR_VERIFICATION_PLAN_H
#define KATENA_MIRROR_VERIFICATION_PLAN_H

#include "mirror/drbd_status.h"

#define VERIFICATION_SLICE_MIN (UINT64_C(16) << 20)
#define VERIFICATION_SLICE_FIRST (UINT64_C(64) << 20)
#define VERIFICATION_SLICE_MAX (UINT64_C(1) << 30)
#define VERIFICATION_SLICE_US INT64_C(10000000)
#define VERIFICATION_PAUSE_MIN_US INT64_C(1000000)

/* The progress; begins as zeros. Times are monotonic. */
struct verification {
    uint64_t subject;     /* of the view */
    uint64_t start, end;  /* the bytes before start are equal; end: of the running slice, or 0 */
    uint64_t slice;       /* the size of the next; 0: it is the first */
    uint64_t read_before; /* this and the next two: when that began */
    int64_t epoch, began_us;
    int64_t pause_end_us;
};

struct verification_view {
    struct drbd_status drbd;
    bool in_sync;
    bool is_due;
    uint64_t subject; /* differs after either replica was attached anew, which starts it over */
    int64_t epoch, now_us;
};

enum verification_step {
    VERIFICATION_IDLE,  /* until DRBD or the record changes */
    VERIFICATION_PAUSE, /* until pause_end_us */
    VERIFICATION_START, /* the slice from start to end */
    VERIFICATION_EQUAL,
    VERIFICATION_UNEQUAL,
};

/* Also updates the progress. */
enum verification_step verification_next(struct verification *progress, const struct verification_view *v);

#endif
