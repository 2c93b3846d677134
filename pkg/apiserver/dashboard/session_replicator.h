/*
 * Replicates dashboard sessions to the other nodes, so that a browser stays signed in when the virtual IP
 * moves. A node sends its own sign-ins and sign-outs to all reachable members, and all that it knows to a
 * member that returns. Nothing is written to disk, and without sessions no thread runs. Any thread.
 */
#ifndef KATENA_DASHBOARD_SESSION_REPLICATOR_H
#define KATENA_DASHBOARD_SESSION_REPLICATOR_H

#include "context/shared.h"
#include "dashboard/sessions.h"

struct session_replicator;

/* The sessions outlive it. */
struct session_replicator *session_replicator_start(struct api_server *server, struct sessions *sessions);
/* A session has begun or ended. Does not wait. */
void session_replicator_wake(struct session_replicator *replicator);
void session_replicator_stop(struct session_replicator *replicator);

#endif
