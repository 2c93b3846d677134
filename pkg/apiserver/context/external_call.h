/*
 * External calls: suspends a request while it waits for the response of an external server.
 *
 * A step that needs a response asks for it. The first time there is none: the step returns ERR_WAITS like any
 * error, the request context ends, and the calls are sent. The request holds no thread, snapshot or address
 * meanwhile. When all have returned, it is handled again from the start, as after a lost race, and the same
 * call finds its response. If the object has changed, so has the call: nothing is stored based on a response
 * about a different object.
 *
 * So a request must produce the same object each time. Its time, call->now_us, is frozen after its first
 * external call, and random values are drawn once (request->drawn).
 *
 * Threads: the request's.
 */
#ifndef KATENA_CONTEXT_EXTERNAL_CALL_H
#define KATENA_CONTEXT_EXTERNAL_CALL_H

#include "context/call.h"
#include "context/webhook.h"

#define ERR_WAITS (-100) /* beside enum err_code: it never leaves api_handle */

/* 0 and *response, which is borrowed while the call lasts; ERR_WAITS; or what webhook_send has failed with.
 * Several may be asked before ERR_WAITS is returned, and go out together. Equal questions with different
 * labels are asked apart. The values of question must not be changed afterwards. */
int call_ask(struct api_call *call, const char *label, const struct webhook_question *question,
             json_t **response, struct err *err);

/* Takes a call that has returned ERR_WAITS. ERR_TIMEOUT: it has asked for too long, and stays the caller's.
 */
int call_wait(struct api_call *call);

/* A number below bound. A request gets the same ones each time that it is handled. */
uint32_t call_draw(struct api_call *call, uint32_t bound);

/* The time for a call of this request. */
int64_t api_request_now(const struct api_request *request);
/* The request has got something done, and its time for asking begins anew. */
void api_request_advanced(struct api_request *request);
/* Forgets what was asked and drawn. The last answer does that; it is for who gives a request up before. */
void api_request_end(struct api_request *request);

#endif
