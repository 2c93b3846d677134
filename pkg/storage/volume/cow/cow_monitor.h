/*
 * Runs cow_maintain for all images of a node's copy-on-write volumes. It has a thread from the first wake on,
 * and no timer while there is no image.
 */
#ifndef KATENA_VOLUME_COW_MONITOR_H
#define KATENA_VOLUME_COW_MONITOR_H

struct cow_monitor;

/* data_dir outlives it. */
struct cow_monitor *cow_monitor_new(const char *data_dir);
/* There may be a new image. Any thread. */
void cow_monitor_wake(struct cow_monitor *monitor);
void cow_monitor_free(struct cow_monitor *monitor);

#endif
