/* See agent_dial.h. */
#include "node/agent_dial.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/neighbour.h"
#include "codec/json.h"
#include "helpers/agent_protocol.h"
#include "http/proxy/link.h"
#include "mux/mux.h"

#include <fcntl.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define SERVER_NAME "kubernetes.default.svc" /* of every server, at whatever address it is reached */
#define RESPONSE_MS 15000

/* "HOST:PORT", the caller's. */
static char *address_of(const char *url)
{
    const char *scheme = strstr(url, "://"), *start = scheme ? scheme + strlen("://") : url;
    mem_auto char *host = mem_strndup(start, strcspn(start, "/"));
    return strchr(strrchr(host, ']') ?: host, ':') ? mem_strdup(host) : mem_printf("%s:443", host);
}

/* Its Ethernet address, or else its IP address. */
static void find_gateway(char out[IP_TEXT_MAX], int fd, const struct ip *server)
{
    struct ip_route route;
    struct arpreq arp = {0};
    struct sockaddr_in gateway = {.sin_family = AF_INET};
    if (!neighbour_route(&route, server) || !route.has_gateway)
        return;
    ip_print(out, &route.gateway);
    memcpy(&gateway.sin_addr, route.gateway.bytes, sizeof(gateway.sin_addr));
    memcpy(&arp.arp_pa, &gateway, sizeof(gateway));
    if (server->family == IP_V4 && if_indextoname(route.interface, arp.arp_dev) && !ioctl(fd, SIOCGARP, &arp))
        hex_encode(out, (const uint8_t *)arp.arp_ha.sa_data, IFHWADDRLEN);
}

static void describe(struct uplink_socket *out, int fd)
{
    struct sockaddr_storage end = {0};
    struct tcp_info tcp;
    struct ip ip;
    if (!getsockname(fd, (struct sockaddr *)&end, &(socklen_t){sizeof(end)}) &&
        ip_from_socket(&ip, (struct sockaddr *)&end))
        ip_print(out->address, &ip);
    if (!getpeername(fd, (struct sockaddr *)&end, &(socklen_t){sizeof(end)}) &&
        ip_from_socket(&ip, (struct sockaddr *)&end))
        find_gateway(out->gateway, fd, &ip);
    if (!getsockopt(fd, IPPROTO_TCP, TCP_INFO, &tcp, &(socklen_t){sizeof(tcp)}))
        out->round_trip_us = tcp.tcpi_rtt;
}

static int upgrade(struct link *link, const char *address, const char *query, struct err *err)
{
    buf_auto struct buf request = BUF_INIT, body = BUF_INIT;
    int status = 0;
    buf_printf(&request,
               "GET " AGENT_CONNECT_PATH
               "%s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: " AGENT_PROTOCOL "\r\n\r\n",
               query, address);
    int rc = link_ask(link, &request, &status, err);
    if (rc || status == 101)
        return rc;
    link_read_body(link, &body, err);
    json_auto_t *refusal = json_parse(buf_str(&body), body.len, NULL);
    return err_set(err, status == 401 || status == 403 ? ERR_UNAUTHORIZED : ERR_UNAVAILABLE, "status %d: %s",
                   status, json_str_or_empty(refusal, "message"));
}

int agent_dial(const struct agent_credentials *credentials, const char *url, const char *query,
               const atomic_bool *stop, struct uplink_socket *out, struct err *err)
{
    mem_auto char *address = address_of(url);
    struct link *link = NULL;
    const struct link_to to = {.address = address,
                               .tls = true,
                               .ca_pem = credentials->ca,
                               .server_name = SERVER_NAME,
                               .any_time = true, /* an agent learns the time from its server */
                               .cert_pem = credentials->cert,
                               .key_pem = credentials->key,
                               .answer_ms = RESPONSE_MS};
    int rc = link_open(&link, &to, stop, err);
    if (rc) /* what is not a failure to dial is one of TLS */
        return strncmp(err->message, "dial ", strlen("dial ")) ? ERR_UNAUTHORIZED : rc;
    describe(out, link_fd(link));
    setsockopt(link_fd(link), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){MUX_SEND_BUFFER}, sizeof(int));
    int tcp_fd = fcntl(link_fd(link), F_DUPFD_CLOEXEC, 0);
    rc = upgrade(link, address, query, err) ?: link_detach(&link, &out->fd, err);
    if (rc && tcp_fd >= 0)
        close(tcp_fd);
    out->tcp_fd = rc ? -1 : tcp_fd;
    link_free(link);
    return rc;
}
