/* The edges that a spec gives: the objects and the hosts that it names. Results are as in graph.h. */
#ifndef KATENA_DIAGNOSIS_CORE_REFERENCES_H
#define KATENA_DIAGNOSIS_CORE_REFERENCES_H

#include "diagnosis/core/graph.h"

/* The pod template of a workload. A pod is its own. */
const json_t *references_template(const json_t *object);
const json_t *references_containers(struct graph *g, const json_t *pod); /* init containers first */
const json_t *references_named(const json_t *list, const char *name);    /* the item with that name */

/* [{"kind", "name", "key": absent for all keys, "optional", "mounted"}]: ConfigMaps, Secrets and claims. */
const json_t *references_objects(struct graph *g, const json_t *pod);

/* [{"namespace", "name", "port": 0 if unknown}]: what is written like the address of a Service in the
 * commands, variables and ConfigMaps of a pod. Such a Service need not exist. */
const json_t *references_hosts(struct graph *g, const json_t *pod);

/* The IngressServiceBackends of an Ingress. */
const json_t *references_backends(struct graph *g, const json_t *ingress);

/* Whether a text has a name as a word of its own, in any case. */
bool references_mentions(const char *text, const char *name);

/* The number of a port that is given by number or by name; 0: no container has that name. */
int references_port(struct graph *g, const json_t *pod, const json_t *port);

/* The sum of the "requests" or "limits" of a pod's containers, in thousandths; 0: there is no limit. */
int64_t references_resource(const json_t *pod, const char *which, const char *resource);

#endif
