/*
 * SELinux support, on a node that is configured to use it. The runtime labels containers and their volumes;
 * this is the node's part of the work. See docs/workloads/pods.md. Any thread.
 */
#ifndef KATENA_VOLUME_SELINUX_H
#define KATENA_VOLUME_SELINUX_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* *out, the caller's: the label that the host's policy gives to the files of containers. Fails, with the way
 * out, where no container could start with a label. */
int selinux_file_label(char **out, struct err *err);

/* Whether the file system at path takes other labels: it is neither read-only, nor mounted with one. */
bool selinux_can_relabel(const char *path);

/* ---- pure ---- */

/* The value in a file of lines NAME=VALUE, without blanks and quotes. The caller's; NULL: there is none. */
char *selinux_setting(const char *text, const char *name);

/* The seLinuxOptions that count for a container, borrowed; container NULL: for the sandbox. NULL: none. */
const json_t *selinux_options(const json_t *pod, const json_t *container);

/* The option of mount that labels a volume of the pod as a whole, which spares the walk over its files.
 * volume is its PersistentVolume. The caller's; NULL: the files are to be labelled. */
char *selinux_mount_option(const char *file_label, const json_t *pod, const char *name, const json_t *volume);

#endif
