/*
 * Process metrics, under the names that every Prometheus client library uses: a cluster's dashboards and
 * alerts query these first. A metric that cannot be read is omitted.
 */
#include "http/paths/metrics.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

static void write_metric(struct buf *out, const char *name, const char *type, const char *help, double value)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n%s %.2f\n", name, help, name, type, name, value);
}

static double seconds(clockid_t clock)
{
    struct timespec now = {0};
    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* proc(5): /proc/self/statm. */
static void write_memory(struct buf *out)
{
    unsigned long size, resident;
    FILE *file = fopen("/proc/self/statm", "re");
    int found = file ? fscanf(file, "%lu %lu", &size, &resident) : 0;
    if (file)
        fclose(file);
    if (found != 2)
        return;
    double page = (double)sysconf(_SC_PAGESIZE);
    write_metric(out, "process_resident_memory_bytes", "gauge", "Memory in use.", (double)resident * page);
    write_metric(out, "process_virtual_memory_bytes", "gauge", "Address space in use.", (double)size * page);
}

/* proc(5): field 22 of /proc/self/stat, in ticks since the boot; the second one ends with the last bracket.
 */
void metrics_process_start(struct buf *out)
{
    char text[1024] = "";
    FILE *file = fopen("/proc/self/stat", "re");
    size_t len = file ? fread(text, 1, sizeof(text) - 1, file) : 0;
    if (file)
        fclose(file);
    text[len] = '\0';
    const char *p = strrchr(text, ')');
    for (int field = 2; p && field < 22; field++)
        p = strchr(p + 1, ' ');
    if (!p)
        return;
    double since_boot = (double)strtoull(p, NULL, 10) / (double)sysconf(_SC_CLK_TCK);
    write_metric(out, "process_start_time_seconds", "gauge", "When the process started, in Unix time.",
                 seconds(CLOCK_REALTIME) - seconds(CLOCK_BOOTTIME) + since_boot);
}

static void write_files(struct buf *out)
{
    struct rlimit limit;
    DIR *dir = opendir("/proc/self/fd");
    int open = -3; /* ".", ".." and the directory itself */
    while (dir && readdir(dir))
        open++;
    if (dir) {
        closedir(dir);
        write_metric(out, "process_open_fds", "gauge", "Open file descriptors.", open);
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        write_metric(out, "process_max_fds", "gauge", "Maximum number of open file descriptors.",
                     (double)limit.rlim_cur);
}

void metrics_process(struct buf *out)
{
    write_metric(out, "process_cpu_seconds_total", "counter", "CPU time spent.",
                 seconds(CLOCK_PROCESS_CPUTIME_ID));
    write_memory(out);
    metrics_process_start(out);
    write_files(out);
}
