/* The decisions of the volume trash: what it takes, for how long, and how a volume comes back. Pure; results
 * are the caller's. */
#ifndef KATENA_VOLUME_TRASH_PLAN_H
#define KATENA_VOLUME_TRASH_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define TRASH_ENTRIES_MAX 1000 /* for each disk */
#define TRASH_ID_LENGTH 10
/* After a boot, the wall clock gets this long to be set before it is trusted. */
#define TRASH_BOOT_GRACE_US (600 * INT64_C(1000000))

struct trash_time {
    int64_t wall_us, uptime_us;
    char boot[40]; /* the kernel's boot ID */
};

enum trash_state {
    TRASH_ARRIVING, /* the data is at the volume's path, in the trash, or partly in each */
    TRASH_STORED,
    TRASH_RESTORING, /* likewise with the restored volume's path; that volume may exist */
    TRASH_PURGING,   /* part of the data may be deleted */
    TRASH_STATES,
};

struct trash_entry {
    struct trash_entry *next; /* the next newer one */
    char id[TRASH_ID_LENGTH + 1];
    enum trash_state state;
    json_t *volume;   /* trash_volume_record */
    int64_t sequence; /* orders the entries, whatever the clock does */
    int64_t bytes, retention_us;
    struct trash_time deleted;
};

/* How long the volume's data is kept; 0: it is deleted at once. settings: the namespace
 * TRASH_RETENTION_NAMESPACE. class may be NULL. */
int64_t trash_retention_us(const json_t *volume, const json_t *class, const json_t *settings);

/* The time until the entry expires; 0: it has. */
int64_t trash_remaining_us(const struct trash_entry *entry, const struct trash_time *now);

/* Of entries that are too many, oldest first, the one to purge: the oldest of the namespace with the most. */
struct trash_entry *trash_surplus_entry(struct trash_entry *const *entries, size_t count);

/* What is kept of a deleted PersistentVolume. */
json_t *trash_volume_record(const json_t *volume);
/* Whether two PersistentVolumes stand for the same data of the same namespace, across deletions and restores.
 */
bool trash_same_data(const json_t *volume, const json_t *other);

/* The entry's volume with the path that its data has in the trash: .trash/ID/ beside the original. */
json_t *trash_stored_volume(const struct trash_entry *entry);
/* The PersistentVolume to create for a claim, which may be NULL if only the path matters. That path is new,
 * so that a merge which replays the deletion of the old volume cannot reach the data. */
json_t *trash_restored_volume(const struct trash_entry *entry, const json_t *claim);

/* filter: {"namespace", "claim", "volume"}, each optional. */
bool trash_matches(const struct trash_entry *entry, const json_t *filter);
/* An item of `katena volume trash list`. */
json_t *trash_describe(const struct trash_entry *entry, const struct trash_time *now);

#endif
