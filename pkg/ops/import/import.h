/*
 * Imports the objects and local-path volumes of another cluster (docs/install/from-k3s.md). The source
 * cluster is only read, and nothing that exists here is replaced, so an import can be repeated. One thread.
 */
#ifndef KATENA_IMPORT_IMPORT_H
#define KATENA_IMPORT_IMPORT_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* An API. *out (may be NULL) is the caller's; a refusal has the code of its status. */
struct import_api {
    int (*ask)(void *arg, const char *method, const char *path, const json_t *body, json_t **out,
               struct err *err);
    void *arg;
};

struct import_options {
    struct import_api from, to;
    const char *data_dir;     /* of the node that `to` is, on this host; absolute */
    const char *volumes_from; /* has the folders of the volumes; NULL: they are where these say */
    bool dry_run;
    FILE *report; /* is told what differs */
    /* The same as data, if not NULL: the list "findings", and the counts "imported" and "existing". */
    json_t *result;
};

/* ERR_INVALID: something was refused, and the report says what. */
int import_run(const struct import_options *options, struct err *err);

#endif
