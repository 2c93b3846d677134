/* Which tolerations follow failoverAfter. */
#include "json_text.h"

#include "codec/json.h"
#include "replication/kept_toleration_plan.h"

#define TOLERATION(taint, seconds)       \
    "{'key': 'node.kubernetes.io/" taint \
    "', 'operator': 'Exists', 'effect': 'NoExecute', 'tolerationSeconds': " #seconds "}"
#define NOT_READY TOLERATION("not-ready", 300)
#define SHORTENED "'" KEPT_SHORTENED "': 'true'"

/* The new number of seconds; 0: there is no patch. */
static int patched(const char *annotations, const char *tolerations, int64_t failover_ms)
{
    json_auto_t *pod =
        jq("{'metadata': {'resourceVersion': '1', 'annotations': {%s}}, 'spec': {'tolerations': [%s]}}",
           annotations, tolerations);
    json_auto_t *patch = kept_toleration_patch(pod, failover_ms * 1000);
    return (int)json_int_or(0, json_array_get(json_at(patch, "spec", "tolerations"), 1), "tolerationSeconds");
}

static void the_default_follows(void **state)
{
    (void)state;
    assert_int_equal(patched("", NOT_READY "," TOLERATION("unreachable", 300), 20500), 21);
    assert_int_equal(patched("", NOT_READY "," TOLERATION("unreachable", 300), 0), 1);
    assert_int_equal(patched("", NOT_READY "," TOLERATION("unreachable", 300), 300000), 0);
    assert_int_equal(patched("", NOT_READY "," TOLERATION("unreachable", 300), 900000), 0);
    assert_int_equal(patched(SHORTENED, NOT_READY "," TOLERATION("unreachable", 20), 20000), 0);
    assert_int_equal(patched(SHORTENED, NOT_READY "," TOLERATION("unreachable", 20), 900000), 300);
}

static void that_of_a_user_stays(void **state)
{
    (void)state;
    assert_int_equal(patched("", TOLERATION("unreachable", 300) "," NOT_READY, 20000), 0);
    assert_int_equal(patched("", NOT_READY "," TOLERATION("unreachable", 3600), 20000), 0);
    assert_int_equal(patched("", NOT_READY "," TOLERATION("unreachable", 10), 20000), 0);
    assert_int_equal(patched("", NOT_READY ", {'operator': 'Exists'}", 20000), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(the_default_follows),
    cmocka_unit_test(that_of_a_user_stays),
};

UNIT_MAIN(tests)
