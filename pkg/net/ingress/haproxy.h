/*
 * Manages a node's haproxy, a daemon with its files in `dir`. No state is kept about it: it is asked which
 * configuration it runs, so one that an earlier katena process started is adopted. One thread at a time.
 */
#ifndef KATENA_INGRESS_HAPROXY_H
#define KATENA_INGRESS_HAPROXY_H

#include "base/err.h"
#include "ingress/haproxy_config.h"

/* Asks the process that takes connections; that there is none is no error. */
int haproxy_look(const char *dir, struct haproxy_info *out, struct err *err);

/* Starts a process, which takes the sockets over from the one before (0: none). That one ends with its last
 * connection, or goes on as it was when this fails. */
int haproxy_start(const char *dir, const struct haproxy_setup *setup, int before, struct err *err);

/* Has haproxy read a configuration without running it. ERR_INVALID: it rejects that. */
int haproxy_check(const char *dir, const struct haproxy_setup *setup, struct err *err);

/* Gives the process the servers of a plan. ERR_INVALID: some were refused, as those of a backend that it does
 * not have. */
int haproxy_set_servers(const char *dir, const struct ingress_plan *plan, struct err *err);

/* All processes give up the ports, and end with their last connection or at once. */
void haproxy_end(const char *dir, bool at_once);

#endif
