/* Chooses the controllers that run in the stand-in for kube-apiserver. Pure. */
#ifndef KATENA_ENVTEST_CONTROLLERS_H
#define KATENA_ENVTEST_CONTROLLERS_H

#include "base/err.h"

#include <jansson.h>

#define ENVTEST_CONTROLLERS_VARIABLE "KATENA_ENVTEST_CONTROLLERS"
#define ENVTEST_SCHEDULER "scheduler"

/* A new object whose members are the controllers that kube-apiserver has itself, and those that the value of
 * the variable names (may be NULL). NULL with ERR_INVALID: a name is unknown. */
json_t *envtest_controllers(const char *wanted, struct err *err);

#endif
