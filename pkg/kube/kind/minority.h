/* Special cases for writes of some kinds on the minority side of a partition. Pure. */
#ifndef KATENA_KIND_MINORITY_H
#define KATENA_KIND_MINORITY_H

#include "kind/kind.h"

/* The namespace whose partition policy protects an object without one: a Namespace's own name, that of a
 * PersistentVolume's claim. NULL: there is none. Borrowed from the object. */
const char *minority_tied_namespace(const struct schema_kind *kind, const json_t *object);

/* Whether some writes of the kind are needed to recover, and whether this is one: it changes nothing but a
 * Node's out-of-service taints, or creates a Node with one. */
bool minority_may_recover(const struct schema_kind *kind);
bool minority_recovers(const struct schema_kind *kind, const struct kind_change *change);

/* Whether a controller's write only says what this side can reach: the state of nodes, the readiness of their
 * pods, endpoints, Events. */
bool minority_observes(const struct schema_kind *kind, const struct kind_change *change);

/* Whether the Leases of a namespace are heartbeats of nodes, and elect nobody. */
bool minority_is_heartbeat(const struct schema_kind *kind, const char *namespace);

/* Of a Lease; "": nobody holds it. */
const char *minority_lease_holder(const json_t *lease);

#endif
