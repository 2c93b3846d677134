/* CSIDrivers. */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"

#define TOKEN_LIFE_MIN_S 600
#define TOKEN_LIFE_MAX_S (INT64_C(1) << 32)
#define UPDATE_PERIOD_MIN_S 10

static void set_defaults(json_t *driver)
{
    json_t *spec = json_object_ensure(driver, "spec");
    json_auto_t *usual = json_pack("{sb sb sb sb sb ss}", "attachRequired", true, "podInfoOnMount", false,
                                   "storageCapacity", false, "requiresRepublish", false, "seLinuxMount",
                                   false, "fsGroupPolicy", "ReadWriteOnceWithFSType");
    json_object_update_missing(spec, usual);
    if (!json_array_size(json_object_get(spec, "volumeLifecycleModes")))
        json_object_set_new(spec, "volumeLifecycleModes", json_pack("[s]", "Persistent"));
}

static void check_tokens(struct field_errors *errors, const struct where *at, const json_t *requests)
{
    json_auto_t *seen = json_object();
    size_t i;
    json_t *request;
    json_array_foreach(requests, i, request)
    {
        const struct where *here = AT_INDEX(at, i);
        int64_t life_s = json_int_or(TOKEN_LIFE_MIN_S, request, "expirationSeconds");
        if (pair_occurs(seen, text_at(request, "audience"), ""))
            error_duplicate_text(errors, AT(here, "audience"), text_at(request, "audience"));
        else if (life_s < TOKEN_LIFE_MIN_S || life_s > TOKEN_LIFE_MAX_S)
            error_invalid_int(errors, AT(here, "expirationSeconds"), life_s,
                              life_s < TOKEN_LIFE_MIN_S
                                  ? "may not specify a duration less than 10 minutes"
                                  : "may not specify a duration larger than 2^32 seconds");
    }
}

static void validate(struct field_errors *errors, const json_t *driver, const json_t *old)
{
    (void)old;
    static const char *const policies[] = {"File", "None", "ReadWriteOnceWithFSType", NULL};
    static const char *const modes[] = {"Persistent", "Ephemeral", NULL};
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(driver, "spec"), *tokens = json_object_get(spec, "tokenRequests");
    const json_t *in_secrets = json_object_get(spec, "serviceAccountTokenInSecrets"), *mode;
    int64_t period_s = json_int_or(UPDATE_PERIOD_MIN_S, spec, "nodeAllocatableUpdatePeriodSeconds");
    size_t i;
    check_enum(errors, AT(at, "fsGroupPolicy"), text_at(spec, "fsGroupPolicy"), policies);
    check_tokens(errors, AT(at, "tokenRequests"), tokens);
    json_array_foreach(json_object_get(spec, "volumeLifecycleModes"), i, mode)
        check_enum(errors, AT(at, "volumeLifecycleModes"), json_or_empty_(mode), modes);
    if (period_s < UPDATE_PERIOD_MIN_S)
        error_invalid_int(errors, AT(at, "nodeAllocatableUpdatePeriodSeconds"), period_s,
                          "must be greater than or equal to 10 seconds");
    if (in_secrets && !json_array_size(tokens))
        error_invalid(errors, AT(at, "serviceAccountTokenInSecrets"), in_secrets,
                      "serviceAccountTokenInSecrets is set but no tokenRequests are specified");
}

/* member: of the items; NULL: they are texts. */
static json_t *joined(const json_t *list, const char *member)
{
    buf_auto struct buf text = BUF_INIT;
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item)
        buf_printf(&text, "%s%s", i ? "," : "", member ? text_at(item, member) : json_or_empty_(item));
    return json_array_size(list) ? table__text(&text) : json_string("<unset>");
}

static json_t *cell_audiences(const struct table__call *call)
{
    return joined(json_at(call->object, "spec", "tokenRequests"), "audience");
}

static json_t *cell_modes(const struct table__call *call)
{
    return joined(json_at(call->object, "spec", "volumeLifecycleModes"), NULL);
}

static const struct table__function cells[] = {
    {"driver_audiences", cell_audiences},
    {"driver_modes", cell_modes},
    {NULL, NULL},
};

KIND_RULES(storage_csi_driver) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .validate = validate,
    .enumerates = true,
    .cells = cells,
};
