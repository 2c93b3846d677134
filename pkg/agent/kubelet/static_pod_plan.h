/* Builds the Pod object for a static pod's manifest file. Pure. */
#ifndef KATENA_KUBELET_STATIC_POD_PLAN_H
#define KATENA_KUBELET_STATIC_POD_PLAN_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* Of the text of a file with this name, for a Node. The caller's; NULL with err. */
json_t *static_pod_new(const char *file, const char *text, size_t len, const json_t *node, struct err *err);

/* The name of the file that a Pod was made of, borrowed; NULL: it is no static pod. Its node deletes a Pod
 * that says so without reason. */
const char *static_pod_file(const json_t *pod);

/* Whether two were made of the same. */
bool static_pod_same(const json_t *a, const json_t *b);

#endif
