/* The side of a link that is connected to. The four operations here are all that a linked cluster can do. */
#include "links/links_internal.h"

#include "links/envelope.h"

#define REPLAY_WINDOW_US (60 * LINKS_SECOND_US)
#define SERVING_MAX 16
#define SERVING_EXPORTS_MAX 12 /* the rest is reserved for anchoring */
#define SERVING_PER_LINK_MAX 4
#define POLL_MAX_S 86400
#define HELLO_BURST 10
#define HELLO_PERIOD_US (LINKS_SECOND_US / 4)

/* Whether this node has the other cluster's holdings as they are now. */
static bool confirm_holdings(struct link_peer *peer, const char *digest)
{
    pthread_mutex_lock(&peer->links->lock);
    bool current = peer->entry->holdings && !strcmp(peer->entry->holdings_digest.text, digest);
    if (current)
        peer->entry->holdings_us = clock_mono_us();
    pthread_mutex_unlock(&peer->links->lock);
    return current;
}

static json_t *serve_hello(struct link_peer *peer, const json_t *request, struct err *err)
{
    int64_t poll_s = json_int_or(0, request, "pollSeconds");
    if (poll_s < 1 || poll_s > POLL_MAX_S ||
        !link_take_token(peer, &peer->entry->hello_us, HELLO_BURST, HELLO_PERIOD_US)) {
        err_set(err, ERR_TOO_MANY, "the rate of requests is out of bounds");
        return NULL;
    }
    json_auto_t *fields = json_pack("{sI}", "peerPollSeconds", (json_int_t)poll_s);
    link_report_contact(peer, json_at(request, "view"), fields);
    link_accept_anchor(peer, json_at(request, "offer"));
    bool wants = !peer->url && !confirm_holdings(peer, json_str_or_empty(request, "digest"));
    json_t *offer = link_offer_anchor(peer, json_at(request, "view"));
    return json_pack("{so so* sb}", "view", link_view(peer), "offer", offer, "wantsHoldings", wants);
}

/* A cluster that cannot be called leaves its holdings here for audits. */
static json_t *serve_deposit(struct link_peer *peer, const json_t *request, struct err *err)
{
    struct link_hex digest = statement_digest(json_at(request, "holdings"));
    char *text = json_dumps(json_at(request, "holdings"), JSON_COMPACT);
    (void)err;
    pthread_mutex_lock(&peer->links->lock);
    free(peer->entry->holdings);
    peer->entry->holdings = text;
    peer->entry->holdings_digest = digest;
    peer->entry->holdings_us = clock_mono_us();
    pthread_mutex_unlock(&peer->links->lock);
    return json_object();
}

static json_t *serve_holdings(struct link_peer *peer, const json_t *request, struct err *err)
{
    (void)request;
    (void)err;
    return json_pack("{so}", "holdings", link_holdings(peer));
}

static json_t *respond(struct link_peer *peer, const json_t *request)
{
    static const struct {
        const char *name;
        json_t *(*serve)(struct link_peer *peer, const json_t *request, struct err *err);
    } operations[] = {{"hello", serve_hello},
                      {"deposit", serve_deposit},
                      {"holdings", serve_holdings},
                      {"export", link_serve_export}};
    /* The client learns this node's time from each response, so the clusters' clocks need not agree. */
    int64_t sent_us = json_int_or(0, request, "now"), now_us = clock_wall_us();
    if (sent_us < now_us - REPLAY_WINDOW_US || sent_us > now_us + REPLAY_WINDOW_US)
        return json_pack("{sb}", "expired", true);
    struct err err = {ERR_BAD_REQUEST, "unknown operation"};
    json_t *response = NULL;
    for (size_t i = 0; i < sizeof(operations) / sizeof(*operations); i++)
        if (!strcmp(json_str_or_empty(request, "operation"), operations[i].name))
            response = operations[i].serve(peer, request, &err);
    if (response)
        return response;
    mem_auto char *message = links_printable(err.message);
    return json_pack("{si ss}", "code", err_http_status(err.code), "message", message);
}

static json_t *open_request(struct links *links, const struct buf *bytes, struct link_peer *peer,
                            struct envelope *envelope, struct err *err)
{
    const uint8_t *sender = envelope_sender(bytes);
    int rc = sender ? link_peer_open(peer, links, NULL, link_hex(sender).text, err) : ERR_NOT_FOUND;
    json_t *request = rc ? NULL : envelope_open_request(envelope, &links->keys, bytes);
    if (!request && rc != ERR_UNAVAILABLE)
        err_set(err, ERR_UNAUTHORIZED, "Unauthorized");
    return request;
}

int links_authenticate(struct links *links, const struct buf *request, struct err *err)
{
    link_peer_auto struct link_peer peer = {0};
    struct envelope envelope;
    json_auto_t *message = open_request(links, request, &peer, &envelope, err);
    return message ? 0 : err->code;
}

int links_serve(struct links *links, const struct buf *request, struct buf *response, struct err *err)
{
    link_peer_auto struct link_peer peer = {0};
    struct envelope envelope;
    json_auto_t *message = open_request(links, request, &peer, &envelope, err), *reply = NULL;
    if (!message)
        return err->code;
    if (++peer.entry->serving <= SERVING_PER_LINK_MAX) {
        int max =
            strcmp(json_str_or_empty(message, "operation"), "export") ? SERVING_MAX : SERVING_EXPORTS_MAX;
        reply = ++links->serving <= max ? respond(&peer, message) : NULL;
        links->serving--;
    }
    peer.entry->serving--;
    if (!reply)
        return err_set(err, ERR_TOO_MANY, "too many requests of linked clusters, please try again later");
    json_set_int(reply, "now", clock_wall_us());
    envelope_write_response(&envelope, reply, response);
    return 0;
}
