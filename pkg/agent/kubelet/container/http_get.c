/* See http_get.h. */
#include "kubelet/container/http_get.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/url.h"
#include "codec/json.h"
#include "katena_version.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#define REDIRECTS_MAX 10

int http_port(int *out, const json_t *port, const json_t *spec, struct err *err)
{
    const char *name = json_string_value(port);
    char *end = NULL;
    long number = json_is_integer(port) ? (long)json_integer_value(port) : 0;
    size_t i;
    json_t *item;
    json_array_foreach(json_object_get(spec, "ports"), i, item)
    {
        if (name && strcmp(json_str_or_empty(item, "name"), name) == 0)
            number = (long)json_int_or(0, item, "containerPort");
    }
    if (name && !number)
        number = strtol(name, &end, 10);
    if (name && end && (end == name || *end))
        return err_set(err, ERR_INVALID, "the container has no port named \"%s\"", name);
    if (number < 1 || number > 65535)
        return err_set(err, ERR_INVALID, "invalid port number: %ld", number);
    *out = (int)number;
    return 0;
}

/* Up to a NULL; the caller frees each, and the array. */
static char **make_headers(const json_t *action)
{
    const json_t *given = json_object_get(action, "httpHeaders"), *header;
    char **headers = mem_calloc(json_array_size(given) + 1, sizeof(*headers));
    size_t i;
    json_array_foreach(given, i, header)
    {
        headers[i] =
            mem_printf("%s: %s", json_str_or_empty(header, "name"), json_str_or_empty(header, "value"));
    }
    return headers;
}

/* These would become other parts of the URL, or further headers. */
static int check_texts(const json_t *action, const char *host, struct err *err)
{
    size_t i;
    const json_t *header;
    if (strpbrk(host, "/?#@\\ "))
        return err_set(err, ERR_INVALID, "invalid host \"%s\"", host);
    json_array_foreach(json_object_get(action, "httpHeaders"), i, header)
    {
        if (strpbrk(json_str_or_empty(header, "value"), "\r\n"))
            return err_set(err, ERR_INVALID, "invalid header field value for \"%s\"",
                           json_str_or_empty(header, "name"));
    }
    return 0;
}

/* Whether the answer leads on, to the same host. */
static bool leads_on(const struct https_answer *answer, const char *host)
{
    int status = answer->status;
    bool redirects = (status >= 301 && status <= 303) || status == 307 || status == 308;
    mem_auto char *other = redirects && answer->location ? https_url_host(answer->location) : NULL;
    return other && !strcmp(host, other);
}

/* One request, on a connection of its own; its time is what is left of that for all. */
static int ask(const char *url, char **headers, int64_t until_us, struct probe_limit limit,
               struct https_answer *answer, struct err *err)
{
    static const struct https_options options = {.trust = HTTPS_TRUST_ANYBODY, .plain_too = true};
    int64_t left_ms = (until_us - clock_mono_us()) / 1000;
    struct https_request request = {.url = url,
                                    .headers = (const char *const *)headers,
                                    .agent = limit.is_hook ? "kube-lifecycle/" KUBERNETES_RELEASE
                                                           : "kube-probe/" KUBERNETES_RELEASE,
                                    .timeout_ms = left_ms > 0 ? left_ms : 1,
                                    .answer_max = HTTP_BODY_MAX,
                                    .give_up = limit.cancelled};
    struct https_client *client;
    struct err why;
    int rc = https_open(&client, &options, &why);
    if (!rc)
        rc = https_do(client, &request, answer, &why);
    https_close(client);
    if (!rc || rc == ERR_TOO_LARGE)
        return 0;
    if (rc != ERR_TIMEOUT)
        return err_set(err, ERR_UNAVAILABLE, "Get \"%s\": %s", url, why.message);
    return err_set(err, rc, "Get \"%s\": %s (Client.Timeout %s)", url, why.message,
                   answer->status ? "or context cancellation while reading body"
                                  : "exceeded while awaiting headers");
}

int http_get(const json_t *action, const json_t *spec, const char *host, struct probe_limit limit,
             struct https_answer *answer, struct err *err)
{
    const char *named = json_str(action, "host"), *path = url_after_host(json_str_or_empty(action, "path"));
    bool https = strcasecmp(json_str_or_empty(action, "scheme"), "HTTPS") == 0;
    int64_t until_us = clock_mono_us() + limit.timeout_s * 1000000;
    int port = 0, rc = http_port(&port, json_object_get(action, "port"), spec, err);
    if (rc)
        return rc;
    if (named && *named)
        host = named;
    if (check_texts(action, host, err))
        return err->code;
    bool v6 = strchr(host, ':') != NULL;
    struct buf text = BUF_INIT;
    buf_printf(&text, "%s://%s%s%s:%d%s", https ? "https" : "http", v6 ? "[" : "", host, v6 ? "]" : "", port,
               *path == '/' ? "" : "/");
    url_put_target(&text, path);
    char *url = buf_steal(&text);
    mem_auto char *first = https_url_host(url);
    mem_auto char **headers = make_headers(action);
    for (int redirects = 0; !(rc = ask(url, headers, until_us, limit, answer, err)); redirects++) {
        if (!leads_on(answer, first ? first : host))
            break;
        free(url);
        url = mem_strdup(answer->location);
        if (redirects == REDIRECTS_MAX - 1) {
            rc = err_set(err, ERR_UNAVAILABLE, "Get \"%s\": stopped after %d redirects", url, REDIRECTS_MAX);
            break;
        }
    }
    free(url);
    for (char **header = headers; *header; header++)
        free(*header);
    return rc;
}

static bool becomes_writable(int fd, struct probe_limit limit)
{
    for (int64_t waited_s = 0; waited_s < limit.timeout_s && !(limit.cancelled && *limit.cancelled);
         waited_s++)
        if (poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, 1000) > 0)
            return true;
    return false;
}

static int connect_in_time(const struct addrinfo *address, struct probe_limit limit)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    int error = connect(fd, address->ai_addr, address->ai_addrlen) == 0 ? 0 : errno;
    if (error == EINPROGRESS) {
        socklen_t len = sizeof(error);
        if (!becomes_writable(fd, limit))
            error = ETIMEDOUT;
        else
            getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
    }
    close(fd);
    return error;
}

int tcp_connect(const json_t *action, const json_t *spec, const char *host, struct probe_limit limit,
                struct err *err)
{
    char port[16];
    const char *named = json_str(action, "host");
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list = NULL;
    int number = 0, rc = http_port(&number, json_object_get(action, "port"), spec, err);
    if (rc)
        return rc;
    if (named && *named)
        host = named;
    snprintf(port, sizeof(port), "%d", number);
    if (getaddrinfo(host, port, &hints, &list) != 0)
        return err_set(err, ERR_UNAVAILABLE, "dial tcp: lookup %s: no such host", host);
    int error = connect_in_time(list, limit);
    freeaddrinfo(list);
    if (error == ETIMEDOUT)
        return err_set(err, ERR_TIMEOUT, "dial tcp %s:%s: i/o timeout", host, port);
    if (error)
        return err_set(err, ERR_UNAVAILABLE, "dial tcp %s:%s: connect: %s", host, port,
                       error == ECONNREFUSED ? "connection refused" : strerror(error));
    return 0;
}
