/*
 * Authentication options: which bearer tokens a node accepts besides the cluster's own. They work like
 * kube-apiserver's options of the same names.
 */
#ifndef KATENA_REQUEST_AUTHN_OPTIONS_H
#define KATENA_REQUEST_AUTHN_OPTIONS_H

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

#endif
