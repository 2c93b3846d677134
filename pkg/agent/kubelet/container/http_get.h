/* One HTTP GET of a probe or a hook, and a TCP connection attempt. */
#ifndef KATENA_KUBELET_HTTP_GET_H
#define KATENA_KUBELET_HTTP_GET_H

#include "https/https.h"

#include <jansson.h>
#include <stdint.h>

#define HTTP_BODY_MAX ((size_t)10 * 1024) /* as much of an answer is read */

/* When a request is given up. */
struct probe_limit {
    int64_t timeout_s;
    const atomic_bool *cancelled; /* takes effect within a second; may be NULL */
    bool is_hook;                 /* for the User-Agent */
};

/* action is an HTTPGetAction of the container spec; host stands in where it names none. Redirects are
 * followed on the same host, ten at most; one that leads elsewhere is the answer. An error says that there
 * was no answer, in the words of Kubernetes' probes where that is easy; ERR_INVALID: there was nobody to ask.
 */
int http_get(const json_t *action, const json_t *spec, const char *host, struct probe_limit limit,
             struct https_answer *answer, struct err *err);

/* Connects and closes. Errors are those of http_get. */
int tcp_connect(const json_t *action, const json_t *spec, const char *host, struct probe_limit limit,
                struct err *err);

/* A port given as a number, a numeric string or the name of a port of the container; ERR_INVALID: it is none.
 */
int http_port(int *out, const json_t *port, const json_t *spec, struct err *err);

#endif
