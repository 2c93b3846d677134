/* Huge pages: those that the host has reserved, and their sizes by name. Any thread. */
#ifndef KATENA_CGROUP_HUGE_PAGES_H
#define KATENA_CGROUP_HUGE_PAGES_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define HUGE_PAGES_MEDIUM "HugePages" /* of an emptyDir; a size may follow a hyphen */

/* Bytes by resource, {"hugepages-2Mi": 8388608}, for each size that the kernel knows; the caller's.
 * *set_aside: their sum. */
json_t *huge_pages_of_host(int64_t *set_aside);

/* The size of a resource's pages as cgroups name it, "2MB"; the caller's. NULL: it is another resource. */
char *huge_pages_cgroup_size(const char *resource);

/* Whether the pod or one of its containers has a limit of some. */
bool huge_pages_wanted(const json_t *pod);

/* The size of the pages of an emptyDir, in bytes. It has to be one that the pod has a limit of. */
int huge_pages_of_medium(int64_t *out, const json_t *pod, const char *medium, struct err *err);

#endif
