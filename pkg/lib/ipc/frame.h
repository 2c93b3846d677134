/* A JSON value with descriptors, on a Unix socket between processes of one binary. Any thread. */
#ifndef KATENA_IPC_FRAME_H
#define KATENA_IPC_FRAME_H

#include <jansson.h>
#include <stdbool.h>

#define IPC_FDS_MAX 3

struct ipc_fds {
    int fd[IPC_FDS_MAX]; /* 0: none */
};
void ipc_fds_close(const struct ipc_fds *fds);

struct ipc_socket {
    int fd;
    /* Waits until the socket is ready for these events of poll, or gives up. NULL: the calls block. */
    bool (*await)(const struct ipc_socket *socket, short events);
    void *arg;
};

/* value and fds are borrowed, and may be NULL. False: the other end is closed, or await has given up. */
bool ipc_send(const struct ipc_socket *socket, const json_t *value, const struct ipc_fds *fds);
/* *value and the descriptors are the caller's; neither is set after a failure. Either pointer may be NULL. */
bool ipc_receive(const struct ipc_socket *socket, json_t **value, struct ipc_fds *fds);

#endif
