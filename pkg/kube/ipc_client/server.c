/* Carries out the calls of the other process's clients; see ipc_client.h. */
#include "ipc_client/ipc_client_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* All of the other process's clients that have one user share it. */
struct shared_client {
    struct shared_client *next;
    struct client *client;
    pthread_mutex_t lock;
    struct events *streams; /* changed under both locks: that of ipc_clients, and then this one */
};

struct ipc_clients {
    ipc_clients_find_fn find;
    void *arg;
    int stop_fd;
    pthread_mutex_t lock;
    struct shared_client *found;
};

/* ---- events ---- */

struct events {
    struct client *client;
    int fd, members_fd;
    pthread_mutex_t lock; /* for sending */
    struct served_watch *watches;
    struct events *next; /* of the same client */
};

struct served_watch {
    struct served_watch *next;
    struct events *events;
    json_t *request;
    struct client_watch *watch;
};

/* Takes the message. It blocks only this client's dispatcher, as the other process's callback would. */
static void send_message(struct events *e, json_t *message)
{
    pthread_mutex_lock(&e->lock);
    ipc_send(&(struct ipc_socket){.fd = e->fd}, message, NULL);
    pthread_mutex_unlock(&e->lock);
    json_decref(message);
}

static void on_event(void *arg, enum client_event event, const json_t *object)
{
    const struct served_watch *w = arg;
    send_message(w->events, json_pack("{sO si sO*}", "id", json_at(w->request, "watch"), "event", event,
                                      "object", object));
}

static void on_members(void *arg)
{
    struct shared_client *shared = arg;
    pthread_mutex_lock(&shared->lock);
    for (const struct events *e = shared->streams; e; e = e->next)
        eventfd_write(e->members_fd, 1);
    pthread_mutex_unlock(&shared->lock);
}

/* A client takes only one callback for the members, so the first stream sets it for all. */
static void add_stream(struct ipc_clients *all, struct shared_client *shared, struct events *e)
{
    pthread_mutex_lock(&all->lock);
    if (!shared->streams)
        client_on_members(shared->client, on_members, shared);
    pthread_mutex_lock(&shared->lock);
    e->next = shared->streams;
    shared->streams = e;
    pthread_mutex_unlock(&shared->lock);
    pthread_mutex_unlock(&all->lock);
}

static void remove_stream(struct ipc_clients *all, struct shared_client *shared, const struct events *e)
{
    pthread_mutex_lock(&all->lock);
    pthread_mutex_lock(&shared->lock);
    struct events **at = &shared->streams;
    while (*at != e)
        at = &(*at)->next;
    *at = e->next;
    pthread_mutex_unlock(&shared->lock);
    if (!shared->streams)
        client_on_members(shared->client, NULL, NULL);
    pthread_mutex_unlock(&all->lock);
}

static void start_watch(struct events *e, json_t *request)
{
    const struct client_resource resource = ipc_client__decode_resource(json_at(request, "resource"));
    struct served_watch *w = mem_alloc(sizeof(*w));
    *w = (struct served_watch){e->watches, e, json_incref(request), NULL};
    e->watches = w;
    w->watch = json_bool_at(request, "metadata")
                   ? client_watch_start_metadata(e->client, &resource, on_event, w)
                   : client_watch_start(e->client, &resource, json_str(request, "namespace"),
                                        json_str(request, "fieldSelector"), on_event, w);
}

/* id NULL: all. */
static void stop_watches(struct events *e, const json_t *id)
{
    for (struct served_watch **at = &e->watches, *w; (w = *at);) {
        if (id && !json_equal(id, json_at(w->request, "watch"))) {
            at = &w->next;
            continue;
        }
        *at = w->next;
        client_watch_stop(w->watch);
        json_decref(w->request);
        free(w);
    }
}

static bool take_message(struct events *e)
{
    json_auto_t *message = NULL;
    bool open = ipc_receive(&(struct ipc_socket){.fd = e->fd}, &message, NULL);
    if (json_at(message, "watch"))
        start_watch(e, message);
    else if (json_at(message, "stop"))
        stop_watches(e, json_at(message, "stop"));
    return open;
}

static void serve_events(struct ipc_clients *all, struct shared_client *shared, int fd)
{
    struct events e = {shared->client, fd, eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK),
                       .lock = PTHREAD_MUTEX_INITIALIZER};
    if (e.members_fd < 0)
        return;
    add_stream(all, shared, &e);
    for (bool open = true; open;) {
        struct pollfd fds[] = {{fd, POLLIN, 0}, {e.members_fd, POLLIN, 0}, {all->stop_fd, POLLIN, 0}};
        poll(fds, 3, -1);
        if (fds[1].revents && !eventfd_read(e.members_fd, &(eventfd_t){0}))
            send_message(&e, json_pack("{sb}", "members", true));
        open = !fds[2].revents && (!fds[0].revents || take_message(&e));
    }
    remove_stream(all, shared, &e);
    stop_watches(&e, NULL);
    close(e.members_fd);
}

/* ---- calls with one reply ---- */

static void serve_request(struct client *client, const json_t *arguments, int fd)
{
    const struct client_request request = ipc_client__decode_request(arguments);
    json_t *out = NULL;
    struct err err;
    int rc = client_do(client, &request, json_bool_at(arguments, "quiet") ? NULL : &out, &err);
    ipc_reply(fd, rc, rc ? NULL : out, NULL, &err);
}

static json_t *answer(struct client *client, enum ipc_client_call call, const json_t *a)
{
    struct partition_view view;
    switch (call) {
    case CALL_VIEW:
        client_partition(client, json_str(a, "namespace"), &view);
        return ipc_client__encode_view(&view);
    case CALL_GATE:
        return json_boolean(merge_gate_is_open(client, json_int_or(0, a, "need"), json_str(a, "scope")));
    case CALL_IS_FINAL:
        return json_boolean(client_is_final(client, a));
    case CALL_CREATED_ON_THIS_SIDE:
        return json_boolean(client_created_on_this_side(client, a));
    case CALL_MAJORITY_IS_CURRENT:
        return json_boolean(client_majority_is_current(client, json_int_or(0, a, "ageUs")));
    case CALL_REQUIRE_PROOF:
        client_require_proof_of_contact(client);
        return NULL;
    case CALL_LIVENESS:
        return json_integer(client_liveness(client, json_str_or_empty(a, "node")));
    default:
        return NULL;
    }
}

static struct shared_client *client_of(struct ipc_clients *all, const json_t *request)
{
    const char *user = json_str_or_empty(request, "user");
    pthread_mutex_lock(&all->lock);
    struct shared_client *shared = all->found;
    while (shared && strcmp(shared->client->user, user) != 0)
        shared = shared->next;
    if (!shared) {
        struct client *client = all->find(all->arg, user, (int)json_int_or(0, request, "rights"));
        shared = mem_alloc(sizeof(*shared));
        *shared = (struct shared_client){all->found, client, .lock = PTHREAD_MUTEX_INITIALIZER};
        all->found = shared;
    }
    pthread_mutex_unlock(&all->lock);
    return shared;
}

void ipc_clients_serve(struct ipc_clients *all, const json_t *request, int fd)
{
    struct shared_client *shared = client_of(all, request);
    struct client *client = shared->client;
    enum ipc_client_call call = json_int_or(0, request, "call");
    if (call == CALL_EVENTS)
        serve_events(all, shared, fd);
    else if (call == CALL_REQUEST)
        serve_request(client, json_at(request, "arguments"), fd);
    else
        ipc_reply(fd, 0, answer(client, call, json_at(request, "arguments")), NULL, NULL);
}

struct ipc_clients *ipc_clients_new(ipc_clients_find_fn find, void *arg)
{
    return mem_dup(&(struct ipc_clients){find, arg, eventfd(0, EFD_CLOEXEC), PTHREAD_MUTEX_INITIALIZER, NULL},
                   sizeof(struct ipc_clients));
}

void ipc_clients_interrupt(struct ipc_clients *all)
{
    eventfd_write(all->stop_fd, 1);
}

void ipc_clients_free(struct ipc_clients *all)
{
    close(all->stop_fd);
    for (struct shared_client *shared; (shared = all->found);) {
        all->found = shared->next;
        free(shared);
    }
    free(all);
}
