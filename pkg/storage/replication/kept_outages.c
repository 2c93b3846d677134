/* Observes whether pods run on this node's replicas, and records their outages (outage_plan.h). */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "replication/outage_plan.h"

#include <sys/param.h>

/* While a member is unreachable, the interval between observations grows with its absence. A failover usually
 * comes early, and a node that stays away must not wear out the disks of the others. */
#define INTERVAL_MIN_US (5 * REPLICATION_SECOND)
#define INTERVAL_SHARE 32

void kept_observe_pods(json_t *note, const char *path)
{
    buf_auto struct buf boot = BUF_INIT;
    struct outage_clock now = {.wall_us = clock_wall_us(), .uptime_us = clock_mono_us()};
    file_read(&boot, "/proc/sys/kernel/random/boot_id", NULL);
    snprintf(now.boot, sizeof(now.boot), "%.36s", buf_str(&boot));
    outage_observe(note, kept_directory_is_mounted(path), &now);
}

static int observe_and_write(const json_t *before, const char *path, struct err *err)
{
    json_auto_t *note = json_deep_copy(before);
    kept_observe_pods(note, path);
    return json_equal(note, before) ? 0 : kept_note_write(path, note, err);
}

void replication_find_outages(const char *data_dir)
{
    mem_auto char *root = mem_printf("%s/storage", data_dir);
    json_auto_t *notes = kept_notes(root, NULL);
    const char *path;
    json_t *note;
    struct err err;
    json_object_foreach(notes, path, note)
    {
        if (json_bool_at(note, "held") && observe_and_write(note, path, &err))
            log_error("storage", "%s", err.message);
    }
}

/* No other node takes the volume over while all are in contact, so then only a start of pods is recorded. */
int kept_record_service(struct kept_pass *p, bool used, struct err *err)
{
    struct kept *kept = p->kept;
    const char *path = local_volume_path(p->view.volume);
    int64_t now_us = clock_mono_us();
    bool was_partitioned = kept->partitioned_us;
    kept->partitioned_us = replication_members(p->keep).unreachable ? kept->partitioned_us ?: now_us : 0;
    if (!used && !kept->observed_us)
        return 0;
    json_auto_t *note = kept_note_read(path);
    bool starting = !json_at(note, "service") && !kept_directory_is_mounted(path); /* which is no outage */
    int64_t interval_us = MAX((kept->observed_us - kept->partitioned_us) / INTERVAL_SHARE, INTERVAL_MIN_US);
    bool due = !used || !json_at(note, "service") || json_bool_at(note, "service", "stopped") ||
               (kept->partitioned_us ? now_us >= kept->observed_us + interval_us : was_partitioned);
    if (due)
        kept->observed_us = used ? now_us : 0;
    if (used && kept->partitioned_us)
        p->due_us = MIN(p->due_us, kept->observed_us + interval_us);
    return due && note && !starting ? observe_and_write(note, path, err) : 0;
}
