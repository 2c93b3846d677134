/* The present set of kinds, taken and replaced by several threads: in the end every reference is accounted
 * for. */
#include "unit.h"

#include "object/kind_set_internal.h"
#include "object/kinds.h"

#include <pthread.h>

#define THREADS 4
#define TAKEN 100000 /* by each thread: more than the count beside the address can hold */

static long long references(void)
{
    return atomic_load(&kind_set__built_in.references);
}

static void test_present_set_is_taken(void **state)
{
    (void)state;
    long long before = references();
    struct kinds *kinds = kinds_new();
    const struct kind_set *set = kinds_now(kinds);
    assert_ptr_equal(set, kind_set_built_in());
    assert_non_null(kind_set_by_resource(set, "", "v1", "pods"));
    assert_ptr_equal(kind_set_by_api_version(set, "apps/v1", "Deployment"),
                     kind_set_by_resource(set, "apps", NULL, "deployments"));
    assert_ptr_equal(kind_set_by_api_version(set, "v1", "Pod"), kind_set_by_kind(set, "", "v1", "Pod"));
    assert_null(kind_set_by_api_version(set, "apps", "Deployment"));
    kinds_free(kinds);
    assert_int_equal(references(), before + 1);
    kind_set_release(set);
    assert_int_equal(references(), before);
}

static void *take_often(void *arg)
{
    const struct kind_set *held = kinds_now(arg);
    for (int i = 0; i < TAKEN; i++) {
        const struct kind_set *next = kinds_now(arg);
        kind_set_release(held);
        held = next;
    }
    kind_set_release(held);
    return NULL;
}

static void test_all_references_are_counted(void **state)
{
    (void)state;
    long long before = references();
    struct kinds *kinds = kinds_new();
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, take_often, kinds), 0);
    for (int i = 0; i < 1000; i++)
        kinds_publish(kinds, kind_set_hold(kind_set_built_in()));
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    kinds_free(kinds);
    assert_int_equal(references(), before);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_present_set_is_taken),
    cmocka_unit_test(test_all_references_are_counted),
};

UNIT_MAIN(tests)
