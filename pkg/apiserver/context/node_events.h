/*
 * Distributes the ledger's notifications about other nodes and about rolled-back transactions (orphans) to
 * listeners in the API server, which subscribes to the ledger once. Listeners are called on the thread that
 * runs the consensus core, so they must only wake another thread.
 */
#ifndef KATENA_CONTEXT_NODE_EVENTS_H
#define KATENA_CONTEXT_NODE_EVENTS_H

#include "context/shared.h"
#include "ledger/ledger.h"

struct api_events;

struct api_events *api_events_start(struct ledger *ledger);
void api_events_stop(struct api_events *events);

/* Any thread but a listener's call. The same fn and arg are given to remove, which returns when no call of it
 * is under way. */
void api_events_add(struct api_server *server, ledger_event_fn fn, void *arg);
void api_events_remove(struct api_server *server, ledger_event_fn fn, void *arg);

/* Passes on an event that does not come from the ledger, on the calling thread. Not from a listener. */
void api_events_emit(struct api_server *server, enum ledger_event event);

#endif
