/* ClaimSnapshots. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"
#include "object/storage_source.h"

/* It stands until the node that has the volume says something else. */
static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    json_object_set_new(object, "status",
                        json_pack("{sb ss}", "readyToUse", false, "message",
                                  SOURCE_NOT_TAKEN
                                  ": the claim has to be bound to a local or replicated volume "
                                  "whose node is reachable"));
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(AT(NULL, "spec"), "claim");
    const char *claim = json_str_or_empty(object, "spec", "claim");
    (void)old;
    if (*claim)
        check_name(errors, at, claim, name_check_dns_subdomain);
    else
        error_required(errors, at, "");
}

KIND_RULES(katena_claim_snapshot) = {
    .name = name_check_dns_subdomain,
    .create = create,
    .validate = validate,
};
