/*
 * GET /katena/v1/volumes/NAME: the files in which a retained volume differs from its claim's
 * (replication/diff.h). ?node= names the node that compares them; the default is this node. With ?probe=true
 * no file is read, and it fails only if a node cannot take part.
 */
#ifndef KATENA_HTTP_VOLUMES_H
#define KATENA_HTTP_VOLUMES_H

#include "http/http_internal.h"

int http_volumes_diff(struct http_work *work);

#endif
