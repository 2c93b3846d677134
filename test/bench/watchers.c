/* See load.h: many watchers of one ConfigMap, each with a connection and a thread. */
#include "load.h"

#include "base/clock.h"
#include "base/mem.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PATIENCE_US (60 * 1000 * 1000)
#define EVENT_SIZE 1500 /* about that of the ConfigMap's */
#define MARK "{\"type\":\""

struct watcher {
    struct http_connection http;
    int sender; /* without a server: the other end */
};

static atomic_int seen; /* events, by all together */

/* An event comes in one piece, so its first bytes are never divided. */
static void *watcher_main(void *arg)
{
    struct http_connection *http = arg;
    for (; http_read_more(http); http->length = 0)
        for (const char *at = http->buffer; (at = strstr(at, MARK)); at++)
            atomic_fetch_add(&seen, 1);
    return NULL;
}

static void await_seen(int count)
{
    for (int64_t begun = clock_mono_us(); atomic_load(&seen) < count; usleep(200))
        if (clock_mono_us() - begun > PATIENCE_US)
            load_fail("the watchers saw only %d of %d events", atomic_load(&seen), count);
}

/* Returns the listening socket. */
static int bare_listen(struct target *out)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), one = 1;
    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one)) ||
        bind(fd, (struct sockaddr *)&address, len) || listen(fd, 1) ||
        getsockname(fd, (struct sockaddr *)&address, &len))
        load_fail("cannot listen on loopback");
    *out = (struct target){.host = "127.0.0.1", .port = ntohs(address.sin_port), .ca = ""};
    return fd;
}

static void bare_send(const struct watcher *all, int count)
{
    char event[EVENT_SIZE];
    snprintf(event, sizeof(event), "%-*s", EVENT_SIZE - 1, MARK);
    for (int i = 0; i < count; i++)
        if (send(all[i].sender, event, EVENT_SIZE - 1, MSG_NOSIGNAL) != EVENT_SIZE - 1)
            load_fail("a bare send failed");
}

static void change_one(struct http_connection *writer)
{
    char body[128];
    int n = snprintf(body, sizeof(body), "[{\"op\":\"add\",\"path\":\"/data/n\",\"value\":\"%lld\"}]",
                     (long long)clock_wall_us());
    http_write(writer, "PATCH", BASE "configmaps/one", "application/json-patch+json", body, (size_t)n);
}

/* Returns when each has had its first event, which tells what there is. They stay until the program ends. */
static struct watcher *watchers_begin(const struct target *target, int count)
{
    struct watcher *all = mem_calloc((size_t)count, sizeof(*all));
    struct target bare;
    int listener = target ? -1 : bare_listen(&bare);
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, 64 << 10);
    for (int i = 0; i < count; i++) {
        pthread_t thread;
        http_open(&all[i].http, target ? target : &bare);
        if (target)
            http_send_get(&all[i].http,
                          BASE "configmaps?watch=true&resourceVersion=0&fieldSelector=metadata.name%3Done");
        else
            all[i].sender = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (pthread_create(&thread, &attributes, watcher_main, &all[i].http))
            load_fail("no thread for watcher %d", i);
    }
    if (!target)
        bare_send(all, count);
    await_seen(count);
    return all;
}

void watchers_run(const struct target *target, int watchers, int events)
{
    static struct watcher *all;
    struct http_connection writer;
    all = watchers_begin(target, watchers);
    if (target)
        http_open(&writer, target);
    fprintf(stderr, "watching\n");
    int64_t begun = clock_mono_us();
    for (int i = 1; i <= events; i++) {
        int64_t from = clock_mono_us();
        if (target)
            change_one(&writer);
        else
            bare_send(all, watchers);
        await_seen((i + 1) * watchers);
        sample_add(clock_mono_us() - from);
    }
    print_result(clock_mono_us() - begun);
}
