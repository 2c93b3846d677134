/* Any bytes as a plan are refused. With its reports signed, as nodes that lie would, the plan that follows
 * from them holds. */
#include "validator/plan.h"

#include "codec/json.h"

#include <assert.h>
#include <sodium.h>

#define NODES 3

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct registry_validator registry[NODES];
    static uint8_t secrets[NODES][64], none[TX_ID_SIZE];
    for (uint8_t i = 0; i < NODES && !*registry[i].name; i++) {
        registry[i] = (struct registry_validator){.name = {(char)('a' + i)}, .phase = REGISTRY_ACTING};
        crypto_sign_seed_keypair(registry[i].key, secrets[i], (uint8_t[32]){i});
    }
    json_auto_t *value = json_parse_without_nul(data, size, NULL);
    struct plan_round round;
    struct plan_report reports[NODES];
    plan_round_init(&round, none, json_int_or(0, value, "round"), none, registry, NODES);
    int rc = plan_check(&round, value, NULL);
    assert(rc == ERR_INVALID);
    for (uint32_t i = 0; i < NODES; i++) {
        struct err err = {0};
        plan_report_read(&reports[i], &round, json_array_get(json_at(value, "reports"), i), &err);
        if (!strstr(err.message, "has not signed") || reports[i].place != i)
            return 0;
        plan_report_sign(&reports[i], &round, secrets[i]);
    }
    json_auto_t *plan = plan_make(&round, reports, NODES);
    rc = plan ? plan_check(&round, plan, NULL) : 0;
    assert(rc == 0);
    return 0;
}
