/* What an agent's components are told while its server does not respond. */
#include "unit.h"

#include "base/thread.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "codec/json.h"
#include "mux/mux.h"
#include "uplink/uplink.h"

#include <semaphore.h>
#include <sys/socket.h>

#define LONG_US INT64_C(600000000)

static struct mux *server;
static sem_t online;

static int dial(void *fd, const char *url, const char *query, const atomic_bool *stop,
                struct uplink_socket *out, struct err *err)
{
    (void)url, (void)query, (void)stop;
    out->fd = *(int *)fd;
    *(int *)fd = -1;
    return out->fd < 0 ? err_set(err, ERR_UNAVAILABLE, "the server is gone") : 0;
}

static void on_message(void *arg, const json_t *message)
{
    (void)arg;
    json_auto_t *state = json_pack("{s{sb sb}}", "state", "majority", true, "metered", true);
    json_auto_t *synced = json_pack("{ss sb}", "feed", "own-pods", "synced", true);
    if (json_at(message, "ping"))
        sem_post(&online);
    if (!json_at(message, "hello"))
        return;
    mux_send(server, synced);
    mux_send(server, state);
}

static void *run(void *arg)
{
    mux_run(server, NULL);
    return arg;
}

static void a_failed_question_confirms_nothing(void **state)
{
    (void)state;
    char dir[] = "/tmp/katena-uplink-XXXXXX";
    const uint8_t key[UPLINK_KEY_SIZE] = {0};
    pthread_t thread;
    int pair[2];
    assert_non_null(mkdtemp(dir));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    sem_init(&online, 0, 0);
    server = mux_new(&(struct mux_options){
        .fd = pair[1], .tuning = {LONG_US, LONG_US, false}, .streams_max = 0, .message = on_message});
    thread_start_or_abort(&thread, THREAD("mux"), run, NULL);
    struct uplink *uplink = uplink_start(&(struct uplink_options){.cache_dir = dir,
                                                                  .node_name = "till",
                                                                  .servers = "https://barn",
                                                                  .key = key,
                                                                  .arg = pair,
                                                                  .dial = dial});
    struct client *client = uplink_client(uplink);
    sem_wait(&online);
    assert_false(merge_gate_is_open(client, GATE_ACT, GATE_LOCAL));
    assert_int_equal(client_get(client, &kube_pods, "default", "web", NULL, NULL), ERR_UNAVAILABLE);

    uplink_disconnect(uplink);
    assert_true(merge_gate_is_open(client, GATE_ACT, GATE_LOCAL)); /* cached pods start offline */
    assert_false(merge_gate_is_open(client, GATE_DESTROY, "default"));
    assert_int_equal(client_get(client, &kube_pods, "default", "web", NULL, NULL), ERR_UNAVAILABLE);
    uplink_free(uplink);
    pthread_join(thread, NULL);
    mux_free(server);
    tree_remove(dir);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_failed_question_confirms_nothing),
};
UNIT_MAIN(tests)
