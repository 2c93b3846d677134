/*
 * gRPC calls to kubelet plugins, on their Unix sockets.
 *
 * Their messages (plugin.proto) are built from Kubernetes objects and stored in files, so they are JSON here:
 * objects keyed by field name, with an object of strings for a map. A member that the message does not have
 * is omitted.
 *
 * Threads: any; a call blocks. Errors are those of runtime.h.
 */
#ifndef KATENA_CRI_PLUGIN_H
#define KATENA_CRI_PLUGIN_H

#include "base/err.h"
#include "cri/plugin.pb-c.h"

#include <jansson.h>
#include <stdbool.h>

/* plugin_message.c. The results are the caller's. */
ProtobufCMessage *plugin_message_new(const ProtobufCMessageDescriptor *type, const json_t *value);
json_t *plugin_message_value(const ProtobufCMessage *message);
json_t *plugin_message_read(const ProtobufCMessageDescriptor *type, const void *bytes,
                            size_t len); /* NULL: it is none */

struct plugin_method {
    const char *path; /* "/package.Service/Method" */
    const ProtobufCMessageDescriptor *request, *response;
    int timeout_s;
};
#define PLUGIN_METHOD(path, request, response, timeout_s)                                    \
    {                                                                                        \
        path, &plugin__##request##__descriptor, &plugin__##response##__descriptor, timeout_s \
    }

/* Among the members of drivers, a copy of the one with that "name" that registered last ("since"); NULL:
 * there is none. */
json_t *plugin_newest_driver(json_t *drivers, const char *name);

/* The calls in progress. */
struct plugin_calls;
struct plugin_calls *plugin_calls_new(void);
void plugin_calls_abort(struct plugin_calls *calls); /* ends them, and all later ones */
void plugin_calls_free(struct plugin_calls *calls);  /* when there are none */

/* request may be NULL, and so may out; *out is the caller's. */
int plugin_call(struct plugin_calls *calls, const char *socket, const struct plugin_method *method,
                const json_t *request, json_t **out, struct err *err);

/* A stream of answers to an empty request, as grpc_stream has it; fn borrows each. */
typedef bool plugin_stream_fn(void *arg, const json_t *answer);
int plugin_stream(struct plugin_calls *calls, const char *socket, const struct plugin_method *method,
                  plugin_stream_fn *fn, void *arg, struct err *err);

#endif
