/* Any bytes as the committee's settings, a ballot or a validator. What is accepted survives being written. */
#include "validator/committee.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct committee committee, again;
    struct registry_validator validator;
    ballot_supports(&(struct state_object){.content = data, .content_len = size}, &(struct motion){"00"});
    if (!registry_parse(&validator, "a", data, size, NULL))
        assert(validator.seat <= SEAT_DEMOTING);
    if (committee_parse(&committee, data, size, NULL))
        return 0;
    struct tx *tx = committee_tx(&committee, &(struct committee){0});
    int rc = committee_parse(&again, tx->outputs[0].content, tx->outputs[0].content_len, NULL);
    assert(!rc && !memcmp(&committee, &again, sizeof(again)));
    tx_free(tx);
    return 0;
}
