/*
 * Asking a node over its API, as the user of a kubeconfig: what katena token, node, wait and chain share.
 */
#ifndef KATENA_CMD_REMOTE_H
#define KATENA_CMD_REMOTE_H

#include "base/buf.h"
#include "base/err.h"
#include "client/kubeconfig.h"
#include "https/https.h"

#include <jansson.h>
#include <stdbool.h>

/* A connection that is kept between questions. */
struct remote {
    struct kubeconfig config;
    struct https_client *https;
    char *url;        /* of the server, with tls-server-name for its host */
    char *address;    /* HOST:PORT, if that is another place than the URL names; else NULL */
    char *source;     /* the kubeconfig, unless it is a data directory's; else NULL */
    bool any_cluster; /* it need not be a katena */
    bool direct;      /* no proxy is used */
    bool known;       /* it has shown that it is one */
};

/* Who is asked, by the options of the command line; NULL: not given. */
struct remote_options {
    const char *data_dir;   /* the administrator's kubeconfig in it */
    const char *kubeconfig; /* else this one, $KUBECONFIG or ~/.kube/config */
};

/* The file (or several, with colons between) that --kubeconfig, KUBECONFIG or ~/.kube/config give, in this
 * order; NULL when there is none. The caller frees it. */
char *remote_kubeconfig(const char *named);

/* Reads the kubeconfig at paths (one: it is one file, which has to be there) and readies a connection.
 * The first question fails if the server is no katena, unless the caller sets any_cluster. */
int remote_open(struct remote *out, const char *paths, bool one, struct err *err);
/* The same, by the options; without any, as for the default data directory. */
int remote_open_options(struct remote *out, const struct remote_options *options, struct err *err);
/* With the credentials of one kubeconfig, at another server of the same cluster (NULL: at its own), and
 * without a proxy. */
int remote_open_at(struct remote *out, const char *path, const char *server, struct err *err);
void remote_close(struct remote *remote);

/* The data directory of a node on this host: the one that has the kubeconfig in use, else that of the
 * options. The caller frees it. */
char *remote_data_dir(const struct remote *remote, const struct remote_options *options);
/* The namespace that a command means: the one that is named, else that of the context, else default. */
const char *remote_namespace(const struct remote *remote, const char *named);

/* A name as one segment of a path. The caller frees it. */
char *remote_segment(const char *name);

/* One question. *out (may be NULL) is the answer, the caller's. A refusal is an error with the server's words
 * and the code of its status. timeout_s: how long the answer may take; 0: as long as it likes. */
int remote_ask(struct remote *remote, const char *method, const char *path, const json_t *body,
               long timeout_s, json_t **out, struct err *err);

/* The same for answers that are no JSON. request has a path for its URL, and no headers. *answer is the
 * caller's, whatever is returned. */
int remote_do(struct remote *remote, struct https_request request, struct https_answer *answer,
              struct err *err);

#endif
