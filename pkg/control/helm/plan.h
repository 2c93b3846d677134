/* Computes Helm's input from a HelmChart, and the HelmChart's status. Pure. */
#ifndef KATENA_HELM_PLAN_H
#define KATENA_HELM_PLAN_H

#include "base/err.h"
#include "base/fingerprint.h"
#include "client/client.h"

/* Names among the files of a plan. */
#define HELM_REPOSITORIES "repositories.yaml"
#define HELM_REGISTRIES "registries.json"

/* Reasons of the conditions. */
#define HELM_AT_WORK "Installing"
#define HELM_DEPLOYED "Deployed"

/* What the description of a revision begins with, before a fingerprint. */
#define HELM_DESCRIPTION "Deployed from HelmChart "

struct helm_input {
    const json_t *chart, *config; /* config may be NULL */
    const char *data_dir;
    /* A Secret or a ConfigMap beside the chart, as client_get. */
    int (*get)(void *arg, const struct client_resource *resource, const char *name, json_t **out,
               struct err *err);
    void *arg;
};

struct helm_plan {
    json_t *files;                /* name: bytes, for the directory in which it runs */
    json_t *arguments;            /* that install or upgrade */
    char digest[FINGERPRINT_MAX]; /* differs when that is due; it tells nothing of Secrets */
    /* For Helm's revision. It depends on the specs and the values alone, so it stays the same when the chart
     * and its Secrets are created again. */
    char description[sizeof(HELM_DESCRIPTION) + FINGERPRINT_MAX];
};

/* The plan is to be freed after a failure, too. */
int helm_plan_make(struct helm_plan *plan, const struct helm_input *in, struct err *err);
void helm_plan_free(struct helm_plan *plan);

/* spec.timeout, or the default where that is no usable duration: a stored chart has to be removable. */
int64_t helm_step_us(const json_t *chart);
/* How long one step of Helm may take: that, and at least the default. */
int64_t helm_timeout_us(const json_t *chart);

/* The number of the latest revision in the output of `helm history`, which may be NULL, if it is the result
 * of this plan or a rollback to that; otherwise 0. Rollbacks that have failed or were interrupted do not
 * count. */
int64_t helm_matching_revision(const struct helm_plan *plan, const json_t *history);

enum helm_repair { HELM_GO_ON, HELM_UNINSTALL, HELM_ROLL_BACK, HELM_LEAVE };
/* What comes first for a release in this state ("deployed", "failed", …; "": there is none). */
enum helm_repair helm_repair(const struct helm_input *in, const char *state);

/* The status of a chart, the caller's. All reasons but the two above are failures. digest may be NULL. */
json_t *helm_status(const json_t *chart, const char *node, const char *reason, const char *message,
                    const char *digest, int64_t now_us);

#endif
