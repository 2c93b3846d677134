/* The environment of a container: its own variables, those from config maps and secrets, and the addresses
 * of the services in its namespace. */
#ifndef KATENA_KUBELET_POD_ENV_H
#define KATENA_KUBELET_POD_ENV_H

#include "client/client.h"
#include "volume/fields.h"

#define POD_ENV_BYTES_MAX ((size_t)16 << 20) /* pod_env_size of all containers of a pod */

/* *env becomes an object of strings in the order of definition; the caller owns it. Errors are worded as
 * Kubernetes words them in CreateContainerConfigError. ERR_TOO_LARGE: no process can be started with these
 * variables and the container's command and args. */
int pod_env(json_t **env, struct client *client, const struct fields_context *context,
            const json_t *container, struct err *err);

/* The bytes that the variables of pod_env and the container's command and args take in a process. Pure. */
size_t pod_env_size(const json_t *env, const json_t *container);

/* Adds the variables of a service with a cluster address. Pure. */
void pod_env_service(json_t *env, const json_t *service);

#endif
