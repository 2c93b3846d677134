/* The side of a link that connects. One exchange carries anchors in both directions. */
#include "links/links_internal.h"

#include "base/rand.h"
#include "https/https.h"
#include "links/bundle.h"
#include "links/envelope.h"

#define TRIES 5
#define CONNECT_MS 10000
#define STALL_S 30
#define TIMEOUT_MS 45000
#define EXPORT_TIMEOUT_MS 600000
#define RESPONSE_MAX ((size_t)256 << 10)
#define EXPORT_RESPONSE_MAX (RESPONSE_MAX + (size_t)2 * BUNDLE_BYTES_MAX) /* quoting can double a text */

static int post(struct link_peer *peer, const struct buf *body, bool export, struct https_answer *answer,
                struct err *err)
{
    static const char *const headers[] = {"Content-Type: application/octet-stream", NULL};
    /* The envelope authenticates both sides, so the server's certificate may change, or be a proxy's. */
    static const struct https_options options = {.trust = HTTPS_TRUST_ANYBODY, .by_proxy = true};
    mem_auto char *url = mem_printf("%s" LINKS_PATH, peer->url);
    const struct https_request request = {.url = url,
                                          .headers = headers,
                                          .body = body,
                                          .connect_timeout_ms = CONNECT_MS,
                                          .stall_s = STALL_S,
                                          .timeout_ms = export ? EXPORT_TIMEOUT_MS : TIMEOUT_MS,
                                          .answer_max = export ? EXPORT_RESPONSE_MAX : RESPONSE_MAX,
                                          .give_up = &peer->links->stopping};
    if ((!peer->https && https_open(&peer->https, &options, err)) ||
        https_do(peer->https, &request, answer, err))
        return err->code = ERR_UNAVAILABLE;
    if (answer->status == 401)
        return err_set(err, ERR_UNAUTHORIZED,
                       "the cluster at this URL has no ClusterLink to this one, or has another identity than "
                       "spec.identity");
    if (answer->status != 200)
        return err_set(err, answer->status == 429 ? ERR_TOO_MANY : ERR_UNAVAILABLE,
                       "the other cluster responds with HTTP status %d", answer->status);
    return 0;
}

static int response_error(struct link_peer *peer, const json_t *response, struct err *err)
{
    int64_t now_us = json_int_or(0, response, "now"), status = json_int_or(0, response, "code");
    if (now_us <= 0 || now_us > INT64_MAX / 2)
        return err_set(err, ERR_UNAUTHORIZED, "the response is not from the cluster in spec.identity");
    peer->entry->clock_offset_us = now_us - clock_mono_us();
    if (json_bool_at(response, "expired"))
        return err_set(err, ERR_STALE, "the requests take too long to arrive");
    if (!status)
        return 0;
    mem_auto char *message = links_printable(json_str_or_empty(response, "message"));
    return err_set(err,
                   status == 404   ? ERR_NOT_FOUND
                   : status == 422 ? ERR_INVALID
                                   : ERR_UNAVAILABLE,
                   "the other cluster responds: %s", message);
}

static json_t *call_once(struct link_peer *peer, json_t *request, struct err *err)
{
    buf_auto struct buf body = BUF_INIT;
    https_answer_auto struct https_answer answer = {0};
    struct envelope envelope;
    json_set_int(request, "now", clock_mono_us() + peer->entry->clock_offset_us);
    if (!envelope_write_request(&envelope, &peer->links->keys, peer->identity.key, request, &body)) {
        err_set(err, ERR_INVALID, "spec.identity has an invalid key");
        return NULL;
    }
    if (post(peer, &body, json_at(request, "export"), &answer, err))
        return NULL;
    json_auto_t *response = envelope_open_response(&envelope, &answer.body);
    return response_error(peer, response, err) ? NULL : json_incref(response);
}

json_t *link_call(struct link_peer *peer, const char *operation, json_t *request, struct err *err)
{
    json_set_str(request, "operation", operation);
    for (int tries = 1;; tries++) {
        json_t *response = call_once(peer, request, err);
        if (response || tries == TRIES || (err->code != ERR_STALE && err->code != ERR_TOO_MANY))
            return response;
        if (err->code == ERR_TOO_MANY &&
            !links_sleep(peer->links, (int64_t)rand_below(LINKS_SECOND_US) * tries))
            return NULL;
    }
}

static json_t *hello(struct link_peer *peer, const json_t *holdings, json_t *offer, struct err *err)
{
    json_auto_t *request = json_pack("{so sI ss sO*}", "view", link_view(peer), "pollSeconds",
                                     (json_int_t)(peer->poll_us / LINKS_SECOND_US), "digest",
                                     statement_digest(holdings).text, "offer", offer);
    json_t *response = link_call(peer, "hello", request, err);
    if (response) {
        link_report_contact(peer, json_at(response, "view"), NULL);
        link_accept_anchor(peer, json_at(response, "offer"));
    }
    return response;
}

int link_exchange(struct link_peer *peer, struct err *err)
{
    json_auto_t *before = link_holdings(peer), *first = hello(peer, before, NULL, err);
    if (!first)
        return err->code;
    json_auto_t *holdings = link_holdings(peer), *offer = link_offer_anchor(peer, json_at(first, "view"));
    json_auto_t *last =
        offer || json_at(first, "offer") ? hello(peer, holdings, offer, err) : json_incref(first);
    if (!last)
        return err->code;
    if (!json_bool_at(last, "wantsHoldings"))
        return 0;
    json_auto_t *request = json_pack("{sO}", "holdings", holdings),
                *response = link_call(peer, "deposit", request, err);
    return response ? 0 : err->code;
}
