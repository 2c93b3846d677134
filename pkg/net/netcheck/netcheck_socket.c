/* See netcheck_socket.h. */
#include "netcheck/netcheck_socket.h"

#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "netcheck/netcheck.h"

#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 8
#define PATIENCE_S 30

static struct sockaddr_un address_of(const char *data_dir)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    mem_auto char *path = file_run_dir(data_dir, "netcheck");
    snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    return address;
}

void netcheck_socket_remove(const char *data_dir)
{
    const struct sockaddr_un address = address_of(data_dir);
    unlink(address.sun_path);
}

int netcheck_socket_open(const char *data_dir)
{
    const struct sockaddr_un address = address_of(data_dir);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    unlink(address.sun_path);
    if (fd < 0 || (!bind(fd, (const struct sockaddr *)&address, sizeof(address)) &&
                   !chmod(address.sun_path, 0600) && !listen(fd, BACKLOG)))
        return fd;
    close(fd);
    return -1;
}

void netcheck_socket_answer(int connection, const json_t *answer)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, answer);
    send(connection, text.data, text.len, MSG_DONTWAIT | MSG_NOSIGNAL);
    close(connection);
}

int netcheck_ask(json_t **out, const char *data_dir, struct err *err)
{
    mem_auto char *path = realpath(data_dir, NULL);
    const struct sockaddr_un address = address_of(path ?: data_dir);
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    buf_auto struct buf text = BUF_INIT;
    char bytes[4096];
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return err_set_errno(err, "create a socket");
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
    bool connected = !connect(fd, (const struct sockaddr *)&address, sizeof(address));
    for (ssize_t n; connected && (n = recv(fd, bytes, sizeof(bytes), 0)) > 0;)
        buf_append(&text, bytes, (size_t)n);
    close(fd);
    if (!connected)
        return err_set(err, ERR_NOT_FOUND, "no node runs in %s", data_dir);
    *out = json_parse(buf_str(&text), text.len, NULL);
    return *out ? 0 : err_set(err, ERR_TIMEOUT, "the node does not answer");
}
