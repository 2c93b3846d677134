/*
 * The whole of it on real sockets, in a network of the test's own, with servers of the world that the test
 * plays.
 *
 * Tier: full
 */
#include "dns_fixture.h"
#include "fake_client.h"
#include "net_fixture.h"
#include "scratch.h"

#include "dns/dns.h"
#include "dns/metrics.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>

#define WORLD "10.42.0.2"
#define SILENT "10.42.0.3"

/* ---- a server of the world ---- */

struct world {
    int datagrams, streams;
    atomic_int chops_at; /* it sends only so many bytes of a long answer over UDP; 0: it truncates properly */
    atomic_bool flags_chop;
    atomic_int asked; /* questions over UDP */
    pthread_t threads[2];
};

/* big.example has more addresses than fit into a datagram. */
static void answer_question(struct buf *out, const void *bytes, size_t len, size_t max)
{
    ldns_pkt *query message_auto = NULL, *reply message_auto = NULL;
    assert_true(message_read_query(&query, &reply, bytes, len));
    const ldns_rdf *name = ldns_rr_owner(message_question(query));
    char *text = ldns_rdf2str(name);
    if (!strcmp(text, "big.example."))
        for (int i = 0; i < 200; i++) {
            char record[32];
            snprintf(record, sizeof(record), "A 192.0.2.%d", i);
            message_add(reply, LDNS_SECTION_ANSWER, name, 60, record);
        }
    else if (!strcmp(text, "www.example."))
        message_add(reply, LDNS_SECTION_ANSWER, name, 0, "A 192.0.2.7"); /* not to be kept */
    else if (!strcmp(text, "kept.example."))
        message_add(reply, LDNS_SECTION_ANSWER, name, 3600, "A 192.0.2.8");
    else
        ldns_pkt_set_rcode(reply, LDNS_RCODE_NXDOMAIN);
    free(text);
    message_write(out, reply, max);
}

static void *serve_datagrams(void *arg)
{
    struct world *w = arg;
    char bytes[4096];
    for (;;) {
        struct sockaddr_in client;
        socklen_t size = sizeof(client);
        ssize_t n = recvfrom(w->datagrams, bytes, sizeof(bytes), 0, (struct sockaddr *)&client, &size);
        if (n <= 0)
            return NULL;
        struct buf answer buf_auto = BUF_INIT;
        w->asked++;
        answer_question(&answer, bytes, (size_t)n, w->chops_at ? MESSAGE_MAX : MESSAGE_UDP_PLAIN);
        if (w->chops_at) {
            answer.len = (size_t)w->chops_at;
            answer.data[2] |= w->flags_chop ? LDNS_TC_MASK : 0;
        }
        sendto(w->datagrams, answer.data, answer.len, 0, (struct sockaddr *)&client, size);
    }
}

static bool read_all(int fd, void *out, size_t len)
{
    return recv(fd, out, len, MSG_WAITALL) == (ssize_t)len;
}

/* Reads a message with its length in front; false at the end. */
static bool read_message(int fd, struct buf *out)
{
    uint8_t head[2];
    if (!read_all(fd, head, 2))
        return false;
    size_t len = (size_t)(head[0] << 8 | head[1]);
    buf_reserve(out, len);
    out->len = len;
    return read_all(fd, out->data, len);
}

static void write_message(int fd, const struct buf *message)
{
    const char head[2] = {(char)(message->len >> 8), (char)message->len};
    assert_int_equal(send(fd, head, 2, MSG_MORE), 2);
    assert_int_equal(send(fd, message->data, message->len, 0), (ssize_t)message->len);
}

static void *serve_streams(void *arg)
{
    const struct world *w = arg;
    for (int fd; (fd = accept(w->streams, NULL, NULL)) >= 0; close(fd)) {
        struct buf question buf_auto = BUF_INIT;
        struct buf answer buf_auto = BUF_INIT;
        if (!read_message(fd, &question))
            continue;
        answer_question(&answer, question.data, question.len, MESSAGE_MAX);
        write_message(fd, &answer);
    }
    return NULL;
}

static int bind_datagrams(const char *ip)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(53)};
    inet_pton(AF_INET, ip, &address.sin_addr);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

static void world_start(struct world *w)
{
    w->asked = w->chops_at = 0;
    w->datagrams = bind_datagrams(WORLD);
    w->streams = net_listen(WORLD, 53);
    pthread_create(&w->threads[0], NULL, serve_datagrams, w);
    pthread_create(&w->threads[1], NULL, serve_streams, w);
}

static void world_stop(struct world *w)
{
    shutdown(w->datagrams, SHUT_RDWR);
    shutdown(w->streams, SHUT_RDWR);
    for (size_t i = 0; i < 2; i++)
        pthread_join(w->threads[i], NULL);
    close(w->datagrams);
    close(w->streams);
}

/* ---- a node's DNS, and who asks it ---- */

struct fixture {
    struct fake_client *client;
    struct scratch scratch;
    struct dns *dns;
};

static void set_servers(const struct fixture *f, const char *text)
{
    mem_auto char *path = mem_printf("%s/etc/resolv.conf", f->scratch.path),
                  *next = mem_printf("%s.next", path);
    FILE *file = fopen(next, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
    assert_int_equal(rename(next, path), 0);
}

static void serve(struct fixture *f, int datagrams_fd)
{
    struct err err;
    struct dns_options options = {.client = &f->client->base,
                                  .address = "10.43.0.10",
                                  .cluster_cidr = "10.42.0.0/16",
                                  .service_cidr = "10.43.0.0/16",
                                  .data_dir = f->scratch.path,
                                  .datagrams_fd = datagrams_fd,
                                  .root = f->scratch.path};
    if (dns_start(&f->dns, &options, &err))
        fail_msg("%s", err.message);
}

static void start(struct fixture *f, const char *servers)
{
    struct err err;
    f->client = fake_client_new();
    scratch_make(&f->scratch);
    mem_auto char *etc = mem_printf("%s/etc", f->scratch.path);
    mkdir(etc, 0700);
    set_servers(f, servers);
    json_auto_t *service =
        dns_object("{\"metadata\":{\"name\":\"web\"},\"spec\":{\"clusterIP\":\"10.43.0.5\"}}");
    assert_int_equal(client_create(&f->client->base, &kube_services, "default", service, NULL, &err), 0);
    serve(f, 0);
}

static void stop(struct fixture *f)
{
    dns_stop(f->dns);
    fake_client_free(f->client);
    scratch_remove(&f->scratch);
}

static int dial(const struct fixture *f, int type)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)dns_port(f->dns))};
    inet_pton(AF_INET, "10.42.0.1", &address.sin_addr);
    int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

static char *ask(const struct fixture *f, const char *name)
{
    struct buf question buf_auto = BUF_INIT;
    char bytes[4096];
    int fd = dial(f, SOCK_DGRAM);
    struct pollfd answer = {.fd = fd, .events = POLLIN};
    dns_question(&question, name, "A", 0);
    do /* a datagram may find no room, and is asked once more, as clients do */
        assert_int_equal(send(fd, question.data, question.len, 0), (ssize_t)question.len);
    while (poll(&answer, 1, 5000) == 0);
    ssize_t n = recv(fd, bytes, sizeof(bytes), 0);
    assert_true(n > 0);
    close(fd);
    return dns_answer_text(bytes, (size_t)n);
}

#define assert_answer(f, name, wanted)      \
    do {                                    \
        char *got = ask(f, name);           \
        assert_string_equal(got, (wanted)); \
        free(got);                          \
    } while (0)

/* Asks until this is the answer. */
static void await_answer(const struct fixture *f, const char *name, const char *wanted)
{
    char *got;
    while (strcmp(got = ask(f, name), wanted) != 0) {
        free(got);
        usleep(10000);
    }
    free(got);
}

#define WEB "web.default.svc.cluster.local."
#define WEB_ANSWER "NOERROR\n" WEB " 5 IN A 10.43.0.5\n"
#define WWW_ANSWER "NOERROR\nwww.example. 0 IN A 192.0.2.7\n"

static void test_cluster_and_world(void **state)
{
    (void)state;
    struct fixture f;
    struct world world;
    if (!net_isolate())
        skip();
    world_start(&world);
    start(&f, "nameserver 10.43.0.10\nnameserver " WORLD "\n"); /* the first one is itself */
    assert_answer(&f, WEB, WEB_ANSWER);
    assert_answer(&f, "www.example.", WWW_ANSWER);
    assert_answer(&f, "nobody.example.", "NXDOMAIN\n");
    json_auto_t *alias = dns_object("{\"metadata\":{\"name\":\"out\"},\"spec\":{\"type\":\"ExternalName\","
                                    "\"externalName\":\"www.example\"}}");
    struct err err;
    assert_int_equal(client_create(&f.client->base, &kube_services, "default", alias, NULL, &err), 0);
    await_answer(&f, "out.default.svc.cluster.local.",
                 "NOERROR\nout.default.svc.cluster.local. 5 IN CNAME www.example.\n"
                 "www.example. 0 IN A 192.0.2.7\n");
    stop(&f);
    world_stop(&world);
}

/* Several questions in one connection; what does not fit into a datagram comes whole. */
static void test_streams(void **state)
{
    (void)state;
    struct fixture f;
    struct world world;
    if (!net_isolate())
        skip();
    world_start(&world);
    start(&f, "nameserver " WORLD "\n");
    char *cut = ask(&f, "big.example.");
    assert_memory_equal(cut, "NOERROR truncated\nbig.example. 60 IN A 192.0.2.0\n", 49);
    free(cut);
    static const char *const names[] = {"big.example.", WEB, "www.example."};
    int fd = dial(&f, SOCK_STREAM), whole = 0;
    for (size_t i = 0; i < 30; i++) {
        struct buf question buf_auto = BUF_INIT;
        dns_question(&question, names[i % 3], "A", 0);
        write_message(fd, &question);
    }
    shutdown(fd, SHUT_WR);
    for (size_t i = 0; i < 30; i++) {
        struct buf answer buf_auto = BUF_INIT;
        assert_true(read_message(fd, &answer));
        char *text = dns_answer_text(answer.data, answer.len);
        whole += strstr(text, "192.0.2.199") != NULL;
        assert_true(strstr(text, "192.0.2.199") || !strcmp(text, WEB_ANSWER) || !strcmp(text, WWW_ANSWER));
        free(text);
    }
    assert_int_equal(whole, 10);
    char byte;
    assert_int_equal(recv(fd, &byte, 1, 0), 0);
    close(fd);
    stop(&f);
    world_stop(&world);
}

/* Where a server, or a firewall before it, takes no connections, the part that fits into a datagram is sent.
 */
static void test_server_without_streams(void **state)
{
    (void)state;
    struct fixture f;
    struct world world;
    if (!net_isolate())
        skip();
    world_start(&world);
    shutdown(world.streams, SHUT_RDWR);
    start(&f, "nameserver " WORLD "\n");
    char *cut = ask(&f, "big.example.");
    assert_memory_equal(cut, "NOERROR truncated\nbig.example. 60 IN A 192.0.2.0\n", 49);
    free(cut);
    stop(&f);
    world_stop(&world);
}

/* The caller's: what a client gets over TCP for big.example, if the server chops its datagrams. */
static char *ask_chopping_server(int chops_at, bool flags_chop, bool has_streams)
{
    struct fixture f;
    struct world world;
    buf_auto struct buf question = BUF_INIT, answer = BUF_INIT;
    world_start(&world);
    world.chops_at = chops_at;
    world.flags_chop = flags_chop;
    if (!has_streams)
        shutdown(world.streams, SHUT_RDWR);
    start(&f, "nameserver " WORLD "\n");
    int fd = dial(&f, SOCK_STREAM);
    dns_question(&question, "big.example.", "A", 0);
    write_message(fd, &question);
    assert_true(read_message(fd, &answer));
    close(fd);
    stop(&f);
    world_stop(&world);
    return dns_answer_text(answer.data, answer.len);
}

/* Some routers end a long answer in the middle of a record, or after the header, and not all set TC. */
static void test_chopped_answers(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    static const struct {
        int chops_at;
        bool flags_chop;
    } routers[] = {{MESSAGE_UDP_PLAIN, true}, {MESSAGE_UDP_PLAIN, false}, {MESSAGE_HEADER_SIZE, true}};
    for (size_t i = 0; i < sizeof(routers) / sizeof(*routers); i++) {
        mem_auto char *text = ask_chopping_server(routers[i].chops_at, routers[i].flags_chop, true);
        assert_memory_equal(text, "NOERROR\n", 8);
        assert_non_null(strstr(text, "192.0.2.199"));
    }
    mem_auto char *part = ask_chopping_server(MESSAGE_UDP_PLAIN, true, false),
                  *nothing = ask_chopping_server(MESSAGE_HEADER_SIZE, true, false);
    assert_memory_equal(part, "NOERROR truncated\nbig.example. 60 IN A 192.0.2.0\n", 49);
    assert_string_equal(nothing, "SERVFAIL\n");
}

#define CROWD "crowd.default.svc.cluster.local."

/* A headless Service with so many endpoints that answers have some ten thousand bytes. */
static void make_crowd(const struct fixture *f)
{
    struct err err;
    struct buf text buf_auto = BUF_INIT;
    buf_puts(&text, "{\"metadata\":{\"name\":\"crowd-x\",\"labels\":{\"kubernetes.io/service-name\":"
                    "\"crowd\"}},\"endpoints\":[");
    for (int i = 0; i < 1500; i++)
        buf_printf(&text, "%s{\"addresses\":[\"10.42.%d.%d\"]}", i ? "," : "", i / 250, i % 250);
    buf_puts(&text, "]}");
    json_auto_t *slice = dns_object(buf_str(&text)),
                *service =
                    dns_object("{\"metadata\":{\"name\":\"crowd\"},\"spec\":{\"clusterIP\":\"None\"}}");
    assert_int_equal(client_create(&f->client->base, &kube_endpointslices, "default", slice, NULL, &err), 0);
    assert_int_equal(client_create(&f->client->base, &kube_services, "default", service, NULL, &err), 0);
    char *got;
    while (strncmp(got = ask(f, CROWD), "NOERROR", 7) != 0)
        free(got);
    free(got);
}

/* A client that says all at once, and then only listens, gets all answers, however many do not fit. */
static void test_stream_of_many(void **state)
{
    (void)state;
    enum { MANY = 1000 };
    struct fixture f;
    if (!net_isolate())
        skip();
    start(&f, "");
    make_crowd(&f);
    struct buf question buf_auto = BUF_INIT;
    dns_question(&question, CROWD, "A", 0);
    int fd = dial(&f, SOCK_STREAM);
    for (size_t i = 0; i < MANY; i++)
        write_message(fd, &question);
    shutdown(fd, SHUT_WR);
    for (size_t i = 0; i < MANY; i++) {
        struct buf answer buf_auto = BUF_INIT;
        assert_true(read_message(fd, &answer));
        if (i % 2 == 0)
            assert_answer(&f, WEB, WEB_ANSWER); /* slower than the answers come */
    }
    close(fd);
    stop(&f);
}

/* A server that is silent, one that is not there, and others instead of them. */
static void test_servers_fail_and_change(void **state)
{
    (void)state;
    struct fixture f;
    struct world world;
    if (!net_isolate())
        skip();
    int silent = bind_datagrams(SILENT);
    world_start(&world);
    start(&f, "nameserver " SILENT "\nnameserver 10.42.0.1\nnameserver " WORLD "\n");
    assert_answer(&f, "www.example.", WWW_ANSWER);
    set_servers(&f, "# none\n");
    await_answer(&f, "www.example.", "SERVFAIL\n");
    assert_answer(&f, WEB, WEB_ANSWER);
    set_servers(&f, "nameserver " WORLD "\n");
    await_answer(&f, "www.example.", WWW_ANSWER);
    stop(&f);
    world_stop(&world);
    close(silent);
}

/* A server is not asked again for what it has just said. */
static void test_answers_are_kept(void **state)
{
    (void)state;
    struct fixture f;
    struct world world;
    if (!net_isolate())
        skip();
    world_start(&world);
    start(&f, "nameserver " WORLD "\n");
    int before;
    do { /* until both questions come within the time that answers are kept */
        before = world.asked;
        for (size_t i = 0; i < 2; i++) {
            char *got = ask(&f, "kept.example.");
            assert_non_null(strstr(got, "IN A 192.0.2.8\n"));
            free(got);
        }
    } while (world.asked >= before + 2);
    stop(&f);
    world_stop(&world);
}

/* While more questions wait for a silent server than are kept, names of the cluster are answered. */
static void test_silence_holds_up_nobody(void **state)
{
    (void)state;
    struct fixture f;
    if (!net_isolate())
        skip();
    int silent = bind_datagrams(SILENT), fd;
    start(&f, "nameserver " SILENT "\n");
    struct buf question buf_auto = BUF_INIT;
    dns_question(&question, "www.example.", "A", 0);
    fd = dial(&f, SOCK_DGRAM);
    char bytes[4096];
    do /* until there is no room */
        assert_int_equal(send(fd, question.data, question.len, 0), (ssize_t)question.len);
    while (recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT) < 0);
    assert_answer(&f, WEB, WEB_ANSWER);
    close(fd);
    stop(&f); /* with all of them */
    close(silent);
}

/* Another program takes the place of this one: who asks meanwhile waits. */
static void test_next_one_answers(void **state)
{
    (void)state;
    struct fixture f;
    char bytes[512];
    if (!net_isolate())
        skip();
    start(&f, "");
    struct buf question buf_auto = BUF_INIT;
    dns_question(&question, WEB, "A", 0);
    int client = dial(&f, SOCK_DGRAM), port = dns_port(f.dns), left = dns_stop_for_next(f.dns);
    assert_int_equal(send(client, question.data, question.len, 0), (ssize_t)question.len);
    serve(&f, left);
    assert_int_equal(dns_port(f.dns), port);
    ssize_t n = recv(client, bytes, sizeof(bytes), 0);
    assert_true(n > 0);
    char *got = dns_answer_text(bytes, (size_t)n);
    assert_string_equal(got, WEB_ANSWER);
    free(got);
    close(client);
    stop(&f);
}

/* The server answers the first try only after the second has come. */
static void test_late_answer_counts(void **state)
{
    (void)state;
    struct fixture f;
    if (!net_isolate())
        skip();
    buf_auto struct buf question = BUF_INIT, answer = BUF_INIT;
    struct sockaddr_in first;
    socklen_t size = sizeof(first);
    char bytes[4096];
    int server = bind_datagrams(WORLD);
    start(&f, "nameserver " WORLD "\n");
    int client = dial(&f, SOCK_DGRAM);
    dns_question(&question, "www.example.", "A", 0);
    assert_int_equal(send(client, question.data, question.len, 0), (ssize_t)question.len);
    ssize_t n = recvfrom(server, bytes, sizeof(bytes), 0, (struct sockaddr *)&first, &size);
    assert_true(n > 0);
    answer_question(&answer, bytes, (size_t)n, MESSAGE_UDP_PLAIN);
    assert_true(recv(server, bytes, sizeof(bytes), 0) > 0);
    assert_true(sendto(server, answer.data, answer.len, 0, (struct sockaddr *)&first, size) > 0);
    n = recv(client, bytes, sizeof(bytes), 0);
    assert_true(n > 0);
    mem_auto char *got = dns_answer_text(bytes, (size_t)n);
    assert_string_equal(got, WWW_ANSWER);
    close(client);
    close(server);
    stop(&f);
}

/* ---- the custom configuration ---- */

static void set_custom(const struct fixture *f, const char *key, const char *text)
{
    struct err err;
    json_auto_t *configmap =
        json_pack("{s{ss} s{ss}}", "metadata", "name", "coredns-custom", "data", key, text);
    assert_int_equal(client_create(&f->client->base, &kube_configmaps, "kube-system", configmap, NULL, &err),
                     0);
}

static bool has_event(const struct fixture *f, const char *reason)
{
    json_auto_t *events = NULL;
    struct err err;
    assert_int_equal(client_list(&f->client->base, &kube_events, "kube-system", NULL, NULL, &events, &err),
                     0);
    return !strcmp(json_str_or_empty(json_array_get(events, 0), "reason"), reason);
}

static void test_stub_domain_and_rewrite(void **state)
{
    (void)state;
    struct fixture f;
    struct world world;
    struct err err;
    if (!net_isolate())
        skip();
    world_start(&world);
    start(&f, "");
    set_custom(&f, "a.server",
               "example {\n rewrite name shop.example www.example\n forward . " WORLD
               ":53\n log\n whoami\n}");
    await_answer(&f, "www.example.", WWW_ANSWER);
    assert_answer(&f, "shop.example.", "NOERROR\nshop.example. 0 IN A 192.0.2.7\n");
    assert_answer(&f, "www.test.", "SERVFAIL\n");
    while (!has_event(&f, "DNSConfigIgnored"))
        usleep(10000);
    assert_int_equal(
        client_delete(&f.client->base, &kube_configmaps, "kube-system", "coredns-custom", NULL, &err), 0);
    await_answer(&f, "www.example.", "SERVFAIL\n");
    stop(&f);
    world_stop(&world);
}

/* The forwarder is the server's own port, so every query comes back. */
static void test_forwarding_loop_ends_and_is_reported(void **state)
{
    (void)state;
    struct fixture f;
    struct world world;
    if (!net_isolate())
        skip();
    world_start(&world);
    start(&f, "nameserver " WORLD "\n");
    mem_auto char *text = mem_printf("test {\n forward . 10.42.0.1:%d\n}", dns_port(f.dns));
    set_custom(&f, "a.server", text);
    await_answer(&f, "www.test.", "SERVFAIL\n");
    while (!has_event(&f, "DNSForwardingLoop"))
        usleep(10000);
    assert_answer(&f, "www.example.", WWW_ANSWER);
    stop(&f);
    world_stop(&world);
}

/* ---- metrics ---- */

#define IN_BLOCK "{server=\"dns://:53\",zone=\".\",view=\"\""
#define IN_CACHE "{server=\"dns://:53\",zones=\".\",view=\"\""

/* 0 for a series that does not exist. */
static long sample(const struct buf *page, const char *series)
{
    mem_auto char *start = mem_printf("\n%s ", series);
    const char *line = strstr(page->data, start);
    return line ? strtol(line + strlen(start), NULL, 10) : 0;
}

static void test_metrics(void **state)
{
    (void)state;
    static const struct {
        const char *series;
        long growth;
    } wanted[] = {
        {"coredns_dns_requests_total" IN_BLOCK ",proto=\"udp\",family=\"1\",type=\"A\"}", 4},
        {"coredns_dns_responses_total" IN_BLOCK ",rcode=\"NOERROR\"}", 3},
        {"coredns_dns_responses_total" IN_BLOCK ",rcode=\"NXDOMAIN\"}", 1},
        {"coredns_dns_request_duration_seconds_count" IN_BLOCK "}", 4},
        {"coredns_dns_request_size_bytes_bucket" IN_BLOCK ",proto=\"udp\",le=\"0\"}", 0},
        {"coredns_dns_request_size_bytes_bucket" IN_BLOCK ",proto=\"udp\",le=\"100\"}", 4},
        {"coredns_dns_request_size_bytes_sum" IN_BLOCK ",proto=\"udp\"}", 47 + 30 + 30 + 32},
        {"coredns_dns_response_size_bytes_sum" IN_BLOCK ",proto=\"udp\"}", 63 + 46 + 46 + 32},
        {"coredns_dns_response_size_bytes_count" IN_BLOCK ",proto=\"tcp\"}", 0},
        {"coredns_cache_entries" IN_CACHE ",type=\"success\"}", 1},
        {"coredns_cache_hits_total" IN_CACHE ",type=\"success\"}", 1},
        {"coredns_cache_misses_total" IN_CACHE "}", 2},
        {"coredns_proxy_request_duration_seconds_count{proxy_name=\"forward\",to=\"" WORLD
         ":53\",rcode=\"NOERROR\"}",
         1},
    };
    struct buf before buf_auto = BUF_INIT;
    struct buf after buf_auto = BUF_INIT;
    struct fixture f;
    struct world world;
    if (!net_isolate())
        skip();
    world_start(&world);
    start(&f, "nameserver " WORLD "\n");
    assert_answer(&f, WEB, WEB_ANSWER);
    dns_metrics_put(&before);
    assert_answer(&f, WEB, WEB_ANSWER);
    free(ask(&f, "kept.example."));
    free(ask(&f, "kept.example."));
    assert_answer(&f, "nobody.example.", "NXDOMAIN\n");
    dns_metrics_put(&after);
    stop(&f);
    world_stop(&world);
    for (size_t i = 0; i < sizeof(wanted) / sizeof(*wanted); i++)
        if (sample(&after, wanted[i].series) - sample(&before, wanted[i].series) != wanted[i].growth)
            fail_msg("%s has not grown by %ld:\n%s", wanted[i].series, wanted[i].growth, after.data);
    buf_clear(&after);
    dns_metrics_put(&after);
    assert_int_equal(sample(&after, "coredns_cache_entries" IN_CACHE ",type=\"success\"}"), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_late_answer_counts),
    cmocka_unit_test(test_next_one_answers),
    cmocka_unit_test(test_cluster_and_world),
    cmocka_unit_test(test_streams),
    cmocka_unit_test(test_servers_fail_and_change),
    cmocka_unit_test(test_answers_are_kept),
    cmocka_unit_test(test_silence_holds_up_nobody),
    cmocka_unit_test(test_stream_of_many),
    cmocka_unit_test(test_server_without_streams),
    cmocka_unit_test(test_chopped_answers),
    cmocka_unit_test(test_metrics),
    cmocka_unit_test(test_stub_domain_and_rewrite),
    cmocka_unit_test(test_forwarding_loop_ends_and_is_reported),
};
UNIT_MAIN(tests)
