/*
 * Calls between two processes that were forked from one parent, and trust each other. A call is a socket of
 * its own, which the caller passes over their channel. It carries a JSON request, and a JSON reply that may
 * have descriptors. The parent keeps both ends, so one process can be replaced while the other goes on.
 *
 * Nothing runs while there are no calls. Threads: any, unless noted.
 */
#ifndef KATENA_IPC_IPC_H
#define KATENA_IPC_IPC_H

#include "ipc/frame.h"

#include "base/err.h"

struct ipc;

/* ---- the parent, which needs no threads for this ---- */

/* Both ends live as long as the process. Neither has a process yet. */
int ipc_new(struct ipc *ends[2], struct err *err);
/* Before the process of an end is forked, and after it has ended. Then the calls that wait for it fail. */
void ipc_set_present(struct ipc *end, bool present);
/* Whether the process of an end has received anything since the last time. Sends it something. */
bool ipc_was_alive(struct ipc *end);

/* ---- serving ---- */

/* Starts the thread that receives calls; without a handler they are lost. It runs until the process ends. */
void ipc_listen(struct ipc *ipc);

/* On a new thread for each call. The request and the socket are borrowed. */
typedef void (*ipc_handler_fn)(void *arg, const json_t *request, int fd);
/* With NULL, it returns when no handler runs any more. */
void ipc_handle(struct ipc *ipc, ipc_handler_fn fn, void *arg);

/* Sends err if rc is not 0, else the value. Takes that, and the descriptors; both may be NULL. */
void ipc_reply(int fd, int rc, json_t *value, const struct ipc_fds *fds, const struct err *err);

/* ---- calling ---- */

enum ipc_patience {
    IPC_WAIT,    /* as long as the other process exists */
    IPC_GIVE_UP, /* also when it has received nothing for 5 s, and then at once until it does */
};

struct ipc_reply {
    json_t *value;      /* the caller's; may be NULL */
    struct ipc_fds fds; /* the caller's */
    bool lost;          /* there is no reply, and the request may or may not have been carried out */
};

/* Takes the request. Returns the handler's error, or ERR_UNAVAILABLE if the call is lost. reply may be NULL.
 */
int ipc_call(struct ipc *ipc, json_t *request, enum ipc_patience patience, struct ipc_reply *reply,
             struct err *err);
/* The same for who wants only the value; NULL after a failure. */
json_t *ipc_ask(struct ipc *ipc, json_t *request, enum ipc_patience patience);

/* Takes the request, and returns the call's socket for frames in both directions; -1: it is lost. */
int ipc_open(struct ipc *ipc, json_t *request, enum ipc_patience patience);

#endif
