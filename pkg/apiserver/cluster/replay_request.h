/*
 * POST /katena/v1/tx?action=replay, with {"node": NAME, "transactions": [base64 of an encoding, …]}. A cloned
 * node sends it to any member, which forwards it to the node of that name: rolled-back transactions (orphans)
 * are replayed by their signer (ledger/handover.h).
 */
#ifndef KATENA_CLUSTER_REPLAY_REQUEST_H
#define KATENA_CLUSTER_REPLAY_REQUEST_H

#include "context/shared.h"

#define REPLAY_REQUEST_PATH "/katena/v1/tx?action=replay"

/* Begins and ends taking what other members pass on. */
void replay_requests_start(struct api_server *server);
void replay_requests_stop(struct api_server *server);

/* Returns when they are on that node's disk. It blocks: not on a thread that serves connections. */
int replay_request_forward(struct api_server *server, const struct buf *body, struct err *err);

#endif
