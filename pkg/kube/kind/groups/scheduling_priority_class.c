/* PriorityClasses. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

#define USER_PRIORITY_MAX 1000000000

/* Why a class with a name of the system's may not be; NULL: it is one of them. A new text. */
static char *wrong_system_class(const json_t *class)
{
    static const struct {
        const char *name;
        int64_t value;
    } known[] = {{"system-node-critical", 2000001000}, {"system-cluster-critical", 2000000000}};
    const char *name = json_str_or_empty(class, "metadata", "name");
    for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++) {
        if (strcmp(name, known[i].name) != 0)
            continue;
        if (int_at(class, "value") != known[i].value)
            return mem_printf("value of %s PriorityClass must be %lld", name, (long long)known[i].value);
        return json_bool_at(class, "globalDefault")
                   ? mem_printf("globalDefault of %s PriorityClass must be false", name)
                   : NULL;
    }
    return mem_printf("%s is not a known system priority class", name);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    if (old) {
        if (int_at(object, "value") != int_at(old, "value"))
            error_forbidden(errors, AT(NULL, "value"), "may not be changed in an update.");
        return;
    }
    if (!strncmp(json_str_or_empty(object, "metadata", "name"), "system-", 7)) {
        mem_auto char *why = wrong_system_class(object);
        mem_auto char *detail =
            mem_printf("priority class names with 'system-' prefix are reserved for system "
                       "use only. error: %s",
                       why ? why : "");
        if (why)
            error_forbidden(errors, AT(AT(NULL, "metadata"), "name"), detail);
    } else if (int_at(object, "value") > USER_PRIORITY_MAX) {
        error_forbidden(errors, AT(NULL, "value"),
                        "maximum allowed value of a user defined priority is 1000000000");
    }
}

static const char *immortal(const json_t *class)
{
    mem_auto char *wrong = wrong_system_class(class);
    return wrong ? NULL : "this is a system priority class and cannot be deleted";
}

KIND_RULES(scheduling_priority_class) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .immortal = immortal,
};
