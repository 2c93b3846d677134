/*
 * /katena/v1/undo/NAME: the functions of undo/undo.h, computed in the worker pool. Every authenticated user
 * may call them, since they check the permissions for each object. On the request's HTTP thread.
 */
#ifndef KATENA_HTTP_PATHS_HTTP_UNDO_H
#define KATENA_HTTP_PATHS_HTTP_UNDO_H

#include "http/http_internal.h"

enum MHD_Result http_undo_run(struct http_request *request);
enum MHD_Result http_undo_resume(struct http_request *request);

#endif
