/* A request in libcurl's hands: what https.c and pool.c share. */
#ifndef KATENA_HTTPS_INTERNAL_H
#define KATENA_HTTPS_INTERNAL_H

#include "https/https.h"

#include <curl/curl.h>

/* Stays in its place from begin to end. */
struct transfer {
    CURL *curl;
    struct curl_slist *headers, *connect_to;
    char *address; /* that is dialled */
    size_t answer_max;
    bool (*sink)(void *arg, const char *bytes, size_t len);
    void *sink_arg;
    struct https_answer *answer;
    bool too_large;
    char detail[CURL_ERROR_SIZE];
};

/* Readies a handle without options. Of the request only the body is needed any longer. Any thread. */
void https__begin(struct transfer *transfer, CURL *curl, const struct https_client *client,
                  const struct https_request *request, struct https_answer *answer);
/* Completes the answer, and returns what https_do does. The handle stays the caller's. */
int https__end(struct transfer *transfer, CURLcode code, struct err *err);

#endif
