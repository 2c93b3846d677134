/*
 * Dashboard sessions. A user requests a sign-in link, whose secret is valid once and for some minutes; the
 * browser exchanges it for a session secret. Both represent the credential that
 * requested the link: they expire no later than its certificate, and its token is checked again at each
 * request. Sessions are stored (session_file.h) and replicated to the other nodes (session_replicator.h);
 * links are not, so that each works only once.
 *
 * Any thread.
 */
#ifndef KATENA_SESSIONS_SESSIONS_H
#define KATENA_SESSIONS_SESSIONS_H

#include "base/err.h"
#include "sessions/session_secret.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define SESSIONS_LINK_S 600
#define SESSIONS_SESSION_S 43200
#define SESSIONS_OF_USER_MAX 16 /* for one more, the user's oldest one ends */
/* For one more, the namespace whose service accounts have the most loses its oldest. Only a member of
 * system:masters ends the session of another user. */
#define SESSIONS_MAX 512

struct sessions;
struct sessions *sessions_new(void);
void sessions_free(struct sessions *sessions);

/* The secret of a new link, the caller's; NULL with ERR_TOO_MANY. credential is copied, and has at least
 * "username". until_s is when it ends. */
char *sessions_link(struct sessions *sessions, const json_t *credential, int64_t until_s, int64_t now_s,
                    struct err *err);
/* Uses a link up, and returns the secret of its session, the caller's; NULL: it is none, or no longer. */
char *sessions_begin(struct sessions *sessions, const char *link, int64_t now_s);
/* A copy of the credential behind a link or a session; NULL: there is none. */
json_t *sessions_find(struct sessions *sessions, const char *secret, bool link, int64_t now_s);
void sessions_end(struct sessions *sessions, const char *secret, int64_t now_s);

/* The sessions that began or ended on this node after *version, which is advanced. For version 0, all that
 * this node knows of. An array, the caller's. */
json_t *sessions_changes(struct sessions *sessions, uint64_t *version, int64_t now_s);
/* Takes an item of another node's changes, in any order and any number of times. True: that node has missed a
 * sign-out, which is now among the changes again. */
bool sessions_merge(struct sessions *sessions, const json_t *change, int64_t now_s);

/* Items like those, but without any secret or readable token. An array, the caller's. */
json_t *sessions_export(struct sessions *sessions, bool only_sign_outs, int64_t now_s);
void sessions_restore(struct sessions *sessions, const json_t *items, int64_t now_s);
/* Whether a session came from sessions_restore. It may have ended elsewhere while this node was down. */
bool sessions_is_restored(struct sessions *sessions, const char *secret);

#endif
