/*
 * The Container Device Interface for a runtime that lacks it: what the files of drivers say about a device
 * becomes variables, mounts and device files, which every runtime takes. Any thread.
 */
#ifndef KATENA_KUBELET_CDI_H
#define KATENA_KUBELET_CDI_H

#include "base/err.h"

#include <jansson.h>

/* Those of the host that can be read, in a new list; a later one goes before an earlier one. */
json_t *cdi_read_specs(void);

/* Adds a device, "vendor/class=name", to an Allocation (cri/plugin.proto). ERR_NOT_FOUND: no spec has it.
 * ERR_INVALID: it needs what only a runtime can do, such as hooks. Pure. */
int cdi_resolve(json_t *allocation, const json_t *specs, const char *device, struct err *err);

#endif
