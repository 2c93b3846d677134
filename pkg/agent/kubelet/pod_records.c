/* See pod_records.h. */
#include "kubelet/pod_records.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"

#include <string.h>
#include <unistd.h>

/* A pod without a directory has never had a container. */
static void write_record(const struct kubelet_pod *pod, const char *path, const char *text)
{
    mem_auto char *dir = kubelet_pod_dir(pod);
    struct err err;
    if (!access(dir, F_OK) && file_replace_durably(path, text, strlen(text), &err))
        log_warn("kubelet", "pod %s/%s: %s", pod->namespace, pod->name, err.message);
}

/* The file has the ID of the instance. */
static char *interruption_path(const struct kubelet_container *c)
{
    mem_auto char *dir = kubelet_pod_dir(c->pod);
    return mem_printf("%s/containers/%s/interrupted", dir, c->name);
}

void pod_record_interruption(struct kubelet_container *c)
{
    mem_auto char *path = interruption_path(c);
    if (!c->now.interrupted)
        write_record(c->pod, path, c->now.id);
    c->now.interrupted = true;
}

bool pod_has_interrupted(const struct kubelet_container *c, const char *id)
{
    mem_auto char *path = interruption_path(c);
    buf_auto struct buf text = BUF_INIT;
    return !file_read(&text, path, NULL) && !strcmp(buf_str(&text), id);
}

static char *end_path(const struct kubelet_pod *pod)
{
    mem_auto char *dir = kubelet_pod_dir(pod);
    return mem_printf("%s/" POD_END_RECORD, dir);
}

static void set_end(struct kubelet_pod *pod, struct pod_end end)
{
    pod->ended = true;
    pod->end_reason = mem_strdup(end.reason);
    pod->end_message = mem_strdup(end.message);
    pod->is_disrupted = end.is_disruption;
    pod->evicted = !strcmp(end.reason, POD_REASON_EVICTED);
    pod->fence.ended = !strcmp(end.reason, POD_REASON_FENCED);
    pod_lock(pod);
    pod->clear |= pod->evicted;
    pod_unlock(pod);
}

void pod_record_end(struct kubelet_pod *pod, struct pod_end end)
{
    json_auto_t *record = json_pack("{ss ss sb}", "reason", end.reason, "message", end.message, "disruption",
                                    end.is_disruption);
    mem_auto char *path = end_path(pod), *text = json_dumps(record, JSON_COMPACT);
    write_record(pod, path, text);
    set_end(pod, end);
}

void pod_read_end(struct kubelet_pod *pod)
{
    mem_auto char *path = end_path(pod);
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *record = file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
    if (json_str(record, "reason"))
        set_end(pod, (struct pod_end){json_str(record, "reason"), json_str_or_empty(record, "message"),
                                      json_bool_at(record, "disruption")});
}
