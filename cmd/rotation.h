/* `katena certificate rotate-ca` and `katena node remove --compromised`: replace the cluster's keys. */
#ifndef KATENA_CMD_ROTATION_H
#define KATENA_CMD_ROTATION_H

#include "remote.h"

#include <getopt.h>

#define ROTATION_TIMEOUT_US INT64_C(300000000)

/* Sends the request (cluster/ca_rotation_plan.h), and waits until the rotation is complete. On success,
 * remote has valid credentials, and *result is the caller's. */
int rotation_run(struct remote *remote, const struct remote_options *options, const json_t *request,
                 int64_t timeout_us, json_t **result, struct err *err);

/* As text, or as JSON with -o json. */
void rotation_print(const json_t *result);

/* On stderr, if a rotation is in progress. */
void rotation_print_progress(struct remote *remote);

/* The subcommand rotate-ca, as subcommand.h has it. */
struct certificate_arguments {
    struct remote_options remote;
    bool compromised;
    int64_t overlap_us; /* -1: the default */
    int64_t timeout_us;
};
extern const struct option rotate_ca_options[];
int rotate_ca_take_option(void *arguments, int option);
int rotate_ca(struct remote *remote, const void *arguments, const char *word, struct err *err);

#endif
