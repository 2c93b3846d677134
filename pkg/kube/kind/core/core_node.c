/* Nodes. */
#include "kind/table/table_internal.h"
#include "codec/metered.h"
#include "kind/validate/validate_internal.h"

#include "codec/json.h"
#include "kind/claim.h"

#include <string.h>

static void report_taint(struct field_errors *errors, const struct where *at, const json_t *taint)
{
    json_auto_t *shown = json_pack("{s:s,s:s,s:s,s:n}", "Key", text_at(taint, "key"), "Value",
                                   text_at(taint, "value"), "Effect", text_at(taint, "effect"), "TimeAdded");
    struct buf field buf_auto = BUF_INIT;
    struct buf text buf_auto = BUF_INIT;
    where_append(&field, at);
    json_dump_buf(&text, shown);
    field_errors_add(errors, "FieldValueDuplicate", buf_str(&field),
                     "Duplicate value: %s: taints must be unique by key and effect pair", buf_str(&text));
}

static void check_taints(struct field_errors *errors, const struct where *at, const json_t *taints)
{
    json_auto_t *seen = json_object();
    size_t i;
    json_t *taint;
    json_array_foreach(taints, i, taint)
    {
        const struct where *here = AT_INDEX(at, i);
        check_name(errors, AT(here, "key"), text_at(taint, "key"), name_check_label_key);
        struct name_faults faults = {0};
        if (!name_check_label_value(&faults, text_at(taint, "value"))) {
            struct buf detail buf_auto = BUF_INIT;
            name_faults_join(&detail, &faults, ";");
            error_invalid_text(errors, AT(here, "value"), text_at(taint, "value"), buf_str(&detail));
        }
        check_taint_effect(errors, AT(here, "effect"), text_at(taint, "effect"), false);
        if (pair_occurs(seen, text_at(taint, "key"), text_at(taint, "effect")))
            report_taint(errors, here, taint);
    }
}

static void check_node_update(struct field_errors *errors, const json_t *node, const json_t *old)
{
    const struct where *spec = AT(NULL, "spec");
    const json_t *cidrs = json_at(node, "spec", "podCIDRs");
    const json_t *before = json_at(old, "spec", "podCIDRs");
    const char *first = json_str_or_empty(node, "spec", "podCIDR");
    bool same = json_equal(cidrs, before) && !strcmp(first, json_str_or_empty(old, "spec", "podCIDR"));
    if (json_array_size(before) && (!cidrs || !same))
        error_forbidden(errors, AT(spec, "podCIDRs"),
                        "node updates may not change podCIDR except from \"\" to valid");
    if (strcmp(json_str_or_empty(old, "spec", "externalID"), json_str_or_empty(node, "spec", "externalID")) !=
        0)
        error_forbidden(errors, AT(spec, "externalID"), "may not be updated");
    const char *provider = json_str_or_empty(old, "spec", "providerID");
    if (*provider && strcmp(provider, json_str_or_empty(node, "spec", "providerID")) != 0)
        error_forbidden(errors, AT(spec, "providerID"),
                        "node updates may not change providerID except from \"\" to valid");
}

/* A value that is stored already stays acceptable. */
static void check_autonomous(struct field_errors *errors, const struct where *metadata, const json_t *node,
                             const json_t *old)
{
    static const char key[] = "katena.io/autonomous";
    const json_t *value = json_at(node, "metadata", "annotations", key);
    const char *text = json_or_empty_(value);
    const struct where *annotations = AT(metadata, "annotations");
    if (value && strcmp(text, "true") != 0 && strcmp(text, "false") != 0 &&
        !json_equal(value, json_at(old, "metadata", "annotations", key)))
        error_invalid_text(errors, AT_KEY(annotations, key), text, "must be \"true\" or \"false\"");
}

static void check_metered(struct field_errors *errors, const struct where *metadata, const json_t *node,
                          const json_t *old)
{
    static const struct {
        const char *map, *key;
        bool (*is_valid)(const char *value);
        const char *message;
    } marks[] = {
        {"labels", METERED_LABEL, metered_label_is_valid, "must be \"true\", \"zone\" or \"false\""},
        {"annotations", METERED_PEERS, metered_peers_are_valid,
         "must list nodes and zones, such as \"node1,zone:north\""},
        {"annotations", METERED_LIMIT, metered_limit_is_valid,
         "must be a whole number of bits per second, at least 16k, such as \"256k\" or \"2M\""},
    };
    for (size_t i = 0; i < sizeof(marks) / sizeof(*marks); i++) {
        const json_t *value = json_at(node, "metadata", marks[i].map, marks[i].key);
        const struct where *map = AT(metadata, marks[i].map);
        if (value && !marks[i].is_valid(json_or_empty_(value)) &&
            !json_equal(value, json_at(old, "metadata", marks[i].map, marks[i].key)))
            error_invalid_text(errors, AT_KEY(map, marks[i].key), json_or_empty_(value), marks[i].message);
    }
}

static bool is_ipv6(const json_t *cidr)
{
    return strchr(json_or_empty_(cidr), ':');
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *metadata = AT(NULL, "metadata"); /* where Kubernetes reports taints */
    if (old)
        check_node_update(errors, object, old);
    check_autonomous(errors, metadata, object, old);
    check_metered(errors, metadata, object, old);
    check_taints(errors, AT(metadata, "taints"), json_at(object, "spec", "taints"));
    const struct where *spec = AT(NULL, "spec");
    const struct where *cidrs = AT(spec, "podCIDRs");
    size_t i;
    json_t *cidr;
    json_array_foreach(json_at(object, "spec", "podCIDRs"), i, cidr)
        check_cidr(errors, AT_INDEX(cidrs, i), json_or_empty_(cidr));
    const json_t *list = json_at(object, "spec", "podCIDRs");
    if (json_array_size(list) > 1 && !json_equal(list, json_at(old, "spec", "podCIDRs")) &&
        (json_array_size(list) > 2 || is_ipv6(json_array_get(list, 0)) == is_ipv6(json_array_get(list, 1))))
        error_invalid(errors, cidrs, list, "may specify no more than one CIDR for each IP family");
}

/* podCIDR is the old name of the first of podCIDRs, and what is given there wins. */
static void set_spec_defaults(json_t *spec)
{
    const char *first = json_str_or_empty(spec, "podCIDR");
    const json_t *cidrs = json_object_get(spec, "podCIDRs");
    const char *listed = json_or_empty_(json_array_get(cidrs, 0));
    if (*first && strcmp(first, listed) != 0)
        json_object_set_new(spec, "podCIDRs", json_pack("[s]", first));
    else if (!*first && *listed)
        json_set_str(spec, "podCIDR", listed);
}

static void set_status_defaults(json_t *status)
{
    const json_t *capacity = json_object_get(status, "capacity");
    if (json_object_size(capacity) && !json_object_get(status, "allocatable"))
        json_object_set_new(status, "allocatable", json_copy((json_t *)capacity));
    round_resources(json_object_get(status, "capacity"));
    round_resources(json_object_get(status, "allocatable"));
}

static void set_defaults(json_t *node)
{
    json_t *spec = json_object_get(node, "spec"), *status = json_object_get(node, "status");
    if (spec)
        set_spec_defaults(spec);
    if (status)
        set_status_defaults(status);
}

KIND_RULES(core_node) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .brings_status = true,
    .validate = validate,
    .enumerates = true,
    .cells = table__node_functions,
    .claim = node_claim,
    .offers = node_offers,
};
