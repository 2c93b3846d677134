/*
 * Dashboard authentication: the tokens that browsers send, and signing in and out (dashboard/sessions.h). See
 * http_dashboard.h.
 */
#include "http/paths/http_dashboard.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/mem.h"
#include "codec/json.h"
#include "dashboard/session_replicator.h"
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
    bool manages_session = request->route.what == ROUTE_PAGE_VIEW && !strcmp(request->route.name, "session");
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

json_t *http_session_link(struct http_request *request)
{
    const struct api_server *server = request->http->server;
    const struct api_user user = api_identity_user(request->who);
    bool by_certificate = request->who == &request->connection->identity;
    mem_auto char *token = request->connection->has_identity ? NULL : http_bearer_token(request);
    json_auto_t *credential = api_user_info(&user);
    /* Either would last longer than the right that it was made with. */
    if (http_header(request, "Impersonate-User") ||
        (!by_certificate &&
         (!token || is_of_session(token) || json_object_set_new(credential, "token", json_string(token))))) {
        err_set(&request->err, ERR_FORBIDDEN,
                "creating a sign-in link requires the user's own certificate or token, not a session or "
                "impersonation");
        return NULL;
    }
    if (by_certificate && request->who->claims)
        json_set_str(credential, "certificate", revocations_serial(request->who->claims));
    mem_auto char *secret =
        sessions_link(request->http->sessions, credential,
                      by_certificate ? certificate_end_s(request) : INT64_MAX, now_s(), &request->err);
    bool anywhere = ip_is_any(server->bind_address) && server->advertise_address;
    mem_auto char *address =
        ip_with_port(anywhere ? server->advertise_address : server->bind_address, server->port);
    return secret ? json_pack("{s:s, s:s, s:s}", "secret", secret, "user", user.name, "address", address)
                  : NULL;
}

json_t *http_session_begin(struct http_request *request, const struct visible_objects *sight)
{
    (void)sight;
    mem_auto char *link = http_bearer_token(request);
    mem_auto char *secret = sessions_begin(request->http->sessions, link ?: "", now_s());
    if (secret) /* it works even if it cannot be stored */
        session_replicator_commit(request->http->session_replicator, NULL);
    else
        err_set(&request->err, ERR_UNAUTHORIZED, "Unauthorized");
    return secret ? json_pack("{s:s}", "secret", secret) : NULL;
}

json_t *http_session_end(struct http_request *request, const struct visible_objects *sight)
{
    (void)sight;
    mem_auto char *secret = http_bearer_token(request);
    sessions_end(request->http->sessions, secret ?: "", now_s());
    return session_replicator_commit(request->http->session_replicator, &request->err) ? NULL : json_object();
}
