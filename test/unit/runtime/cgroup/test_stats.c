/* The statistics of a cgroup, from files in the formats of v1 and v2. A host has only one of the two. */
#include "scratch.h"
#include "unit.h"

#include "base/file.h"
#include "base/mem.h"
#include "cgroup/cgroup_stats.h"

#include <sys/stat.h>

/* files: pairs of a path and a text, and then NULL. */
static struct cgroup_stats read_from(bool v2, const char *const *files)
{
    struct scratch scratch;
    struct cgroup_stats stats;
    scratch_make(&scratch);
    for (; *files; files += 2) {
        mem_auto char *path = mem_printf("%s/%s", scratch.path, files[0]);
        for (char *slash = path + strlen(scratch.path); (slash = strchr(slash + 1, '/'));) {
            *slash = '\0';
            mkdir(path, 0700);
            *slash = '/';
        }
        assert_int_equal(file_replace(path, files[1], strlen(files[1]), NULL), 0);
    }
    cgroup_stats_read(&stats, scratch.path, v2, "/c");
    scratch_remove(&scratch);
    return stats;
}

static void check_the_container(struct cgroup_stats stats)
{
    static const int64_t expected[CGROUP_STATS] = {[CGROUP_CPU_USAGE] = 3000000000,
                                                   [CGROUP_CPU_USER] = 2000000000,
                                                   [CGROUP_CPU_SYSTEM] = 1000000000,
                                                   [CGROUP_CPU_QUOTA_US] = 5000,
                                                   [CGROUP_CPU_PERIOD_US] = 100000,
                                                   [CGROUP_CPU_SHARES] = 2,
                                                   [CGROUP_CPU_PERIODS] = 40,
                                                   [CGROUP_CPU_THROTTLED_PERIODS] = 30,
                                                   [CGROUP_CPU_THROTTLED] = 7000,
                                                   [CGROUP_MEMORY_USAGE] = 900,
                                                   [CGROUP_MEMORY_PEAK] = 950,
                                                   [CGROUP_MEMORY_LIMIT] = 0,
                                                   [CGROUP_MEMORY_RSS] = 500,
                                                   [CGROUP_MEMORY_CACHE] = 300,
                                                   [CGROUP_MEMORY_INACTIVE_FILE] = 200,
                                                   [CGROUP_MEMORY_MAPPED_FILE] = 50,
                                                   [CGROUP_MEMORY_SWAP] = CGROUP_ABSENT,
                                                   [CGROUP_MEMORY_LIMIT_HITS] = 6,
                                                   [CGROUP_MEMORY_OOM_KILLS] = 1,
                                                   [CGROUP_MEMORY_WORKING_SET] = 700,
                                                   [CGROUP_THREADS] = 5,
                                                   [CGROUP_PROCESSES] = 2};
    static const int64_t io[CGROUP_IOS] = {3, 4, 4096, 8192};
    for (size_t i = 0; i < CGROUP_STATS; i++)
        assert_int_equal(stats.values[i], expected[i]);
    assert_int_equal(stats.pid, 71);
    assert_int_equal(stats.disk_count, 2);
    assert_int_equal(stats.disks[1].major, 254);
    assert_int_equal(stats.disks[1].minor, 16);
    assert_memory_equal(stats.disks[1].values, io, sizeof(io));
}

static void test_v1(void **state)
{
    (void)state;
    /* clang-format off */
    static const char *const files[] = {
        "cpuacct/c/cpuacct.usage", "3000000000\n",
        "cpuacct/c/cpuacct.stat", "user 200\nsystem 100\n",
        "cpuacct/c/cgroup.procs", "71\n72\n",
        "cpu/c/cpu.cfs_quota_us", "5000\n",
        "cpu/c/cpu.cfs_period_us", "100000\n",
        "cpu/c/cpu.shares", "2\n",
        "cpu/c/cpu.stat", "nr_periods 40\nnr_throttled 30\nthrottled_time 7000\n",
        "memory/c/memory.usage_in_bytes", "900\n",
        "memory/c/memory.max_usage_in_bytes", "950\n",
        "memory/c/memory.limit_in_bytes", "9223372036854771712\n",
        "memory/c/memory.stat", ("rss 1\ntotal_cache 300\ntotal_rss_huge 9\ntotal_rss 500\ntotal_mapped_file 50\n"
                                 "total_inactive_file 200\n"),
        "memory/c/memory.failcnt", "6\n",
        "memory/c/memory.oom_control", "oom_kill_disable 0\nunder_oom 0\noom_kill 1\n",
        "pids/c/pids.current", "5\n",
        "blkio/c/blkio.throttle.io_serviced_recursive",
        "8:0 Read 1\n8:0 Write 1\n254:16 Read 3\n254:16 Write 4\n254:16 Total 7\nTotal 9\n",
        "blkio/c/blkio.throttle.io_service_bytes_recursive", "254:16 Read 4096\n254:16 Write 8192\nTotal 12288\n",
        NULL};
    /* clang-format on */
    check_the_container(read_from(false, files));
}

static void test_v2(void **state)
{
    (void)state;
    /* clang-format off */
    static const char *const files[] = {
        "c/cpu.stat", ("usage_usec 3000000\nuser_usec 2000000\nsystem_usec 1000000\nnr_periods 40\n"
                       "nr_throttled 30\nthrottled_usec 7\n"),
        "c/cgroup.procs", "71\n72\n",
        "c/cpu.max", "5000 100000\n",
        "c/cpu.weight", "1\n",
        "c/memory.current", "900\n",
        "c/memory.peak", "950\n",
        "c/memory.max", "max\n",
        "c/memory.stat", "anon 500\nfile_mapped 50\nfile 300\nanon_thp 9\ninactive_file 200\n",
        "c/memory.events", "low 0\nhigh 0\nmax 6\noom 2\noom_kill 1\n",
        "c/pids.current", "5\n",
        "c/io.stat", ("7:0 \n8:0 rbytes=1 wbytes=1 rios=1 wios=1\n"
                      "254:16 rbytes=4096 wbytes=8192 rios=3 wios=4 dbytes=0 dios=0\n"),
        NULL};
    /* clang-format on */
    check_the_container(read_from(true, files));
}

static void test_without_a_quota_there_is_no_throttling(void **state)
{
    (void)state;
    static const char *const files[] = {"c/cpu.max", "max 100000\n", "c/cpu.stat", "nr_periods 0\n", NULL};
    struct cgroup_stats stats = read_from(true, files);
    assert_int_equal(stats.values[CGROUP_CPU_QUOTA_US], 0);
    assert_int_equal(stats.values[CGROUP_CPU_PERIODS], CGROUP_ABSENT);
}

static void test_a_cgroup_that_is_gone_has_no_values(void **state)
{
    (void)state;
    for (int v2 = 0; v2 < 2; v2++) {
        struct cgroup_stats stats = read_from(v2, (const char *const[]){NULL});
        for (size_t i = 0; i < CGROUP_STATS; i++)
            assert_int_equal(stats.values[i], CGROUP_ABSENT);
        assert_int_equal(stats.disk_count, 0);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_v1),
    cmocka_unit_test(test_v2),
    cmocka_unit_test(test_without_a_quota_there_is_no_throttling),
    cmocka_unit_test(test_a_cgroup_that_is_gone_has_no_values),
};
UNIT_MAIN(tests)
