/*
 * Runs cow_maintain for all images of a node's copy-on-write volumes, and warns on the claim of a volume
 * whose image or replica is almost full or damaged. It has a thread from the first wake on, and no timer
 * while there is neither.
 */
#ifndef KATENA_VOLUME_COW_MONITOR_H
#define KATENA_VOLUME_COW_MONITOR_H

#include "client/event.h"

struct cow_monitor;

/* data_dir and events outlive it. */
struct cow_monitor *cow_monitor_new(const char *data_dir, struct event_recorder *events);
/* Of a PersistentVolume; image: of image_health_file if it is on this node, or NULL. Any thread. */
void cow_monitor_note(struct cow_monitor *monitor, const json_t *volume, const char *image);
/* There may be a new image. Any thread. */
void cow_monitor_wake(struct cow_monitor *monitor);
void cow_monitor_free(struct cow_monitor *monitor);

#endif
