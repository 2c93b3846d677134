/* A watch of the node's own that has to begin anew cannot tell what was deleted meanwhile. */
#include "unit.h"
#include "http_fixture.h"
#include "scratch.h"

#include "base/log.h"
#include "client/kube.h"
#include "node/node_internal.h"
#include "request/local.h"
#include "watch/dispatcher_internal.h"

#include <semaphore.h>

#define PATIENCE_S 60

static void on_event(void *synced, enum client_event event, const json_t *object)
{
    (void)object;
    if (event == CLIENT_SYNCED)
        sem_post(synced);
}

/* As if it stood on a branch that the window does not lead on from. */
static void abandon(struct api_server *server, const char *resource, const struct client_watch *own)
{
    struct dispatcher *hub = server->hub;
    pthread_mutex_lock(&hub->lock);
    struct dispatcher_channel *channel = hub->channels;
    while (strcmp(channel->resource, resource) != 0)
        channel = channel->next;
    struct api_watch *watch = channel->watches;
    while (watch->wake_arg != own)
        watch = watch->next;
    watch->abandoned = true;
    const struct schema_kind *kind = watch->kind;
    pthread_mutex_unlock(&hub->lock);
    dispatcher_wake_kind(server, kind);
}

static void test_the_node_is_started_again(void **state)
{
    (void)state;
    static const char *const masters[] = {"system:masters"};
    struct scratch dir;
    struct node *node = NULL;
    struct err err;
    sigset_t too_late;
    sem_t synced;
    sigemptyset(&too_late);
    sigaddset(&too_late, SIGALRM);
    pthread_sigmask(SIG_BLOCK, &too_late, NULL);
    sem_init(&synced, 0, 0);
    log_set_level(LOG_LEVEL_ERROR);
    scratch_make_in_memory(&dir);
    const struct node_options options = {.data_dir = dir.path,
                                         .name = "here",
                                         .bind_address = "127.0.0.1",
                                         .port = reserve_port(),
                                         .peer_port = reserve_port(),
                                         .control_plane_only = true};
    if (node_start(&node, &options, &err))
        fail_msg("%s", err.message);
    struct client *client = api_local_client(node->api, "system:test", masters, 1);
    struct client_watch *watch = client_watch_start(client, &kube_namespaces, NULL, NULL, on_event, &synced);
    sem_wait(&synced);

    abandon(node->api, "namespaces", watch);
    alarm(PATIENCE_S);
    int caught = node_await(node, &too_late);
    alarm(0);
    api_local_client_free(client);
    node_stop(node);
    scratch_remove(&dir);
    assert_int_equal(caught, 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_node_is_started_again),
};
UNIT_MAIN(tests)
