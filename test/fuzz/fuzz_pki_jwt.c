/* Tokens of other issuers: the token, a line break, and a JWK set. */
#include "base/mem.h"
#include "pki/jwt.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    mem_auto char *token = mem_strndup(size ? (const char *)data : "", size);
    char *rest = token;
    strsep(&rest, "\n");
    json_auto_t *set = json_loads(rest ? rest : "", 0, NULL);
    json_decref(jwt_claims(token));
    int rc = jwt_verify(token, set, "RS256,PS384,ES256", NULL);
    assert(rc || set);
    return 0;
}
