/* The read index of one node. Its chain has the blocks of branch 'a' up to its head. */
#include "unit.h"

#include "consensus/read_index.h"

#define HEAD 10
#define MS INT64_C(1000)

static const uint8_t keys[][TX_KEY_SIZE] = {{0}, {1}, {2}, {3}};

static struct read_index reads;
static struct read_update update;
static struct read_waiter waiters[3];
static int64_t now_us;

static bool has(void *arg, uint64_t height, const uint8_t hash[HASH_SIZE])
{
    (void)arg;
    assert_true(height <= reads.head.height);
    return hash[0] == 'a';
}

static void step_after(int64_t passed_us)
{
    now_us += passed_us;
    update = read_index_step(&reads, now_us);
    assert_true(update.wake_us > now_us);
}

static void answer(size_t voter, int64_t question, struct read_head head)
{
    read_index_hear(&reads, keys[voter], question, &head);
    step_after(0);
}

static struct read_head at(uint64_t height)
{
    return (struct read_head){.height = height, .hash = {'a'}};
}

/* Returns the question that it causes. */
static int64_t begin(size_t waiter)
{
    now_us += MS;
    read_index_begin(&reads, &waiters[waiter], (struct read_demand){0}, now_us);
    step_after(0);
    return update.question;
}

static void set_up_in_sync(size_t voters, uint32_t needed)
{
    now_us = 1000000;
    reads = (struct read_index){.has = has, .head = at(HEAD), .alone_us = INT64_MAX};
    read_index_set_voters(&reads, keys, voters, voters, needed);
    step_after(0);
    int64_t question = update.question;
    for (size_t i = 0; i < voters; i++)
        answer(i, question, at(HEAD));
    assert_int_equal(update.wake_us, INT64_MAX);
}

static int tear_down(void **state)
{
    (void)state;
    read_index_free(&reads);
    return 0;
}

static void test_a_reader_waits_for_the_heads_of_a_quorum(void **state)
{
    (void)state;
    set_up_in_sync(4, 2);
    int64_t question = begin(0);
    assert_true(question && update.to_all);
    answer(0, question, at(HEAD - 3));
    answer(0, question, at(HEAD - 3));
    answer(1, question, at(HEAD + 1));
    assert_null(update.passed);
    reads.head = at(HEAD + 1);
    step_after(MS);
    assert_ptr_equal(update.passed, &waiters[0]);
    assert_false(update.timed_out);
    assert_int_equal(update.question, 0);
    assert_int_equal(update.wake_us, INT64_MAX);
}

static void test_an_answer_does_not_count_for_later_readers(void **state)
{
    (void)state;
    set_up_in_sync(2, 1);
    int64_t first = begin(0);
    assert_int_equal(begin(1), 0);
    assert_int_equal(begin(2), 0);
    answer(0, first, at(HEAD));
    assert_ptr_equal(update.passed, &waiters[0]);
    assert_null(waiters[0].next);
    int64_t second = update.question;
    answer(1, first, at(HEAD));
    answer(1, second + 1, at(HEAD)); /* never asked */
    answer(3, second, at(HEAD));     /* no voter */
    assert_null(update.passed);
    answer(1, second, at(HEAD));
    assert_ptr_equal(update.passed, &waiters[1]);
    assert_ptr_equal(waiters[1].next, &waiters[2]);
}

static void test_a_fork_is_waited_out(void **state)
{
    (void)state;
    set_up_in_sync(1, 1);
    answer(0, begin(0), (struct read_head){.height = HEAD + 5, .hash = {'b'}});
    step_after(READ_INDEX_REPEAT_US + MS);
    answer(0, update.question, (struct read_head){.height = HEAD, .hash = {'b'}});
    step_after(READ_INDEX_REPEAT_US + MS);
    answer(0, update.question, (struct read_head){.height = HEAD, .hash = {'a'}, .merging = true});
    step_after(READ_INDEX_REPEAT_US + MS);
    reads.head.merging = true;
    answer(0, update.question, at(HEAD));
    assert_ptr_equal(reads.queues[0].first, &waiters[0]);
    reads.head.merging = false;
    step_after(MS);
    assert_ptr_equal(update.passed, &waiters[0]);
}

static void test_a_node_that_lags_reaches_the_first_answer(void **state)
{
    (void)state;
    set_up_in_sync(1, 1);
    answer(0, begin(0), at(HEAD + 100));
    step_after(READ_INDEX_REPEAT_US + MS);
    answer(0, update.question, at(HEAD + 200));
    reads.head = at(HEAD + 100);
    step_after(MS);
    assert_ptr_equal(update.passed, &waiters[0]);
}

static void test_a_voter_that_goes_down_is_not_waited_for(void **state)
{
    (void)state;
    set_up_in_sync(3, 2);
    answer(0, begin(0), at(HEAD));
    read_index_set_voters(&reads, keys, 2, 2, 2);
    step_after(MS);
    assert_null(update.passed);
    read_index_set_voters(&reads, keys, 1, 1, 2);
    step_after(MS);
    assert_ptr_equal(update.passed, &waiters[0]);
}

static void test_a_silent_voter_delays_once(void **state)
{
    (void)state;
    set_up_in_sync(1, 1);
    int64_t first = begin(0), began_us = now_us;
    while (!update.passed)
        step_after(update.wake_us - now_us);
    assert_true(update.timed_out);
    assert_int_equal(now_us - began_us, READ_INDEX_PATIENCE_US);

    step_after(MS);
    answer(0, first, at(HEAD)); /* too late to tell that it is in sync */
    begin(1);
    assert_ptr_equal(update.passed, &waiters[1]);

    /* It is asked again without a reader, so the next one need not find out. */
    for (int i = 0; i < 20; i++)
        step_after(update.wake_us - now_us);
    assert_true(update.question && !update.to_all);
    assert_int_equal(update.wake_us - now_us, READ_INDEX_RECHECK_MAX_US);
    answer(0, update.question, at(HEAD));
    assert_int_equal(update.wake_us, INT64_MAX);
    begin(2);
    assert_null(update.passed);
}

static void test_nobody_waits_for_a_node_to_catch_up_after_it_connects(void **state)
{
    (void)state;
    set_up_in_sync(0, 1);
    read_index_set_voters(&reads, keys, 2, 2, 1);
    step_after(MS);
    answer(0, update.question, at(HEAD + 1000));
    begin(0);
    assert_ptr_equal(update.passed, &waiters[0]);
    reads.head = at(HEAD + 1000);
    step_after(MS);
    begin(1);
    assert_null(update.passed);
}

static int64_t respond(size_t waiter)
{
    now_us += MS;
    read_index_begin(&reads, &waiters[waiter], (struct read_demand){.height = reads.head.height}, now_us);
    step_after(0);
    return update.question;
}

static void test_a_response_waits_until_a_quorum_has_what_it_reveals(void **state)
{
    (void)state;
    set_up_in_sync(4, 2);
    assert_int_equal(respond(0), 0);
    assert_ptr_equal(update.passed, &waiters[0]);

    reads.head = at(HEAD + 1);
    int64_t question = respond(1);
    answer(0, question, at(HEAD + 1));
    answer(1, question, at(HEAD));
    assert_null(update.passed);
    assert_true(update.wake_us - now_us < 2 * MS);
    step_after(2 * MS);
    answer(1, update.question, at(HEAD + 1));
    assert_ptr_equal(update.passed, &waiters[1]);
}

static void test_a_voter_that_stores_nothing_delays_one_response(void **state)
{
    (void)state;
    set_up_in_sync(1, 1);
    reads.head = at(HEAD + 1);
    int questions = 0;
    for (respond(0); !update.passed; step_after(update.wake_us - now_us)) {
        questions += update.question != 0;
        answer(0, update.question, at(HEAD));
    }
    assert_true(update.timed_out);
    assert_true(questions < 100);

    answer(0, begin(1), at(HEAD));
    assert_ptr_equal(update.passed, &waiters[1]);
    respond(1);
    assert_ptr_equal(update.passed, &waiters[1]);

    answer(0, begin(2), at(HEAD + 1));
    reads.head = at(HEAD + 2);
    respond(2);
    assert_null(update.passed);
    reads.head.merging = true;
    step_after(MS);
    assert_ptr_equal(update.passed, &waiters[2]);
}

static int64_t begin_strict(size_t waiter, uint64_t height, uint32_t others)
{
    now_us += MS;
    read_index_begin(&reads, &waiters[waiter], (struct read_demand){height, READ_STRICT, others}, now_us);
    step_after(0);
    return update.question;
}

static void assert_passed(size_t waiter, bool confirmed)
{
    assert_ptr_equal(update.passed, &waiters[waiter]);
    assert_int_equal(waiters[waiter].confirmed, confirmed);
}

static void test_a_strict_waiter_fails_without_a_quorum_and_delays_nobody(void **state)
{
    (void)state;
    set_up_in_sync(0, 1);
    begin_strict(0, 0, 0);
    assert_passed(0, false);

    read_index_set_voters(&reads, keys, 1, 1, 1);
    begin_strict(0, 0, 0);
    int64_t began_us = now_us;
    begin(1);
    assert_passed(1, false);
    do
        step_after(update.wake_us - now_us);
    while (!update.passed);
    assert_passed(0, false);
    assert_int_equal(now_us - began_us, READ_INDEX_PATIENCE_US);

    answer(0, begin_strict(0, 0, 0), at(HEAD));
    assert_passed(0, true);
}

static void test_a_strict_response_fails_if_its_block_stays_alone(void **state)
{
    (void)state;
    set_up_in_sync(1, 1);
    reads.head = at(HEAD + 1);
    for (begin_strict(0, HEAD + 1, 0); !update.passed; step_after(update.wake_us - now_us))
        answer(0, update.question, at(HEAD));
    assert_passed(0, false);

    begin_strict(0, HEAD + 1, 0);
    reads.head.merging = true;
    step_after(MS);
    assert_passed(0, false);
}

static void test_a_whole_side_stands_for_the_quorum(void **state)
{
    (void)state;
    set_up_in_sync(2, 3);
    int64_t question = begin_strict(0, 0, 2);
    answer(0, question, at(HEAD));
    assert_null(update.passed);
    answer(1, question, at(HEAD));
    assert_passed(0, true);
}

static void test_a_metered_voter_is_asked_only_if_a_strict_waiter_needs_it(void **state)
{
    (void)state;
    set_up_in_sync(2, 1);
    read_index_set_voters(&reads, keys, 2, 1, 1);
    int64_t question = begin_strict(0, 0, 0);
    assert_false(update.to_metered);
    answer(0, question, at(HEAD));

    read_index_set_voters(&reads, keys, 2, 0, 1);
    question = begin_strict(0, 0, 0);
    assert_true(update.to_metered);
    while (now_us + READ_INDEX_REPEAT_US - question < READ_INDEX_METERED_REPEAT_US) {
        step_after(update.wake_us - now_us);
        assert_false(update.to_metered);
    }
    step_after(update.wake_us - now_us);
    assert_true(update.to_metered);
    answer(1, question, at(HEAD));
    assert_passed(0, true);
    assert_int_equal(begin(1), 0);
    assert_passed(1, false);
    assert_int_equal(update.wake_us, INT64_MAX);
}

static void begin_patient(void)
{
    now_us += MS;
    read_index_begin(&reads, &waiters[0], (struct read_demand){.mode = READ_PATIENT}, now_us);
    step_after(0);
}

/* Returns how long that takes. */
static int64_t step_until_passed(void)
{
    int64_t began_us = now_us;
    while (!update.passed)
        step_after(update.wake_us - now_us);
    return now_us - began_us;
}

static void test_a_patient_waiter_waits_for_voters_that_connect_later(void **state)
{
    (void)state;
    set_up_in_sync(0, 1);
    begin_patient();
    step_after(4000 * MS);
    assert_null(update.passed);
    read_index_set_voters(&reads, keys, 1, 1, 1);
    step_after(READ_INDEX_REPEAT_US);
    answer(0, update.question, at(HEAD));
    assert_passed(0, true);
}

static void test_a_patient_waiter_passes_when_its_node_is_cut_off(void **state)
{
    (void)state;
    set_up_in_sync(0, 1);
    reads.alone_us = now_us + 2001 * MS;
    begin_patient();
    assert_int_equal(step_until_passed(), 2000 * MS);
    assert_passed(0, false);
    assert_true(waiters[0].alone);
}

static void test_a_patient_waiter_fails_behind_a_connected_quorum(void **state)
{
    (void)state;
    set_up_in_sync(1, 1);
    begin_patient();
    answer(0, update.question, at(HEAD + 1));
    assert_int_equal(step_until_passed(), READ_INDEX_SEEKING_US);
    assert_passed(0, false);
    assert_false(waiters[0].alone);

    reads.distance_us = 500 * MS;
    begin_patient();
    assert_true(step_until_passed() > READ_INDEX_SEEKING_US + 16 * reads.distance_us);

    reads.distance_us = 4000 * MS;
    begin_patient();
    assert_in_range(step_until_passed(), READ_INDEX_SEEKING_US,
                    READ_INDEX_WAIT_MAX_US + READ_INDEX_REPEAT_US);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_a_patient_waiter_waits_for_voters_that_connect_later, tear_down),
    cmocka_unit_test_teardown(test_a_patient_waiter_passes_when_its_node_is_cut_off, tear_down),
    cmocka_unit_test_teardown(test_a_patient_waiter_fails_behind_a_connected_quorum, tear_down),
    cmocka_unit_test_teardown(test_a_strict_waiter_fails_without_a_quorum_and_delays_nobody, tear_down),
    cmocka_unit_test_teardown(test_a_strict_response_fails_if_its_block_stays_alone, tear_down),
    cmocka_unit_test_teardown(test_a_whole_side_stands_for_the_quorum, tear_down),
    cmocka_unit_test_teardown(test_a_metered_voter_is_asked_only_if_a_strict_waiter_needs_it, tear_down),
    cmocka_unit_test_teardown(test_a_response_waits_until_a_quorum_has_what_it_reveals, tear_down),
    cmocka_unit_test_teardown(test_a_voter_that_stores_nothing_delays_one_response, tear_down),
    cmocka_unit_test_teardown(test_a_reader_waits_for_the_heads_of_a_quorum, tear_down),
    cmocka_unit_test_teardown(test_an_answer_does_not_count_for_later_readers, tear_down),
    cmocka_unit_test_teardown(test_a_fork_is_waited_out, tear_down),
    cmocka_unit_test_teardown(test_a_node_that_lags_reaches_the_first_answer, tear_down),
    cmocka_unit_test_teardown(test_a_voter_that_goes_down_is_not_waited_for, tear_down),
    cmocka_unit_test_teardown(test_a_silent_voter_delays_once, tear_down),
    cmocka_unit_test_teardown(test_nobody_waits_for_a_node_to_catch_up_after_it_connects, tear_down),
};
UNIT_MAIN(tests)
