/* Turns a path that is a regular expression into plain paths, so that it is routed like any other. Pure. */
#ifndef KATENA_INGRESS_PATH_PATTERN_H
#define KATENA_INGRESS_PATH_PATTERN_H

#include <jansson.h>

/* A new array of {"path", "pathType"} that match what the expression matches at the beginning of a path:
 * "/app(/|$)(.*)" gives "/app/" as ImplementationSpecific and "/app" as Exact. It may have text, groups,
 * alternatives, "?", "$" and a final ".*" or ".+"; a dot alone stands for itself. NULL: it has more than
 * that, or over 16 alternatives. */
json_t *ingress_path_expand(const char *expression);

#endif
