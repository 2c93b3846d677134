/*
 * See upstream.h. Each attempt has its own socket, with an unpredictable port and query ID. The socket
 * reports at once when nothing listens at the server's address.
 */
#include "dns/upstream.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "dns/cache.h"
#include "dns/message.h"
#include "dns/metrics.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define ASKED_MAX 512
#define TRIES_MAX 3
#define TRY_US 1500000LL /* all of them end before a client's own five seconds */
#define READ_AGAIN_US 2000000LL
#define FIRST_AGAIN_US 30000000LL /* of fixed servers, the others may be meant as a fallback only */
#define LENGTH_SIZE 2             /* in front of a message over TCP */

struct upstream {
    struct loop *loop;
    json_t *(*read)(void *arg); /* NULL: the servers are fixed */
    void *arg;
    json_t *servers;
    struct cache *cache;
    int64_t read_us; /* when they were read */
    size_t first;    /* the one that answered last */
    size_t count;    /* of waiters */
    TAILQ_HEAD(, asked) all;
};

/* One try of a question at one server. It stays open while later ones are made: the server may be slow. */
struct attempt {
    struct loop_source source; /* first: callbacks get it. fd -1: it is over, or has not begun */
    struct asked *asked;
    size_t server;
    int64_t began_us;
};

struct waiter {
    upstream_fn fn;
    void *arg;
    struct waiter *next;
};

/* A question that waits for its answer. */
struct asked {
    struct upstream *upstream;
    ldns_pkt *query;
    struct buf bytes; /* with the length in front */
    struct buf answer;
    ldns_pkt *cut; /* a truncated answer with some records, while TCP is tried; NULL: none */
    struct attempt tries[TRIES_MAX];
    size_t begun; /* of those */
    size_t first_server;
    int64_t end_us;
    struct waiter *waiters;
    TAILQ_ENTRY(asked) link;
};

static void try_next(struct asked *a);

/* ---- the cache ---- */

static void keep(const struct asked *a, const ldns_pkt *answer)
{
    struct cache *cache = a->upstream->cache;
    struct cache_size before = cache_size(cache);
    cache_keep(cache, a->query, answer, clock_mono_us());
    struct cache_size after = cache_size(cache);
    dns_metrics_cache_grew(after.successes - before.successes, after.denials - before.denials);
}

static void clear_cache(const struct upstream *u)
{
    struct cache_size size = cache_size(u->cache);
    dns_metrics_cache_grew(-size.successes, -size.denials);
    cache_clear(u->cache);
}

/* ---- the servers ---- */

static void read_servers(struct upstream *u)
{
    int64_t now = clock_mono_us();
    if (!u->read && now >= u->read_us + FIRST_AGAIN_US) {
        u->read_us = now;
        u->first = 0;
    }
    if (!u->read || (u->servers && now < u->read_us + READ_AGAIN_US))
        return;
    u->read_us = now;
    json_t *servers = u->read(u->arg);
    if (!json_equal(u->servers, servers)) {
        u->first = 0;
        clear_cache(u);
    }
    json_decref(u->servers);
    u->servers = servers;
}

/* There may be fewer servers than when the question came, or none. */
static size_t server_index(const struct attempt *t)
{
    size_t count = json_array_size(t->asked->upstream->servers);
    return count ? t->server % count : 0;
}

/* NULL: there is none. */
static const char *server_of(const struct attempt *t)
{
    return json_string_value(json_array_get(t->asked->upstream->servers, server_index(t)));
}

/* A socket that is on its way to the server; -1: it cannot be reached. */
static int connect_server(const struct attempt *t, int type)
{
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = type}, *info;
    const char *server = server_of(t);
    if (!server)
        return -1;
    const char *port = strchrnul(server, '#');
    mem_auto char *host = mem_strndup(server, (size_t)(port - server));
    if (getaddrinfo(host, *port ? port + 1 : "53", &hints, &info))
        return -1;
    int fd = socket(info->ai_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, info->ai_addr, info->ai_addrlen) && errno != EINPROGRESS) {
        close(fd);
        fd = -1;
    }
    freeaddrinfo(info);
    return fd;
}

/* ---- one question ---- */

static void close_tries(struct asked *a)
{
    for (size_t i = 0; i < a->begun; i++)
        if (a->tries[i].source.fd >= 0)
            loop_remove(a->upstream->loop, &a->tries[i].source);
}

static void finish(struct upstream *u, struct asked *a, ldns_pkt *answer)
{
    struct waiter *waiters = a->waiters;
    close_tries(a);
    TAILQ_REMOVE(&u->all, a, link);
    assert(TAILQ_FIRST(&u->all) != a); /* for the analyzer, which cannot follow the links */
    ldns_pkt_free(a->query);
    ldns_pkt_free(a->cut);
    buf_free(&a->bytes);
    buf_free(&a->answer);
    free(a);
    while (waiters) {
        struct waiter w = *waiters;
        free(waiters);
        waiters = w.next;
        u->count--;
        w.fn(w.arg, waiters && answer ? ldns_pkt_clone(answer) : answer);
    }
}

/* A part of an answer is enough for many clients, and better than none. */
static void give_up_server(struct attempt *t)
{
    struct asked *a = t->asked;
    if (a->cut) {
        ldns_pkt *cut = a->cut;
        a->cut = NULL;
        finish(a->upstream, a, cut);
        return;
    }
    loop_remove(a->upstream->loop, &t->source);
    if (t->source.due_us != LOOP_NEVER) /* else a later try has the timer */
        try_next(a);
}

static void try_expired(struct loop_source *source)
{
    struct attempt *t = (struct attempt *)source;
    if (t->asked->cut)
        give_up_server(t);
    else
        try_next(t->asked);
}

/* Takes a message, which may be NULL, and returns it if it answers the question: others may come to the port.
 * A truncated one may lack the question. */
static ldns_pkt *match_answer(const struct asked *a, ldns_pkt *answer)
{
    if (!answer)
        return NULL;
    const ldns_rr *question = message_question(answer), *own = message_question(a->query);
    bool fits = question ? ldns_rr_get_type(question) == ldns_rr_get_type(own) &&
                               !ldns_dname_compare(ldns_rr_owner(question), ldns_rr_owner(own))
                         : ldns_pkt_tc(answer) && !ldns_pkt_ancount(answer);
    if (fits && ldns_pkt_qr(answer) && ldns_pkt_id(answer) == ldns_pkt_id(a->query))
        return answer;
    ldns_pkt_free(answer);
    return NULL;
}

/* An answer ends the question, unless another server may know better. Takes the answer over. */
static void judge(struct attempt *t, ldns_pkt *answer)
{
    struct asked *a = t->asked;
    ldns_pkt_rcode rcode = ldns_pkt_get_rcode(answer);
    const char *server = server_of(t);
    if (server)
        dns_metrics_forwarded(server, answer, clock_mono_us() - t->began_us);
    if (rcode == LDNS_RCODE_NOERROR || rcode == LDNS_RCODE_NXDOMAIN) {
        a->upstream->first = server_index(t);
        keep(a, answer);
        finish(a->upstream, a, answer);
        return;
    }
    ldns_pkt_free(answer);
    give_up_server(t);
}

/* ---- over TCP ---- */

static void stream_readable(struct loop_source *source)
{
    struct attempt *t = (struct attempt *)source;
    struct asked *a = t->asked;
    buf_reserve(&a->answer, MESSAGE_UDP_MAX);
    ssize_t n = recv(source->fd, a->answer.data + a->answer.len, MESSAGE_UDP_MAX, 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n <= 0) {
        give_up_server(t);
        return;
    }
    a->answer.len += (size_t)n;
    const uint8_t *b = (const uint8_t *)a->answer.data;
    size_t len = a->answer.len < LENGTH_SIZE ? SIZE_MAX : (size_t)(b[0] << 8 | b[1]);
    if (len == SIZE_MAX || a->answer.len < LENGTH_SIZE + len)
        return;
    ldns_pkt *answer = match_answer(a, message_parse(b + LENGTH_SIZE, len));
    if (answer && message_question(answer)) {
        judge(t, answer);
    } else {
        ldns_pkt_free(answer);
        give_up_server(t);
    }
}

static void stream_writable(struct loop_source *source)
{
    struct attempt *t = (struct attempt *)source;
    struct asked *a = t->asked;
    /* A question is shorter than what every socket takes at once. */
    if (send(source->fd, a->bytes.data, a->bytes.len, MSG_NOSIGNAL) != (ssize_t)a->bytes.len) {
        give_up_server(t);
        return;
    }
    source->ready = stream_readable;
    loop_expect(a->upstream->loop, source, EPOLLIN);
}

/* This server has answered, so the other tries end. */
static void ask_again_by_stream(struct attempt *t)
{
    struct asked *a = t->asked;
    int fd = connect_server(t, SOCK_STREAM);
    if (fd < 0) {
        give_up_server(t);
        return;
    }
    close_tries(a);
    buf_clear(&a->answer);
    int64_t now = clock_mono_us(), took_us = now - (a->end_us - TRIES_MAX * TRY_US);
    t->source.ready = stream_writable;
    t->source.due_us = now + TRY_US + (took_us < TRY_US ? took_us : TRY_US); /* longer for a slow one */
    loop_add(a->upstream->loop, &t->source, fd, EPOLLOUT);
}

/* ---- over UDP ---- */

static void datagram_readable(struct loop_source *source)
{
    struct attempt *t = (struct attempt *)source;
    struct asked *a = t->asked;
    uint8_t bytes[4096];
    ssize_t n = recv(source->fd, bytes, sizeof(bytes), 0);
    if (n < 0 && errno != EAGAIN && errno != EINTR) {
        give_up_server(t); /* nobody listens there, or there is no way */
        return;
    }
    ldns_pkt *answer = n > 0 ? match_answer(a, message_parse_datagram(bytes, (size_t)n)) : NULL;
    if (answer && ldns_pkt_tc(answer)) {
        if (ldns_pkt_ancount(answer))
            a->cut = answer;
        else /* a client would take it for a name without records */
            ldns_pkt_free(answer);
        ask_again_by_stream(t);
    } else if (answer) {
        judge(t, answer);
    }
}

/* No server has answered. Who asks the same again, as clients do, need not wait for it. */
static void fail(struct asked *a)
{
    ldns_pkt *answer = ldns_pkt_new();
    if (json_array_size(a->upstream->servers) > TRIES_MAX) /* the others get their turn */
        a->upstream->first = a->first_server + TRIES_MAX;
    ldns_pkt_set_qr(answer, true);
    ldns_pkt_set_rcode(answer, LDNS_RCODE_SERVFAIL);
    keep(a, answer);
    finish(a->upstream, a, answer);
}

/* False: the server cannot be reached. */
static bool begin_try(struct asked *a)
{
    struct attempt *t = &a->tries[a->begun];
    *t = (struct attempt){.source = {.ready = datagram_readable, .expired = try_expired, .fd = -1},
                          .asked = a,
                          .server = a->first_server + a->begun,
                          .began_us = clock_mono_us()};
    a->begun++;
    int fd = connect_server(t, SOCK_DGRAM);
    if (fd < 0)
        return false;
    if (send(fd, a->bytes.data + LENGTH_SIZE, a->bytes.len - LENGTH_SIZE, 0) < 0) {
        close(fd);
        return false;
    }
    t->source.due_us = a->begun == TRIES_MAX ? a->end_us : clock_mono_us() + TRY_US;
    loop_add(a->upstream->loop, &t->source, fd, EPOLLIN);
    return true;
}

/* Sends the question to the next server that can be reached; else waits for the tries that are open, or gives
 * up. */
static void try_next(struct asked *a)
{
    while (a->begun < TRIES_MAX)
        if (begin_try(a))
            return;
    for (size_t i = 0; i < a->begun && clock_mono_us() < a->end_us; i++) {
        if (a->tries[i].source.fd >= 0) {
            a->tries[i].source.due_us = a->end_us;
            return;
        }
    }
    fail(a);
}

/* ---- */

/* The question as it goes out: with what the client can take and wants to know, and nothing else of it. */
static ldns_pkt *make_query(const ldns_rdf *name, const ldns_pkt *client)
{
    ldns_pkt *query = ldns_pkt_query_new(ldns_rdf_clone(name), ldns_rr_get_type(message_question(client)),
                                         LDNS_RR_CLASS_IN, LDNS_RD);
    ldns_pkt_set_id(query, (uint16_t)rand_below(1 << 16));
    ldns_pkt_set_cd(query, ldns_pkt_cd(client));
    ldns_pkt_set_ad(query, ldns_pkt_ad(client));
    if (ldns_pkt_edns(client)) {
        ldns_pkt_set_edns_udp_size(query, MESSAGE_UDP_MAX);
        ldns_pkt_set_edns_do(query, ldns_pkt_edns_do(client));
    }
    return query;
}

/* Equal queries differ only in their IDs, and in the case of their names. */
static struct asked *find_equal(const struct upstream *u, const ldns_pkt *query)
{
    const ldns_rr *question = message_question(query);
    struct asked *a;
    TAILQ_FOREACH(a, &u->all, link)
    {
        const ldns_pkt *other = a->query;
        if (ldns_rr_get_type(message_question(other)) == ldns_rr_get_type(question) &&
            !ldns_dname_compare(ldns_rr_owner(message_question(other)), ldns_rr_owner(question)) &&
            ldns_pkt_cd(other) == ldns_pkt_cd(query) && ldns_pkt_ad(other) == ldns_pkt_ad(query) &&
            ldns_pkt_edns(other) == ldns_pkt_edns(query) &&
            ldns_pkt_edns_do(other) == ldns_pkt_edns_do(query))
            break;
    }
    return a;
}

static void add_waiter(struct asked *a, upstream_fn fn, void *arg)
{
    struct waiter *w = mem_alloc(sizeof(*w));
    *w = (struct waiter){fn, arg, a->waiters};
    a->waiters = w;
    a->upstream->count++;
}

bool upstream_ask(struct upstream *u, const ldns_rdf *name, const ldns_pkt *client, upstream_fn fn, void *arg)
{
    read_servers(u);
    ldns_pkt *query = make_query(name, client), *known = cache_find(u->cache, query, clock_mono_us());
    dns_metrics_cache_lookup(known);
    if (known || u->count == ASKED_MAX) {
        if (!known)
            dns_metrics_rejected();
        ldns_pkt_free(query);
        fn(arg, known);
        return false;
    }
    struct asked *a = find_equal(u, query);
    if (a) {
        ldns_pkt_free(query);
        add_waiter(a, fn, arg);
        return true;
    }
    a = mem_zalloc(sizeof(*a));
    *a = (struct asked){.upstream = u,
                        .query = query,
                        .first_server = u->first,
                        .end_us = clock_mono_us() + TRIES_MAX * TRY_US};
    TAILQ_INSERT_TAIL(&u->all, a, link);
    add_waiter(a, fn, arg);
    buf_append(&a->bytes, "\0", LENGTH_SIZE);
    message_write(&a->bytes, a->query, MESSAGE_UDP_PLAIN);
    a->bytes.data[0] = (char)((a->bytes.len - LENGTH_SIZE) >> 8);
    a->bytes.data[1] = (char)(a->bytes.len - LENGTH_SIZE);
    try_next(a);
    return false;
}

size_t upstream_waiting(const struct upstream *u)
{
    return u->count;
}

struct upstream *upstream_new(struct loop *loop, json_t *(*servers)(void *arg), void *arg)
{
    struct upstream *u = mem_zalloc(sizeof(*u));
    u->loop = loop;
    u->read = servers;
    u->arg = arg;
    u->cache = cache_new();
    TAILQ_INIT(&u->all);
    return u;
}

struct upstream *upstream_new_fixed(struct loop *loop, const char *servers)
{
    struct upstream *u = upstream_new(loop, NULL, NULL);
    u->servers = json_array();
    for (const char *at = servers; *(at += strspn(at, " ")); at += strcspn(at, " "))
        json_array_append_new(u->servers, json_stringn(at, strcspn(at, " ")));
    return u;
}

void upstream_free(struct upstream *u)
{
    struct asked *a;
    while ((a = TAILQ_FIRST(&u->all))) /* who is told may ask for something more */
        finish(u, a, NULL);
    json_decref(u->servers);
    clear_cache(u);
    cache_free(u->cache);
    free(u);
}
