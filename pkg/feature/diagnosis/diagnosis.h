/*
 * Gathers the facts that a user may read, and diagnoses them (core/diagnosis_plan.h). Nothing runs between
 * requests. The calls read the store and ask the other nodes, so never make them on an HTTP thread.
 */
#ifndef KATENA_DIAGNOSIS_DIAGNOSIS_H
#define KATENA_DIAGNOSIS_DIAGNOSIS_H

#include "health/visible_objects.h"

/* The caller's Diagnosis (docs/operations/diagnosis.md) of an object. resource is as kubectl takes it. If
 * resource and name are "", it is of the namespace; if that is "" too, of the cluster. NULL with err: there
 * is no such thing, or the user may not read it, or the node is too busy. */
json_t *diagnosis_run(const struct visible_objects *sight, const char *resource, const char *namespace,
                      const char *name, struct err *err);

/* Gives the first problems (health/problem.h) of an array the member "diagnosis", where there is a finding
 * about their object. It has no logs and no summary of the change, since alerts leave the cluster. */
void diagnosis_explain_problems(struct api_server *server, json_t *problems);

#endif
