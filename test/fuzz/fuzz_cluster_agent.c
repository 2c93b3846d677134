/* An agent's request to join, and the part of the response that it reads before it trusts the server. */
#include "cluster/agent_request.h"
#include "codec/json.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct agent_join_request request;
    struct agent_trust first, second;
    agent_join_request_decode(&request, data, size, NULL);
    json_auto_t *value = json_parse_without_nul(data, size, NULL);
    if (!agent_trust_decode(&first, json_at(value, "trust")))
        return 0;
    json_auto_t *encoded = agent_trust_encode(&first);
    bool same = agent_trust_decode(&second, encoded) && agent_trust_equal(&first, &second);
    bool confirmed = agent_trust_confirmed(&first, &second, request.nonce, json_at(value, "signatures"));
    assert(same && !confirmed);
    return 0;
}
