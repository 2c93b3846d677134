/* See external_call.h. */
#include "context/external_call.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "client/worker_group.h"

#include <sodium.h>

/* An object that changes faster than a webhook answers would be asked about for ever. */
#define PATIENCE_US (60 * 1000 * 1000LL)

struct inquiry {
    struct inquiry *next;
    struct api_asked *asked;
    uint8_t hash[crypto_generichash_BYTES];
    struct webhook_question question; /* references, until it goes out */
    bool wanted;                      /* since the request has waited last */
    json_t *response;
    int code; /* ERR_WAITS until it is answered */
    char *failure;
};

/* While questions are out, each inquiry is its answerer's; the last of those wakes the request. */
struct api_asked {
    struct inquiry *inquiries;
    int64_t now_us, until_us; /* wall clock, monotonic */
    atomic_uint open;
    api_done_fn done;
    void *arg;
};

static void forget_question(struct inquiry *inquiry)
{
    json_decref(inquiry->question.config);
    json_decref(inquiry->question.review);
    inquiry->question = (struct webhook_question){0};
}

static void drop(struct inquiry **at)
{
    struct inquiry *inquiry = *at;
    *at = inquiry->next;
    forget_question(inquiry);
    json_decref(inquiry->response);
    free(inquiry->failure);
    free(inquiry);
}

static struct inquiry *inquire(struct api_asked *asked, const char *label,
                               const struct webhook_question *question)
{
    struct inquiry new = {.next = asked->inquiries, .asked = asked, .question = *question, .code = ERR_WAITS};
    buf_auto struct buf text = BUF_INIT;
    buf_puts(&text, label);
    object_write_value(&text, question->config);
    object_write_value(&text, question->review);
    crypto_generichash(new.hash, sizeof(new.hash), (const uint8_t *)text.data, text.len, NULL, 0);
    for (struct inquiry *known = asked->inquiries; known; known = known->next)
        if (!memcmp(known->hash, new.hash, sizeof(new.hash)))
            return known;
    new.question.config = json_deep_copy(question->config); /* which other threads have, too */
    json_incref(question->review);
    return asked->inquiries = mem_dup(&new, sizeof(new));
}

int call_ask(struct api_call *call, const char *label, const struct webhook_question *question,
             json_t **response, struct err *err)
{
    struct api_request *request = call->request;
    if (!request->asked) {
        request->asked = mem_zalloc(sizeof(*request->asked));
        request->asked->now_us = call->now_us;
        api_request_advanced(request);
    }
    struct inquiry *inquiry = inquire(request->asked, label, question);
    inquiry->wanted = true;
    inquiry->question.own = request->in_process;
    inquiry->question.user = request->user.name;
    /* No failure policy sees a question that was cut short: the request is over when it is handled again. */
    inquiry->question.until_us = request->until_us;
    *response = inquiry->response;
    return inquiry->code ? err_set(err, inquiry->code, "%s", inquiry->failure ? inquiry->failure : "") : 0;
}

static void count_down(struct api_asked *asked)
{
    if (atomic_fetch_sub(&asked->open, 1) > 1)
        return;
    struct api_response *response = mem_zalloc(sizeof(*response));
    response->retry = true;
    asked->done(asked->arg, response);
}

static void on_answer(void *arg, json_t *response, const struct err *err)
{
    struct inquiry *inquiry = arg;
    inquiry->response = response;
    inquiry->code = err->code;
    inquiry->failure = err->code ? mem_strdup(err->message) : NULL;
    count_down(inquiry->asked);
}

int call_wait(struct api_call *call)
{
    struct api_server *server = call->server;
    struct api_asked *asked = call->request->asked;
    if (clock_mono_us() > asked->until_us)
        return err_set(&call->err, ERR_TIMEOUT,
                       "Timeout: the webhooks of the request took more than %lld seconds",
                       PATIENCE_US / 1000000);
    asked->done = call->done;
    asked->arg = call->arg;
    asked->open = 1; /* until all have gone out */
    call_free(call);
    worker_group_begin_wait();
    for (struct inquiry **at = &asked->inquiries, *inquiry; (inquiry = *at);) {
        if (!inquiry->wanted) {
            drop(at);
            continue;
        }
        inquiry->wanted = false;
        at = &inquiry->next;
        if (!inquiry->question.review)
            continue;
        asked->open++;
        webhook_send(server, &inquiry->question, on_answer, inquiry);
        forget_question(inquiry);
    }
    count_down(asked);
    return 0;
}

uint32_t call_draw(struct api_call *call, uint32_t bound)
{
    uint8_t *seed = call->request->drawn.seed;
    uint64_t number;
    if (sodium_is_zero(seed, crypto_shorthash_KEYBYTES))
        rand_id(seed, crypto_shorthash_KEYBYTES);
    call->draws++;
    crypto_shorthash((uint8_t *)&number, (const uint8_t *)&call->draws, sizeof(call->draws), seed);
    return (uint32_t)(number % bound);
}

int64_t api_request_now(const struct api_request *request)
{
    return request->asked ? request->asked->now_us : clock_wall_us();
}

void api_request_advanced(struct api_request *request)
{
    if (request->asked)
        request->asked->until_us = clock_mono_us() + PATIENCE_US;
}

void api_request_end(struct api_request *request)
{
    while (request->asked && request->asked->inquiries)
        drop(&request->asked->inquiries);
    free(request->asked);
    request->asked = NULL;
    memset(&request->drawn, 0, sizeof(request->drawn));
}
