/* Carries out the calls of the other process's clients; see ipc_client.h. */
#include "ipc_client/ipc_client_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct ipc_clients {
    ipc_clients_find_fn find;
    void *arg;
    int stop_fd;
    pthread_mutex_t lock;
    struct buf found; /* of struct client * */
};

/* ---- events ---- */

struct events {
    struct client *client;
    int fd, members_fd;
    pthread_mutex_t lock; /* for sending */
    struct served_watch *watches;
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

static void on_members(void *events)
{
    eventfd_write(((struct events *)events)->members_fd, 1);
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

static void serve_events(const struct ipc_clients *all, struct client *client, int fd)
{
    struct events e = {client, fd, eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK), PTHREAD_MUTEX_INITIALIZER, NULL};
    if (e.members_fd < 0)
        return;
    client_on_members(client, on_members, &e);
    for (bool open = true; open;) {
        struct pollfd fds[] = {{fd, POLLIN, 0}, {e.members_fd, POLLIN, 0}, {all->stop_fd, POLLIN, 0}};
        poll(fds, 3, -1);
        if (fds[1].revents && !eventfd_read(e.members_fd, &(eventfd_t){0}))
            send_message(&e, json_pack("{sb}", "members", true));
        open = !fds[2].revents && (!fds[0].revents || take_message(&e));
    }
    client_on_members(client, NULL, NULL);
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

static struct client *client_of(struct ipc_clients *all, const json_t *request)
{
    const char *user = json_str_or_empty(request, "user");
    struct client *client = NULL;
    pthread_mutex_lock(&all->lock);
    struct client **found = (void *)all->found.data;
    for (size_t i = 0; i < all->found.len / sizeof(void *); i++)
        client = strcmp(found[i]->user, user) ? client : found[i];
    if (!client) {
        client = all->find(all->arg, user, (int)json_int_or(0, request, "rights"));
        buf_append(&all->found, &client, sizeof(void *));
    }
    pthread_mutex_unlock(&all->lock);
    return client;
}

void ipc_clients_serve(struct ipc_clients *all, const json_t *request, int fd)
{
    struct client *client = client_of(all, request);
    enum ipc_client_call call = json_int_or(0, request, "call");
    if (call == CALL_EVENTS)
        serve_events(all, client, fd);
    else if (call == CALL_REQUEST)
        serve_request(client, json_at(request, "arguments"), fd);
    else
        ipc_reply(fd, 0, answer(client, call, json_at(request, "arguments")), NULL, NULL);
}

struct ipc_clients *ipc_clients_new(ipc_clients_find_fn find, void *arg)
{
    return mem_dup(
        &(struct ipc_clients){find, arg, eventfd(0, EFD_CLOEXEC), PTHREAD_MUTEX_INITIALIZER, BUF_INIT},
        sizeof(struct ipc_clients));
}

void ipc_clients_interrupt(struct ipc_clients *all)
{
    eventfd_write(all->stop_fd, 1);
}

void ipc_clients_free(struct ipc_clients *all)
{
    close(all->stop_fd);
    buf_free(&all->found);
    free(all);
}
