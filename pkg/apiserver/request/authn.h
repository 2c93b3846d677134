/* Authentication: the user of a connection and of a request. Any thread. */
#ifndef KATENA_REQUEST_AUTHN_H
#define KATENA_REQUEST_AUTHN_H

#include "context/shared.h"
#include "request/authn_options.h"

#include <gnutls/gnutls.h>

/* An identity that owns its strings. */
struct api_identity {
    char *name;
    char *uid; /* "" for none */
    char **groups;
    size_t group_count;
    json_t *extra;     /* object of string arrays, or NULL */
    json_t *audiences; /* of a token: which of those asked for it is good for; or NULL */
    json_t *claims;    /* of a service account token or a certificate (revocations.h); or NULL */
};
void api_identity_free(struct api_identity *identity);
/* A view of identity, valid as long as it is. */
struct api_user api_identity_user(const struct api_identity *identity);

/* Who a service account token names: signature, issuer, audience, expiry, and the service account (and the
 * pod or secret that it is bound to) must still live with the same UID. audiences NULL: the API's own. On
 * success *out is the caller's to free; ERR_UNAUTHORIZED otherwise. now_s is the wall clock. */
int api_authn_token(struct api_server *server, const char *token, const char *const *audiences,
                    size_t audience_count, int64_t now_s, struct api_identity *out, struct err *err);

/* Whether the account, and the object that a token with these claims is bound to, still live; for a
 * certificate, whether it is not revoked. */
bool authn_still_bound(struct api_server *server, const json_t *claims);

/* api_authn_token for a bearer token of any sort (authn_bearer.c). ERR_TOO_MANY: it can be told in a moment.
 */
int api_authn_bearer(struct api_server *server, const char *token, const char *const *audiences,
                     size_t audience_count, int64_t now_s, struct api_identity *out, struct err *err);
int api_bearers_start(struct api_server *server, const struct authn_options *options, struct err *err);
void api_bearers_stop(struct api_server *server); /* also after a start that failed */

void api_identity_add_group(struct api_identity *identity, const char *group);
/* system:authenticated, unless its name or a group says that it is not. */
void api_identity_add_authenticated(struct api_identity *identity);
/* The credential-id of a token with these claims, if it has one. */
void api_identity_add_token_id(struct api_identity *identity, const json_t *claims);
void api_identity_add_extra(struct api_identity *identity, const char *name, const char *value);

/* The user of a verified client certificate: CN and O (authn_cert.c). False when the client sent none, or
 * none that the cluster's CA signed for clients and that is valid now. */
bool authn_certificate(gnutls_session_t session, struct api_identity *out);
/* Whether the client sent one, whatever it is worth. */
bool authn_shows_certificate(gnutls_session_t session);

#define AUTHN_ANONYMOUS "system:anonymous"
void authn_anonymous(struct api_identity *out);

/* Impersonation (authn_impersonate.c): the values of the Impersonate-* headers. */
struct authn_impersonation {
    const char *user;
    const char *uid;
    const char **groups;
    size_t group_count;
    json_t *extra;  /* object of string arrays; may be NULL */
    bool malformed; /* some header has a control character */
};
/* The part of an identity that somebody may not take. */
struct authn_refusal {
    const char *group, *resource; /* static */
    char *name;                   /* the caller frees it */
};
/* Sets *out, the caller's, to the identity that is asked for, with the claims of impersonator. ERR_FORBIDDEN
 * as Kubernetes words it, with *refusal set; ERR_BAD_REQUEST without a user. */
int authn_impersonate(struct api_server *server, const struct api_identity *impersonator,
                      const struct authn_impersonation *as, struct api_identity *out,
                      struct authn_refusal *refusal, struct err *err);
/* Calls fn with each right that this takes, until it returns an error. as has a user; the rights have none.
 */
typedef int (*authn_right_fn)(void *arg, const struct rbac_attributes *right);
int authn_impersonation_rights(const struct authn_impersonation *as, authn_right_fn fn, void *arg);

#endif
