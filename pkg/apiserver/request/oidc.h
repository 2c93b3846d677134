/*
 * Authentication by the ID tokens of an OpenID Connect provider.
 *
 * Its keys are fetched when a token names an unknown one, or when they are an hour old; no request waits for
 * that. They are cached in a file, so that a node that starts while the provider is unreachable can still
 * authenticate its users. Any thread.
 */
#ifndef KATENA_REQUEST_OIDC_H
#define KATENA_REQUEST_OIDC_H

#include "request/authn.h"

struct oidc;

/* Fails as oidc_new would, without a request to the provider. */
int oidc_check(const struct oidc_options *options, struct err *err);

/* *out is the caller's, also after a failure; it stays NULL when no provider is named. */
int oidc_new(struct oidc **out, const struct oidc_options *options, const char *data_dir, struct err *err);
void oidc_free(struct oidc *oidc); /* NULL is fine */

/* ERR_NOT_FOUND: it is not of this issuer. ERR_TOO_MANY: its key is being fetched. Else ERR_UNAUTHORIZED. */
int oidc_identify(struct oidc *oidc, const char *token, int64_t now_s, struct api_identity *out,
                  struct err *err);

#endif
