/*
 * GET  /katena/v1/backups       the state of each node's backup
 * GET  /katena/v1/backups/NODE  what that node's backup contains, with ?at= and ?namespace=
 * POST /katena/v1/backups/NODE  any request of backup/service.h; without NODE, to this node
 */
#ifndef KATENA_HTTP_BACKUPS_H
#define KATENA_HTTP_BACKUPS_H

#include "http/http_internal.h"

int http_backups_get(struct http_work *work);
int http_backups_post(struct http_work *work);

#endif
