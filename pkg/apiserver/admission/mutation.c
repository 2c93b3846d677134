/* The order of mutating policies and webhooks; see mutation.h. */
#include "admission/mutation.h"

#include "context/profile.h"

static int run_round(struct api_call *call, json_t *object, json_t **invoked, struct webhook_turns *turns,
                     bool second)
{
    int rc = 0;
    if (api_plugin_is_on(PLUGIN_MUTATING_POLICIES))
        rc = mutation_run_policies(call, object, invoked, second);
    if (!rc && api_plugin_is_on(PLUGIN_MUTATING_WEBHOOKS))
        rc = mutation_run_webhooks(call, object, turns, second);
    return rc;
}

/* A container that was added gets what the others got. */
static int fill_again(struct api_call *call, json_t *object)
{
    json_auto_t *before = json_deep_copy(object);
    int rc = admission_run(call, ADMISSION_FILL, object);
    call->admission.changes += !json_equal(before, object);
    return rc;
}

int admission_mutate(struct api_call *call, json_t *object)
{
    json_auto_t *invoked = NULL;
    struct webhook_turns turns = {0};
    int rc = run_round(call, object, &invoked, &turns, false);
    if (!rc && call->admission.changes)
        rc = fill_again(call, object) ?: run_round(call, object, &invoked, &turns, true);
    webhook_turns_free(&turns);
    return rc;
}
