/*
 * Image locality: the images that nodes report in status.images, and their score for a pod. Images are
 * identified by hashes of their names: a collision costs only a pull. Pure.
 */
#ifndef KATENA_SCHEDULER_IMAGES_H
#define KATENA_SCHEDULER_IMAGES_H

#include "scheduler/model.h"

/* In place of those that the node had; told NULL: none. */
void sched_images_set(struct sched_model *m, struct sched_node *node, const json_t *told);

/* Adds 0 to 100 to the score of each node, by the bytes that the pod need not pull there. */
void sched_images_score(const struct sched_model *m, const json_t *pod, const struct sched_node *const *nodes,
                        int64_t *scores, size_t count);

#endif
