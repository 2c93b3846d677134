/*
 * Parses the verdict of an admission webhook: the response of an AdmissionReview, which is untrusted input.
 * Pure.
 */
#ifndef KATENA_ADMISSION_VERDICT_H
#define KATENA_ADMISSION_VERDICT_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

struct verdict {
    json_t *refusal;     /* the Status to answer with; NULL: it allows */
    json_t *patch;       /* a JSON patch with an operation at least; NULL: none */
    json_t *warnings;    /* texts without control characters */
    json_t *annotations; /* for the audit log; borrowed from the response, and of any type */
};

struct verdict_source {
    const char *name; /* of the webhook */
    bool mutating;
    bool beta; /* it speaks v1beta1, which is less strict */
};

/* ERR_CORRUPT: it is no response, which counts as a failure of the webhook. Free *out in any case. */
int verdict_read(struct verdict *out, const struct verdict_source *source, const json_t *response,
                 struct err *err);
void verdict_free(struct verdict *verdict);
#define verdict_auto __attribute__((cleanup(verdict_free)))

#endif
