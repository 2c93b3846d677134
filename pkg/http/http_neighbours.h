/* How the questions of blob/neighbours.h travel: POST /katena/v1/neighbours/SERVICE, by node_link.h. */
#ifndef KATENA_HTTP_NEIGHBOURS_H
#define KATENA_HTTP_NEIGHBOURS_H

#include "blob/neighbours.h"

#include <microhttpd.h>

struct http_request;

/* On the connection's thread. */
enum MHD_Result http_neighbours_run(struct http_request *request);

/* A neighbours_dial_fn for a struct api_server. */
int http_neighbours_dial(void *server, const char *node, const char *service, const json_t *question, int *fd,
                         struct err *err);

#endif
