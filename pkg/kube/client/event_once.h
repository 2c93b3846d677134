/*
 * Warning Events about a lasting state of an object, which several nodes may find, and find again at each
 * start. The name of such an Event follows from the object and the message, so the cluster has one of it.
 */
#ifndef KATENA_CLIENT_EVENT_ONCE_H
#define KATENA_CLIENT_EVENT_ONCE_H

#include "client/client.h"

struct event_once {
    const char *component, *reason;
    const char *api_version, *kind; /* of the object */
    const json_t *object;
};

/* The Event, owned by the caller. The message may be cut within a character. Pure. */
json_t *event_once_new(const struct event_once *about, const char *message, int64_t now_us);

/* Creates it unless it exists. Blocks; the client needs the verbs get and create. */
int event_once_record(struct client *client, const struct event_once *about, const char *message,
                      struct err *err);

#endif
