/* The tokens that browsers send, and signing in and out (sessions/sessions.h). */
#include "http/http_internal.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/mem.h"
#include "codec/json.h"
#include "sessions/session_replicator.h"
#include "request/revocations.h"

#include <sodium.h>
#include <strings.h>

#define PROTOCOL_PREFIX "base64url.bearer.authorization.k8s.io."

/* A browser can give a WebSocket no header but this one. It goes with a request that is passed on to another
 * server, so the token is wiped out of it. */
static char *protocol_token(struct http_request *request)
{
    char *digits = strstr(http_header(request, "Sec-WebSocket-Protocol") ?: "", PROTOCOL_PREFIX);
    if (!digits || request->route.what != ROUTE_RESOURCE)
        return NULL;
    digits += strlen(PROTOCOL_PREFIX);
    size_t len = strcspn(digits, ", \t");
    char *token = mem_zalloc(len + 1);
    if (sodium_base642bin((unsigned char *)token, len, digits, len, NULL, NULL, NULL,
                          sodium_base64_VARIANT_URLSAFE_NO_PADDING) != 0)
        *token = '\0';
    memset(digits, 'A', len);
    return token;
}

char *http_bearer_token(struct http_request *request)
{
    const char *value = http_header(request, "Authorization");
    if (!value || strncasecmp(value, "Bearer ", 7) != 0)
        return protocol_token(request);
    value += 7;
    return mem_strdup(value + strspn(value, " "));
}

static int64_t now_s(void)
{
    return clock_wall_us() / 1000000;
}

static bool is_of_session(const char *token)
{
    return !strncmp(token, SESSIONS_PREFIX, strlen(SESSIONS_PREFIX));
}

static void read_user_info(struct api_identity *out, const json_t *info)
{
    const json_t *groups = json_object_get(info, "groups");
    *out = (struct api_identity){.name = mem_strdup(json_str_or_empty(info, "username")),
                                 .uid = mem_strdup(json_str_or_empty(info, "uid")),
                                 .extra = json_deep_copy(json_object_get(info, "extra"))};
    for (size_t i = 0; i < json_array_size(groups); i++)
        api_identity_add_group(out, json_string_value(json_array_get(groups, i)));
}

int http_bearer_identify(struct http_request *request, const char *token, struct err *err)
{
    bool manages_session = !strcmp(request->route.word, "ui") && !strcmp(request->route.name, "session");
    bool trades_link = manages_session && !strcmp(request->method, "POST");
    if (is_of_session(token) && session_replicator_is_catching_up(request->http->session_replicator) &&
        !manages_session && sessions_is_restored(request->http->sessions, token))
        return err_set(err, ERR_TOO_MANY,
                       "this node has just started, and is checking the session with the other nodes: try "
                       "again in a few seconds");
    json_auto_t *credential =
        is_of_session(token) ? sessions_find(request->http->sessions, token, trades_link, now_s()) : NULL;
    request->by_session = credential != NULL;
    if (credential)
        token = json_str(credential, "token");
    if (token)
        return api_authn_bearer(request->http->server, token, NULL, 0, now_s(), &request->own, err);
    /* A session that 0.8.0 has begun does not name its certificate, so any revocation ends it. */
    const char *serial = json_str(credential, "certificate");
    if (serial ? revocations_has(request->http->server, serial) : revocations_exist(request->http->server))
        return err_set(err, ERR_UNAUTHORIZED, "the certificate of the session was revoked");
    read_user_info(&request->own, credential);
    request->own.claims = serial ? revocations_claims(serial) : NULL;
    return 0;
}

static int64_t certificate_end_s(struct http_request *request)
{
    return gnutls_certificate_expiration_time_peers(
        MHD_get_connection_info(request->mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session);
}

static int make_link(struct api_exchange *x)
{
    struct http_request *request = x->request;
    const struct api_server *server = x->server;
    bool by_certificate = request->who == &request->connection->identity;
    mem_auto char *token = request->connection->has_identity ? NULL : http_bearer_token(request);
    json_auto_t *credential = api_user_info(&x->user);
    /* Either would last longer than the right that it was made with. */
    if (http_header(request, "Impersonate-User") ||
        (!by_certificate &&
         (!token || is_of_session(token) || json_object_set_new(credential, "token", json_string(token)))))
        return err_set(
            &x->err, ERR_FORBIDDEN,
            "creating a sign-in link requires the user's own certificate or token, not a session or "
            "impersonation");
    if (by_certificate && request->who->claims)
        json_set_str(credential, "certificate", revocations_serial(request->who->claims));
    mem_auto char *secret =
        sessions_link(request->http->sessions, credential,
                      by_certificate ? certificate_end_s(request) : INT64_MAX, now_s(), &x->err);
    bool anywhere = ip_is_any(server->bind_address) && server->advertise_address;
    mem_auto char *address =
        ip_with_port(anywhere ? server->advertise_address : server->bind_address, server->port);
    return exchange_reply(
        x, json_pack("{ss ss ss}", "secret", secret, "user", x->user.name, "address", address));
}

static int begin_session(struct api_exchange *x)
{
    struct api_http *http = x->request->http;
    mem_auto char *link = http_bearer_token(x->request);
    mem_auto char *secret = sessions_begin(http->sessions, link ?: "", now_s());
    if (!secret)
        return err_set(&x->err, ERR_UNAUTHORIZED, "Unauthorized");
    session_replicator_commit(http->session_replicator, NULL); /* it works even if it cannot be stored */
    return exchange_reply(x, json_pack("{ss}", "secret", secret));
}

static int end_session(struct api_exchange *x)
{
    struct api_http *http = x->request->http;
    mem_auto char *secret = http_bearer_token(x->request);
    sessions_end(http->sessions, secret ?: "", now_s());
    return session_replicator_commit(http->session_replicator, &x->err) ?: exchange_reply(x, json_object());
}

const struct api_endpoint http_session_endpoints[] = {
    {"POST", "ui", "link", make_link, .flags = ENDPOINT_ANY_USER},
    {"POST", "ui", "session", begin_session, .flags = ENDPOINT_ANY_USER | ENDPOINT_IN_POOL},
    {"DELETE", "ui", "session", end_session, .flags = ENDPOINT_ANY_USER | ENDPOINT_IN_POOL},
    {0},
};
