/* What a webhook answers: only a plain yes allows, and a no is answered as a failure. */
#include "admission/verdict.h"
#include "context/webhook.h"
#include "codec/json.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (int way = 0; way < 4; way++) {
        struct verdict_source source = {"a.b.c", way & 1, way & 2};
        json_auto_t *review = json_pack("{s:s, s:s, s:{s:s}}", "kind", "R", "apiVersion",
                                        source.beta ? "a/v1beta1" : "a/v1", "request", "uid", "u");
        json_auto_t *response = webhook_response(review, data, size, NULL);
        verdict_auto struct verdict verdict = {0};
        if (!response || verdict_read(&verdict, &source, response, NULL))
            continue;
        assert(json_bool_at(response, "allowed") || json_int_or(0, verdict.refusal, "code") >= 400);
        assert(!verdict.patch || (source.mutating && !verdict.refusal));
    }
    return 0;
}
