/* What clients are advised to do about servers that are missing. Any thread. */
#ifndef KATENA_CONTEXT_PARTITION_ADVICE_H
#define KATENA_CONTEXT_PARTITION_ADVICE_H

#include "context/shared.h"

/* Ends a refusal whose cause no single command removes. */
#define PARTITION_LIST_ADVICE "To see the state of each server, run: katena node list"

/* The shell command that declares a node out of service, the caller's. For a server without a Node it creates
 * one with the taint. */
char *partition_taint_command(struct api_server *server, const char *node);

/* The end of a refusal, the caller's: which servers are missing, and the command to go on without them.
 * Nothing may follow it, so that it can be copied. */
char *partition_advice(struct api_server *server);

/* ERR_UNAVAILABLE, with the reason of ledger/readiness.h. */
int partition_refuse_unready(struct api_server *server, struct err *err);

/* The warning for the deletion of a Node, the caller's; NULL: it is not that of a voter. */
char *partition_deletion_warning(struct api_server *server, const char *node);
/* For a list of Nodes: appends a warning for each unreachable voter that has none. */
void partition_warn_of_hidden_voters(struct api_server *server, json_t *warnings);

#endif
