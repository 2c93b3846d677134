/* See rrset.h. */
#include "extdns/rrset.h"

#include "base/mem.h"
#include "codec/json.h"

json_t *set_sorted(const json_t *set)
{
    size_t count = 0;
    mem_auto const char **items = set ? json_sorted_keys(set, &count) : NULL;
    json_t *array = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(array, json_string(items[i]));
    return array;
}

void rrset_free(struct rrset *set)
{
    json_decref(set->records);
}

static void append(struct dns_update *update, struct dns_step step)
{
    update->steps = mem_reallocarray(update->steps, update->count + 1, sizeof(step));
    update->steps[update->count++] = step;
}

void dns_update_add(struct dns_update *update, const char *name, const char *type, const char *data,
                    uint32_t ttl)
{
    append(update, (struct dns_step){DNS_ADD, mem_strdup(name), type, mem_strdup(data), ttl});
}

void dns_update_delete(struct dns_update *update, const char *name, const char *type, const char *data)
{
    append(update, (struct dns_step){DNS_DELETE, mem_strdup(name), type, mem_strdup(data), 0});
}

void dns_update_require(struct dns_update *update, const char *name, const char *type, json_t *records)
{
    if (!json_object_size(records))
        append(update, (struct dns_step){DNS_REQUIRE_NONE, mem_strdup(name), type, NULL, 0});
    set_foreach (records, data) {
        append(update, (struct dns_step){DNS_REQUIRE, mem_strdup(name), type, mem_strdup(data), 0});
    }
}

void dns_update_free(struct dns_update *update)
{
    for (size_t i = 0; i < update->count; i++) {
        free(update->steps[i].name);
        free(update->steps[i].data);
    }
    free(update->steps);
}
