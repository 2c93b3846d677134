/*
 * Lists and watches that begin at chosen moments of chain switches. A client comes to the state that is
 * there, or hears that it has to list anew.
 */
#include "api_switch.h"

/* ---- a client of ConfigMaps ---- */

static char *list(struct api_fixture *f, size_t count)
{
    json_auto_t *answer = api_ok(f, 200, API_LIST, "configmaps", "default", "", NULL);
    assert_int_equal(json_array_size(json_object_get(answer, "items")), count);
    return mem_strdup(json_str(answer, "metadata", "resourceVersion"));
}

/* All events that are there, as "ADDED a, ERROR 410, ". */
static void expect(struct api_watch *w, const char *events)
{
    buf_auto struct buf seen = BUF_INIT;
    struct api_watch_event event;
    while (api_watch_next(w, &event)) {
        json_auto_t *object = json_loadb(event.json, event.json_len, 0, NULL);
        if (!strcmp(event.type, "ERROR"))
            buf_printf(&seen, "ERROR %d, ", (int)json_int_or(0, object, "code"));
        else if (strcmp(event.type, "BOOKMARK") != 0)
            buf_printf(&seen, "%s %s, ", event.type, json_str(object, "metadata", "name"));
    }
    assert_string_equal(buf_str(&seen), events);
}

/* ---- what the chain has to give, while the next switch comes ---- */

static void test_a_switch_before_the_watch_and_one_before_it_reads(void **state)
{
    struct api_switch *t = *state;
    struct api_watch *earlier =
        api_watch_configs(t->loser, NULL); /* so the window has all of both switches */
    mem_auto char *version = list(t->loser, 0);
    switch_cut(t);
    switch_write_elsewhere(t, t->loser);
    switch_make(t->winner, "configmaps", "a");
    switch_heal(t);
    switch_tell(t);
    struct api_watch *late = api_watch_configs(t->loser, version);
    switch_hold(t);
    expect(late, "");
    switch_tell(t);
    expect(late, "ADDED a, ");
    expect(earlier, "ADDED a, ");
    api_watch_close(late);
    api_watch_close(earlier);
}

static void test_a_watch_that_begins_in_a_switch_which_another_follows(void **state)
{
    struct api_switch *t = *state;
    switch_hold(t);
    struct api_watch *reading = api_watch_configs(t->loser, NULL),
                     *resting = api_watch_configs(t->loser, NULL);
    expect(reading, "");
    expect(resting, "");
    switch_make(t->winner, "configmaps", "a");
    assert_true(cluster_wait(api_cluster_rests, t->cluster, NULL));
    switch_tell(t);
    switch_hold(t);
    expect(reading, "");
    switch_tell(t);
    expect(reading, "ADDED a, ");
    expect(resting, "ADDED a, ");
    api_watch_close(reading);
    api_watch_close(resting);
}

/* Who is lost here cannot go on by the chain, and a component of the node would not hear of the deletion. */
static void test_a_switch_that_is_larger_than_the_window(void **state)
{
    enum { SIZE = DISPATCHER_WINDOW_BYTES / 5 };
    struct api_switch *t = *state;
    mem_auto char *text = memset(mem_zalloc(SIZE + 1), 'x', SIZE);
    switch_make(t->loser, "configmaps", "gone");
    assert_true(cluster_wait(api_cluster_rests, t->cluster, t->api));
    struct api_watch *w = api_watch_configs(t->loser, NULL);
    expect(w, "ADDED gone, ");
    switch_cut(t);
    switch_write_elsewhere(t, t->loser);
    expect(w, ""); /* it stands on the branch that loses */
    api_do(t->winner, 200, API_DELETE, "configmaps", "default", "gone", NULL);
    for (int name = 'a'; name <= 'f'; name++) {
        mem_auto char *body =
            mem_printf("{\"metadata\":{\"name\":\"%c\"},\"data\":{\"x\":\"%s\"}}", name, text);
        api_do(t->winner, 201, API_CREATE, "configmaps", "default", "", body);
        /* Until it is final, a fork between the winners could put it after the next one. */
        assert_true(cluster_wait(switch_is_won, t->cluster, NULL));
    }
    switch_heal(t);
    switch_tell(t);
    expect(w, "DELETED gone, ADDED a, ADDED b, ADDED c, ADDED d, ADDED e, ADDED f, ");
    api_watch_close(w);
}

/* ---- positions that turn out to be of another branch ---- */

static void count_wake(void *arg)
{
    ++*(atomic_int *)arg;
}

static bool is_woken(struct cluster *cluster, void *arg)
{
    (void)cluster;
    return *(atomic_int *)arg > 0;
}

static void test_a_watch_that_is_ahead_wakes_when_the_head_is_there(void **state)
{
    struct api_switch *t = *state;
    atomic_int wakes = 0;
    switch_cut(t);
    switch_make(t->winner, "configmaps", "a");
    struct api_watch *w = NULL;
    struct api_watch_event event;
    do { /* again, if the winner has made a block meanwhile */
        api_watch_close(w);
        switch_write_elsewhere(t, t->loser);
        mem_auto char *version = list(t->loser, 0);
        w = api_watch_configs(t->winner, version);
        api_watch_on_ready(w, count_wake, &wakes);
    } while (api_watch_next(w, &event));
    switch_write_elsewhere(t, t->winner);
    assert_true(cluster_wait(is_woken, t->cluster, &wakes));
    expect(w, "ERROR 410, ");
    api_watch_close(w);
}

static struct api_watch *undoing; /* begun while the loser undid a block */

static void watch_when_undone(void *arg, const struct state_change *change)
{
    struct api_switch *t = arg;
    if (!undoing) {
        t->loser->extra.in_process = true;
        undoing = api_watch_configs(t->loser, NULL);
    }
    ledger_mark_undone(t->loser->ledger, change);
}

/* The switch has begun, and the store still shows the branch that is left, whose head is the later one. */
static void test_a_watch_that_begins_while_blocks_are_undone(void **state)
{
    struct api_switch *t = *state;
    switch_make(t->loser, "secrets", "twice");
    switch_cut(t);
    ledger_keep_versions(t->loser->ledger, false);
    switch_make(t->winner, "configmaps", "a");
    api_do(t->winner, 200, API_DELETE, "secrets", "default", "twice", NULL);
    api_do(t->loser, 200, API_DELETE, "secrets", "default", "twice", NULL);
    blockstore_on_undone(t->loser->ledger->store, watch_when_undone, t);
    switch_heal(t);
    switch_tell(t);
    expect(undoing, "ERROR 410, ");
    api_watch_close(undoing);
}

/* ---- lists while a switch is held ---- */

static void test_a_listed_object_that_is_gone_before_the_switch_is_told(void **state)
{
    struct api_switch *t = *state;
    switch_hold(t);
    switch_make(t->loser, "configmaps", "a");
    mem_auto char *version = list(t->loser, 1);
    struct api_watch *w = api_watch_configs(t->loser, version);
    api_do(t->loser, 200, API_DELETE, "configmaps", "default", "a", NULL);
    switch_tell(t);
    expect(w, "ERROR 410, ");
    api_watch_close(w);
}

static void test_listed_objects_that_the_switch_tells_of(void **state)
{
    struct api_switch *t = *state;
    switch_cut(t);
    switch_make(t->loser, "configmaps", "a");
    switch_write_elsewhere(t, t->winner);
    switch_heal(t);
    switch_make(t->loser, "configmaps", "b");
    assert_true(cluster_wait(api_cluster_rests, t->cluster, NULL));
    mem_auto char *version = list(t->loser, 2);
    struct api_watch *w = api_watch_configs(t->loser, version);
    switch_tell(t);
    expect(w, "MODIFIED a, ADDED b, ");
    api_watch_close(w);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, switch_set_up, switch_tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_a_switch_before_the_watch_and_one_before_it_reads),
    TEST(test_a_watch_that_begins_in_a_switch_which_another_follows),
    TEST(test_a_switch_that_is_larger_than_the_window),
    TEST(test_a_watch_that_is_ahead_wakes_when_the_head_is_there),
    TEST(test_a_watch_that_begins_while_blocks_are_undone),
    TEST(test_a_listed_object_that_is_gone_before_the_switch_is_told),
    TEST(test_listed_objects_that_the_switch_tells_of),
};

UNIT_MAIN(tests)
