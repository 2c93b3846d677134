/*
 * What any pod may send to the DNS over TCP, in two segments: the server replies in whole messages, and
 * closes the connection after the client has. It runs in a network namespace without a way out.
 */
#include "fake_client.h"
#include "net_fixture.h"
#include "scratch.h"

#include "dns/dns.h"

#include <assert.h>

#define INPUT_MAX 16384 /* with its answers, it fits the sockets' buffers */
#define SKIPPED 77

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct scratch root;
static struct fake_client *client;
static struct dns *dns;

static void stop(void)
{
    dns_stop(dns);
    fake_client_free(client);
    scratch_remove(&root);
}

static void start(void)
{
    json_auto_t *service =
        json_pack("{s{ss} s{ss}}", "metadata", "name", "web", "spec", "clusterIP", "10.43.0.5");
    if (!net_isolate()) {
        puts("it needs root");
        fflush(stdout);
        _exit(SKIPPED);
    }
    scratch_make(&root);
    client = fake_client_new();
    const struct dns_options options = {.client = &client->base,
                                        .address = "10.43.0.10",
                                        .cluster_cidr = "10.42.0.0/16",
                                        .service_cidr = "10.43.0.0/16",
                                        .data_dir = root.path,
                                        .root = root.path};
    assert(!client_create(&client->base, &kube_services, "default", service, NULL, NULL));
    assert(!dns_start(&dns, &options, NULL));
    assert(!atexit(stop));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!dns)
        start();
    struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons((uint16_t)dns_port(dns))};
    inet_pton(AF_INET, "10.42.0.1", &server.sin_addr);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert(!connect(fd, (struct sockaddr *)&server, sizeof(server)));
    size = size < INPUT_MAX ? size : INPUT_MAX;
    send(fd, data, size / 2, MSG_NOSIGNAL);
    send(fd, data + size / 2, size - size / 2, MSG_NOSIGNAL);
    shutdown(fd, SHUT_WR);
    static uint8_t answer[UINT16_MAX];
    for (uint16_t len; recv(fd, &len, sizeof(len), MSG_WAITALL) == sizeof(len);)
        assert(recv(fd, answer, ntohs(len), MSG_WAITALL) == ntohs(len) && answer[2] & 0x80); /* a response */
    close(fd);
    return 0;
}
