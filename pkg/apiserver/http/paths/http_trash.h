/*
 * /katena/v1/trash: GET lists the volume trash of all nodes, and DELETE purges it (cluster/volume_trash.h).
 * ?namespace=, ?claim= and ?volume= select entries; a DELETE without a claim or volume needs ?all=true.
 */
#ifndef KATENA_HTTP_TRASH_H
#define KATENA_HTTP_TRASH_H

#include "http/http_internal.h"

int http_trash_list(struct http_work *work);
int http_trash_purge(struct http_work *work);

#endif
