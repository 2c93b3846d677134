/* Bearer tokens of every sort: the only one that identifies anybody is the bootstrap token that exists. */
#include "api_fixture.h"

#include "base/log.h"
#include "request/authn.h"

#include <assert.h>

#define TOKEN "abcdef.secretsecretsecr"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct api_fixture f;

static void stop(void)
{
    api_fixture_close(&f);
}

static void start(void)
{
    log_set_level(LOG_LEVEL_ERROR);
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "secrets", "kube-system", "",
           "{\"metadata\":{\"name\":\"bootstrap-token-abcdef\"},\"type\":\"bootstrap.kubernetes.io/token\","
           "\"stringData\":{\"token-id\":\"abcdef\",\"token-secret\":\"secretsecretsecr\","
           "\"usage-bootstrap-authentication\":\"true\"}}");
    assert(!atexit(stop));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct api_identity who;
    struct err err;
    if (!f.server)
        start();
    mem_auto char *token = mem_strndup((const char *)data, size);
    bool known = !api_authn_bearer(f.server, token, NULL, 0, time(NULL), &who, &err);
    assert(known == !strcmp(token, TOKEN));
    if (known)
        api_identity_free(&who);
    return 0;
}
