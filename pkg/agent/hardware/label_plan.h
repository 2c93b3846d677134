/*
 * Decides which hardware labels of a Node change. Pure.
 *
 * An annotation records the labels that katena has set, with their values. Any other label is left alone: one
 * that was there before, one whose value somebody has changed, and one that Node Feature Discovery claims.
 */
#ifndef KATENA_HARDWARE_LABEL_PLAN_H
#define KATENA_HARDWARE_LABEL_PLAN_H

#include <jansson.h>
#include <stdint.h>

#define HARDWARE_PREFIX "feature.node.kubernetes.io/"
#define HARDWARE_ANNOTATION "katena.io/hardware-labels" /* NAME=VALUE,... without the prefix */
#define HARDWARE_LABELS_MAX 512
#define HARDWARE_GRACE_US INT64_C(60000000)

/* Adds to found the recorded labels that have been missing for less than the grace period, so that the reset
 * of a device deletes no pod of a DaemonSet. missing holds since when, from call to call. */
void hardware_keep_missing(json_t *found, json_t *missing, const json_t *node, int64_t now_us);

/* A new merge patch that is valid for this version of the Node only; NULL if nothing changes. found is the
 * result of hardware_discover, or empty to remove all of katena's labels. */
json_t *hardware_label_patch(const json_t *node, const json_t *found);

#endif
