/* kube-apiserver's AdmissionConfiguration, for the two plugins that katena can configure. */
#ifndef KATENA_ADMISSION_ADMISSION_CONFIG_H
#define KATENA_ADMISSION_ADMISSION_CONFIG_H

#include "base/err.h"

#include <jansson.h>

#define POD_SECURITY_LABEL "pod-security.kubernetes.io/"

/* Reads the file and those that it names. Returns {PLUGIN: its valid configuration}, the caller's; or NULL,
 * with ERR_IO if a file cannot be read. The "defaults" of PodSecurity have the names of a namespace's labels.
 */
json_t *admission_config_read(const char *path, struct err *err);

#endif
