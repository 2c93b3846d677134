/*
 * The Unix socket at which `katena check` asks the running node for a self-test. Only root can connect. A
 * connection is the request, and the answer is one JSON value. Any thread.
 */
#ifndef KATENA_NETCHECK_SOCKET_H
#define KATENA_NETCHECK_SOCKET_H

#include <jansson.h>

/* A non-blocking listener, the caller's; -1: it cannot be opened. data_dir is absolute. */
int netcheck_socket_open(const char *data_dir);
void netcheck_socket_remove(const char *data_dir);

/* Sends the answer without waiting, and closes the connection. */
void netcheck_socket_answer(int connection, const json_t *answer);

#endif
