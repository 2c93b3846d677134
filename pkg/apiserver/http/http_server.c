/* The daemon: its socket, TLS, threads and connections. See http_internal.h. */
#include "http/http_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/listener.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/watchdog.h"
#include "context/node_events.h"
#include "context/profile.h"
#include "http/tls_suites.h"
#include "sessions/session_replicator.h"
#include "http/http.h"
#include "http/http_fairness.h"
#include "http/http_grant.h"
#include "http/http_share.h"
#include "http/http_watchdog.h"
#include "https/x509_verify.h"
#include "pki/own_cert.h"
#include "http/http_kubelet_port.h"
#include "pki/rotation.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#define STRANGERS_MAX 4096
#define CONNECTIONS_LEAST 4096
#define CONNECTIONS_MOST 32768
#define CONNECTIONS_SURPLUS 512                       /* are answered with 429 and closed */
#define MEMORY_FOR_CONNECTION (512 * 1024)            /* of the machine's: some ten times what one takes */
#define DESCRIPTORS_ELSE (4608 + CONNECTIONS_SURPLUS) /* for the rest of the node */
#define THREADS_MAX 16
#define STOP_WAIT_MS 60000 /* less than systemd allows */
#define STOP_ANSWER_MS 500
#define STOP_WRITES_MS 1500
#define CROWD 128 /* connections whose memory is worth giving back */

/* ---- connections ---- */

/* At either limit, the oldest connection that never named anybody goes: so who has no credentials keeps
 * nobody out who has. The lock is held. */
static void make_room(struct api_http *http)
{
    unsigned count = http->connection_count - http->leaving, strangers = 0;
    bool full = count >= http->connections_max;
    if (!full && count < http->strangers_max)
        return;
    struct http_connection *oldest = NULL;
    for (struct http_connection *c = http->connections; c; c = c->next) {
        if (!c->tenant && !c->leaving && !c->surplus && c->fd >= 0) {
            oldest = c;
            strangers++;
        }
    }
    if (!oldest || (!full && strangers < http->strangers_max))
        return;
    oldest->leaving = true;
    http->leaving++;
    shutdown(oldest->fd, SHUT_RDWR);
}

static void connection_add(struct api_http *http, struct http_connection *connection)
{
    pthread_mutex_lock(&http->lock);
    make_room(http);
    connection->next = http->connections;
    if (connection->next)
        connection->next->prev = connection;
    http->connections = connection;
    connection->surplus = ++http->connection_count - http->leaving > http->connections_max;
    if (http->connection_count > http->connection_peak)
        http->connection_peak = http->connection_count;
    if (!http->sweep_us) {
        http->sweep_us = connection->accepted_us + HTTP_FIRST_REQUEST_US;
        http_poller_until(http, http->sweep_us);
    }
    pthread_mutex_unlock(&http->lock);
}

static void connection_remove(struct api_http *http, struct http_connection *connection)
{
    pthread_mutex_lock(&http->lock);
    if (connection->prev)
        connection->prev->next = connection->next;
    else
        http->connections = connection->next;
    if (connection->next)
        connection->next->prev = connection->prev;
    http->connection_count--;
    http->leaving -= connection->leaving;
    http_share_release(http, connection);
    bool crowd_left = http->connection_peak >= CROWD && http->connection_count <= http->connection_peak / 8;
    if (crowd_left)
        http->connection_peak = http->connection_count;
    pthread_mutex_unlock(&http->lock);
    api_identity_free(&connection->identity);
    buf_free(&connection->uri);
    free(connection->agent);
    free(connection);
    if (crowd_left)
        mem_trim(); /* some 40 KiB each, which the allocator would keep */
}

static void on_connection(void *cls, struct MHD_Connection *mhd, void **socket_context,
                          enum MHD_ConnectionNotificationCode code)
{
    struct api_http *http = cls;
    watchdog_enter(HTTP_THREAD_NAME);
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        struct http_connection *connection = mem_zalloc(sizeof(*connection));
        const union MHD_ConnectionInfo *info =
            MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_CONNECTION_FD);
        connection->fd = info ? info->connect_fd : -1;
        connection->agent = http_kubelet_port_agent(http, connection->fd);
        connection->to_kubelet = connection->agent || http_kubelet_port_has(http, connection->fd);
        info = MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION);
        if (info && info->tls_session) {
            http_send_start(&connection->sender, info->tls_session, connection->fd);
            own_cert_offer(http->server->pki, info->tls_session);
            x509_ignore_key_usage(info->tls_session);
        }
        connection->accepted_us = clock_mono_us();
        connection_add(http, connection);
        *socket_context = connection;
    } else if (*socket_context) {
        connection_remove(http, *socket_context);
        *socket_context = NULL;
    }
    watchdog_leave();
}

static enum MHD_Result on_request(void *cls, struct MHD_Connection *mhd, const char *url, const char *method,
                                  const char *version, const char *upload, size_t *upload_size,
                                  void **request)
{
    watchdog_enter(HTTP_THREAD_NAME);
    enum MHD_Result result = http_access(cls, mhd, url, method, version, upload, upload_size, request);
    watchdog_leave();
    return result;
}

static void on_completed(void *cls, struct MHD_Connection *mhd, void **request,
                         enum MHD_RequestTerminationCode why)
{
    watchdog_enter(HTTP_THREAD_NAME);
    http_completed(cls, mhd, request, why);
    watchdog_leave();
}

/* The one moment at which it is there as it was sent. */
static void *on_uri(void *cls, const char *uri, struct MHD_Connection *mhd)
{
    (void)cls;
    struct http_connection *connection =
        MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    buf_clear(&connection->uri);
    buf_puts(&connection->uri, uri ? uri : "");
    return NULL;
}

/* A NUL in a path or value would end it for us but not for a client: it stays escaped. */
static size_t on_unescape(void *cls, struct MHD_Connection *mhd, char *text)
{
    (void)cls;
    (void)mhd;
    return strstr(text, "%00") ? strlen(text) : MHD_http_unescape(text);
}

__attribute__((format(printf, 2, 0))) static void on_log(void *cls, const char *format, va_list args)
{
    (void)cls;
    char text[512];
    int n = vsnprintf(text, sizeof(text), format, args);
    while (n > 0 && (size_t)n < sizeof(text) && text[n - 1] == '\n')
        text[--n] = '\0';
    log_debug("http", "%s", text);
}

/* ---- start ---- */

int http_accept(struct api_http *http, int listen_fd, unsigned max)
{
    for (unsigned i = 0; i < max; i++) {
        struct sockaddr_storage from;
        socklen_t len = sizeof(from);
        int fd = accept4(listen_fd, (struct sockaddr *)&from, &len, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0)
            return errno;
        MHD_add_connection(http->daemon, fd, (struct sockaddr *)&from, len); /* takes fd in any case */
    }
    return 0;
}

/* Each watch takes a connection, so a large machine gets many. With few descriptors everything shrinks in
 * proportion: a connection that cannot be accepted would hang in the kernel's queue. */
static void set_connection_limits(struct api_http *http)
{
    uint64_t memory = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    rlim_t least = CONNECTIONS_LEAST + DESCRIPTORS_ELSE;
    rlim_t wanted = MAX(least, MIN(memory / MEMORY_FOR_CONNECTION, CONNECTIONS_MOST) + DESCRIPTORS_ELSE);
    rlim_t given = file_raise_limit(wanted) ?: least;
    if (given >= least) {
        http->connections_max = (unsigned)(MIN(wanted, given) - DESCRIPTORS_ELSE);
        http->surplus_max = CONNECTIONS_SURPLUS;
        return;
    }
    http->connections_max = (unsigned)(given * CONNECTIONS_LEAST / least);
    http->surplus_max = (unsigned)(given * CONNECTIONS_SURPLUS / least);
    log_warn("http", "the limit of open files is %u, so the API serves only %u connections: raise it to %u",
             (unsigned)given, http->connections_max, (unsigned)least);
}

static unsigned thread_count(void)
{
    long n = sysconf(_SC_NPROCESSORS_ONLN);
    return n < 2 ? 2 : n > THREADS_MAX ? THREADS_MAX : (unsigned)n;
}

/* poll, since libmicrohttpd's epoll loop spins through a TLS handshake (docs/internals/decisions.md).
 * Without a pool it has one thread; it warns of a pool of that size. */
static int daemon_start(struct api_http *http, struct err *err)
{
    const unsigned flags = MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_POLL | MHD_USE_TLS |
                           MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG;
    struct pki *pki = http->server->pki;
    mem_auto char *priority =
        tls_suites_priority(api_profile()->tls_suites_off, api_profile()->requires_tls_1_3);
    http->daemon = MHD_start_daemon(
        flags, 0, NULL, NULL, on_request, http, MHD_OPTION_EXTERNAL_LOGGER, on_log, NULL,
        MHD_OPTION_LISTEN_SOCKET, http->listen_fd, MHD_OPTION_CONNECTION_LIMIT,
        http->connections_max + http->surplus_max, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)HTTP_IDLE_S,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HTTP_CONNECTION_MEMORY, MHD_OPTION_NOTIFY_CONNECTION,
        on_connection, http, MHD_OPTION_NOTIFY_COMPLETED, on_completed, http, MHD_OPTION_UNESCAPE_CALLBACK,
        on_unescape, NULL, MHD_OPTION_HTTPS_MEM_KEY, pki_serving_key(pki), MHD_OPTION_HTTPS_MEM_CERT,
        pki_serving_cert(pki), MHD_OPTION_HTTPS_MEM_TRUST, pki_trusted_cas(pki), MHD_OPTION_HTTPS_PRIORITIES,
        priority, MHD_OPTION_URI_LOG_CALLBACK, on_uri, NULL,
        api_profile()->prompt_events ? MHD_OPTION_END : MHD_OPTION_THREAD_POOL_SIZE, thread_count(),
        MHD_OPTION_END);
    return http->daemon ? 0 : err_set(err, ERR_INTERNAL, "cannot start the HTTP server");
}

static void http_free(struct api_http *http)
{
    if (http->listen_fd >= 0)
        close(http->listen_fd);
    fair_queue_free(http->costly);
    http_fairness_free(http->fairness);
    session_replicator_stop(http->session_replicator);
    sessions_free(http->sessions);
    metrics_free(&http->metrics);
    pthread_mutex_destroy(&http->overlay.lock);
    pthread_mutex_destroy(&http->kubelet_lock);
    pthread_mutex_destroy(&http->lock);
    json_decref(http->relayed);
    free(http);
}

int api_http_start(struct api_server *server, struct err *err)
{
    struct api_http *http = mem_zalloc(sizeof(*http));
    http->server = server;
    http->listen_fd = -1;
    http->epoll_fd = -1;
    http->wake_fd = -1;
    set_connection_limits(http);
    http->strangers_max = STRANGERS_MAX;
    pthread_mutex_init(&http->lock, NULL);
    pthread_mutex_init(&http->kubelet_lock, NULL);
    http->costly = fair_queue_new();
    http->fairness = http_fairness_new();
    http->sessions = sessions_new();
    http->session_replicator = session_replicator_start(server, http->sessions);
    metrics_init(&http->metrics);
    pthread_mutex_init(&http->overlay.lock, NULL);
    int code = 0;
    if (server->listen_fd)
        http->listen_fd = server->listen_fd;
    else
        code = listener_open(&http->listen_fd, server->bind_address, server->port, err);
    server->listen_fd = 0;
    if (!code)
        code = http_poller_start(http, err);
    if (!code) {
        code = daemon_start(http, err);
        if (code)
            http_poller_stop(http);
    }
    if (code) {
        http_free(http);
        return code;
    }
    dispatcher_on_revocation(server, http_grants_on_revocation, http);
    api_events_add(server, http_grants_on_ledger_event, http);
    server->http = http;
    return 0;
}

/* ---- stop ---- */

/* cut: also where a client has not read what is on its way. */
static void end_upgraded(struct api_http *http, bool cut)
{
    pthread_mutex_lock(&http->lock);
    for (struct http_upgraded *u = http->upgraded; u; u = u->next) {
        shutdown(u->fd, SHUT_RDWR);
        if (cut)
            shutdown(u->tls_fd, SHUT_RDWR);
    }
    pthread_mutex_unlock(&http->lock);
}

static unsigned open_streams(struct api_http *http)
{
    pthread_mutex_lock(&http->lock);
    unsigned n = http->stream_count;
    pthread_mutex_unlock(&http->lock);
    return n;
}

/* libmicrohttpd wants every connection resumed before it is stopped: streams end when they are woken,
 * requests in the ledger's hands are answered by it, be it that nobody knows what becomes of them, jobs and
 * upgraded connections by their threads, and what costs much is given up at its next step.
 * What is left then are answers on their way, which get a moment to arrive. */
static void wait_until_idle(struct api_http *http)
{
    int ms = 0;
    for (; ms < STOP_WAIT_MS && atomic_load(&http->waiting) > 0; ms += 2) {
        http_stream_end_all(http, ms >= STOP_ANSWER_MS);
        http_final_end_all(http);
        end_upgraded(http, ms >= STOP_ANSWER_MS);
        if (ms == STOP_WRITES_MS)
            ledger_end_waiting(http->server->ledger);
        usleep(2000);
    }
    if (atomic_load(&http->waiting) > 0 && ms >= STOP_WAIT_MS) {
        /* Nothing can be freed under them. What was acknowledged is on disk. */
        log_error("http", "%u requests have not finished: exiting without waiting for them",
                  atomic_load(&http->waiting));
        _exit(1);
    }
    for (ms = 0; ms < STOP_ANSWER_MS && (atomic_load(&http->active) > 0 || open_streams(http) > 0); ms += 2) {
        http_stream_end_all(http, false);
        usleep(2000);
    }
}

void api_http_stop(struct api_server *server)
{
    struct api_http *http = server->http;
    atomic_store(&http->stopping, true);
    dispatcher_on_revocation(server, NULL, NULL);
    api_events_remove(server, http_grants_on_ledger_event, http);
    int kubelet_fd = api_http_take_kubelet_port(http);
    if (kubelet_fd)
        close(kubelet_fd);
    MHD_quiesce_daemon(http->daemon); /* the socket is ours again, and closed by http_free */
    wait_until_idle(http);
    MHD_stop_daemon(http->daemon);
    http_poller_stop(http);
    assert(!http->streams && !http->connections);
    server->http = NULL;
    http_free(http);
}
