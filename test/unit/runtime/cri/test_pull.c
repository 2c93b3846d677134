/* A real containerd pulls from a registry that sends when the test says so. */
#include "unit.h"

#include "base/mem.h"
#include "containerd_fixture.h"
#include "cri/pull.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <sys/socket.h>

#define PIECE (1 << 20) /* what containerd writes down at once */
#define DIGEST "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define SECOND_US INT64_C(1000000)

static struct containerd_fixture fixture;
static struct grpc_channel *channel;
static int listener, port;

struct pulling {
    pthread_t thread;
    int64_t patience_us;
    int rc;
    struct err err;
};

static void *pull_main(void *arg)
{
    struct pulling *p = arg;
    Cri__ImageSpec spec = CRI__IMAGE_SPEC__INIT;
    Cri__PullImageRequest request = CRI__PULL_IMAGE_REQUEST__INIT;
    mem_auto char *name = mem_printf("127.0.0.1:%d/slow:1", port);
    spec.image = name;
    request.image = &spec;
    p->rc = cri_pull(channel, &request.base, p->patience_us, &p->err);
    return NULL;
}

/* Answers until the manifest is asked for, which has three pieces. Returns the connection that waits for
 * them. */
static int serve_until_body(void)
{
    for (;;) {
        char request[4096];
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        assert_true(fd >= 0 && recv(fd, request, sizeof(request), 0) > 4);
        dprintf(fd,
                "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\nDocker-Content-Digest: " DIGEST
                "\r\n"
                "Content-Type: application/vnd.oci.image.manifest.v1+json\r\n\r\n",
                3 * PIECE);
        if (!memcmp(request, "GET ", 4))
            return fd;
        close(fd);
    }
}

static void progress_shows(void **state)
{
    (void)state;
    static const char piece[PIECE];
    struct pulling p = {.patience_us = 600 * SECOND_US};
    assert_int_equal(pthread_create(&p.thread, NULL, pull_main, &p), 0);
    int fd = serve_until_body();
    for (int i = 0; i < 2; i++) {
        uint64_t before = cri_pull_progress(channel);
        assert_true(before != 0);
        assert_int_equal(send(fd, piece, PIECE, MSG_NOSIGNAL), PIECE);
        for (int looks = 0; cri_pull_progress(channel) == before; usleep(10000))
            assert_true(looks++ < 6000);
    }
    assert_int_equal(send(fd, piece, PIECE, MSG_NOSIGNAL), PIECE);
    pthread_join(p.thread, NULL);
    close(fd);
    assert_non_null(strstr(p.err.message, "digest")); /* the runtime's own verdict on all of it */
}

static void a_pull_that_stands_still_ends(void **state)
{
    (void)state;
    struct pulling p = {.patience_us = SECOND_US};
    pull_main(&p);
    assert_int_equal(p.rc, ERR_TIMEOUT);
    assert_string_equal(p.err.message, "the image pull has made no progress for 1 s");
}

static int open_registry(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (bind(listener, (struct sockaddr *)&address, len) || listen(listener, 8) ||
        getsockname(listener, (struct sockaddr *)&address, &len))
        return -1;
    port = ntohs(address.sin_port);
    mem_auto char *command = mem_printf("d=%s/registries/127.0.0.1:%d; mkdir -p $d && "
                                        "echo 'server = \"http://127.0.0.1:%d\"' >$d/hosts.toml",
                                        fixture.dir, port, port);
    return system(command);
}

static int teardown(void **state)
{
    (void)state;
    if (channel)
        grpc_close(channel);
    close(listener);
    fixture_stop(&fixture);
    return 0;
}

static int setup(void **state)
{
    struct err err = {0};
    if (fixture_start(&fixture, "katpull", "10.199.9.0/24", &err) || open_registry()) {
        print_message("%s\n", err.message);
        teardown(state);
        return -1;
    }
    channel = grpc_open(containerd_endpoint(fixture.containerd));
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(progress_shows),
        cmocka_unit_test(a_pull_that_stands_still_ends),
    };
    return fixture_usable() ? cmocka_run_group_tests(tests, setup, teardown) : 0;
}
