/* Signed requests to a zone's primary server, over one TCP connection that the first request opens. Calls
 * block, for some seconds at most. One thread at a time. */
#ifndef KATENA_EXTDNS_NAME_SERVER_H
#define KATENA_EXTDNS_NAME_SERVER_H

#include "base/err.h"
#include "extdns/wire.h"

struct name_server {
    const char *host, *zone;
    int port;
    struct tsig_key key;
    int stop_fd;        /* when it is readable, requests fail at once */
    int fd;             /* -1: not connected */
    const char *reason; /* of the last ERR_UNAVAILABLE, for a condition */
};

/* Errors of both:
 *   ERR_UNAVAILABLE  no verified response came, so other requests would fail too
 *   ERR_FORBIDDEN    the server refuses this request
 *   ERR_NOT_FOUND    the queried name is delegated to another server
 *   ERR_CONFLICT     a prerequisite of the update is not met
 * A name that does not exist has an empty RRset. */
int name_server_query(struct name_server *server, struct rrset *out, const char *name, const char *type,
                      struct err *err);
int name_server_update(struct name_server *server, const struct dns_update *update, struct err *err);

void name_server_close(struct name_server *server);

#endif
