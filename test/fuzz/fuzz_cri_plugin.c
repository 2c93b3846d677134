/* What a plug-in sends: as an answer with all kinds of fields, and as a connection on which it registers. */
#include "cri/grpc_server.h"
#include "cri/plugin.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int take(const struct grpc_served *call)
{
    json_auto_t *value = plugin_message_read(&plugin__registration__descriptor, call->request, call->len);
    buf_append(call->answer, call->request, call->len);
    return value ? 0 : err_set(call->err, ERR_INVALID, "%.*s", (int)call->len, (const char *)call->request);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int fds[2];
    json_auto_t *value = plugin_message_read(&plugin__publish__descriptor, data, size);
    protobuf_c_message_free_unpacked(plugin_message_new(&plugin__publish__descriptor, value), NULL);
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, fds) != 0)
        abort();
    send(fds[0], data, size, MSG_DONTWAIT);
    shutdown(fds[0], SHUT_WR);
    grpc_server_serve(&(struct grpc_server){(struct grpc_server_method[]){{"/", take}, {0}}, NULL, -1},
                      fds[1]);
    close(fds[0]);
    close(fds[1]);
    return 0;
}
