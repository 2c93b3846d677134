/*
 * Finds the registry credentials for an image in a pod's imagePullSecrets. Pure.
 *
 * A Secret of the type kubernetes.io/dockerconfigjson (or the older kubernetes.io/dockercfg) names
 * registries, optionally with a path ("registry.example:5000/team"); "*" matches any text within one label of
 * a host name.
 */
#ifndef KATENA_KUBELET_PULL_CREDENTIALS_H
#define KATENA_KUBELET_PULL_CREDENTIALS_H

#include <jansson.h>

/* Those of an array of Secrets that are for the image, the most specific first: an array of
 * {"registry", "username", "password", "secret": its uid}, the caller's. What cannot be read is left out. */
json_t *pull_credentials(const json_t *secrets, const char *image);

#endif
