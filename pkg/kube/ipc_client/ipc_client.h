/*
 * client/client.h in one process of a server, carried out by an in-process client of the other (ipc/ipc.h).
 *
 * While that process is dead or hangs, the client behaves like that of an offline agent: writes fail with
 * ERR_UNAVAILABLE, this side is a minority, and nothing may be destroyed. Watches go on with the next
 * process, and report the differences.
 *
 * Threads: as in client.h. The calls of client/partition.h wait for the other process, for 5 s at most.
 */
#ifndef KATENA_IPC_CLIENT_IPC_CLIENT_H
#define KATENA_IPC_CLIENT_IPC_CLIENT_H

#include "client/client.h"
#include "ipc/ipc.h"

/* ---- the process that has the clients ---- */

struct ipc_client_options {
    struct ipc *ipc;
    const char *user; /* copied */
    int rights;       /* for ipc_clients_find_fn */
    /* Gets the requests for which there is no reply. */
    int (*offline)(void *arg, const struct client_request *request, json_t **out, struct err *err);
    void *arg;
};

struct client *ipc_client_new(const struct ipc_client_options *options);
void ipc_client_free(struct client *client); /* after its watches have stopped */

/* ---- the process that has the API ---- */

struct ipc_clients;

/* Makes the client that stands behind one of the other process. It is asked once for each user, by one thread
 * at a time, and the client outlives ipc_clients_free. */
typedef struct client *(*ipc_clients_find_fn)(void *arg, const char *user, int rights);

struct ipc_clients *ipc_clients_new(ipc_clients_find_fn find, void *arg);
/* Serves a call whose "op" is this. One for watches lasts until its client is freed, or the interrupt. */
#define IPC_CLIENT_OP "client"
void ipc_clients_serve(struct ipc_clients *clients, const json_t *request, int fd);
void ipc_clients_interrupt(struct ipc_clients *clients);
void ipc_clients_free(struct ipc_clients *clients); /* when no call is being served */

#endif
