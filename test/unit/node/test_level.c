/* The feature level of a real node: who raises it, and what happens when it is too high. */
#include "unit.h"
#include "http_fixture.h"
#include "json_text.h"
#include "scratch.h"

#include "base/log.h"
#include "ledger/ledger.h"
#include "node/node_internal.h"
#include "client/kube.h"
#include "context/feature_level.h"
#include "object/registry.h"
#include "request/local.h"
#include "validator/registry.h"

#include <poll.h>

#define PATIENCE_MS 20000

static struct scratch dir;
static atomic_bool ended;

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_LEVEL_ERROR + 1);
    scratch_make_in_memory(&dir);
    ended = false;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

static void on_ended(void *arg)
{
    (void)arg;
    ended = true;
}

static int start(struct node **out, struct err *err)
{
    struct node_options options = {.data_dir = dir.path,
                                   .name = "here",
                                   .bind_address = "127.0.0.1",
                                   .port = reserve_port(),
                                   .peer_port = reserve_port(),
                                   .control_plane_only = true,
                                   .ended = on_ended};
    return node_start(out, &options, err);
}

static void test_a_program_that_is_too_old(void **state)
{
    (void)state;
    struct node *node = NULL;
    struct err err;
    if (start(&node, &err))
        fail_msg("%s", err.message);
    assert_int_equal(ledger_finish_upgrade(node->ledger, PROGRAM_LEVEL, &err), 0);
    assert_int_equal(ledger_finish_upgrade(node->ledger, PROGRAM_LEVEL, &err), ERR_CONFLICT);
    assert_false(ended);
    /* Others did that while this node was away, with its program of then. */
    assert_int_equal(ledger_finish_upgrade(node->ledger, PROGRAM_LEVEL + 1, &err), 0);
    for (int ms = 0; !ended && ms < PATIENCE_MS; ms++)
        poll(NULL, 0, 1);
    assert_true(ended);
    assert_int_equal(node_outcome(node), NODE_AGAIN);
    node_stop(node);
    assert_int_equal(start(&node, &err), ERR_CONFLICT);
    assert_non_null(strstr(err.message, "start the newer binary again"));
}

static struct node *started(void)
{
    struct node *node = NULL;
    struct err err;
    if (start(&node, &err))
        fail_msg("%s", err.message);
    return node;
}

/* Billing needs level 6. */
static int create_prices(struct node *node, bool dry_run, struct err *err)
{
    static const char *const groups[] = {"system:masters"};
    json_auto_t *list =
        jq("{'apiVersion':'katena.io/v1alpha1','kind':'PriceList','metadata':{'name':'default'}}");
    struct api_request request = {.user = {.name = "admin", .uid = "", .groups = groups, .group_count = 1},
                                  .verb = API_CREATE,
                                  .kind = registry_by_resource("katena.io", "v1alpha1", "pricelists"),
                                  .subresource = "",
                                  .namespace = "",
                                  .name = "",
                                  .body_value = list,
                                  .grace_period_s = -1,
                                  .dry_run = dry_run};
    struct api_response *response;
    api_handle_all(node->api, &request, &response, 1);
    int rc = api_response_error(response, err);
    api_response_free(response);
    return rc;
}

static void test_the_first_feature_raises_it_in_a_new_cluster(void **state)
{
    (void)state;
    struct err err;
    node_stop(started());
    struct node *node = started();
    assert_int_equal(create_prices(node, true, &err), 0);
    assert_int_equal(ledger_level(node->ledger), 0);
    assert_int_equal(create_prices(node, false, &err), 0);
    assert_int_equal(ledger_level(node->ledger), PROGRAM_LEVEL);
    node_stop(node);
}

static void test_no_feature_raises_it_after_an_earlier_release(void **state)
{
    (void)state;
    static struct registry_validator earlier = {.name = "here", .program = {.level = 7, .version = "0.10.1"}};
    struct err err;
    struct node *node = started();
    memcpy(earlier.key, ledger_node_public(node->ledger), TX_KEY_SIZE);
    assert_int_equal(ledger_ensure_registered(node->ledger, &earlier, &err), 0);
    node_stop(node);
    node = started();
    assert_int_equal(create_prices(node, false, &err), ERR_FORBIDDEN);
    assert_non_null(strstr(err.message, "katena upgrade finish"));
    assert_int_equal(feature_level_require(node->api, PROGRAM_LEVEL_AGENTS, "an agent", &err), ERR_CONFLICT);
    assert_int_equal(ledger_level(node->ledger), 0);
    node_stop(node);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_the_first_feature_raises_it_in_a_new_cluster, setup, teardown),
    cmocka_unit_test_setup_teardown(test_no_feature_raises_it_after_an_earlier_release, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_program_that_is_too_old, setup, teardown),
};
UNIT_MAIN(tests)
