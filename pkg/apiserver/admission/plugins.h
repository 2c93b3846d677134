/*
 * Kubernetes' admission plugins: their names, and the steps of admission.c that belong to each. The profile
 * says which are on (context/profile.h). Any thread.
 */
#ifndef KATENA_ADMISSION_PLUGINS_H
#define KATENA_ADMISSION_PLUGINS_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

struct api_call;
typedef int (*admission_step_fn)(struct api_call *call, json_t *object);

/* The bit of enum api_plugin that turns this plugin on or off. It is 0 for one that is always as wanted.
 * ERR_INVALID says why it cannot be so. */
int admission_plugin_find(unsigned *bit, const char *name, bool on, struct err *err);

/* False: the step belongs to a plugin that is off. A step with parts of several plugins asks for itself. */
bool admission_step_is_on(admission_step_fn step);

/* The step of OwnerReferencesPermissionEnforcement (admission_owner_references.c). */
int admission_owner_references(struct api_call *call, json_t *object);

/* The other plugins that are off by default (admission_event_rate.c, admission_hardening.c). */
int admission_event_rate(struct api_call *call, json_t *event);
int admission_always_pull(struct api_call *call, json_t *pod);
int admission_external_ips(struct api_call *call, json_t *service);

/* The partition policy label of a ServiceAccount (admission_partition.c). */
int admission_account_policy(struct api_call *call, json_t *object);

#endif
