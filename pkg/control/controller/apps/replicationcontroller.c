/* The ReplicationController controller: the ReplicaSet controller's logic, applied to another kind. */
#include "controller/apps/replicaset.h"

static const struct client_resource resource = {"", "v1", "replicationcontrollers"};

const struct controller_type replicationcontroller_controller = {
    .name = "replicationcontroller",
    .component = "replication-controller",
    .account = "replication-controller",
    .needs = NEEDS(KIND_POD),
    .size = sizeof(struct replica_controller),
    .kind = &resource,
    .outlines = true,
    .start = adopter_start,
    .stop = adopter_stop,
    .event = replicaset_event,
    .again = replicaset_again,
    .shared = adopter_key_is_orphan,
    .sync = replicaset_sync,
};
