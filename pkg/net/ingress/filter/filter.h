/*
 * Filters: what the ingress does to a request and its response, apart from routing. Annotations,
 * Middlewares and the filters of routes are translated into a list of these, which haproxy_filters.c renders.
 * Pure.
 *
 * A filter is a JSON object with a "type" and the members below; those in brackets are optional. A template
 * is an array of strings and of numbers, which are variables or, beside a pattern, its groups (template.h).
 */
#ifndef KATENA_INGRESS_FILTER_FILTER_H
#define KATENA_INGRESS_FILTER_FILTER_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

#define INGRESS_FILTERS_MAX 100   /* of an Ingress, or of a rule of a route */
#define INGRESS_IN_FLIGHT_MAX 3   /* haproxy has so many counters for a request */
#define INGRESS_NETWORKS_MAX 1000 /* in one list */

/* The source of a request is the client's address, or the one at "depth" in X-Forwarded-For, or the header
 * "keyHeader", or with "byHost" its host. "code" is that of a redirect. */
enum ingress_filter_type {
    FILTER_ALLOW,    /* networks [depth] */
    FILTER_DENY,     /* networks */
    FILTER_SCHEME,   /* scheme, code [codeUnlessGet, port]: redirects requests with the other scheme */
    FILTER_REDIRECT, /* location, code [rootOnly] */
    FILTER_REDIRECT_PATTERN, /* pattern, replacement, code [codeUnlessGet, ofPath]; matches the whole URL */
    FILTER_REWRITE,          /* pattern, replacement [required: 404 without a match, oldPathHeader] */
    FILTER_STRIP_PREFIX,     /* pattern, prefixPattern: what to remove for the path, and for the prefix */
    FILTER_REQUEST_HEADER,   /* name [value: else it is removed, append] */
    FILTER_RESPONSE_HEADER,  /* name [value, append, httpsOnly] */
    /* origins, status [credentials, methods, headers, expose, maxAge, reflect: an asterisk is answered with
       what the client has asked for, and stands for any number of labels in an origin] */
    FILTER_CORS,
    FILTER_BASIC_AUTH, /* secret, realm [removeHeader, userHeader]; the planner adds users */
    /* scheme, host, port, target, relay [method, sendHeaders, copyHeaders, cookies, signIn, namespace: of a
     * host without dots]. The planner sets namespace to that of the Ingress, anyNamespace if it may ask the
     * Services of all, and backend if the host is a Service. relay: the statuses that the client gets, or
     * "*". */
    FILTER_FORWARD_AUTH,
    FILTER_RATE_LIMIT, /* intervalMicros, burst, status [a source, networks: exempt]; the planner adds owner
                        */
    FILTER_IN_FLIGHT,  /* limit, status [a source, networks: exempt]; the planner adds owner */
    FILTER_BODY_LIMIT, /* bytes */
    FILTER_COMPRESS,
    FILTER_STICKY,  /* cookie, attributes; the planner adds key */
    FILTER_TIMEOUT, /* millis: for which a pod may be silent */
    FILTER_TLS,     /* [clientCa, tls13, identify]: see plan_restrictions.c */
    FILTER_TYPES,
};

/* Appends a filter with these members, which it takes. ERR_INVALID: one of them cannot be used, or the list
 * is full. NULL stands for members that could not be made, and returns the error that err already has. */
int ingress_filter_add(json_t *filters, enum ingress_filter_type type, json_t *members, struct err *err);

enum ingress_filter_type ingress_filter_type(const json_t *filter);

size_t ingress_filters_count(const json_t *filters, enum ingress_filter_type type);

/* Whether a list keeps some requests from the pods for who sent them. */
bool ingress_filters_restrict(const json_t *filters);

/* Whether a value is a string that may be the name of a header. */
bool ingress_is_token(const json_t *value);

/* The words of a text between commas and white space, as a new array. */
json_t *ingress_words(const char *text);

/* A new array of networks in their one spelling. NULL: a word is neither an address nor a network, or there
 * are none or too many. */
json_t *ingress_networks(const json_t *words);

#endif
