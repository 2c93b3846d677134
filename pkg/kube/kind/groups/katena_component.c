/* ComponentNetworks and Works. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"
#include "object/quantity.h"

#define MEMBERS_MAX 100
#define WINDOW_MAX_S 86400
#define KEEP_MAX 16
#define CHECKPOINT_BYTES_MAX (1 << 30)
#define TERM_MAX (INT64_C(1) << 53)
#define RETRIES_MAX 1000

static void check_checkpoints(struct field_errors *errors, const struct where *at, const json_t *bounds)
{
    int64_t bytes;
    check_range(errors, AT(at, "keep"), int_at(bounds, "keep"), 1, KEEP_MAX);
    if (!quantity_value(text_at(bounds, "maxBytes"), &bytes) || bytes < 1 || bytes > CHECKPOINT_BYTES_MAX)
        error_invalid_text(errors, AT(at, "maxBytes"), text_at(bounds, "maxBytes"),
                           "must be between 1 and 1Gi");
}

static void validate_network(struct field_errors *errors, const json_t *network, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(network, "spec"), *selector = json_at(spec, "selector");
    (void)old;
    if (!json_object_size(json_at(selector, "matchLabels")) &&
        !json_array_size(json_at(selector, "matchExpressions")))
        error_required(errors, AT(at, "selector"), "");
    check_label_selector(errors, AT(at, "selector"), selector);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, selector ?: json_null());
    if (strstr(buf_str(&text), "\"katena.io/leader\""))
        error_forbidden(errors, AT(at, "selector"), "must not select on the label katena.io/leader");
    check_range(errors, AT(at, "minMembers"), int_at(spec, "minMembers"), 1, MEMBERS_MAX);
    check_range(errors, AT(at, "maxMembers"), int_at(spec, "maxMembers"), 1, MEMBERS_MAX);
    if (int_at(spec, "minMembers") > int_at(spec, "maxMembers"))
        error_invalid_int(errors, AT(at, "minMembers"), int_at(spec, "minMembers"),
                          "must not be more than maxMembers");
    check_range(errors, AT(at, "churnWindowSeconds"), int_at(spec, "churnWindowSeconds"), 1, WINDOW_MAX_S);
    if (*text_at(spec, "leaderService"))
        check_name(errors, AT(at, "leaderService"), text_at(spec, "leaderService"), name_check_dns_label);
    if (*text_at(spec, "scale"))
        check_name(errors, AT(at, "scale"), text_at(spec, "scale"), name_check_dns_subdomain);
    check_checkpoints(errors, AT(at, "checkpoints"), json_at(spec, "checkpoints"));
}

static void validate_network_status(struct field_errors *errors, const json_t *network, const json_t *old)
{
    (void)old;
    check_range(errors, AT(AT(NULL, "status"), "term"), json_int_or(0, network, "status", "term"), 0,
                TERM_MAX);
}

KIND_RULES(katena_component_network) = {
    .name = name_check_dns_label, /* it becomes the value of a label */
    .validate = validate_network,
    .status = validate_network_status,
};

static void create_work(json_t *work, int64_t now_us)
{
    (void)now_us;
    json_set_str(json_object_ensure(work, "status"), "phase", "Pending");
}

static void validate_work(struct field_errors *errors, const json_t *work, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(work, "spec");
    (void)old;
    check_required_name(errors, AT(at, "network"), text_at(spec, "network"), name_check_dns_label);
    check_range(errors, AT(at, "retries"), int_at(spec, "retries"), 0, RETRIES_MAX);
    check_not_negative(errors, AT(at, "deadlineSeconds"), json_at(spec, "deadlineSeconds"));
}

static void validate_work_status(struct field_errors *errors, const json_t *work, const json_t *old)
{
    static const char *const phases[] = {"Assigned", "Failed", "Finished", "Pending", "Running", NULL};
    const struct where *at = AT(NULL, "status");
    size_t count = json_array_size(json_at(work, "status", "checkpoints"));
    (void)old;
    check_enum(errors, AT(at, "phase"), json_str_or_empty(work, "status", "phase"), phases);
    if (count > KEEP_MAX)
        error_too_many(errors, AT(at, "checkpoints"), count, KEEP_MAX);
}

KIND_RULES(katena_work) = {
    .name = name_check_dns_subdomain,
    .create = create_work,
    .validate = validate_work,
    .status = validate_work_status,
};
