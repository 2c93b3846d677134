/* See cgroup_stats.h. The files are described in the kernel's admin-guide/cgroup-v1/ and cgroup-v2.rst. */
#include "cgroup/cgroup_stats.h"

#include "base/file.h"
#include "base/mem.h"

#include <ctype.h>
#include <stdio.h>

#define US 1000
#define TICK 10000000                /* USER_HZ is 100 */
#define UNLIMITED (INT64_C(1) << 62) /* v1 shows no limit as a number above this */

struct source {
    enum cgroup_stat stat;
    const char *file; /* begins with its controller; NULL ends a table */
    const char *key;  /* the word before the number; NULL: the file begins with it */
    int64_t scale;
};

static const struct source sources_v1[] = {
    {CGROUP_CPU_USAGE, "cpuacct.usage", NULL, 1},
    {CGROUP_CPU_USER, "cpuacct.stat", "user", TICK},
    {CGROUP_CPU_SYSTEM, "cpuacct.stat", "system", TICK},
    {CGROUP_CPU_QUOTA_US, "cpu.cfs_quota_us", NULL, 1},
    {CGROUP_CPU_PERIOD_US, "cpu.cfs_period_us", NULL, 1},
    {CGROUP_CPU_SHARES, "cpu.shares", NULL, 1},
    {CGROUP_CPU_PERIODS, "cpu.stat", "nr_periods", 1},
    {CGROUP_CPU_THROTTLED_PERIODS, "cpu.stat", "nr_throttled", 1},
    {CGROUP_CPU_THROTTLED, "cpu.stat", "throttled_time", 1},
    {CGROUP_MEMORY_USAGE, "memory.usage_in_bytes", NULL, 1},
    {CGROUP_MEMORY_PEAK, "memory.max_usage_in_bytes", NULL, 1},
    {CGROUP_MEMORY_LIMIT, "memory.limit_in_bytes", NULL, 1},
    {CGROUP_MEMORY_RSS, "memory.stat", "total_rss", 1},
    {CGROUP_MEMORY_CACHE, "memory.stat", "total_cache", 1},
    {CGROUP_MEMORY_INACTIVE_FILE, "memory.stat", "total_inactive_file", 1},
    {CGROUP_MEMORY_MAPPED_FILE, "memory.stat", "total_mapped_file", 1},
    {CGROUP_MEMORY_SWAP, "memory.stat", "total_swap", 1},
    {CGROUP_MEMORY_LIMIT_HITS, "memory.failcnt", NULL, 1},
    {CGROUP_MEMORY_OOM_KILLS, "memory.oom_control", "oom_kill", 1},
    {CGROUP_THREADS, "pids.current", NULL, 1},
    {0},
};

static const struct source sources_v2[] = {
    {CGROUP_CPU_USAGE, "cpu.stat", "usage_usec", US},
    {CGROUP_CPU_USER, "cpu.stat", "user_usec", US},
    {CGROUP_CPU_SYSTEM, "cpu.stat", "system_usec", US},
    {CGROUP_CPU_PERIODS, "cpu.stat", "nr_periods", 1},
    {CGROUP_CPU_THROTTLED_PERIODS, "cpu.stat", "nr_throttled", 1},
    {CGROUP_CPU_THROTTLED, "cpu.stat", "throttled_usec", US},
    {CGROUP_MEMORY_USAGE, "memory.current", NULL, 1},
    {CGROUP_MEMORY_PEAK, "memory.peak", NULL, 1},
    {CGROUP_MEMORY_LIMIT, "memory.max", NULL, 1},
    {CGROUP_MEMORY_RSS, "memory.stat", "anon", 1},
    {CGROUP_MEMORY_CACHE, "memory.stat", "file", 1},
    {CGROUP_MEMORY_INACTIVE_FILE, "memory.stat", "inactive_file", 1},
    {CGROUP_MEMORY_MAPPED_FILE, "memory.stat", "file_mapped", 1},
    {CGROUP_MEMORY_SWAP, "memory.swap.current", NULL, 1},
    {CGROUP_MEMORY_LIMIT_HITS, "memory.events", "max", 1},
    {CGROUP_MEMORY_OOM_KILLS, "memory.events", "oom_kill", 1},
    {CGROUP_THREADS, "pids.current", NULL, 1},
    {0},
};

struct reader {
    const char *mount, *cgroup;
    bool v2;
    const char *file; /* that text holds */
    bool failed;      /* to read it */
    struct buf text;
};

/* Valid until another file is read; "" if it cannot be read. */
static const char *read_file(struct reader *r, const char *file)
{
    if (strcmp(r->file, file) != 0) {
        const char *controller = strcmp(file, "cgroup.procs") != 0 ? file : "cpuacct";
        mem_auto char *path = mem_printf("%s/%.*s%s/%s", r->mount, r->v2 ? 0 : (int)strcspn(controller, "."),
                                         controller, r->cgroup, file);
        r->file = file;
        buf_clear(&r->text);
        r->failed = file_read(&r->text, path, NULL) != 0;
        if (r->failed)
            buf_clear(&r->text);
    }
    return buf_str(&r->text);
}

static const char *next_line(const char *text)
{
    text += strcspn(text, "\n");
    return text + (*text == '\n');
}

/* What follows the key in its line; "" if there is none. */
static const char *after_key(const char *text, const char *key)
{
    size_t len = strlen(key);
    for (; *text; text = next_line(text))
        if (!strncmp(text, key, len) && text[len] == ' ')
            return text + len + 1;
    return "";
}

static int64_t number_of(const char *text, int64_t scale)
{
    if (!strncmp(text, "max", 3) || !strncmp(text, "-1", 2))
        return 0;
    if (!isdigit((unsigned char)*text))
        return CGROUP_ABSENT;
    int64_t number = strtoll(text, NULL, 10);
    return number < UNLIMITED / scale ? number * scale : 0;
}

static void read_cpu_limits_v2(struct reader *r, int64_t *values)
{
    const char *max = read_file(r, "cpu.max"), *space = strchr(max, ' ');
    values[CGROUP_CPU_QUOTA_US] = number_of(max, 1);
    values[CGROUP_CPU_PERIOD_US] = number_of(space ? space + 1 : "", 1);
    int64_t weight = number_of(read_file(r, "cpu.weight"), 1);
    if (weight > 0) /* from 1…10000 to 2…262144 */
        values[CGROUP_CPU_SHARES] = 2 + (weight - 1) * 262142 / 9999;
}

/* The disk of a line that begins with "MAJOR:MINOR"; NULL for another line, or beyond the limit. */
static struct cgroup_disk *disk_of(struct cgroup_stats *stats, const char *line)
{
    struct cgroup_disk disk = {0};
    if (sscanf(line, "%u:%u", &disk.major, &disk.minor) != 2)
        return NULL;
    for (size_t i = 0; i < stats->disk_count; i++)
        if (stats->disks[i].major == disk.major && stats->disks[i].minor == disk.minor)
            return &stats->disks[i];
    if (stats->disk_count == CGROUP_DISKS_MAX)
        return NULL;
    stats->disks[stats->disk_count] = disk;
    return &stats->disks[stats->disk_count++];
}

static void read_disks(struct reader *r, struct cgroup_stats *stats, enum cgroup_io first)
{
    static const struct {
        const char *file, *key;
    } sources[2][CGROUP_IOS] = {
        {{"blkio.throttle.io_serviced_recursive", " Read "},
         {"blkio.throttle.io_serviced_recursive", " Write "},
         {"blkio.throttle.io_service_bytes_recursive", " Read "},
         {"blkio.throttle.io_service_bytes_recursive", " Write "}},
        {{"io.stat", " rios="}, {"io.stat", " wios="}, {"io.stat", " rbytes="}, {"io.stat", " wbytes="}},
    };
    for (enum cgroup_io io = first; io < CGROUP_IOS; io++) {
        const char *key = sources[r->v2][io].key;
        for (const char *line = read_file(r, sources[r->v2][io].file); *line; line = next_line(line)) {
            const char *found = memmem(line, strcspn(line, "\n"), key, strlen(key));
            struct cgroup_disk *disk = found ? disk_of(stats, line) : NULL;
            if (disk)
                disk->values[io] = strtoll(found + strlen(key), NULL, 10);
        }
    }
}

static void read_processes(struct reader *r, struct cgroup_stats *stats)
{
    const char *line = read_file(r, "cgroup.procs");
    stats->pid = strtol(line, NULL, 10);
    int64_t count = 0;
    for (; *line; line = next_line(line))
        count++;
    stats->values[CGROUP_PROCESSES] = count ?: CGROUP_ABSENT;
}

static void derive(int64_t *values)
{
    int64_t usage = values[CGROUP_MEMORY_USAGE], inactive = values[CGROUP_MEMORY_INACTIVE_FILE];
    if (usage != CGROUP_ABSENT && inactive != CGROUP_ABSENT)
        values[CGROUP_MEMORY_WORKING_SET] = usage > inactive ? usage - inactive : 0;
    if (values[CGROUP_CPU_QUOTA_US] <= 0)
        values[CGROUP_CPU_PERIODS] = values[CGROUP_CPU_THROTTLED_PERIODS] = values[CGROUP_CPU_THROTTLED] =
            CGROUP_ABSENT;
}

/* wanted: a bit for each cgroup_stat. */
static void read_values(struct reader *r, struct cgroup_stats *out, uint32_t wanted)
{
    out->disk_count = 0;
    out->pid = 0;
    for (size_t i = 0; i < CGROUP_STATS; i++)
        out->values[i] = CGROUP_ABSENT;
    for (const struct source *s = r->v2 ? sources_v2 : sources_v1; s->file; s++) {
        if (!(wanted >> s->stat & 1))
            continue;
        const char *text = read_file(r, s->file);
        out->values[s->stat] = number_of(s->key ? after_key(text, s->key) : text, s->scale);
    }
}

void cgroup_stats_read(struct cgroup_stats *out, const char *mount, bool v2, const char *cgroup)
{
    struct reader r = {.mount = mount, .cgroup = cgroup, .v2 = v2, .file = ""};
    read_values(&r, out, UINT32_MAX);
    if (v2)
        read_cpu_limits_v2(&r, out->values);
    derive(out->values);
    read_disks(&r, out, CGROUP_READS);
    read_processes(&r, out);
    buf_free(&r.text);
}

bool cgroup_stats_read_usage(struct cgroup_stats *out, const char *mount, bool v2, const char *cgroup)
{
    struct reader r = {.mount = mount, .cgroup = cgroup, .v2 = v2, .file = ""};
    read_values(&r, out,
                1u << CGROUP_CPU_USAGE | 1u << CGROUP_MEMORY_USAGE | 1u << CGROUP_MEMORY_INACTIVE_FILE);
    derive(out->values);
    read_disks(&r, out, CGROUP_READ_BYTES);
    buf_free(&r.text);
    /* In v1, some kernels have the file but count nothing. */
    return v2 ? !r.failed : out->disk_count > 0;
}

long cgroup_stats_read_pid(const char *mount, bool v2, const char *cgroup)
{
    struct reader r = {.mount = mount, .cgroup = cgroup, .v2 = v2, .file = ""};
    long pid = strtol(read_file(&r, "cgroup.procs"), NULL, 10);
    buf_free(&r.text);
    return pid;
}
