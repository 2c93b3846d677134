/*
 * Replicates dashboard sessions to the other nodes, so that a browser stays signed in when the virtual IP
 * moves. A node sends its own sign-ins and sign-outs to all reachable members, and all that it knows to a
 * member that returns. It stores them too (session_file.h), and after a restart asks the others for the
 * sign-outs that it has missed. Without sessions no thread runs. Any thread.
 */
#ifndef KATENA_SESSIONS_SESSION_REPLICATOR_H
#define KATENA_SESSIONS_SESSION_REPLICATOR_H

#include "context/shared.h"
#include "sessions/sessions.h"

struct session_replicator;

/* The sessions outlive it. */
struct session_replicator *session_replicator_start(struct api_server *server, struct sessions *sessions);
/* A session has begun or ended. Waits for the disk, but not for other nodes. Fails as session_file_save. */
int session_replicator_commit(struct session_replicator *replicator, struct err *err);
/* Whether restored sessions have to wait: the node has just started, and lacks the answer of some member. */
bool session_replicator_is_catching_up(struct session_replicator *replicator);
void session_replicator_stop(struct session_replicator *replicator);

#endif
