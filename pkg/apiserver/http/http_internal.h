/*
 * The HTTP layer of the API server, on libmicrohttpd.
 *
 *     http_server.c             the daemon: start, stop, connections, limits
 *     http_share.c              how much of the node's pools a tenant may hold
 *     http_grant.c              ends responses whose account or permission is revoked
 *     http_handover.c           hands the listening socket to the next binary
 *     http_kubelet_port.c       accepts connections at the kubelet's port
 *     http_request.c            one request, from its headers to its response
 *     http_barrier.c            waits for the writes that other servers have acknowledged
 *     http_body.c               request bodies, and from whom they are accepted
 *     http_answer.c             sends a response; http_gzip.c compresses it
 *     http_stream.c             responses that wait for events: suspension, hang-ups, deadlines
 *     http_offload.c            moves expensive work to the worker pool
 *     http_pump.c               the same for responses that are generated while they are sent
 *     http_work.c               responses that are computed on a dedicated thread
 *     resource/http_resource.c  resource requests: parameters, the call to api_handle, its response
 *     resource/http_final.c     responses that wait until a change is final
 *     resource/http_list.c, resource/http_watch.c, proxy/http_logs.c, proxy/http_upgrade.c
 *     paths/http_paths.c        non-resource paths: health, version, discovery, OpenAPI, metrics
 *     paths/http_chain.c        katena chain, for remote clients
 *     http_extension.c          calls the endpoints below /katena/v1: those of paths/, and of extensions
 *     paths/http_usage.c        resource metrics of nodes and pods, through http_work.c
 *     proxy/http_relay.c        responses of other servers; http_proxy.c finds them for the proxy subresource
 *
 * Threads. libmicrohttpd runs a pool of threads, each with its own connections, and calls http_access on
 * them. Such a thread never blocks, and never computes for long. A request that must wait (for its block, an
 * event, the container runtime) or is expensive (http_offload.c) suspends its connection, and the thread that
 * has the result resumes it:
 *
 *     connection thread:  store RUNNING; start the work; is it DONE? respond at once
 *                         else suspend; exchange SUSPENDED; was it DONE already? resume
 *     other thread:       exchange DONE; was it SUSPENDED? resume
 *
 * So each suspension is matched by exactly one resumption, whichever side is first.
 *
 * Locks: http->lock guards the lists of connections, streams and upgrades, and the shares; nothing else is
 * locked under it but libmicrohttpd's own locks.
 */
#ifndef KATENA_HTTP_INTERNAL_H
#define KATENA_HTTP_INTERNAL_H

#include "base/rand.h"
#include "base/fair_share.h"
#include "context/fair_queue.h"
#include "http/extension.h"
#include "http/http_send.h"
#include "http/paths/metrics.h"
#include "http/resource/query.h"
#include "http/resource/represent.h"
#include "http/route.h"
#include "ledger/read_barrier.h"
#include "request/authn.h"
#include "request/handle.h"
#include "stream/stream.h"

#include <microhttpd.h>

#define HTTP_CONNECTION_MEMORY (24 * 1024) /* of a connection: bounds its headers */
#define HTTP_BLOCK_SIZE (32 * 1024)
#define HTTP_KEPT_MAX ((size_t)16 * 1024 * 1024) /* of all lists in protobuf together */
#define HTTP_FIRST_REQUEST_US                                                     \
    (30 * 1000 * 1000LL) /* from the connection to its first whole request header \
                          */
#define HTTP_IDLE_S 120

/* What requests hold of the node while they last: http_share.h. */
enum http_pool {
    HTTP_POOL_CONNECTIONS,
    HTTP_POOL_BODIES,  /* bytes of large request bodies */
    HTTP_POOL_ANSWERS, /* bytes of large answers that are sent from memory */
    HTTP_POOL_PAGES,   /* bytes of proxied pages that were rewritten */
    HTTP_POOL_LISTS,   /* lists that are made while they are sent: each has a snapshot and buffers */
    HTTP_POOL_RELAYS,  /* threads of http_relay.c */
    HTTP_POOL_WORKERS, /* threads of http_work.c */
    HTTP_POOL_FINALS,  /* waits of http_final.c */
    HTTP_POOL_CHAIN_READERS,
    HTTP_POOLS
};

/* One TCP connection: libmicrohttpd's socket context. */
struct http_connection {
    struct http_connection *prev, *next;
    int fd;
    int64_t accepted_us;
    _Atomic int64_t spared_us; /* until when its answer is: http_spare; 0: it is not */
    atomic_bool requested;     /* a whole request header has come; read by the poller, too */
    char *tenant; /* for whom it counts (http_share.h); NULL: nobody. Changed by its thread, under the lock */
    bool surplus; /* beyond the limit: answered with 429 */
    bool leaving; /* cut for somebody else */
    bool to_kubelet;     /* it was made to the kubelet's port, … */
    char *agent;         /* … of this agent; NULL: of this server */
    bool identity_known; /* the client certificate has been looked at … */
    bool has_identity;   /* … and named somebody */
    struct api_identity identity;
    struct http_sender sender;
    struct buf uri;  /* of its request */
    unsigned served; /* requests by its thread, at its last one: http_fairness.c */
};

enum http_meeting { HTTP_RUNNING, HTTP_SUSPENDED, HTTP_DONE };

struct http_request;

/* An answer on its way out: http_answer.c. */
struct http_answer {
    int status;
    const char *content_type; /* static */
    char tag[68];             /* "": none */
    struct buf body;
    bool is_object; /* the body is JSON as the verbs write it, and has to take the form that was asked for */
    bool packed;
    void (*make)(struct http_request *request, struct buf *body); /* NULL: the body is there */
};

struct http_request {
    bool to_kubelet;   /* it is for the kubelet API alone, … */
    const char *agent; /* … of this agent; NULL: of this server */
    struct api_http *http;
    struct http_connection *connection;
    struct MHD_Connection *mhd;
    const char *method; /* libmicrohttpd's, as long as the request */
    const char *uri;    /* path and query, as they were sent */
    const char *path;   /* without the query, and decoded */
    char path_verb[16]; /* the method in small letters */
    int64_t started_us;
    struct route route;
    const struct api_endpoint *endpoint; /* NULL: it has another route */
    void *endpoint_state;
    struct query query;
    const struct kind_set *kinds; /* see http_kinds */
    const struct schema_kind *kind;
    struct crd *crd;   /* see http_kinds_leave */
    json_t *elsewhere; /* the spec of the APIService whose server answers; NULL: this one does */
    enum api_verb verb;
    struct represent represent;
    const struct api_identity *who; /* the connection's or &own */
    struct api_identity own;
    struct authn_impersonation as;    /* its headers, … */
    struct api_identity impersonator; /* … who sent them (no name: there are none), … */
    struct authn_refusal refusal;     /* … and what was refused */
    size_t held[HTTP_POOLS];          /* http_share.h */
    struct buf body;
    size_t body_seen; /* also what was not kept */
    bool has_body;
    bool closes; /* nothing more is read from the connection: its end is not certain, or it is one too many */
    char content_type[128];
    char write_session[RAND_UUID_MAX]; /* for api.session, if the client has sent none */
    char *selector;                    /* made for a watch of one object */
    struct err err;                    /* set: the request fails, whatever its body */
    bool lasting;                      /* the answer may be kept for a day */
    int status;                        /* of the answer, for the metrics */
    bool upgraded;   /* the connection has left HTTP: nothing can be answered on it any more */
    bool counted;    /* in http->active */
    bool holds_port; /* in http->port_holders */

    bool prepared;               /* it is authenticated and routed */
    bool begun;                  /* it has passed its barriers, and its headers are dealt with */
    bool by_session;             /* of the dashboard */
    bool response_held;          /* http_barrier_pass_response was called */
    bool consistent;             /* consistency_applies */
    bool unconfirmed;            /* it is refused, since a connected quorum has not confirmed it */
    enum read_mode next_barrier; /* a request passes one of each mode, as far as it needs them */
    bool in_barrier;             /* that one has begun */
    struct ledger_barrier barrier;
    uint64_t branch;       /* ledger_branch when the request passed its last barrier */
    uint64_t final_height; /* likewise */

    atomic_int meeting;
    struct api_request api;
    struct api_response *response;

    struct http_answer answer;
    bool answering;
    struct http_offload *aside; /* being computed on another thread: http_offload.c */
    struct http_job *job;       /* work on a thread of its own: http_upgrade.c, http_logs.c */
    struct http_chain *chain;
    struct http_watches *watches;
    struct http_relay *relay;
    struct http_grant *grant; /* http_grant.h; NULL: the answer is no stream */
    uint64_t revocations;     /* http->revocations when it began */
    struct http_turn *turn;   /* http_fairness.h; NULL: it is exempt, or has not asked yet */
    bool in_ledger;           /* it waits for its block, and keeps its seat meanwhile */
    struct http_watch_socket *watch_socket;
    struct http_audit *audit; /* NULL: nothing is recorded of it */
    struct http_work *work;   /* http_work.c */
    struct http_final *final; /* waiting: http_final.c */
    bool final_again;         /* the write is final: this wait is for its newer version */
    bool final_known;         /* … and the end of it: */
    int final_code;           /* 0, or an error whose text is in err */
    bool has_tx;              /* for the headers Katena-Tx and Katena-Height */
    uint8_t tx_id[TX_ID_SIZE];
    uint64_t object_rv; /* of the object that tx_id made; 0: the transaction itself was named */
    uint64_t tx_height;
};

/* An answer whose bytes come when there are some. */
struct http_stream {
    struct http_stream *prev, *next;
    struct api_http *http;
    struct MHD_Connection *mhd;
    int fd; /* of the connection */
    uint64_t id;
    int64_t deadline_us; /* monotonic; 0: none */
    int64_t spared_us;   /* as the connection's */
    int source_fd;       /* watched for input when armed; -1: none */
    atomic_int meeting;
    atomic_bool ended; /* the client hung up, the time is over, or the server stops */
    bool in_work; /* another thread works for it: that one sees `ended`, and wakes the stream when it is done
                   */
};

struct http_upgraded {
    struct http_upgraded *prev, *next;
    int fd, tls_fd; /* towards the stream, and towards the client */
};

struct api_http {
    struct api_server *server;
    struct MHD_Daemon *daemon;
    struct fair_queue *costly;
    struct http_fairness *fairness;
    struct sessions *sessions; /* of the page */
    struct session_replicator *session_replicator;
    void (*on_aside)(
        void *arg); /* tests: called before what costs much is computed, on the thread that does it */
    void *on_aside_arg;
    struct metrics metrics;
    struct overlay overlay;
    int listen_fd;
    atomic_bool leaving_port;      /* another server takes it over: connections end with their next answer */
    atomic_int port_holders;       /* requests for which that one waits */
    int64_t leaving_us, let_in_us; /* since when, and the last round; the usher's while it runs */
    pthread_t usher;
    atomic_bool usher_runs;
    atomic_bool stopping;
    atomic_uint active;           /* requests being worked on, without the streams */
    atomic_uint waiting;          /* suspended requests, jobs and upgraded connections */
    _Atomic uint64_t revocations; /* blocks that may have revoked something: dispatcher_on_revocation */
    atomic_size_t kept;           /* bytes of lists in protobuf: HTTP_KEPT_MAX */

    atomic_int kubelet_port;      /* 0: none */
    pthread_mutex_t kubelet_lock; /* held while accepting; before the lock below */
    int kubelet_fd;               /* 0: none */

    pthread_mutex_t lock;
    struct http_connection *connections;
    json_t *relayed; /* the agents of the connections that are being added, by descriptor */
    unsigned connection_count;
    unsigned connections_max, strangers_max; /* those that have named nobody */
    unsigned leaving;                        /* of them */
    unsigned surplus_max;                    /* beyond connections_max, to be answered with 429 */
    unsigned connection_peak;                /* since memory was last given back */
    struct http_stream *streams;
    unsigned stream_count; /* without those in_work */
    uint64_t stream_last_id;
    struct http_upgraded *upgraded;
    struct fair_share shares[HTTP_POOLS];
    struct http_final *finals; /* waiting; http_final.c has their lock */
    struct http_grant *grants;
    int64_t recheck_us; /* when they are checked next; 0: never */
    bool recheck_twice; /* … and whether another check follows that */
    int64_t watches_us; /* when to check next whether this server can still serve watches; 0: never */
    int64_t sweep_us;   /* when young connections are looked at next; 0: never */

    pthread_t poller;
    bool poller_runs;
    int epoll_fd;
    int wake_fd;
    int64_t poller_until_us; /* when the poller wakes by itself; 0: never */
};

/* ---- http_server.c ---- */

/* *fd: a listening socket that does not block, the caller's; -1 after a failure. */
/* Passes up to max waiting connections to the daemon. Returns the errno that ended it, or 0. http->lock is
 * not held. */
int http_accept(struct api_http *http, int listen_fd, unsigned max);

/* ---- http_answer.c ---- */

/* Answers; the body, or the text of an object or Status, is taken over. Where it is large, it is finished on
 * another thread, and leaves later. */
enum MHD_Result http_reply(struct http_request *request, int status, const char *content_type,
                           struct buf *body);
/* In the form that the client accepts. */
enum MHD_Result http_reply_object(struct http_request *request, int status, struct buf *text);
/* A Status made of request->err. */
enum MHD_Result http_reply_err(struct http_request *request);
enum MHD_Result http_reply_not_found(struct http_request *request);
int http_refuse_method(struct err *err); /* returns ERR_METHOD */
/* What a client may keep, and ask for again by its tag: 304 when it has it already. */
enum MHD_Result http_reply_tagged(struct http_request *request, const char *content_type, const char *tag,
                                  struct buf *body);
/* The same for what costs much to make: that is done beside the connection's thread, and only if it is sent.
 */
enum MHD_Result http_reply_made(struct http_request *request, const char *content_type, const char *tag,
                                void (*make)(struct http_request *request, struct buf *body));
/* Again, after a suspension. */
enum MHD_Result http_answer_send(struct http_request *request);
/* Queues a response of libmicrohttpd with the headers that all answers have, and releases it. */
enum MHD_Result http_queue(struct http_request *request, int status, struct MHD_Response *response);

/* Fails, with request->err, once this node knows that its keys were stolen (pki_retire). */
int http_check_keys(struct http_request *request);

/* Whether the client reads gzip, and how it is told that a body is. */
bool http_reads_gzip(struct http_request *request);
void http_tell_gzip(struct MHD_Response *response);

/* ---- http_request.c ---- */

enum MHD_Result http_access(void *cls, struct MHD_Connection *mhd, const char *url, const char *method,
                            const char *version, const char *upload, size_t *upload_size, void **request_cls);
void http_completed(void *cls, struct MHD_Connection *mhd, void **request_cls,
                    enum MHD_RequestTerminationCode why);

/* The kinds that are served, as they were when the request asked first. */
const struct kind_set *http_kinds(struct http_request *request);
/* For a request that lasts: from here on it has its own kind and the built-in ones, and keeps no set alive
 * with all definitions and documents of its time. */
void http_kinds_leave(struct http_request *request);

/* The request has become a stream: it no longer counts as active. */
void http_request_streams(struct http_request *request);

const char *http_header(struct http_request *request, const char *name);
const char *http_argument(struct http_request *request, const char *name);
/* Who asks for what, as rules name it; borrowed from the request. The user is "" where nobody is known. */
struct rbac_attributes http_attributes(struct http_request *request);
/* Returns out. */
#define HTTP_ADDRESS_MAX 64
const char *http_client_address(struct http_request *request, char out[HTTP_ADDRESS_MAX]);

/* The meeting described above. http_meet_wait returns true when the work is done already; otherwise the
 * connection is suspended, and http_access is called again when it is resumed. */
bool http_meet_wait(struct http_request *request);
void http_meet_done(struct http_request *request);
/* The same for what outlives its request. */
bool http_meeting_wait(struct api_http *http, struct MHD_Connection *mhd, atomic_int *meeting);
void http_meeting_done(struct api_http *http, struct MHD_Connection *mhd, atomic_int *meeting);

/* ---- http_handover.c ---- */

/* Whether the next program waits for this request: while the server works on it, but not for what lasts as
 * long as the client likes. */
void http_holds_port(struct http_request *request, bool holds);
/* For an answer that ends by itself, but nobody knows when: the next program waits for it during its first
 * seconds. Before the answer is begun. */
void http_spare(struct http_request *request);

/* ---- http_body.c ---- */

/* The headers are there; answers when the body is not wanted. */
enum MHD_Result http_body_begin(struct http_request *request);
enum MHD_Result http_body_take(struct http_request *request, const char *bytes, size_t len);
void http_body_free(struct http_request *request);

/* ---- http_resource.c ---- */

/* Finds the kind and verb, reads the parameters, negotiates. */
int http_resource_prepare(struct http_request *request);
/* Whether its owner may make the request; asked again when it is carried out. */
int http_resource_authorize(struct http_request *request);
enum MHD_Result http_resource_run(struct http_request *request);
/* Again, after a suspension. */
enum MHD_Result http_resource_resume(struct http_request *request);

/* ---- http_connect.c ---- */

/* The options of a request that is to be connected with something, the caller's; NULL: it is another one. */
json_t *http_connect_options(struct http_request *request);

/* ---- http_offload.c: what costs much is computed on other threads than those that serve ---- */

/* Whether the call in request->api may cost much, by what is known of it. */
bool http_call_costs(struct http_request *request);
/* Has fn called on a thread of the pool, which ends with http_meet_done; false when there is too much to do:
 * request->err says so. The rest of what has begun is never too much. The caller goes on with http_meet_wait.
 * request->api.left tells when the client is gone. */
bool http_offload_begin(struct http_request *request, void (*fn)(struct http_request *request), bool is_rest);
/* After the meeting, on the connection's thread. Nothing aside: does nothing. */
void http_offload_end(struct http_request *request);

/* ---- http_paths.c ---- */

enum MHD_Result http_paths_run(struct http_request *request);

/* ---- http_chain.c ---- */

#define HTTP_CHAIN_PATH "/katena/v1/chain"
#define HTTP_CHAIN_TYPE "text/plain; charset=utf-8"
enum MHD_Result http_chain_run(struct http_request *request);
enum MHD_Result http_chain_resume(struct http_request *request);
void http_chain_free(struct http_chain *chain);

/* ---- http_extension.c ---- */

/* Of paths/http_NAME.c. */
extern const struct api_endpoint http_admin_endpoints[], http_backups_endpoints[], http_images_endpoints[],
    http_join_endpoints[], http_locks_endpoints[], http_session_endpoints[], http_trash_endpoints[],
    http_volumes_endpoints[];

/* Sets request->endpoint, or else turns ROUTE_ENDPOINT into ROUTE_NONE. */
void http_endpoint_find(struct http_request *request);
bool http_endpoint_has(const struct http_request *request, unsigned any_of_flags);
enum MHD_Result http_endpoint_run(struct http_request *request);
enum MHD_Result http_endpoint_resume(struct http_request *request);
void http_extensions_answered(struct http_request *request);
void http_extensions_metrics(struct api_server *server, bool costly, struct buf *out);
const struct api_file *http_extensions_file(const struct api_server *server, const char *name); /* or NULL */

/* ---- http_tx.c, http_files.c, http_watches.c ---- */

enum MHD_Result http_tx_run(struct http_request *request);
enum MHD_Result http_tx_reply(struct http_request *request); /* after it waited for finality */
enum MHD_Result http_files_run(struct http_request *request);
enum MHD_Result http_watches_run(struct http_request *request);
enum MHD_Result http_watches_reply(struct http_request *request);
void http_watches_free(struct http_watches *watches); /* NULL is fine */

/* ---- http_sessions.c ---- */

/* The token of a request, the caller's; NULL: it has none. */
char *http_bearer_token(struct http_request *request);
/* api_authn_bearer, which also knows the secrets of sessions/sessions.h. Fills request->own. */
int http_bearer_identify(struct http_request *request, const char *token, struct err *err);

/* ---- http_work.c ---- */

/* Runs fn on a thread of its own while the connection is suspended. fn fills the answer, or returns an error
 * in request->err; it may wait for what takes a moment. */
struct http_work {
    struct http_request *request;
    int (*fn)(struct http_work *work);
    const char *type; /* of the body, static; JSON unless fn sets it */
    struct buf body;
};
enum MHD_Result http_work_run(struct http_request *request, int (*fn)(struct http_work *work));
enum MHD_Result http_work_resume(struct http_request *request);
void http_work_free(struct http_work *work);

/* ---- http_usage.c ---- */

/* metrics.k8s.io */
bool http_usage_handles(const struct http_request *request);
enum MHD_Result http_usage_run(struct http_request *request);
/* What this node and its pods use, for the other nodes. */
int http_usage_own(struct api_exchange *x);

/* ---- http_final.c ---- */

/* Waits, without a thread, until a transaction is final, rejected, or the time is over; then http_access is
 * called again and final_known is set. As http_meet_wait: true when it is known already. */
bool http_final_wait(struct http_request *request, const uint8_t tx_id[TX_ID_SIZE], int64_t timeout_us);
/* Ends all waiting: the server stops. */
void http_final_end_all(struct api_http *http);

/* ---- http_list.c, http_watch.c ---- */

enum MHD_Result http_list_reply(struct http_request *request, struct api_response *response);
enum MHD_Result http_watch_reply(struct http_request *request, struct api_response *response);

/* ---- http_watch_socket.c ---- */

enum MHD_Result http_watch_socket_reply(struct http_request *request, struct api_response *response,
                                        int64_t until_us);
void http_watch_socket_free(struct http_watch_socket *watch); /* NULL is fine */

/* ---- http_pump.c ---- */

/* Whether the source has bytes that it only has to copy. */
typedef bool (*http_pump_ready_fn)(void *cls);
/* Answers with the bytes of a source, compressed where the client reads that, which is read and freed on
 * other threads, but for the first `made` bytes and what is ready. *left becomes true when the client has
 * left; it lives as long as the source. */
struct http_gzip_source;
enum MHD_Result http_pump_reply(struct http_request *request, int status, const char *content_type,
                                const struct http_gzip_source *source, size_t made, http_pump_ready_fn ready,
                                const atomic_bool **left);

/* ---- http_stream.c ---- */

#define HTTP_POLLER_KUBELET 1 /* the epoll data of the kubelet's port, which no stream has */
int http_poller_start(struct api_http *http, struct err *err);
void http_poller_stop(struct api_http *http);
/* Makes the poller look at the time again, when it would sleep longer than until_us. The lock is held. */
void http_poller_until(struct api_http *http, int64_t until_us);

void http_stream_open(struct http_stream *stream, struct http_request *request, int64_t deadline_us);
/* Gives it another deadline. Any thread; without effect once it is closed. */
void http_stream_limit(struct http_stream *stream, int64_t deadline_us);
/* After it returns, nobody else touches stream. */
void http_stream_close(struct http_stream *stream);
/* A content reader begins with http_stream_begin; when it has nothing to give, it ends with http_stream_wait,
 * which suspends the connection until http_stream_wake; or ends the stream and returns false, when the server
 * stops. */
void http_stream_begin(struct http_stream *stream);
bool http_stream_wait(struct http_stream *stream);
/* The same, until fd has something to read. */
void http_stream_wait_source(struct http_stream *stream, int fd);
void http_stream_wake(struct http_stream *stream);
/* Ends what is streamed on a connection, upgraded or not. The lock is held. */
void http_stream_end_on(struct api_http *http, int fd);
/* Ends all streams: their readers are called and see `ended`. with_work: those in_work or spared, too. */
void http_stream_end_all(struct api_http *http, bool with_work);

/* ---- http_pod.c: pods/log, pods/exec, pods/attach, pods/portforward ---- */

bool http_pod_handles(const struct http_request *request);
enum MHD_Result http_pod_run(struct http_request *request);
enum MHD_Result http_pod_resume(struct http_request *request);
void http_pod_free(struct http_job *job);

/* ---- http_logs.c ---- */

/* Streams what can be read from fd, which is closed at the end. finite: the client is to see an error when
 * reading fails or the server stops. */
enum MHD_Result http_logs_reply(struct http_request *request, int fd, bool finite);
/* The same with text that reader gives. stream is opened here, and closed by end. */
enum MHD_Result http_logs_stream(struct http_request *request, struct http_stream *stream,
                                 MHD_ContentReaderCallback reader, MHD_ContentReaderFreeCallback end,
                                 void *arg);

/* ---- http_upgrade.c ---- */

/* What the client offers to speak; ERR_BAD_REQUEST or ERR_FORBIDDEN in request->err when it is nothing known.
 */
struct http_upgrade {
    const char *protocol; /* one that is neither WebSocket nor SPDY; else NULL */
    bool websocket;
    enum stream_use use;
    int log_fd;                  /* for STREAM_LOG */
    struct stream_frames frames; /* likewise */
    const int *ports;            /* for STREAM_PORTS */
    size_t port_count;
    const char *subprotocol;  /* static */
    bool in, out, error, tty; /* what was asked for */
    const char *stderr_url;   /* as in struct stream_request */
};
int http_upgrade_negotiate(struct http_request *request, enum stream_use use, struct http_upgrade *out);
/* Answers 101 and connects the client to the runtime's streaming server at url. */
enum MHD_Result http_upgrade_reply(struct http_request *request, const struct http_upgrade *upgrade,
                                   const char *url);

/* Answers 101 and connects the client to fd, which is taken. */
enum MHD_Result http_upgrade_join(struct http_request *request, const struct http_upgrade *upgrade, int fd);

/* Answers with the 101 of another server, and connects the client to it. *link is taken as by link_detach. */
struct link;
enum MHD_Result http_upgrade_relay(struct http_request *request, struct link **link);

/* ---- http_proxy.c: pods/proxy, services/proxy, nodes/proxy ---- */

bool http_proxy_handles(const struct http_request *request);
enum MHD_Result http_proxy_run(struct http_request *request);

/* ---- http_tunnel.c ---- */

/* Carries bytes between a TLS session (whose descriptor does not block) and fd until fd ends or the client is
 * gone. Both stay open. Without a session, tls_fd has plain bytes, too. */
void http_tunnel_run(gnutls_session_t session, int tls_fd, int fd);
/* There the client is behind fd; here it is at tls_fd. When it has hung up, the tunnel ends as soon as
 * nothing has moved for linger_ms, whatever the server does. */
#define HTTP_TUNNEL_LINGER_MS 10000
void http_tunnel_serve(gnutls_session_t session, int tls_fd, int fd, int linger_ms);
/* Lets a socket fail whose other side is gone: its end does not get past bytes that nobody takes, nor over a
 * line that is cut. */
void http_keep_alive(int fd);

#endif
