/* See http_kubelet_port.h. */
#include "http/http_kubelet_port.h"

#include "base/ip.h"
#include "base/listener.h"
#include "base/mem.h"
#include "codec/json.h"
#include "http/http.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

#define BATCH 64 /* then the poller attends to its streams */
#define NO_DESCRIPTORS_US 10000

/* 0: it is no IP socket. address may be NULL. */
static int local_port(int fd, struct ip *address)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } local = {.v6 = {0}};
    socklen_t len = sizeof(local);
    struct ip unused;
    if (getsockname(fd, &local.any, &len) != 0 || !ip_from_socket(address ?: &unused, &local.any))
        return 0;
    return ntohs(local.any.sa_family == AF_INET ? local.v4.sin_port : local.v6.sin6_port);
}

/* The configuration may have changed in the reload. */
static bool is_at(int fd, const struct api_http *http, int port)
{
    struct ip own, of_api;
    char own_text[IP_TEXT_MAX], api_text[IP_TEXT_MAX];
    return port && local_port(fd, &own) == port && local_port(http->listen_fd, &of_api) &&
           !strcmp(ip_print(own_text, &own), ip_print(api_text, &of_api));
}

int api_http_open_kubelet_port(struct api_http *http, int port, int inherited_fd, struct err *err)
{
    int fd = inherited_fd;
    if (fd && !is_at(fd, http, port)) {
        close(fd);
        fd = 0;
    }
    if (!port)
        return 0;
    int rc = fd ? 0 : listener_open(&fd, http->server->bind_address, port, err);
    if (rc)
        return rc;
    pthread_mutex_lock(&http->kubelet_lock);
    http->kubelet_fd = fd;
    http->kubelet_port = port;
    pthread_mutex_unlock(&http->kubelet_lock);
    struct epoll_event event = {.events = EPOLLIN, .data.u64 = HTTP_POLLER_KUBELET};
    if (epoll_ctl(http->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0)
        return 0;
    rc = err_set_errno(err, "poll port %d", port);
    close(api_http_take_kubelet_port(http));
    return rc;
}

int api_http_take_kubelet_port(struct api_http *http)
{
    http_kubelet_port_pause(http);
    pthread_mutex_lock(&http->kubelet_lock);
    int fd = http->kubelet_fd;
    http->kubelet_fd = 0;
    pthread_mutex_unlock(&http->kubelet_lock);
    return fd;
}

bool http_kubelet_port_has(struct api_http *http, int fd)
{
    int port = http->kubelet_port;
    return port && local_port(fd, NULL) == port;
}

void http_kubelet_port_accept(struct api_http *http)
{
    pthread_mutex_lock(&http->kubelet_lock);
    int error = http->kubelet_fd ? http_accept(http, http->kubelet_fd, BATCH) : 0;
    pthread_mutex_unlock(&http->kubelet_lock);
    if (error == EMFILE || error == ENFILE) /* the socket stays readable */
        usleep(NO_DESCRIPTORS_US);
}

void http_kubelet_port_pause(struct api_http *http)
{
    pthread_mutex_lock(&http->kubelet_lock);
    if (http->kubelet_fd)
        epoll_ctl(http->epoll_fd, EPOLL_CTL_DEL, http->kubelet_fd, NULL);
    pthread_mutex_unlock(&http->kubelet_lock);
}

/* ---- the ports of agents ---- */

int api_http_serve_agent_kubelet(struct api_server *server, const char *agent, const char *address, int *fd,
                                 struct err *err)
{
    struct api_http *http = server->http;
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    bool is_v6 = inet_pton(AF_INET6, address, &v6.sin6_addr) == 1;
    inet_pton(AF_INET, address, &v4.sin_addr);
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
        return err_set_errno(err, "serve the kubelet API of %s", agent);
    mem_auto char *key = mem_printf("%d", pair[0]);
    pthread_mutex_lock(&http->lock);
    http->relayed = http->relayed ?: json_object();
    json_set_str(http->relayed, key, agent);
    pthread_mutex_unlock(&http->lock);
    pthread_mutex_lock(&http->kubelet_lock);
    if (http->leaving_port)
        close(pair[0]);
    else /* takes the descriptor in any case */
        MHD_add_connection(http->daemon, pair[0], is_v6 ? (void *)&v6 : (void *)&v4,
                           is_v6 ? sizeof(v6) : sizeof(v4));
    pthread_mutex_unlock(&http->kubelet_lock);
    *fd = pair[1];
    return 0;
}

/* The entry of a connection that the daemon has refused stays, and may name a TCP socket by now. */
char *http_kubelet_port_agent(struct api_http *http, int fd)
{
    char key[16];
    snprintf(key, sizeof(key), "%d", fd);
    pthread_mutex_lock(&http->lock);
    char *agent = json_at(http->relayed, key) && !local_port(fd, NULL)
                      ? mem_strdup(json_str(http->relayed, key))
                      : NULL;
    json_object_del(http->relayed, key);
    pthread_mutex_unlock(&http->lock);
    return agent;
}
