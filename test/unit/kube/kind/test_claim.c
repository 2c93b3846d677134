/* What pods take of nodes, and what nodes have. */
#include "unit.h"

#include "kind/claim.h"

static void test_claims(void **state)
{
    (void)state;
    json_t *pod =
        json_loads("{\"spec\":{\"nodeName\":\"n\",\"overhead\":{\"cpu\":\"10m\"},"
                   "\"containers\":[{\"resources\":{\"requests\":{\"cpu\":\"100m\",\"memory\":\"1Mi\"}}},"
                   "{\"resources\":{\"requests\":{\"cpu\":\"0.2\"}}}],"
                   "\"initContainers\":[{\"resources\":{\"requests\":{\"memory\":\"5Mi\"}}},"
                   "{\"restartPolicy\":\"Always\",\"resources\":{\"requests\":{\"cpu\":\"50m\"}}},"
                   "{\"resources\":{\"requests\":{\"cpu\":\"1\"}}}]},\"status\":{\"phase\":\"Running\"}}",
                   0, NULL);
    struct tx_claim claim;
    assert_true(pod_claim(pod, &claim));
    assert_string_equal(claim.node, "n");
    assert_int_equal(claim.cpu_milli, 1050 + 10); /* the last init container beside the sidecar */
    assert_int_equal(claim.memory_bytes, 5 << 20);
    assert_int_equal(claim.pods, 1);
    json_object_set_new(json_object_get(pod, "status"), "phase", json_string("Succeeded"));
    assert_false(pod_claim(pod, &claim));
    assert_null(claim.node);
    json_decref(pod);
    json_t *node = json_loads(
        "{\"metadata\":{\"name\":\"n\"},\"status\":{\"allocatable\":{\"cpu\":\"2\",\"memory\":\"1Gi\","
        "\"pods\":\"110\"}}}",
        0, NULL);
    assert_true(node_claim(node, &claim));
    assert_int_equal(claim.cpu_milli, 2000);
    assert_int_equal(claim.memory_bytes, 1 << 30);
    assert_int_equal(claim.pods, 110);
    json_decref(node);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_claims)};
UNIT_MAIN(tests)
