/*
 * Keeps the hardware labels of this host's Node up to date (docs/workloads/hardware-labels.md), on a thread
 * of its own. It writes only when a label changes, and retries a write that fails.
 */
#ifndef KATENA_HARDWARE_LABELER_H
#define KATENA_HARDWARE_LABELER_H

#include "client/client.h"

struct hardware_labeler;

/* If not enabled, it only removes the labels of an earlier run, and returns NULL if there are none. The
 * arguments are borrowed until the stop. */
struct hardware_labeler *hardware_labeler_start(struct client *client, const char *node_name, bool enabled);
void hardware_labeler_stop(struct hardware_labeler *labeler); /* takes NULL */

#endif
