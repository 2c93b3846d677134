/* See protocol.h. Members and challenges that it does not know are ignored, as the RFC demands. */
#include "ingress/acme/protocol.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "https/https.h"
#include "ingress/acme/keys.h"

#include <sys/param.h>
#include <unistd.h>

#define LETS_ENCRYPT "https://acme-v02.api.letsencrypt.org/directory"
#define ERROR_PREFIX "urn:ietf:params:acme:error:"
#define NONCE "Replay-Nonce"
#define SECOND_US INT64_C(1000000)
#define ORDER_US (300 * SECOND_US)
#define REQUEST_MS 60000
#define FIRST_POLL_US INT64_C(100000) /* each further wait is twice as long, unless the CA says otherwise */
#define POLL_MAX_US (10 * SECOND_US)
#define ANSWER_MAX (1 << 20)
#define NONCE_TRIES 10

struct session {
    const struct acme_account *account;
    const atomic_bool *stopping;
    struct err *err;
    int64_t until_us;
    struct https_client *client;
    json_t *directory;
    char *nonce;                /* NULL: one has to be fetched */
    char *account_url;          /* NULL until it is known */
    struct https_answer answer; /* the last one */
    json_t *body;               /* its JSON, if any */
};

/* ---- requests ---- */

static int exchange(struct session *s, const char *url, const struct buf *content, const char *wanted_header)
{
    static const char *const headers[] = {"Content-Type: application/jose+json", NULL};
    const int64_t left_ms = (s->until_us - clock_mono_us()) / 1000;
    const struct https_request request = {.url = url,
                                          .headers = content ? headers : NULL,
                                          .wanted_header = wanted_header,
                                          .body = content,
                                          .timeout_ms = MIN(left_ms, REQUEST_MS),
                                          .answer_max = ANSWER_MAX,
                                          .give_up = s->stopping};
    if (left_ms <= 0 || *s->stopping)
        return err_set(s->err, ERR_TIMEOUT, "the order has not been completed in time");
    if (!url)
        return err_set(s->err, ERR_INVALID,
                       "a response of the CA lacks a URL: check the setting acme-server");
    if (https_do(s->client, &request, &s->answer, s->err))
        return err_wrap(s->err, "%.200s", url);
    json_decref(s->body);
    s->body = json_parse_without_nul(buf_str(&s->answer.body), s->answer.body.len, NULL);
    return 0;
}

static int refusal(struct session *s, const json_t *problem, const char *fallback)
{
    const char *type = json_str_or_empty(problem, "type");
    const char *more = json_str(json_array_get(json_at(problem, "subproblems"), 0), "detail");
    if (!*type)
        return err_set(s->err, ERR_INVALID, "%s", fallback);
    return err_set(s->err, ERR_INVALID, "the CA reports %s: %s%s%s",
                   strrchr(type, ':') ? strrchr(type, ':') + 1 : type, json_str_or_empty(problem, "detail"),
                   more ? ": " : "", more ?: "");
}

static int check_status(struct session *s)
{
    mem_auto char *fallback = mem_printf("the CA responds with the status %d", s->answer.status);
    return s->answer.status / 100 == 2 ? 0 : refusal(s, s->body, fallback);
}

static int get(struct session *s, const char *url)
{
    return exchange(s, url, NULL, NONCE) ?: check_status(s);
}

static int post_once(struct session *s, const char *url, const json_t *payload, const char *wanted_header)
{
    buf_auto struct buf content = BUF_INIT;
    if (!s->nonce && get(s, json_str(s->directory, "newNonce")))
        return s->err->code;
    mem_auto char *nonce = s->nonce ?: mem_strdup(s->answer.header);
    s->nonce = NULL;
    json_auto_t *header =
        json_pack("{ss ss ss ss* so*}", "alg", "ES256", "nonce", nonce, "url", url ?: "", "kid",
                  s->account_url, "jwk", s->account_url ? NULL : acme_key_public(s->account->key));
    json_auto_t *signature = header ? acme_key_sign(s->account->key, header, payload) : NULL;
    if (!signature)
        return err_set(s->err, ERR_INVALID,
                       "a request cannot be signed: the CA has sent no usable nonce or account");
    json_dump_buf(&content, signature);
    if (exchange(s, url, &content, wanted_header))
        return s->err->code;
    s->nonce = strcmp(wanted_header, NONCE) ? NULL : mem_strdup(s->answer.header);
    return 0;
}

/* Without a payload, it only reads. A CA may refuse any nonce. The URL must not be a part of the last answer.
 */
static int post_for(struct session *s, const char *url, const json_t *payload, const char *wanted_header)
{
    for (int tries = 1;; tries++) {
        if (post_once(s, url, payload, wanted_header))
            return s->err->code;
        if (tries == NONCE_TRIES || strcmp(json_str_or_empty(s->body, "type"), ERROR_PREFIX "badNonce") != 0)
            return check_status(s);
    }
}

static int post(struct session *s, const char *url, const json_t *payload)
{
    return post_for(s, url, payload, NONCE);
}

/* *location is the caller's. */
static int create(struct session *s, const char *what, const json_t *payload, char **location)
{
    if (post_for(s, json_str(s->directory, what), payload, "Location"))
        return s->err->code;
    *location = mem_strdup(s->answer.header);
    return *location ? 0 : err_set(s->err, ERR_INVALID, "the CA's response to %s has no Location", what);
}

static bool has_status(const json_t *object, const char *status)
{
    return !strcmp(json_str_or_empty(object, "status"), status);
}

/* Reads an object until its status is another. */
static int await_change(struct session *s, const char *url, const char *status)
{
    for (int64_t pause_us = FIRST_POLL_US;; pause_us = MIN(2 * pause_us, POLL_MAX_US)) {
        if (post(s, url, NULL))
            return s->err->code;
        if (!has_status(s->body, status))
            return 0;
        const int64_t asked_us = MIN(s->answer.retry_after_s, ORDER_US / SECOND_US) * SECOND_US;
        const int64_t until_us = MIN(clock_mono_us() + MAX(pause_us, asked_us), s->until_us);
        while (clock_mono_us() < until_us && !*s->stopping)
            usleep(FIRST_POLL_US);
    }
}

/* ---- an order ---- */

/* For a key that it knows, the CA returns the account as it is. */
static int find_account(struct session *s)
{
    json_auto_t *contact = json_pack("[o]", json_sprintf("mailto:%s", s->account->email));
    json_auto_t *wanted = json_pack("{sO sb}", "contact", contact, "termsOfServiceAgreed", true);
    json_auto_t *change = json_pack("{sO}", "contact", contact);
    if (get(s, s->account->server ?: LETS_ENCRYPT))
        return s->err->code;
    s->directory = json_incref(s->body);
    if (create(s, "newAccount", wanted, &s->account_url))
        return err_wrap(s->err, "cannot register the account");
    const json_t *stored = json_at(s->body, "contact"); /* some CAs keep none */
    if (json_array_size(stored) && !json_equal(stored, contact) && post(s, s->account_url, change))
        return err_wrap(s->err, "cannot update the account");
    return 0;
}

static const json_t *http_challenge(const json_t *authorization)
{
    const json_t *challenge;
    size_t i;
    json_array_foreach(json_at(authorization, "challenges"), i, challenge)
    {
        if (!strcmp(json_str_or_empty(challenge, "type"), "http-01"))
            return challenge;
    }
    return NULL;
}

static int begin_validation(struct session *s, const char *url)
{
    json_auto_t *empty = json_object();
    if (post(s, url, NULL))
        return s->err->code;
    json_auto_t *authorization = json_incref(s->body);
    const json_t *challenge = http_challenge(authorization);
    if (!has_status(authorization, "pending") || has_status(challenge, "processing"))
        return 0;
    if (!challenge)
        return err_set(s->err, ERR_INVALID, "the CA offers no HTTP-01 challenge for %s",
                       json_str_or_empty(authorization, "identifier", "value"));
    return post(s, json_str(challenge, "url"), empty);
}

/* The CA validates all hosts at the same time. */
static int authorize(struct session *s, const json_t *urls)
{
    for (size_t i = 0; i < json_array_size(urls); i++)
        if (begin_validation(s, json_string_value(json_array_get(urls, i))))
            return s->err->code;
    for (size_t i = 0; i < json_array_size(urls); i++) {
        if (await_change(s, json_string_value(json_array_get(urls, i)), "pending"))
            return s->err->code;
        if (!has_status(s->body, "valid")) {
            refusal(s, json_at(http_challenge(s->body), "error"), "the CA gives no reason");
            return err_wrap(s->err, "the validation of %s has failed",
                            json_str_or_empty(s->body, "identifier", "value"));
        }
    }
    return 0;
}

static int order(struct session *s, const json_t *hosts, const char *key)
{
    mem_auto char *url = NULL, *csr = acme_key_request(key, hosts);
    json_auto_t *wanted = json_pack("{s[]}", "identifiers"), *request = json_pack("{ss}", "csr", csr);
    if (!request)
        return err_set(s->err, ERR_INVALID, "a certificate request for these hosts cannot be made");
    for (size_t i = 0; i < json_array_size(hosts); i++)
        json_array_append_new(json_at(wanted, "identifiers"),
                              json_pack("{ss sO}", "type", "dns", "value", json_array_get(hosts, i)));
    if (create(s, "newOrder", wanted, &url))
        return s->err->code;
    json_auto_t *created = json_incref(s->body);
    if (authorize(s, json_at(created, "authorizations")) || await_change(s, url, "pending"))
        return s->err->code;
    if (has_status(s->body, "ready") &&
        (post(s, json_str(created, "finalize"), request) || await_change(s, url, "processing")))
        return s->err->code;
    json_auto_t *finished = json_incref(s->body);
    if (!has_status(finished, "valid"))
        return refusal(s, json_at(finished, "error"),
                       "the CA has not issued the certificate, and gives no reason");
    return post(s, json_str(finished, "certificate"), NULL);
}

int acme_issue(const struct acme_account *account, const json_t *hosts, const char *key,
               const atomic_bool *stopping, struct buf *chain, struct err *err)
{
    struct session s = {
        .account = account, .stopping = stopping, .err = err, .until_us = clock_mono_us() + ORDER_US};
    const struct https_options options = {.trust = HTTPS_TRUST_NAME, .by_proxy = true};
    const int rc = https_open(&s.client, &options, err) ?: find_account(&s) ?: order(&s, hosts, key);
    if (!rc)
        buf_puts(chain, buf_str(&s.answer.body));
    https_close(s.client);
    https_answer_free(&s.answer);
    json_decref(s.directory);
    json_decref(s.body);
    free(s.nonce);
    free(s.account_url);
    return rc;
}
