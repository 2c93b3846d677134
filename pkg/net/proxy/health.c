/* See health.h. */
#include "proxy/health.h"

#include "base/listener.h"
#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define CONNECTIONS_MAX 64 /* a further one displaces the oldest */
#define TIMEOUT_MS 5000
#define RETRY_MS 100
#define THREAD_STACK ((size_t)256 * 1024)

struct health {
    struct health *next;
    char *service; /* "ns/name" */
    int port;
    int fd; /* -1: it is not served */
    pthread_t thread;
    atomic_int endpoints;
};

/* A pod with both families is in two slices, and one that moves between slices as well. */
static int count_endpoints(json_t *slices, const char *node_name)
{
    json_auto_t *found = json_pack("[{}{}]");
    json_t *slice, *endpoint;
    const char *key;
    size_t i;
    json_object_foreach(slices, key, slice)
    {
        json_array_foreach(json_at(slice, "endpoints"), i, endpoint)
        {
            const char *ip = json_str_or_empty(endpoint, "ip");
            if (json_bool_at(endpoint, "ready") && !strcmp(json_str_or_empty(endpoint, "node"), node_name))
                json_object_set_new(json_array_get(found, ip_family_of(ip)), ip, json_true());
        }
    }
    size_t four = json_object_size(json_array_get(found, IP_V4)),
           six = json_object_size(json_array_get(found, IP_V6));
    return (int)(four > six ? four : six);
}

json_t *health_plan(const struct proxy_model *m, const char *node_name)
{
    json_t *plan = json_object(), *service;
    const char *name;
    json_object_foreach(m->services, name, service)
    {
        int port = (int)json_int_or(0, service, "health");
        if (port && !json_at(m->refused, name))
            json_object_set_new(plan, name,
                                json_pack("{si si}", "port", port, "endpoints",
                                          count_endpoints(json_at(m->slices, name), node_name)));
    }
    return plan;
}

static void respond(struct health *h, int fd)
{
    int count = atomic_load(&h->endpoints), slash = (int)strcspn(h->service, "/");
    json_auto_t *body = json_pack("{s{ss# ss} si sb}", "service", "namespace", h->service, slash, "name",
                                  h->service + slash + 1, "localEndpoints", count, "serviceProxyHealthy", 1);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, body);
    mem_auto char *response = mem_printf(
        "HTTP/1.1 %s\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n"
        "X-Load-Balancing-Endpoint-Weight: %d\r\n\r\n%s",
        count ? "200 OK" : "503 Service Unavailable", text.len, count, buf_str(&text));
    send(fd, response, strlen(response), MSG_NOSIGNAL);
    shutdown(fd, SHUT_WR);
}

/* The last descriptor is the listener's. poll skips those that are -1. */
struct connections {
    struct pollfd fds[CONNECTIONS_MAX + 1];
    bool answered[CONNECTIONS_MAX];
    size_t accepted, open;
};

static void hang_up(struct connections *c, size_t i)
{
    if (c->fds[i].fd < 0)
        return;
    close(c->fds[i].fd);
    c->fds[i].fd = -1;
    c->open--;
}

/* It reads to the end, since closing with unread data could reset the connection before the response. */
static void read_request(struct health *h, struct connections *c, size_t i)
{
    char ignored[4096];
    if (recv(c->fds[i].fd, ignored, sizeof(ignored), 0) <= 0)
        hang_up(c, i);
    else if (!c->answered[i])
        respond(h, c->fds[i].fd);
    c->answered[i] = true;
}

/* False: the listener has been shut down. */
static bool accept_next(struct health *h, struct connections *c)
{
    int fd = accept4(h->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0 && errno == EINVAL)
        return false;
    if (fd < 0) {
        poll(NULL, 0, RETRY_MS); /* without descriptors the listener stays readable */
        return true;
    }
    size_t i = c->accepted++ % CONNECTIONS_MAX;
    hang_up(c, i);
    c->fds[i].fd = fd;
    c->answered[i] = false;
    c->open++;
    return true;
}

static void *serve(void *arg)
{
    struct health *h = arg;
    struct connections c = {.open = 0};
    for (size_t i = 0; i <= CONNECTIONS_MAX; i++)
        c.fds[i] = (struct pollfd){i < CONNECTIONS_MAX ? -1 : h->fd, .events = POLLIN};
    for (bool listens = true; listens;) {
        int ready = poll(c.fds, CONNECTIONS_MAX + 1, c.open ? TIMEOUT_MS : -1);
        for (size_t i = 0; ready > 0 && i < CONNECTIONS_MAX; i++)
            if (c.fds[i].revents)
                read_request(h, &c, i);
        listens = ready <= 0 || !c.fds[CONNECTIONS_MAX].revents || accept_next(h, &c);
        for (size_t i = 0; (!ready || !listens) && i < CONNECTIONS_MAX; i++)
            hang_up(&c, i);
    }
    return NULL;
}

static void open_port(struct health *h, bool six)
{
    struct err err;
    if (listener_open(&h->fd, six ? "::" : "0.0.0.0", h->port, &err) ||
        !thread_start(&h->thread, THREAD("health-port", .stack_size = THREAD_STACK), serve, h, &err))
        return;
    close(h->fd);
    h->fd = -1;
}

static void close_unwanted(struct health **list, const json_t *plan)
{
    while (*list) {
        struct health *h = *list;
        if (json_int_or(0, plan, h->service, "port") == h->port) {
            list = &h->next;
            continue;
        }
        *list = h->next;
        if (h->fd >= 0) {
            shutdown(h->fd, SHUT_RD);
            pthread_join(h->thread, NULL);
            close(h->fd);
        }
        free(h->service);
        free(h);
    }
}

static struct health *find_or_add(struct health **list, const char *service)
{
    while (*list && strcmp((*list)->service, service) != 0)
        list = &(*list)->next;
    if (!*list) {
        *list = mem_zalloc(sizeof(**list));
        (*list)->service = mem_strdup(service);
        (*list)->fd = -1;
    }
    return *list;
}

int health_apply(struct health **list, json_t *plan, bool six, struct err *err)
{
    const char *service;
    json_t *wanted;
    int rc = 0;
    close_unwanted(list, plan);
    json_object_foreach(plan, service, wanted)
    {
        struct health *h = find_or_add(list, service);
        h->port = (int)json_int_or(0, wanted, "port");
        atomic_store(&h->endpoints, (int)json_int_or(0, wanted, "endpoints"));
        if (h->fd < 0)
            open_port(h, six);
        if (h->fd < 0)
            rc = err_set(err, ERR_IO, "cannot listen at port %d, the healthCheckNodePort of the Service %s",
                         h->port, service);
    }
    return rc;
}
