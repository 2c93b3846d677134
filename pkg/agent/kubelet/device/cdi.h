/*
 * The Container Device Interface (CDI) for a runtime that lacks it. Translates a device's entry in the
 * drivers' spec files into environment variables, mounts and device nodes, which every runtime accepts. Any
 * thread.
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
