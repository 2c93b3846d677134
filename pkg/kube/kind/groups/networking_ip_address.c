/* IPAddresses. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "base/ip.h"
#include "codec/json.h"

#include <string.h>

/* In one spelling, or two objects could have the same address. */
static bool name_is_address(struct name_faults *faults, const char *name)
{
    struct ip ip;
    char canonical[IP_TEXT_MAX];
    bool valid = ip_parse(&ip, name);
    if (valid && !strcmp(name, ip_print(canonical, &ip)))
        return true;
    faults->texts[faults->count++] =
        valid ? "must be in canonical form" : "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)";
    return false;
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(AT(NULL, "spec"), "parentRef");
    const json_t *parent = json_at(object, "spec", "parentRef");
    if (!parent) {
        error_required(errors, at, "");
        return;
    }
    if (*text_at(parent, "group"))
        check_name(errors, AT(at, "group"), text_at(parent, "group"), name_check_dns_subdomain);
    check_required_name(errors, AT(at, "resource"), text_at(parent, "resource"), name_check_path_segment);
    check_required_name(errors, AT(at, "name"), text_at(parent, "name"), name_check_path_segment);
    if (*text_at(parent, "namespace"))
        check_name(errors, AT(at, "namespace"), text_at(parent, "namespace"), name_check_path_segment);
}

static json_t *cell_parent(const struct table__call *call)
{
    const json_t *parent = call->values[0];
    const char *group = text_at(parent, "group"), *namespace = text_at(parent, "namespace");
    if (!parent)
        return json_string("<none>");
    return json_sprintf("%s%s%s/%s%s%s", text_at(parent, "resource"), *group ? "." : "", group, namespace,
                        *namespace ? "/" : "", text_at(parent, "name"));
}

static const struct table__function cells[] = {{"parent", cell_parent}, {NULL, NULL}};

KIND_RULES(networking_ip_address) = {
    .name = name_is_address,
    .validate = validate,
    .cells = cells,
};
