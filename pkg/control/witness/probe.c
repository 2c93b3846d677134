/* See probe.h. */
#include "witness/probe.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "https/https.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define BODY_MAX 10240 /* as much as the kubelet's probes read */
#define GIVE_UP_CHECK_MS 500

static int begin_connect(int fd, const struct ip *address, int port)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = v4.sin_port};
    memcpy(&v4.sin_addr, address->bytes, sizeof(v4.sin_addr));
    memcpy(&v6.sin6_addr, address->bytes, sizeof(v6.sin6_addr));
    return address->family == IP_V4 ? connect(fd, (struct sockaddr *)&v4, sizeof(v4))
                                    : connect(fd, (struct sockaddr *)&v6, sizeof(v6));
}

static bool probe_tcp(const struct ip *address, int port, int64_t timeout_ms, const atomic_bool *give_up)
{
    int fd = socket(ip_family_domain(address->family), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    struct pollfd wait = {.fd = fd, .events = POLLOUT};
    if (!begin_connect(fd, address, port) || errno == EINPROGRESS)
        for (; !wait.revents && timeout_ms > 0 && !*give_up; timeout_ms -= GIVE_UP_CHECK_MS)
            poll(&wait, 1, (int)MIN(timeout_ms, GIVE_UP_CHECK_MS));
    close(fd);
    return wait.revents == POLLOUT;
}

/* The URL has the Service's name for the Host header and SNI, but is not what is connected to. */
static bool probe_http(const json_t *objective, const struct ip *address, int port, int64_t timeout_ms,
                       const atomic_bool *give_up)
{
    const json_t *spec = json_at(objective, "spec");
    char text[IP_TEXT_MAX];
    mem_auto char *endpoint = ip_with_port(ip_print(text, address), port);
    mem_auto char *url = mem_printf(
        "%s://%s.%s.svc%s", !strcmp(json_str_or_empty(spec, "protocol"), "HTTPS") ? "https" : "http",
        json_str_or_empty(spec, "service"), kube_namespace(objective), json_str(spec, "path") ?: "/");
    struct https_request request = {.url = url,
                                    .address = endpoint,
                                    .agent = "katena-witness",
                                    .timeout_ms = timeout_ms,
                                    .answer_max = BODY_MAX,
                                    .give_up = give_up};
    https_answer_auto struct https_answer answer = {0};
    struct https_client *client = NULL;
    struct err err;
    int rc =
        https_open(&client, &(struct https_options){.trust = HTTPS_TRUST_ANYBODY, .plain_too = true}, &err)
            ?: https_do(client, &request, &answer, &err);
    https_close(client);
    return (!rc || rc == ERR_TOO_LARGE) && answer.status >= 200 && answer.status < 400;
}

int64_t objective_probe(const json_t *objective, const struct ip *address, int port,
                        const atomic_bool *give_up)
{
    int64_t timeout_ms = MAX(json_int_or(0, objective, "spec", "latencyMillis"), 1),
            began_us = clock_mono_us();
    bool is_tcp = !strcmp(json_str_or_empty(objective, "spec", "protocol"), "TCP");
    if (!port || !(is_tcp ? probe_tcp(address, port, timeout_ms, give_up)
                          : probe_http(objective, address, port, timeout_ms, give_up)))
        return -1;
    int64_t latency_us = clock_mono_us() - began_us;
    return MIN(latency_us, 1000 * timeout_ms);
}
