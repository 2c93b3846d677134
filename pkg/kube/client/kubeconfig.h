/*
 * Resolves the server and credentials of a kubeconfig's current context, by kubectl's rules: of several files
 * the first one that has an entry wins, and paths are relative to the file that names them. Pure: the caller
 * reads the files.
 *
 * Exec plugins and auth providers are not run, so a user who has no other credentials is refused.
 */
#ifndef KATENA_CLIENT_KUBECONFIG_H
#define KATENA_CLIENT_KUBECONFIG_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

struct kubeconfig_source {
    const char *path; /* for messages and relative paths */
    const void *text;
    size_t len;
};

/* Strings are owned, and NULL when absent. Of each pair at most one is set: data (PEM) goes before a file. */
struct kubeconfig {
    char *server; /* an https URL without a slash at its end */
    char *tls_server_name, *proxy_url;
    char *namespace; /* of the context */
    char *ca_data, *ca_file;
    char *cert_data, *cert_file;
    char *key_data, *key_file;
    char *token, *token_file;
    json_t *headers; /* "Name: value" of a password, and of all that tells whom to impersonate */
    char *as;        /* whom to impersonate */
    bool insecure;   /* the server's certificate is not checked */
};

/* ERR_BAD_REQUEST or ERR_NOT_FOUND with a message for the user. Release *out with kubeconfig_free in any
 * case. */
int kubeconfig_read(struct kubeconfig *out, const struct kubeconfig_source *sources, size_t count,
                    struct err *err);
void kubeconfig_free(struct kubeconfig *config);

#endif
