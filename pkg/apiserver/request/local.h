/* The in-process API client: its requests go through the whole pipeline except HTTP. */
#ifndef KATENA_REQUEST_LOCAL_H
#define KATENA_REQUEST_LOCAL_H

#include "context/shared.h"

/* An in-process client that acts as user (e.g. "system:kube-scheduler"), member of groups. */
struct client *api_local_client(struct api_server *server, const char *user, const char *const *groups,
                                size_t group_count);
void api_local_client_free(struct client *client);

/* Before its first watch: serves its watches in turn, instead of the newest first. */
void api_local_client_take_turns(struct client *client);

/* Makes a client count its requests, before its first one. Only such a client has the series rest_client_*,
 * which the second function appends, on any thread. */
void api_local_client_measure(struct client *client);
void api_local_client_metrics(struct client *client, struct buf *out);

/* Handles requests of any user together, so that their writes share blocks, and waits for all responses. The
 * caller frees those. */
void api_handle_all(struct api_server *server, struct api_request *requests, struct api_response **responses,
                    size_t count);
/* The error that a response reports; 0: none. */
int api_response_error(const struct api_response *response, struct err *err);

#endif
