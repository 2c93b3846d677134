/*
 * The kubelet API: running pods, their resource usage, and the host's logs. It is served on the API server's
 * port, which the Node names as its kubelet's port. On a connection's thread.
 */
#ifndef KATENA_HTTP_HTTP_KUBELET_H
#define KATENA_HTTP_HTTP_KUBELET_H

#include "http/http_internal.h"

/* The subresource of this node that one needs the right to for a path; NULL: it is none of these. */
const char *http_kubelet_subresource(const char *path);
/* Also after the suspension. */
enum MHD_Result http_kubelet_run(struct http_request *request);

#endif
