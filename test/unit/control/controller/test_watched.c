/* The list of the controllers' watches. */
#include "unit.h"

#include "controller/watched.h"

static const struct watched *first;
static size_t stopped;

/* As the callback of a watch that still runs would. AddressSanitizer reports a record that is freed. */
static void stop_watch(struct client_watch *watch)
{
    (void)watch;
    assert_true(first->synced);
    stopped++;
}

static void test_no_record_is_freed_while_a_watch_runs(void **state)
{
    (void)state;
    struct client client = {&(struct client_ops){.watch_stop = stop_watch}, "test"};
    struct client_watch watch = {&client};
    struct watched_list list = {0};
    watched_list_update(&list, NULL, kind_set_hold(kind_set_built_in()));
    size_t count = list.count;
    for (size_t i = 0; i < count; i++)
        list.items[i]->watch = &watch;
    list.items[0]->synced = true;
    first = list.items[0];
    watched_list_free(&list);
    assert_true(count > 1);
    assert_int_equal(stopped, count);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_no_record_is_freed_while_a_watch_runs)};

UNIT_MAIN(tests)
