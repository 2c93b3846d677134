/* JSONPath, as CustomResourceDefinitions use it. Pure; values are borrowed. */
#ifndef KATENA_OBJECT_JSONPATH_H
#define KATENA_OBJECT_JSONPATH_H

#include <jansson.h>

/* The first value that a JSONPath of Kubernetes' dialect finds: members (`.a`, `['a']`, `.a\.b`, `.*`,
 * `..a`), items (`[0]`, `[-1]`, `[*]`, `[1:3]`, `[0,2]`) and filters (`[?(@.type=="Ready")]`). NULL when
 * there is none, the path is malformed, or the search takes too long. */
const json_t *jsonpath_first(const json_t *root, const char *path);

/* For paths of members alone, as ".spec.replicas": the value, or NULL; and setting it, with the objects on
 * the way. The reference to value goes over. */
json_t *jsonpath_get(const json_t *root, const char *path);
void jsonpath_set(json_t *root, const char *path, json_t *value);

#endif
