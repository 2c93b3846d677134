/* Device selectors: expressions over the variable `device`. Threads and memory are as in cel.h. */
#ifndef KATENA_CEL_DEVICE_H
#define KATENA_CEL_DEVICE_H

#include "cel/cel.h"

struct cel_selector {
    const struct cel_program *program;
    const struct cel_type *device;
};

/* expression is a JSON string. NULL with ERR_INVALID. */
const struct cel_selector *cel_selector_compile(struct cel_unit *unit, const json_t *expression,
                                                struct err *err);
/* device is one of a ResourceSlice of the driver. The run is cleared afterwards. ERR_INVALID: the expression
 * has failed. */
int cel_selector_matches(const struct cel_selector *selector, struct cel_run *run, const char *driver,
                         const json_t *device, bool *out, struct err *err);

/* Whether a text will do as an attribute of the type version. */
bool cel_is_version(const char *text);

#endif
