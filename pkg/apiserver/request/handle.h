/* The entry point for API requests (context/request.h), from any thread. */
#ifndef KATENA_REQUEST_HANDLE_H
#define KATENA_REQUEST_HANDLE_H

#include "context/shared.h"
#include "watch/list.h"
#include "watch/watch.h"

/* Authorizes, decodes, admits, validates, and answers a request for a resource. */
void api_handle(struct api_server *server, struct api_request *request, api_done_fn done, void *arg);

void api_response_free(struct api_response *response);

/* Of a write that is irreversible by now: height, version and body become those of the object as it stands in
 * the chain for good. False: the object was written again as it is, by the transaction `again`, which is not
 * final yet; once it is, another call gives the newer version. */
bool api_response_settle(struct api_server *server, struct api_response *response, uint8_t again[TX_ID_SIZE]);

/* api_authorize for a request for a resource, whose body need not be there yet. */
int api_authorize_request(struct api_server *server, const struct api_request *request, struct err *err);

/* The JSON text of a live object with its resourceVersion, appended to out, without authorization: for log
 * and stream requests, which have authorized their subresource. ERR_NOT_FOUND with Kubernetes' text. */
int api_read_object(struct api_server *server, const struct schema_kind *kind, const char *namespace,
                    const char *name, struct buf *out, struct err *err);

/* How many bytes a live object takes in the store; 0: there is none. */
size_t api_object_size(struct api_server *server, const struct schema_kind *kind, const char *namespace,
                       const char *name);

#endif
