/*
 * Passes haproxy's access log on to the node's log. It has a thread, so that requests do not delay changes.
 * Its functions are for one thread at a time.
 */
#ifndef KATENA_INGRESS_ACCESS_LOG_H
#define KATENA_INGRESS_ACCESS_LOG_H

#include "base/err.h"

struct access_log;

/* Receives datagrams at a socket that it makes at `path`. NULL after an error. */
struct access_log *access_log_start(const char *path, struct err *err);
void access_log_stop(struct access_log *log); /* NULL is fine */

#endif
