/* See custom.h. */
#include "context/custom.h"

#include "base/clock.h"
#include "base/mem.h"
#include "context/external_call.h"
#include "context/object_bytes.h"
#include "kind/conversion.h"

#include <sodium.h>
#include <string.h>

#define FITTING_MAX (1 << 15)
#define WEBHOOK_TIMEOUT_S 30
#define REVIEW_BYTES (1 << 20) /* of the objects of a list that go into one review, with one more */
#define ANSWER_BYTES_MAX (32 << 20)

/* Hashes of texts that a version shows as they are, as nearly all: lists are read again and again, and many
 * watch the same event. Parsing costs twenty times as much. */
static _Atomic uint64_t fitting[FITTING_MAX];

bool custom_selects_shown(const struct api_call *call)
{
    const char *selector = custom_is_shown(call) ? call->request->field_selector : NULL;
    for (const char *const *field = call->kind->field_selectors; selector && field && *field; field++)
        if (strstr(selector, *field))
            return true;
    return false;
}

enum fit { FIT_ALREADY, FIT_NOW, FIT_BY_WEBHOOK };

/* As in Kubernetes, an object has the defaults of its own version, which may have gained some, and not those
 * of the one that it is shown in. */
static enum fit fit(struct crd_version *to, json_t *object)
{
    struct crd_version *own = crd_version_of(to->crd, object);
    if (own && own != to)
        crd_fit(own, object);
    if (own != to && to->crd->webhook && !object_is_stand_in(object))
        return FIT_BY_WEBHOOK;
    bool changed = own && own != to ? crd_prune(to, object) : crd_fit(to, object);
    return changed ? FIT_NOW : FIT_ALREADY;
}

/* ---- the webhook ---- */

/* The caller ends it by question_free. */
static struct webhook_question question_for(const struct crd_version *to, const json_t *objects)
{
    const json_t *config = json_object_get(to->crd->webhook, "clientConfig");
    return (struct webhook_question){.config = config ? json_deep_copy(config) : json_object(),
                                     .review = conversion_review(to, objects),
                                     .timeout_s = WEBHOOK_TIMEOUT_S,
                                     .answer_max = ANSWER_BYTES_MAX};
}

static void question_free(struct webhook_question *question)
{
    json_decref(question->config);
    json_decref(question->review);
}

/* response is NULL after a failure. */
static int take_answer(struct crd_version *to, json_t *objects, const json_t *response,
                       const struct err *failure, struct err *err)
{
    struct err fault;
    if (response && !conversion_take(to, objects, response, &fault))
        return 0;
    const struct err *why = response ? &fault : failure;
    const json_t *last = json_array_get(objects, json_array_size(objects) - 1); /* is not converted */
    return err_set(err, why->code == ERR_TOO_MANY ? why->code : ERR_UNCLASSIFIED,
                   "conversion webhook for %s, Kind=%s failed: %s", json_str_or_empty(last, "apiVersion"),
                   to->kind.kind, why->message);
}

/* ---- reading ---- */

static void rewrite(struct buf *text, const json_t *object)
{
    buf_clear(text);
    object_write(text, object, false, NULL);
}

/* NULL: it is done. Otherwise the object that the webhook has to be asked about, the caller's. */
static json_t *show(struct crd_version *to, struct buf *text)
{
    uint64_t hash;
    crypto_shorthash((unsigned char *)&hash, (const unsigned char *)buf_str(text), text->len, to->secret);
    if (atomic_load_explicit(&fitting[hash % FITTING_MAX], memory_order_relaxed) == hash)
        return NULL;
    json_auto_t *object = json_parse_stored(buf_str(text), text->len, NULL);
    enum fit how = object ? fit(to, object) : FIT_ALREADY;
    if (how == FIT_NOW)
        rewrite(text, object);
    if (how == FIT_ALREADY)
        atomic_store_explicit(&fitting[hash % FITTING_MAX], hash, memory_order_relaxed);
    return how == FIT_BY_WEBHOOK ? json_incref(object) : NULL;
}

bool custom_show(struct crd_version *to, struct buf *text)
{
    json_auto_t *left = show(to, text);
    return !left;
}

struct showing {
    struct api_server *server;
    struct crd_version *to; /* with a reference to its definition */
    struct buf *texts;
    size_t count, at;
    int64_t until_us;
    const char *user;
    json_t *asked;       /* the objects of the review that is under way, … */
    struct buf **places; /* … and the text of each */
    custom_shown_fn done;
    void *arg;
};

static void showing_end(struct showing *s, const struct err *err)
{
    s->done(s->arg, err);
    crd_release(s->to->crd);
    json_decref(s->asked);
    free(s->places);
    free(s);
}

static void on_answer(void *arg, json_t *response, const struct err *failure);

static void showing_go_on(struct showing *s)
{
    static const struct err none = {0};
    json_array_clear(s->asked);
    for (size_t bytes = 0; s->at < s->count && bytes < REVIEW_BYTES; s->at++) {
        json_t *object = show(s->to, &s->texts[s->at]);
        if (!object)
            continue;
        s->places[json_array_size(s->asked)] = &s->texts[s->at];
        json_array_append_new(s->asked, object);
        bytes += s->texts[s->at].len;
    }
    if (!json_array_size(s->asked)) {
        showing_end(s, &none);
        return;
    }
    struct webhook_question question = question_for(s->to, s->asked);
    question.until_us = s->until_us;
    question.user = s->user;
    webhook_send(s->server, &question, on_answer, s);
    question_free(&question);
}

static void on_answer(void *arg, json_t *response, const struct err *failure)
{
    struct showing *s = arg;
    struct err err;
    int rc = take_answer(s->to, s->asked, response, failure, &err);
    json_decref(response);
    if (rc && s->until_us && clock_mono_us() >= s->until_us)
        err_set(&err, ERR_TIMEOUT, "Timeout: request did not complete within the allotted timeout");
    if (rc) {
        showing_end(s, &err);
        return;
    }
    for (size_t i = 0; i < json_array_size(s->asked); i++)
        rewrite(s->places[i], json_array_get(s->asked, i));
    showing_go_on(s);
}

void custom_show_all(struct api_server *server, struct crd_version *to, struct buf *texts, size_t count,
                     const struct api_request *request, custom_shown_fn done, void *arg)
{
    struct showing *s = mem_alloc(sizeof(*s));
    *s = (struct showing){.server = server,
                          .to = to,
                          .texts = texts,
                          .count = count,
                          .until_us = request ? request->until_us : 0,
                          .user = request && !request->in_process ? request->user.name : NULL,
                          .asked = json_array(),
                          .places = mem_calloc(count + 1, sizeof(struct buf *)),
                          .done = done,
                          .arg = arg};
    crd_hold(to->crd);
    showing_go_on(s);
}

/* ---- writing ---- */

int custom_convert_all(struct api_call *call, struct crd_version *to, json_t *objects)
{
    json_auto_t *asked = json_array();
    json_t *object, *response = NULL;
    struct err failure;
    size_t i;
    json_array_foreach(objects, i, object)
    {
        if (fit(to, object) == FIT_BY_WEBHOOK)
            json_array_append(asked, object);
    }
    if (!json_array_size(asked))
        return 0;
    struct webhook_question question = question_for(to, asked);
    int rc = call_ask(call, "conversion", &question, &response, &failure);
    question_free(&question);
    return rc == ERR_WAITS ? rc : take_answer(to, asked, response, &failure, &call->err);
}

int custom_convert(struct api_call *call, struct crd_version *to, json_t *object)
{
    json_auto_t *one = json_pack("[O]", object);
    int rc = custom_convert_all(call, to, one);
    if (!rc)
        crd_fit(to, object);
    return rc;
}

int custom_convert_live(struct api_call *call)
{
    struct crd_version *to = call->kind->custom, *own = crd_version_of(to->crd, call->live);
    if (custom_is_left_as_stored(call))
        return 0;
    call->live_outdated = own != to->crd->storage || crd_fit(own, call->live);
    return own == to && to == to->crd->storage ? 0 : custom_convert(call, to, call->live);
}

static int convert_for_owners(void *call, const struct schema_kind *kind, json_t *object)
{
    return custom_convert(call, kind->custom, object);
}

apply_convert_fn custom_converter(const struct api_call *call)
{
    return custom_is_shown(call) && call->kind->custom->crd->webhook ? convert_for_owners : NULL;
}
