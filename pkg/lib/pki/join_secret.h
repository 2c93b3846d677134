/* The Secret in which the cluster stores its record of a join token (join_token.h). Pure. */
#ifndef KATENA_PKI_JOIN_SECRET_H
#define KATENA_PKI_JOIN_SECRET_H

#include "pki/join_token.h"
#include "pki/pki.h"

#include <jansson.h>

/* A new Secret for a token. expires_s is a time since 1970, 0 for never; description may be NULL. */
json_t *join_secret_make(const struct join_token *token, int64_t expires_s, bool single_use,
                         const char *description);

/* Makes such a new Secret admit only agents. labels and taints may be NULL. */
void join_secret_limit_to_agents(json_t *secret, const char *labels, const char *taints);

/* A field of a Secret's data as text, "" when there is none; the caller frees it. */
char *join_secret_field(const json_t *secret, const char *name);
void join_secret_set_field(json_t *secret, const char *name, const char *text);

/* Whether a Secret is a token with which nodes join, and not one of another use. */
bool join_secret_is_token(const json_t *secret);
/* Whether a token admits no servers. Releases before 0.9.0 do not take it for a token. */
bool join_secret_is_for_agents(const json_t *secret);

/* Whether two versions of a Secret let the same nodes join for the same time. */
bool join_secret_same(const json_t *a, const json_t *b);

/* Whether the writer of a Secret may let nodes join. A node that knows says so in the Secret, bound to its
 * uid and to all that join_secret_same compares; without that, or when it is about something else, it is
 * undecided. */
enum join_approval { JOIN_UNDECIDED, JOIN_APPROVED, JOIN_REFUSED };
void join_secret_decide(json_t *secret, const uint8_t seal_key[PKI_SEAL_KEY_SIZE], bool approved);
enum join_approval join_secret_approval(const json_t *secret, const uint8_t seal_key[PKI_SEAL_KEY_SIZE]);

/* Whether the token's time is over; *until (the caller's, "" for never) is the text that says when. */
bool join_secret_expired(const json_t *secret, int64_t now_us, char **until);

#endif
