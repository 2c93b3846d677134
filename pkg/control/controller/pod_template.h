/* Builds pods from the template of their controller. Pure. */
#ifndef KATENA_CONTROLLER_POD_TEMPLATE_H
#define KATENA_CONTROLLER_POD_TEMPLATE_H

#include <jansson.h>
#include <stdint.h>

/* A new pod from spec.template of owner, in its namespace and with its name in front. Takes reference over,
 * which names the owner as controller. */
json_t *pod_from_template(const json_t *owner, json_t *reference);

/* The hash that names a template: letters of Kubernetes' name alphabet. */
#define POD_TEMPLATE_HASH_MAX 16
void pod_template_hash(char out[POD_TEMPLATE_HASH_MAX], const json_t *template, int64_t collisions);

#endif
