/*
 * Finds what an object loses in katena because it relies on a component that k3s bundles, and says what to do
 * instead (docs/install/from-k3s.md). One table serves the report of an import and the Events of a node
 * (reporter.h). Pure, but for the lists that it asks its caller for.
 *
 * A resource is named as in plan.h.
 */
#ifndef KATENA_IMPORT_FINDINGS_H
#define KATENA_IMPORT_FINDINGS_H

#include <jansson.h>
#include <stdbool.h>

#define FINDINGS_COMPONENT "k3s-compatibility" /* of the Events */
#define FINDINGS_REASON "K3sFeatureMissing"

/* The cluster in which the object is to work. */
struct findings_cluster {
    json_t *(*list)(void *arg, const char *resource); /* a new array, or NULL for none */
    void *arg;
    json_t *cache;        /* an empty object at first; the caller frees it */
    const json_t *source; /* of an import (plan.h); otherwise NULL */
};

struct findings {
    json_t *messages; /* all of them, for a report */
    json_t *events; /* those that need an Event, at most a few; for the others a component records its own */
};

/* cluster NULL: it finds at least what it would find in any cluster, which rules most objects out cheaply. */
struct findings findings_of(const char *resource, const json_t *object, struct findings_cluster *cluster);
void findings_free(struct findings *findings);
#define findings_auto __attribute__((cleanup(findings_free)))

/* Where a node has to watch a resource for Events. NULL: nowhere; "": in all namespaces. Static. */
const char *findings_watched_in(const char *resource);

/* Whether it is a Plan of the system-upgrade-controller that installs k3s. */
bool findings_upgrades_k3s(const char *resource, const json_t *object);

#endif
