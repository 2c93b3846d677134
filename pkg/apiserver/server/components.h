/* Starts and stops all components of the API server except the HTTP layer. */
#ifndef KATENA_SERVER_COMPONENTS_H
#define KATENA_SERVER_COMPONENTS_H

#include "context/shared.h"

/* Requests without HTTP: everything that api_handle needs, including the hub and the
 * bootstrap objects. stop ends all watches and waits until no callback is under way. */
int api_verbs_start(struct api_server *server, struct err *err);
/* Requests that wait for something end now, so that whoever asked can. */
void api_verbs_quiesce(struct api_server *server);
void api_verbs_stop(struct api_server *server);

#endif
