/* Which replica of a replicated volume survives a split brain, as far as the kubelet needs to know. Pure. */
#ifndef KATENA_VOLUME_REPLICA_VERDICT_H
#define KATENA_VOLUME_REPLICA_VERDICT_H

#include <jansson.h>

/* In rising order of weight: the verdict on a pod is the greatest of those on its volumes. */
enum replica_verdict { REPLICA_STAYS, REPLICA_UNDECIDED, REPLICA_SET_ASIDE };

/* What becomes of the replica that a running pod has mounted on this node. volume is a kept PersistentVolume.
 * The node that it names may yet lose the comparison (replication/split_brain_plan.h), and then deletes its
 * pods.
 */
enum replica_verdict replica_verdict(const json_t *volume, const char *node);

#endif
