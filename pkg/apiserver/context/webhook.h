/*
 * The webhook client, for admission and conversion: sends a review to the target of a clientConfig, and
 * returns its response. A verb calls it through external_call.h, which holds no thread meanwhile.
 *
 * Errors are those of https/pool.h. ERR_TOO_MANY and ERR_GONE come from this server, and say nothing about
 * the webhook.
 */
#ifndef KATENA_CONTEXT_WEBHOOK_H
#define KATENA_CONTEXT_WEBHOOK_H

#include "context/shared.h"

struct webhook_question {
    json_t *config; /* url or service, and caBundle */
    json_t *review; /* kind, apiVersion and request; the request's uid is set here */
    int timeout_s;
    int64_t until_us;  /* as in struct https_request */
    size_t answer_max; /* bytes */
    bool own;          /* an in-process client asks */
    const char *user;  /* for whose tenant it counts, unless own; NULL: for none */
};

/* response is the member of that name, and the callee's; NULL with an error. Must not block. */
typedef void (*webhook_done_fn)(void *arg, json_t *response, const struct err *err);

/* Has done called once: before it returns, or on another thread. Any thread. */
void webhook_send(struct api_server *server, const struct webhook_question *question, webhook_done_fn done,
                  void *arg);
/* The same for a thread that may wait. *response is the caller's. */
int webhook_call(struct api_server *server, const struct webhook_question *question, json_t **response,
                 struct err *err);

/* The response in what has come back for a review (its kind, apiVersion and request.uid), the caller's; NULL:
 * ERR_CORRUPT. Pure. */
json_t *webhook_response(const json_t *review, const void *text, size_t len, struct err *err);

#endif
