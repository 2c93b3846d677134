/*
 * Finds the change that led to a cause. Being recent is never enough: a change must have altered the fields
 * that the cause is about, or have made the faulty condition true.
 *
 * Each function returns whether it found such a change. The finding keeps the newest of all that were found.
 */
#ifndef KATENA_DIAGNOSIS_CORE_BLAME_H
#define KATENA_DIAGNOSIS_CORE_BLAME_H

#include "diagnosis/core/finding.h"

struct blame_span {
    int64_t from_us, until_us;
    int64_t created_from_us; /* the creation of an object counts only from then on */
};
/* For what is wrong by the objects alone, however long it took to show. */
#define BLAME_ANY_TIME ((struct blame_span){0, INT64_MAX, 0})
#define BLAME_ANY_UPDATE ((struct blame_span){0, INT64_MAX, INT64_MAX})
/* The minutes before a symptom began: with and without the objects that were created just then. */
struct blame_span blame_before(int64_t since_us);
struct blame_span blame_updates_before(int64_t since_us);

int64_t blame_time(const json_t *change); /* 0 for NULL */
const json_t *blame_object(const json_t *change);
bool blame_take(struct finding *f, const json_t *change);
/* The changes of the objects of a kind in a namespace, newest first. name NULL: of all. */
const json_t *blame_changes(struct graph *g, const char *kind, const char *namespace, const char *name);

/* paths has spaces between paths, and slashes between their steps. In a list, a step is the name of an item,
 * or an asterisk for all. */
bool blame_fields(struct finding *f, const json_t *object, const char *paths, struct blame_span span);
/* The same in the pod spec of the workload that a pod or a ReplicaSet belongs to, and in one container of it.
 */
bool blame_pod_spec(struct finding *f, const json_t *pod, const char *paths, struct blame_span span);
bool blame_container(struct finding *f, const json_t *pod, const char *container, const char *paths,
                     struct blame_span span);
/* What decides how a container behaves: its image, command, variables and mounts, and the keys that the pod
 * reads from ConfigMaps and Secrets. */
bool blame_program(struct finding *f, const json_t *pod, const char *container, struct blame_span span);
bool blame_configuration(struct finding *f, const json_t *pod, struct blame_span span);

/* Whether a version of an object has the fault. version is NULL where the object did not exist. */
typedef bool (*blame_fault_fn)(struct graph *g, const json_t *version, const void *arg);
/* The change that gave an object a fault which it still has. A ref with the name "" stands for all of its
 * kind. */
bool blame_fault(struct finding *f, const json_t *ref, blame_fault_fn has_fault, const void *arg,
                 struct blame_span span);
bool blame_deletion(struct finding *f, const json_t *ref);

#endif
