/* A kubelet's /logs/: the files below /var/log of its host. On a connection's thread. */
#ifndef KATENA_HTTP_HTTP_HOST_LOGS_H
#define KATENA_HTTP_HTTP_HOST_LOGS_H

#include "http/http_internal.h"

bool http_host_logs_has(const char *path);
/* For a GET of such a path, which has been authorized. */
enum MHD_Result http_host_logs_run(struct http_request *request);

#endif
