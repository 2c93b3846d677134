/* Readings of metrics are taken in the background, several at once, and are shared. */
#include "unit.h"

#include "controller/autoscaling/metrics_client.h"

#include <semaphore.h>
#include <stdatomic.h>

enum { AT_ONCE = 8, PATHS = 20 };

static sem_t asked, answer, ready;
static atomic_int calls;

static int get(void *arg, const char *path, json_t **out, struct err *err)
{
    (void)arg, (void)err;
    calls++;
    sem_post(&asked);
    sem_wait(&answer);
    *out = json_pack("{ss}", "path", path);
    return 0;
}

static void on_ready(void *arg, const char *key)
{
    (void)arg, (void)key;
    sem_post(&ready);
}

static void test_readings_are_queued_and_shared(void **state)
{
    (void)state;
    sem_init(&asked, 0, 0);
    sem_init(&answer, 0, 0);
    sem_init(&ready, 0, 0);
    struct metrics_client *readings =
        metrics_client_new(&(struct metrics_source){.get = get}, on_ready, NULL);
    for (int i = 0; i < PATHS; i++) {
        const char path[] = {'/', (char)('a' + i), 0};
        assert_null(metrics_client_get(readings, path, 0, "one"));
        assert_null(metrics_client_get(readings, path, 0, "two"));
    }
    for (int i = 0; i < AT_ONCE; i++)
        sem_wait(&asked);
    assert_int_equal(calls, AT_ONCE);
    for (int i = 0; i < PATHS; i++)
        sem_post(&answer);
    for (int i = 0; i < 2 * PATHS; i++)
        sem_wait(&ready);
    assert_int_equal(calls, PATHS);
    json_auto_t *taken = metrics_client_get(readings, "/c", 0, "three");
    assert_string_equal(json_string_value(json_object_get(taken, "path")), "/c");

    /* Those that are still queued at the end are freed. */
    for (int i = 0; i < PATHS; i++) {
        const char path[] = {'/', (char)('A' + i), 0};
        assert_null(metrics_client_get(readings, path, 0, "one"));
    }
    for (int i = 0; i < PATHS; i++)
        sem_post(&answer);
    metrics_client_free(readings);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_readings_are_queued_and_shared),
};
UNIT_MAIN(tests)
