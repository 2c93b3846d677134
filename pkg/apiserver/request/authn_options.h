/*
 * Authentication options: which bearer tokens a node accepts besides the cluster's own. They work like
 * kube-apiserver's options of the same names.
 */
#ifndef KATENA_REQUEST_AUTHN_OPTIONS_H
#define KATENA_REQUEST_AUTHN_OPTIONS_H

#include "base/err.h"

/* NULL: not given. The texts outlive the server. */
struct authn_options {
    const char *token_file;
    struct oidc_options {
        const char *issuer_url, *client_id, *ca_file;
        const char *username_claim, *username_prefix;
        const char *groups_claim, *groups_prefix;
        const char *required_claims; /* NAME=VALUE, with commas */
        const char *signing_algs;    /* with commas */
    } oidc;
};

/* Validates them and their files, after api_profile_set. ERR_IO: a file is unreadable. */
int authn_options_check(const struct authn_options *options, struct err *err);

#endif
