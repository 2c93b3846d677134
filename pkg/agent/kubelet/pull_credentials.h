/*
 * Which credentials a pod's imagePullSecrets have for an image. Pure.
 *
 * A Secret of the type kubernetes.io/dockerconfigjson (or the older kubernetes.io/dockercfg) names
 * registries, whole or down to a path ("registry.example:5000/team"); "*" stands for any text within one part
 * of a host's name.
 */
#ifndef KATENA_KUBELET_PULL_CREDENTIALS_H
#define KATENA_KUBELET_PULL_CREDENTIALS_H

#include <jansson.h>

/* Those of an array of Secrets that are for the image, the most specific first: an array of
 * {"registry", "username", "password", "secret": its uid}, the caller's. What cannot be read is left out. */
json_t *pull_credentials(const json_t *secrets, const char *image);

#endif
