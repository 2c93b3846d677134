/* See routing.h. */
#include "ingress/routing.h"

#include "base/mem.h"
#include "codec/json.h"

json_t *routing_test(enum routing_test_type type, const char *name, const char *value)
{
    return json_pack("{si ss* ss}", "type", type, "name", name, "value", value);
}

json_t *routing_pattern_test(enum routing_test_type type, const char *name, json_t *pattern)
{
    return json_pack("{si ss* so}", "type", type, "name", name, "pattern", pattern);
}

enum routing_test_type routing_test_type(const json_t *test)
{
    return (enum routing_test_type)json_int_or(TEST_TYPES, test, "type");
}

json_t *routing_tests_of(const char *route, json_t *others)
{
    const char *place = strchr(route, ':') + 1, *path = strchr(place, '/');
    mem_auto char *scheme = mem_strndup(route, strcspn(route, ":")),
                  *host = mem_strndup(place, (size_t)(path - place));
    json_t *tests = json_array();
    if (*host == '*')
        json_array_append_new(tests, routing_test(TEST_DOMAIN, NULL, host + strlen("*.")));
    else if (*host)
        json_array_append_new(tests, routing_test(TEST_HOST, NULL, host));
    json_array_append_new(tests, routing_test(TEST_SCHEME, NULL, scheme));
    json_array_append_new(tests, routing_test(TEST_ROUTE, NULL, path));
    json_array_extend(tests, others);
    return tests;
}
