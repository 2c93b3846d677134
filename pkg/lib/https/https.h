/*
 * katena's HTTP and HTTPS client, on libcurl: one request and its response. pool.h runs many concurrently. It
 * follows no redirects, and speaks HTTP/1.1.
 *
 * Threads: a client is used by one thread at a time, which waits for the response.
 */
#ifndef KATENA_HTTPS_HTTPS_H
#define KATENA_HTTPS_HTTPS_H

#include "base/buf.h"
#include "base/err.h"

#include <stdatomic.h>

enum https_trust {
    HTTPS_TRUST_NAME,   /* a certificate of the CA for the host of the URL */
    HTTPS_TRUST_AS_GO,  /* the same by the rules of x509_verify.h; with ca.text or the host's CAs, and never
                         * plain
                         */
    HTTPS_TRUST_CA,     /* any certificate of the CA */
    HTTPS_TRUST_ANYBODY /* nothing is checked */
};

/* PEM, as a text or in a file; both NULL: none. A text never touches the disk. */
struct https_pem {
    const char *text, *file;
};

/* Who asks, and who is believed. */
struct https_options {
    enum https_trust trust;
    struct https_pem ca; /* none: those of the host */
    struct https_pem cert, key;
    bool plain_too;    /* a URL may begin with http:// */
    bool by_proxy;     /* that the environment names, except for the hosts of base/no_proxy.h */
    const char *proxy; /* the URL of one that is used in any case; NULL: none */
};

/* AWS Signature Version 4. The parts of the URL's query have to be in the order of their names. */
struct https_signer {
    const char *region, *service, *access_key, *secret_key;
};

/* Returns at once, with a blocking socket that leads through a relay to "HOST:PORT"; -1: connect
 * directly. */
typedef int (*https_dial_fn)(void *arg, const char *relay, const char *address);

/* Without dial or name, connections are direct. */
struct https_relay {
    https_dial_fn dial;
    void *arg;
    const char *name;
};

struct https_request {
    const char *method;  /* NULL: GET, or POST with a body */
    const char *url;     /* what its path and query can't hold is escaped */
    const char *address; /* "HOST:PORT" to connect to; NULL: that of the URL */
    struct https_relay relay;
    const char *const *headers; /* "Name: value", up to a NULL; may be NULL */
    const char *wanted_header;  /* of the answer, by its name; may be NULL */
    const char *agent;          /* NULL: katena and its version */
    const struct buf *body;     /* NULL: none */
    int64_t timeout_ms;         /* for all of it; 0: none */
    int64_t connect_timeout_ms; /* 0: none of its own */
    int stall_s;                /* it fails when next to nothing has moved for so long; 0: never */
    int64_t until_us;  /* in a pool: it ends then (monotonic) at the latest; 0: by timeout_ms alone */
    size_t answer_max; /* of the body that is kept */
    /* Takes the body of an answer with status 200 as it comes, which is not kept then; false ends the
     * request. May be NULL. */
    bool (*sink)(void *arg, const char *bytes, size_t len);
    void *sink_arg;
    const struct https_signer *signer; /* NULL: none */
    const atomic_bool *give_up;        /* ends the request within a second of being set; may be NULL */
    /* Is given the number of bytes of the body that were just sent, and may wait, to limit the rate. Needs
     * give_up; not for a pool. May be NULL. */
    void (*pace)(void *arg, size_t len);
    void *pace_arg;
};

/* As much of it as has come. */
struct https_answer {
    int status; /* 0: none */
    struct buf body;
    char *location;        /* the URL that a redirect leads to; NULL: none */
    char *header;          /* the value of wanted_header; NULL: none */
    int64_t retry_after_s; /* 0: it does not say */
};
void https_answer_free(struct https_answer *answer); /* it is empty afterwards */
#define https_answer_auto __attribute__((cleanup(https_answer_free)))

/* Keeps its connections between requests. */
struct https_client;

int https_open(struct https_client **out, const struct https_options *options, struct err *err);
void https_close(struct https_client *client); /* NULL: nothing */

/* 0 for a whole answer of any status. *answer, which is empty or an earlier one, is the caller's whatever is
 * returned. Messages give the reason alone, in the words of Go's client where users know those.
 *
 *     ERR_UNAVAILABLE  nobody was reached, or nobody who is believed
 *     ERR_TIMEOUT      the time is over
 *     ERR_CORRUPT      the answer broke off
 *     ERR_TOO_LARGE    it is longer than answer_max, of which the body has all
 *     ERR_IO           the sink took no more
 */
int https_do(struct https_client *client, const struct https_request *request, struct https_answer *answer,
             struct err *err);

/* The host of a URL, the caller's; NULL: it is none. */
char *https_url_host(const char *url);
/* Appends ?name=value or &name=value, with the value escaped. */
void https_url_add(struct buf *url, const char *name, const char *value);

#endif
