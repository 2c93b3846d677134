/* Resource limits as the kernel takes them, and the sizes of huge pages. */
#include "json_text.h"

#include "base/mem.h"
#include "cgroup/huge_pages.h"
#include "cgroup/pod_cgroup.h"

#include <string.h>

/* The kernel takes no greater ones. */
static void test_limits_beyond_any_machine(void **state)
{
    (void)state;
    json_auto_t *huge = jq("{'limits':{'cpu':'1E'}}");
    struct pod_limits limits = pod_limits(huge, NULL);
    assert_int_equal(limits.cpu_shares, 262144);
    assert_in_range(limits.cpu_quota, 1LL << 30, 1LL << 43);
}

static void test_a_fraction_of_a_byte_is_a_limit(void **state)
{
    (void)state;
    json_auto_t *fraction = jq("{'limits':{'memory':'128m'}}"), *whole = jq("{'limits':{'memory':'128M'}}");
    assert_int_equal(pod_limits(fraction, NULL).memory, 1);
    assert_int_equal(pod_limits(NULL, fraction).memory, 1);
    assert_int_equal(pod_limits(whole, NULL).memory, 128000000);
    assert_int_equal(pod_limits(NULL, NULL).memory, 0);
}

/* wanted: the size of the pages, or a part of the refusal. */
static void expect_pages(const char *limits, const char *medium, const char *wanted)
{
    struct err err;
    int64_t bytes;
    char *text mem_auto = mem_printf("{'spec':{'containers':[{},{'resources':{'limits':{%s}}}]}}", limits);
    json_auto_t *pod = jq("%s", text);
    char *got mem_auto = huge_pages_of_medium(&bytes, pod, medium, &err)
                             ? mem_strdup(err.message)
                             : mem_printf("%lld", (long long)bytes);
    if (!strstr(got, wanted))
        fail_msg("%s: %s", medium, got);
}

static void test_sizes_of_huge_pages(void **state)
{
    (void)state;
    static const char one[] = "'memory':'1Gi','hugepages-2Mi':'4Mi'",
                      two[] = "'hugepages-1Gi':'1Gi','hugepages-2Mi':'4Mi'";
    expect_pages(one, "HugePages", "2097152");
    expect_pages(two, "HugePages-1Gi", "1073741824");
    expect_pages(two, "HugePages", "several sizes");
    expect_pages(one, "HugePages-1Gi", "needs a limit of hugepages-1Gi");
    expect_pages("", "HugePages", "needs a limit");
    expect_pages(one, "HugePages-0", "unknown storage medium");
    expect_pages(one, "HugePagesX", "unknown storage medium");
    char *small mem_auto = huge_pages_cgroup_size("hugepages-64Ki"),
                *large mem_auto = huge_pages_cgroup_size("hugepages-1Gi");
    assert_string_equal(small, "64KB");
    assert_string_equal(large, "1GB");
    assert_null(huge_pages_cgroup_size("memory"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_limits_beyond_any_machine),
    cmocka_unit_test(test_a_fraction_of_a_byte_is_a_limit),
    cmocka_unit_test(test_sizes_of_huge_pages),
};

UNIT_MAIN(tests)
