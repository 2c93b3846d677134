/* Finds the ports on which processes of this host listen. Not pure: it asks the host. Any thread. */
#ifndef KATENA_PROXY_HOST_LISTENERS_H
#define KATENA_PROXY_HOST_LISTENERS_H

#include <jansson.h>

/* A new object: "tcp . 80" to whether the listener gets what is sent to an IPv4 loopback address. */
json_t *host_listeners(void);

#endif
