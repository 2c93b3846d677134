/*
 * What the files of ipc_client share. A call names its client by "user" and "rights", and has a "call" with
 * its "arguments". That of the events stays open: the client sends {"watch": ID, …} and {"stop": ID}, and
 * gets
 * {"id", "event", "object"} and {"members": true}.
 */
#ifndef KATENA_IPC_CLIENT_INTERNAL_H
#define KATENA_IPC_CLIENT_INTERNAL_H

#include "client/partition.h"
#include "ipc_client/ipc_client.h"

#include <pthread.h>

enum ipc_client_call {
    CALL_REQUEST,
    CALL_EVENTS,
    CALL_VIEW,
    CALL_GATE,
    CALL_IS_FINAL,
    CALL_CREATED_ON_THIS_SIDE,
    CALL_MAJORITY_IS_CURRENT,
    CALL_REQUIRE_PROOF,
    CALL_LIVENESS,
};

struct ipc_client {
    struct client base;
    struct ipc_client_options o;
    char *user;
    pthread_t reader;

    pthread_mutex_t lock; /* for the rest; no callback runs under it */
    pthread_cond_t changed;
    json_t *views; /* the last reply for each namespace */
    struct ipc_watch *watches;
    int64_t last_id;
    const void *busy; /* the watch whose callback runs, or members_fn's address */
    client_members_fn members_fn;
    void *members_arg;
    int events_fd; /* -1: none */
    bool has_reader, stopping;
};

/* Takes the arguments. */
json_t *ipc_client__call(const struct ipc_client *c, enum ipc_client_call call, json_t *arguments);

/* ---- client_events.c ---- */

struct client_watch *ipc_client__watch(struct client *client, const struct client_resource *resource,
                                       const char *namespace, const char *field_selector, client_watch_fn fn,
                                       void *arg);
struct client_watch *ipc_client__watch_metadata(struct client *client, const struct client_resource *resource,
                                                bool ties, client_watch_fn fn, void *arg);
void ipc_client__watch_stop(struct client_watch *watch);
void ipc_client__on_members(struct client *client, client_members_fn fn, void *arg);
void ipc_client__stop_events(struct ipc_client *c);

/* ---- encoding.c; what is decoded borrows from the value ---- */

json_t *ipc_client__encode_resource(const struct client_resource *resource);
struct client_resource ipc_client__decode_resource(const json_t *value);
json_t *ipc_client__encode_request(const struct client_request *request);
struct client_request ipc_client__decode_request(const json_t *value);
json_t *ipc_client__encode_view(const struct partition_view *view);
struct partition_view ipc_client__decode_view(const json_t *value);

#endif
