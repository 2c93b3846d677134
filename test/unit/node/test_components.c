/* The table of components: a start that fails at any row leaves nothing behind, and /readyz names the rows.
 */
#include "unit.h"
#include "http_fixture.h"
#include "scratch.h"

#include "base/log.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "node/node_internal.h"

#include <dirent.h>

static size_t count_entries(const char *path)
{
    size_t count = 0;
    DIR *dir = opendir(path);
    while (readdir(dir))
        count++;
    closedir(dir);
    return count;
}

static struct node_options options_in(const char *dir)
{
    return (struct node_options){.data_dir = dir,
                                 .name = "here",
                                 .bind_address = "127.0.0.1",
                                 .port = reserve_port(),
                                 .peer_port = reserve_port(),
                                 .control_plane_only = true};
}

static json_t *report_at_failure;

static int fail_to_start(struct node *node, struct err *err)
{
    report_at_failure = node_components_report(node);
    return err_set(err, ERR_IO, "on purpose");
}

static void start_and_stop(const struct node_options *options)
{
    struct node *node;
    struct err err;
    if (node_start(&node, options, &err))
        fail_msg("%s", err.message);
    node_stop(node);
}

/* A failing row is put before each of the table's in turn, and after the last. */
static void test_a_failed_start_is_undone(void **state)
{
    (void)state;
    struct scratch dir;
    log_set_level(LOG_LEVEL_ERROR);
    scratch_make_in_memory(&dir);
    const struct node_options options = options_in(dir.path);
    start_and_stop(&options);
    size_t descriptors = count_entries("/proc/self/fd");
    for (size_t failing = 0; failing <= node_table.count; failing++) {
        mem_auto struct node_row *rows = mem_calloc(failing + 1, sizeof(*rows));
        struct node *node = NULL;
        struct err err;
        memcpy(rows, node_table.rows, failing * sizeof(*rows));
        rows[failing] = (struct node_row){"failing", .try_start = fail_to_start};
        const struct node_table table = {rows, failing + 1};
        assert_int_equal(node_start_with(&node, &options, &table, &err), ERR_IO);
        assert_string_equal(err.message, "on purpose");
        assert_true(json_is_false(json_object_get(report_at_failure, "failing")));
        assert_int_equal(json_is_true(json_object_get(report_at_failure, "datastore")), failing > 0);
        json_decref(report_at_failure);
        assert_int_equal(count_entries("/proc/self/fd"), descriptors);
    }
    start_and_stop(&options);
    scratch_remove(&dir);
}

static void test_only_wanted_rows_run(void **state)
{
    (void)state;
    struct scratch dir;
    struct node *node;
    scratch_make_in_memory(&dir);
    struct node_options options = options_in(dir.path);
    options.disabled = node_part_named("helm-controller");
    assert_int_equal(node_start(&node, &options, NULL), 0);
    json_auto_t *report = node_components_report(node);
    node_stop(node);
    scratch_remove(&dir);
    assert_true(json_is_true(json_object_get(report, "manifests")));
    assert_null(json_object_get(report, "helm"));
    assert_null(json_object_get(report, "kubelet"));
    assert_null(json_object_get(report, "uplink"));
}

static int ask_for_missing_service(struct node *node)
{
    json_auto_t *question = json_object();
    return peer_rpc_ask_json(node->neighbours, "here", "missing", question, 1, NULL, NULL);
}

static void expect_unavailable(struct node *node)
{
    assert_int_equal(ask_for_missing_service(node), ERR_UNAVAILABLE);
}

/* Other nodes take ERR_METHOD for a sign of an older release, and decide without this one. */
static void test_no_service_counts_as_missing_during_a_start_or_stop(void **state)
{
    (void)state;
    struct scratch dir;
    struct node *node;
    scratch_make_in_memory(&dir);
    const struct node_options options = options_in(dir.path);
    mem_auto struct node_row *rows = mem_calloc(node_table.count + 1, sizeof(*rows));
    memcpy(rows, node_table.rows, node_table.count * sizeof(*rows));
    rows[node_table.count] =
        (struct node_row){"last", .start = expect_unavailable, .stop = expect_unavailable};
    const struct node_table table = {rows, node_table.count + 1};
    assert_int_equal(node_start_with(&node, &options, &table, NULL), 0);
    assert_int_equal(ask_for_missing_service(node), ERR_METHOD);
    node_stop(node);
    scratch_remove(&dir);
}

static void test_each_part_has_one_name(void **state)
{
    (void)state;
    unsigned parts = 0;
    for (const struct node_row *row = node_table.rows; row < node_table.rows + node_table.count; row++) {
        assert_int_equal(node_part_named(row->name), row->part);
        assert_false(parts & row->part);
        parts |= row->part;
    }
    assert_int_equal(parts, 2 * NODE_GRAPHS - 1);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_failed_start_is_undone),
    cmocka_unit_test(test_only_wanted_rows_run),
    cmocka_unit_test(test_no_service_counts_as_missing_during_a_start_or_stop),
    cmocka_unit_test(test_each_part_has_one_name),
};
UNIT_MAIN(tests)
