/*
 * Validates the registries' hosts.toml files, which users write and the node's containerd reads. containerd
 * skips an invalid file or key, and at most reports that in its own log.
 *
 * Each mistake is reported as a string that begins with the path and quotes no value of the file. Any thread.
 */
#ifndef KATENA_CRI_REGISTRY_HOSTS_H
#define KATENA_CRI_REGISTRY_HOSTS_H

#include "base/err.h"

#include <jansson.h>

/* Where containerd looks, in this order: below the data directory, and on the host. */
#define REGISTRY_HOSTS_GENERATED "/containerd/hosts" /* from registries.yaml */
#define REGISTRY_HOSTS_OWN "/registries"
#define REGISTRY_HOSTS_SHARED "/etc/containerd/certs.d"

/* Of the files that count for pulls from one registry, such as "docker.io". ERR_INVALID: a mistake. */
int registry_hosts_check(const char *data_dir, const char *registry, struct err *err);

/* Of all: an array with the first mistake of each registry, the caller's. A file that registries
 * (registries.h) hides is one, too. */
json_t *registry_hosts_mistakes(const char *data_dir, const json_t *registries);

#endif
