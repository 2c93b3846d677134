/* Asks the host for its name, and its init system for its state. Any thread that may block. */
#ifndef KATENA_HOST_HOST_SYSTEM_H
#define KATENA_HOST_HOST_SYSTEM_H

#include <stdbool.h>
#include <stddef.h>

/* The host name as the name of a Node: in lower case, and without what such a name cannot have. */
void host_node_name(char *out, size_t size);

/* Whether systemd or OpenRC is powering the host off, or rebooting it. */
bool host_goes_down(void);

#endif
