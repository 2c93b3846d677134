/*
 * The paths of links between clusters (links/links.h).
 *
 *     POST /katena/v1/link                     for linked clusters, whom the body authenticates
 *     POST /katena/v1/links/identity           for users, by RBAC
 *     GET  /katena/v1/links/anchors?link=NAME
 *     GET  /katena/v1/links/verify[?link=NAME]
 */
#ifndef KATENA_PATHS_HTTP_LINKS_H
#define KATENA_PATHS_HTTP_LINKS_H

#include "http/http_internal.h"

enum MHD_Result http_links_run(struct http_request *request);

#endif
