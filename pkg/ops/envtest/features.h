/*
 * Checks the items of --feature-gates and --runtime-config. katena has neither, so an item is accepted when
 * it asks for what katena does anyway. Pure.
 */
#ifndef KATENA_ENVTEST_FEATURES_H
#define KATENA_ENVTEST_FEATURES_H

#include "base/err.h"

/* NAME=BOOL. ERR_INVALID says how katena differs. */
int features_check_gate(const char *item, struct err *err);
/* GROUP/VERSION[/RESOURCE][=BOOL], or api/all, api/ga, api/beta or api/alpha. Fails in the same way. */
int features_check_api(const char *item, struct err *err);

#endif
