/* What the files of katena upgrade and katena release share. */
#ifndef KATENA_CMD_UPGRADE_H
#define KATENA_CMD_UPGRADE_H

#include "remote.h"

/* In the folder of a release. The file has "release" and "signature", as the order will. */
#define RELEASE_FILE "%s/release.json"
#define RELEASE_PROGRAM "%s/katena-%s"

#define UPGRADE_TIMEOUT_S 60L

struct upgrade_arguments {
    struct remote_options remote;
    const char *window, *trial, *timeout;
};

/* upgrade_order.c: two subcommands. */
int upgrade_start(struct remote *remote, const void *arguments, const char *dir, struct err *err);
int upgrade_stop(struct remote *remote, const void *arguments, const char *word, struct err *err);

/* The data of the order, the caller's; NULL: there is none, or the user may not read it. */
json_t *upgrade_order(struct remote *remote);
bool upgrade_order_done(const json_t *data, const json_t *nodes); /* by all of them */
void upgrade_print_order(const json_t *data, const json_t *nodes);
/* ERR_CONFLICT while a node is trying a program. */
int upgrade_check_no_trial(struct remote *remote, struct err *err);

#endif
