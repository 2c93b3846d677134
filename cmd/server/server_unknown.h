/*
 * Names in the configuration that are no option or component of this node. As in k3s they are skipped with a
 * warning, unless the user evidently relies on them. Both functions add lines to the warnings of the
 * arguments, or to mistakes. Main thread only.
 */
#ifndef KATENA_CMD_SERVER_UNKNOWN_H
#define KATENA_CMD_SERVER_UNKNOWN_H

#include "server_options.h"

/* An option that katena lacks, or that only servers take. Its value is not repeated: it may be a secret. */
void server_judge_unknown(struct server_arguments *arguments, const char *name, const json_t *setting,
                          json_t *mistakes);

/* Sorts the values of `disable` into components and manifests. The data directory has to be parsed. */
void server_take_disabled(struct server_arguments *arguments, json_t *mistakes);

#endif
