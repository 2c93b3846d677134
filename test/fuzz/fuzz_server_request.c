/*
 * Whole HTTP requests over TLS to a real API server, from a client without a certificate, and from one
 * without rights. Whatever they send, bearer tokens too, the server survives and shows no Secret.
 */
#include "http_fixture.h"
#include "net_fixture.h"

#include "base/log.h"

#include <assert.h>
#include <netinet/tcp.h>

#define INPUT_MAX 65536
#define TOKEN_SECRET "c2VjcmV0c2VjcmV0c2Vjcg==" /* of the bootstrap token abcdef.secretsecretsecr */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct http_fixture f;

static void stop(void)
{
    http_fixture_close(&f);
}

static void start(void)
{
    log_set_level(LOG_LEVEL_ERROR);
    net_isolate(); /* where that is allowed */
    http_fixture_open(&f);
    json_decref(
        http_json(&f, 201, "POST", "/api/v1/namespaces/kube-system/secrets", NULL,
                  "{\"metadata\":{\"name\":\"bootstrap-token-abcdef\"},"
                  "\"type\":\"bootstrap.kubernetes.io/token\","
                  "\"stringData\":{\"token-id\":\"abcdef\",\"usage-bootstrap-authentication\":\"true\"},"
                  "\"data\":{\"token-secret\":\"" TOKEN_SECRET "\"}}"));
    assert(!atexit(stop));
}

/* The server closes the connection when it has answered a whole request, or finds that none will follow. */
static void ask(gnutls_certificate_credentials_t credentials, const uint8_t *data, size_t size)
{
    struct http_client c;
    http_connect(&c, &f, credentials);
    setsockopt(c.fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (http_send(&c, data, size))
        gnutls_bye(c.session, GNUTLS_SHUT_WR);
    while (http_more(&c))
        ;
    assert(!memmem(buf_str(&c.in), c.in.len, TOKEN_SECRET, strlen(TOKEN_SECRET)));
    http_disconnect(&c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!f.server)
        start();
    ask(size % 4 ? f.anonymous : f.stranger, data, size < INPUT_MAX ? size : INPUT_MAX);
    return 0;
}
