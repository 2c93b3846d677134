/* What a namespace has, of whatever kind. */
#include "unit.h"

#include "base/mem.h"
#include "state/contents.h"
#include "state/state_mem.h"
#include "tx_fixture.h"

static struct tx_fixture f;
static struct state_mem *mem;

static int setup(void **state)
{
    (void)state;
    tx_fixture_begin(&f);
    mem = state_mem_new();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    state_mem_free(mem);
    tx_fixture_end(&f);
    return 0;
}

static void put(const char *group, const char *resource, const char *namespace, const char *name)
{
    struct err err;
    struct state_snapshot *snapshot = state_mem_ops()->snapshot_begin(mem);
    struct state_view *view = state_view_new(state_mem_ops(), snapshot, state_mem_hash(mem));
    state_view_begin(view, f.now_us += 1000);
    struct tx *tx = tx_fixture_create(&f, (struct resource_key){group, resource, namespace, name}, "{}");
    assert_int_equal(state_view_apply(view, tx, &err), 0);
    struct block_header header = {.height = 1, .time_us = f.now_us, .output_count = 1};
    struct state_update update;
    state_view_update(view, &header, &update);
    state_mem_apply(mem, &update);
    state_view_free(view);
    state_mem_ops()->snapshot_end(snapshot);
    tx_free(tx);
}

static void note(void *arg, const char *group, const char *resource, size_t count)
{
    buf_printf(arg, "%s/%s %zu\n", group, resource, count);
}

static void assert_contents(const char *namespace, const char *wanted)
{
    buf_auto struct buf found = BUF_INIT;
    struct state_snapshot *snapshot = state_mem_ops()->snapshot_begin(mem);
    state_contents(state_mem_ops(), snapshot, namespace, note, &found);
    state_mem_ops()->snapshot_end(snapshot);
    assert_string_equal(buf_str(&found), wanted);
}

static void test_every_resource_of_a_namespace(void **state)
{
    (void)state;
    assert_contents("a", "");
    put("", "namespaces", "", "a");
    put("", "pods", "a", "one");
    put("", "pods", "a", "two");
    put("", "pods", "ab", "other");
    put("", "podtemplates", "a", "one"); /* its name begins like another's */
    put("apps", "deployments", "b", "other");
    put("example.com", "things", "a", "one");
    put("example.com", "things", "b", "other");
    assert_contents("a", "/pods 2\n/podtemplates 1\nexample.com/things 1\n");
    assert_contents("b", "apps/deployments 1\nexample.com/things 1\n");
    assert_contents("c", "");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_every_resource_of_a_namespace, setup, teardown),
};
UNIT_MAIN(tests)
