/* An HTTPS server on the loopback interface, with the serving certificate of a pki. */
#ifndef KATENA_TEST_HTTPS_SERVER_H
#define KATENA_TEST_HTTPS_SERVER_H

#include "unit.h"

#include "base/mem.h"
#include "pki/pki.h"

#include <arpa/inet.h>
#include <microhttpd.h>
#include <stdatomic.h>
#include <unistd.h>

struct https_server {
    /* Returns the status. On a thread of the connection's own, which may wait. */
    int (*answer)(struct MHD_Connection *connection, const char *path, const struct buf *body,
                  struct buf *out);
    struct MHD_Daemon *daemon;
    int port;
    atomic_int connections; /* so far */
};

static inline enum MHD_Result https_server_access(void *cls, struct MHD_Connection *connection,
                                                  const char *path, const char *method, const char *version,
                                                  const char *bytes, size_t *len, void **body)
{
    struct https_server *server = cls;
    (void)method, (void)version;
    if (!*body) {
        *body = mem_zalloc(sizeof(struct buf));
        return MHD_YES;
    }
    if (*len) {
        buf_append(*body, bytes, *len);
        *len = 0;
        return MHD_YES;
    }
    buf_auto struct buf out = BUF_INIT;
    int status = server->answer(connection, path, *body, &out);
    struct MHD_Response *response = MHD_create_response_from_buffer(out.len, out.data, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result = MHD_queue_response(connection, (unsigned)status, response);
    MHD_destroy_response(response);
    return result;
}

static inline void https_server_completed(void *cls, struct MHD_Connection *connection, void **body,
                                          enum MHD_RequestTerminationCode why)
{
    (void)cls, (void)connection, (void)why;
    if (*body)
        buf_free(*body);
    free(*body);
}

static inline enum MHD_Result https_server_accept(void *cls, const struct sockaddr *from, socklen_t len)
{
    (void)from, (void)len;
    ((struct https_server *)cls)->connections++;
    return MHD_YES;
}

/* A socket that listens. As long as nobody accepts, it is a server that never answers. */
static inline int https_server_listen(int *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(fd, 128), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    *port = ntohs(address.sin_port);
    return fd;
}

static inline void https_server_start(struct https_server *server, const struct pki *pki)
{
    server->daemon = MHD_start_daemon(
        MHD_USE_TLS | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION, 0, https_server_accept,
        server, https_server_access, server, MHD_OPTION_LISTEN_SOCKET, https_server_listen(&server->port),
        MHD_OPTION_HTTPS_MEM_CERT, pki_serving_cert(pki), MHD_OPTION_HTTPS_MEM_KEY, pki_serving_key(pki),
        MHD_OPTION_NOTIFY_COMPLETED, https_server_completed, NULL, MHD_OPTION_END);
    assert_non_null(server->daemon);
}

static inline void https_server_stop(struct https_server *server)
{
    MHD_stop_daemon(server->daemon);
}

#endif
