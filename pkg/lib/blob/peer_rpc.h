/*
 * RPC between nodes: a JSON request, and a byte stream of any length as the response
 * (docs/internals/blobs.md). It takes the same path as logs and exec, with the cluster's certificates on both
 * sides; only nodes are served.
 *
 * Nothing runs while there are no requests. Any thread; the calls block.
 */
#ifndef KATENA_BLOB_PEER_RPC_H
#define KATENA_BLOB_PEER_RPC_H

#include "pack/flow.h"

#include <jansson.h>

struct peer_rpc;

/* Brings a question to peer_rpc_answer of another node, and gives a socket with what comes from there. */
typedef int (*peer_rpc_dial_fn)(void *arg, const char *node, const char *service, const json_t *question,
                                int *fd, struct err *err);
struct peer_rpc *peer_rpc_new(const char *own_name, peer_rpc_dial_fn dial, void *arg);
/* The node offers all its services now. Before that, and once it is interrupted, a question for a missing
 * service gets ERR_UNAVAILABLE instead of ERR_METHOD, so that the node is not taken for an older release. */
void peer_rpc_set_started(struct peer_rpc *n); /* NULL is fine */
/* From now on all that waits for another node fails. Before those who ask and serve are stopped. */
void peer_rpc_interrupt(struct peer_rpc *n); /* NULL is fine */
void peer_rpc_free(struct peer_rpc *n);      /* NULL is fine; no service is left */
bool peer_rpc_interrupted(struct peer_rpc *n);

/* ---- answering ---- */

/* Runs on a thread of its own. Its error reaches who asked, also after some bytes. Writing fails when that
 * one has left, or takes nothing for a minute; a write of no bytes tells it that the work goes on. */
typedef int (*peer_rpc_service_fn)(void *arg, const json_t *question, struct sink answer, struct err *err);
/* service: static; small letters and "-". At most 64 questions to each are answered at once. */
void peer_rpc_serve(struct peer_rpc *n, const char *service, peer_rpc_service_fn fn, void *arg);
void peer_rpc_withdraw(struct peer_rpc *n, const char *service); /* waits for the answers under way */
int peer_rpc_write_json(struct sink answer, const json_t *value, struct err *err);
/* For a service that waits: sleeps, and tells that the work goes on. Fails as soon as nobody listens. */
int peer_rpc_linger(struct sink answer, int ms, struct err *err);
/* The same without a word, for one who asked and does not read: whether it is still there after so long. */
bool peer_rpc_stays(struct sink answer, int ms);

/* Questions for a service that is not offered here go to another process of this node. The argument lives as
 * long as n. */
void peer_rpc_fall_back(struct peer_rpc *n, peer_rpc_dial_fn answer, void *arg);
/* For that process: begins an answer of any node, which it reads itself. *fd is the caller's. */
int peer_rpc_dial(struct peer_rpc *n, const char *node, const char *service, const json_t *question, int *fd,
                  struct err *err);

/* For the API: begins an answer, without waiting. *fd is the caller's. */
int peer_rpc_answer(struct peer_rpc *n, const char *service, const json_t *question, int *fd,
                    struct err *err);

/* ---- asking ---- */

struct peer_rpc_call;

/* node may be this one. The question has at most 1 MiB. patience_s: how long the other may be silent.
 * ERR_METHOD: it has no such service, as with an older program. ERR_UNAVAILABLE, ERR_TIMEOUT, ERR_TOO_MANY:
 * worth another try. The service's own error comes with a read, or with peer_rpc_finish. */
int peer_rpc_ask(struct peer_rpc *n, const char *node, const char *service, const json_t *question,
                 int patience_s, struct peer_rpc_call **out, struct err *err);
/* Reading fails after this time of clock_mono_us, even if the other keeps sending. */
void peer_rpc_set_deadline(struct peer_rpc_call *call, int64_t deadline_us);
struct source peer_rpc_source(struct peer_rpc_call *call);
int peer_rpc_read_json(struct source from, json_t **out, struct err *err); /* *out is the caller's */
/* Waits for the end of an answer that was read, and tells how the service ended. */
int peer_rpc_finish(struct peer_rpc_call *call, struct err *err);
void peer_rpc_hang_up(struct peer_rpc_call *call); /* frees it; NULL is fine */

/* All of that for an answer that is one value, the caller's; or nothing, with out NULL. */
int peer_rpc_ask_json(struct peer_rpc *n, const char *node, const char *service, const json_t *question,
                      int patience_s, json_t **out, struct err *err);

#endif
