/* The watchdog notices a deadlock of an HTTP thread or of the kubelet's watches, but not an idle one. */
#include "http_fixture.h"
#include "watchdog_fixture.h"

#include "base/log.h"
#include "client/kube.h"
#include "fake_client.h"
#include "http/http_internal.h"
#include "ipc_client/ipc_client.h"

#include <sys/mman.h>

#define INTERVAL_US 20000
#define CHECKS_TO_SURVIVE 20
#define WATCH "GET /api/v1/namespaces/default/configmaps?watch=true HTTP/1.1\r\nHost: node\r\n\r\n"

static struct http_fixture *f; /* shared with the child, which leaves its directory behind */
static struct http_client c;
static const char *_Atomic hangs_in; /* the function that never returns; may be NULL */

static void hang_if(const char *function)
{
    while (hangs_in && !strcmp(hangs_in, function))
        pause();
}

typeof(http_stream_begin) __real_http_stream_begin, __wrap_http_stream_begin;
void __wrap_http_stream_begin(struct http_stream *stream)
{
    hang_if("http_stream_begin");
    __real_http_stream_begin(stream);
}

static void start_server(void)
{
    watchdog_start(INTERVAL_US);
    log_set_level(LOG_LEVEL_ERROR);
    http_fixture_open(f);
}

static void block_a_connection(void)
{
    start_server();
    pthread_mutex_lock(&f->server->http->lock);
    http_connect_tcp(&c, f);
    pause();
}

static void block_a_request(void)
{
    start_server();
    http_connect(&c, f, f->stranger);
    pthread_mutex_lock(&f->server->http->lock);
    http_send_text(&c, WATCH);
    pause();
}

static void open_watch(void)
{
    start_server();
    http_connect(&c, f, f->admin);
    if (!http_send_text(&c, WATCH) || !http_receive_head(&c))
        _exit(1);
}

static void block_a_response(void)
{
    hangs_in = "http_stream_begin";
    open_watch();
    pause();
}

static void wait_for_events(void)
{
    open_watch();
    await_checks(CHECKS_TO_SURVIVE);
}

static void test_http_threads(void **state)
{
    (void)state;
    static void (*const blocks[])(void) = {block_a_connection, block_a_request, block_a_response};
    f = mmap(NULL, sizeof(*f), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    expect_survival(wait_for_events);
    scratch_remove(&f->scratch);
    for (size_t i = 0; i < sizeof(blocks) / sizeof(*blocks); i++) {
        expect_abort(blocks[i], "an HTTP thread");
        scratch_remove(&f->scratch);
    }
}

/* ---- watches from another process, as the kubelet has them ---- */

static struct client *find_client(void *api, const char *user, int rights)
{
    (void)user, (void)rights;
    return api;
}

static void serve(void *clients, const json_t *request, int fd)
{
    ipc_clients_serve(clients, request, fd);
}

static void on_event(void *arg, enum client_event event, const json_t *object)
{
    (void)arg, (void)event, (void)object;
    hang_if("on_event");
}

static void watch_through_ipc(void)
{
    struct ipc *ends[2];
    watchdog_start(INTERVAL_US);
    if (ipc_new(ends, NULL))
        _exit(1);
    ipc_set_present(ends[1], true);
    ipc_listen(ends[1]);
    ipc_handle(ends[1], serve, ipc_clients_new(find_client, &fake_client_new()->base));
    struct client *client = ipc_client_new(&(struct ipc_client_options){.ipc = ends[0], .user = "kubelet"});
    client_watch_start(client, &kube_pods, NULL, NULL, on_event, NULL);
    await_checks(CHECKS_TO_SURVIVE);
}

static void block_a_callback(void)
{
    hangs_in = "on_event";
    watch_through_ipc();
    pause();
}

static void test_watches_of_the_kubelet(void **state)
{
    (void)state;
    expect_survival(watch_through_ipc);
    expect_abort(block_a_callback, "a watch dispatcher");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_http_threads),
    cmocka_unit_test(test_watches_of_the_kubelet),
};
UNIT_MAIN(tests)
