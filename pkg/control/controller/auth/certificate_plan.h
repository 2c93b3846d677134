/*
 * Decides what to do with a CertificateSigningRequest. Pure. A subject is what pki/csr.h parses from its
 * request.
 */
#ifndef KATENA_CONTROLLER_CERTIFICATE_PLAN_H
#define KATENA_CONTROLLER_CERTIFICATE_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum certificate_step {
    CERTIFICATE_WAIT,    /* for somebody else, or for its end */
    CERTIFICATE_APPROVE, /* a kubelet's, if who asked has the right */
    CERTIFICATE_SIGN,
};
enum certificate_step certificate_step(const json_t *request);

/* Why it gets no certificate from here, whoever approves it; NULL: it may. */
const char *certificate_refusal(const json_t *request, const json_t *subject);
/* The node whose kubelet a subject is, borrowed; NULL: it is somebody else. */
const char *certificate_node(const json_t *subject);
int64_t certificate_lifetime_s(const json_t *request);

/* When the request is deleted: an hour after it was settled, else after a day. */
int64_t certificate_end_us(const json_t *request);

#endif
