/* What the files of a partial restore share. */
#ifndef KATENA_IMPORT_PARTIAL_INTERNAL_H
#define KATENA_IMPORT_PARTIAL_INTERNAL_H

#include "import/import_internal.h"
#include "import/partial.h"
#include "import/partial_plan.h"

#define PARTIAL_CLAIMS "persistentvolumeclaims"
#define PARTIAL_VOLUMES "persistentvolumes"

enum step_action {
    STEP_CREATE,
    STEP_FINISH, /* it exists, but lacks its owners or its volume */
    STEP_OVERWRITE,
    STEP_UNCHANGED,
    STEP_KEEP, /* it exists and differs */
    STEP_SKIP,
    STEP_BLOCKED,
};

struct step {
    struct item item;
    enum step_action action;
    json_t *existing, *note; /* owned; may be NULL */

    /* Of a claim: */
    const json_t *volume; /* its item in the backup's "volumes" */
    const char *node;     /* that restores its data; NULL: none does */
    bool rebinds;         /* to the volume that it had, which still exists */
};

struct partial {
    const struct partial_options *options;
    struct import import;
    struct partial_names names;
    json_t *backup; /* the answer to "objects" */
    json_t *nodes;  /* the answer to GET /katena/v1/backups */
    bool resumed;
    struct step *steps; /* in the order of writing */
    size_t count;
};

/* The query "objects" for what the options select. */
int partial_read(const struct partial_options *options, const char *at, json_t **backup, struct err *err);
/* A request of backup/service.h. */
int partial_ask_node(const struct partial_source *source, const char *node, const json_t *question,
                     json_t **answer, struct err *err);
/* An object of the core group; *out is NULL if it does not exist. namespace may be "". */
int partial_get(const struct partial_source *source, const char *resource, const char *namespace,
                const char *name, json_t **out, struct err *err);

int partial_plan_steps(struct partial *p, struct err *err);
int partial_plan_claim(struct partial *p, struct step *step, struct err *err);
/* These count their failures in the import. */
void partial_create_claim(struct partial *p, struct step *step);
void partial_fill_claim(struct partial *p, const struct step *step);

#endif
