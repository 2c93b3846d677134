/* The counters of containers, sandboxes and the host, from files in the formats of cgroup v1 and v2. */
#include "scratch.h"
#include "unit.h"

#include "base/file.h"
#include "base/mem.h"
#include "cgroup/reading.h"

#include <sys/stat.h>

#define NET_DEV                                                                   \
    "Inter-|   Receive     |  Transmit\n face |bytes    packets|bytes packets\n"  \
    "    lo: 5 1 0 0 0 0 0 0 5 1 0 0 0 0 0 0\n  eth0:100 1 0 0 0 0 0 0 200 1 0\n" \
    " wlan0: 10 1 0 0 0 0 0 0 20 1 0\n  cni0: 1 1 0 0 0 0 0 0 2 1 0\n"

/* The disk 253:0 is a logical volume on 8:0. */
static const char *const files[][2] = {
    {"sys/dev/block/8:0/device", ""},
    {"sys/class/net/wlan0/device", ""},
    {"proc/diskstats", "8 0 sda 1 1 2 1 1 1 4 1\n8 1 sda1 1 1 2 1 1 1 4 1\n253 0 dm-0 1 1 2 1 1 1 4 1\n"},
    {"proc/net/dev", NET_DEV},
    {"proc/71/net/dev", NET_DEV},
    {"sys/fs/cgroup/cpuacct/v1/cpuacct.usage", "3000\n"},
    {"sys/fs/cgroup/cpuacct/v1/cgroup.procs", "71\n"},
    {"sys/fs/cgroup/memory/v1/memory.usage_in_bytes", "900\n"},
    {"sys/fs/cgroup/memory/v1/memory.stat", "total_inactive_file 200\n"},
    {"sys/fs/cgroup/blkio/v1/blkio.throttle.io_service_bytes_recursive",
     "253:0 Read 30\n253:0 Write 40\n8:0 Read 30\n8:0 Write 40\nTotal 140\n"},
    {"sys/fs/cgroup/v2/cpu.stat", "usage_usec 3\n"},
    {"sys/fs/cgroup/v2/cgroup.procs", "71\n"},
    {"sys/fs/cgroup/v2/memory.current", "900\n"},
    {"sys/fs/cgroup/v2/memory.stat", "inactive_file 200\n"},
    {"sys/fs/cgroup/v2/io.stat", "253:0 rbytes=30 wbytes=40\n8:0 rbytes=30 wbytes=40\n"},
    {"sys/fs/cgroup/no-io-yet/io.stat", ""},
    {"sys/fs/cgroup/blkio/uncounted/blkio.throttle.io_service_bytes_recursive", "Total 0\n"},
};

/* want: CPU, memory, read, written, received, transmitted. */
static void check(const char *cgroup, bool v2, const int64_t want[6])
{
    struct scratch root;
    struct readings all = {0};
    scratch_make(&root);
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++) {
        mem_auto char *path = mem_printf("%s/%s", root.path, files[i][0]);
        for (char *slash = path + strlen(root.path); (slash = strchr(slash + 1, '/')); *slash = '/') {
            *slash = '\0';
            mkdir(path, 0700);
        }
        assert_int_equal(file_replace(path, files[i][1], strlen(files[i][1]), NULL), 0);
    }
    struct reading *r = readings_add(&all, NULL, cgroup);
    if (!strcmp(cgroup, "/")) {
        reading_of_host(r, root.path);
    } else {
        reading_of_container(r, root.path, v2);
        reading_of_sandbox(r, root.path, v2);
    }
    const int64_t got[] = {r->cpu_ns, r->memory, r->disk_read, r->disk_written, r->received, r->transmitted};
    scratch_remove(&root);
    readings_free(&all);
    assert_memory_equal(got, want, sizeof(got));
}

static void test_both_versions_give_the_same(void **state)
{
    (void)state;
    static const int64_t want[] = {3000, 700, 30, 40, 111, 222};
    check("/v1", false, want);
    check("/v2", true, want);
}

static void test_the_host_counts_no_traffic_twice(void **state)
{
    (void)state;
    check("/", true, (int64_t[]){-1, -1, 1024, 2048, 110, 220});
}

static void test_what_is_not_measured_is_not_zero(void **state)
{
    (void)state;
    check("/gone", false, (int64_t[]){-1, -1, -1, -1, -1, -1});
    check("/uncounted", false, (int64_t[]){-1, -1, -1, -1, -1, -1});
    check("/no-io-yet", true, (int64_t[]){-1, -1, 0, 0, -1, -1});
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_both_versions_give_the_same),
    cmocka_unit_test(test_the_host_counts_no_traffic_twice),
    cmocka_unit_test(test_what_is_not_measured_is_not_zero),
};
UNIT_MAIN(tests)
