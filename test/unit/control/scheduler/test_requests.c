/* What a pod asks for, added up. */
#include "json_text.h"

#include "codec/json.h"
#include "scheduler/model.h"

#define HUGE \
    "{'resources':{'requests':{'cpu':'7E','memory':'7E','ephemeral-storage':'7E','example.com/gpu':'7E'}}}"

/* No node has room for such a pod, however often they are added up. */
static void test_sums_do_not_overflow(void **state)
{
    (void)state;
    const int64_t much = 1LL << 50;
    json_auto_t *pod = jq("{'spec':{'containers':[%s,%s]}}", HUGE, HUGE);
    struct sched_resources r;
    int64_t cpu, memory;
    sched_requests(pod, &r, &cpu, &memory);
    assert_in_range(r.cpu_milli, much, INT64_MAX / 1000);
    assert_in_range(r.memory, much, INT64_MAX / 1000);
    assert_in_range(r.ephemeral, much, INT64_MAX / 1000);
    assert_in_range(json_int_or(0, r.extended, "example.com/gpu"), much, INT64_MAX / 1000);
    assert_in_range(cpu, much, INT64_MAX / 1000);
    assert_in_range(memory, much, INT64_MAX / 1000);
    sched_resources_free(&r);
}

/* Of a pod of generation 2 that is granted 2 processors; judged: the generation that was found infeasible. */
static int64_t cpus_while_resized(int asked, int runs, int judged)
{
    struct sched_resources r;
    int64_t cpu, memory;
    json_auto_t *pod =
        jq("{'metadata':{'generation':2},'spec':{'containers':[{'name':'c','resources':{'requests':{'cpu':'%"
           "d'}}}]},'status':{'containerStatuses':[{'name':'c','allocatedResources':{'cpu':'2'},'resources':{"
           "'requests':{'cpu':'%d'}}}],'conditions':[{'type':'PodResizePending','reason':'Infeasible','"
           "observedGeneration':%d}]}}",
           asked, runs, judged);
    sched_requests(pod, &r, &cpu, &memory);
    return r.cpu_milli / 1000;
}

static void test_largest_size_counts(void **state)
{
    (void)state;
    assert_int_equal(cpus_while_resized(1, 1, 0), 2);
    assert_int_equal(cpus_while_resized(2, 3, 0), 3);
    assert_int_equal(cpus_while_resized(9, 2, 1), 9);
    assert_int_equal(cpus_while_resized(9, 2, 2), 2);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_largest_size_counts),
    cmocka_unit_test(test_sums_do_not_overflow),
};
UNIT_MAIN(tests)
