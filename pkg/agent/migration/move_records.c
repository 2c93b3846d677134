/* A node's migration records: one for each pod that it has migrated or was offered. See move_internal.h. */
#include "migration/move_internal.h"

#include "base/file.h"
#include "base/log.h"
#include "client/merge_gate.h"
#include "pack/flow.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* A pod that is gone on this side of a cut may come back with the other. */
#define KEPT_US (MOVE_SECOND * 7 * 24 * 3600)

struct move_side move_side_of(const json_t *record)
{
    return (struct move_side){move_state_named(json_str(record, "state") ?: move_state_name(MOVE_AWAY)),
                              json_int_or(0, record, "attempt")};
}

static int load(struct moves *moves, const char *uid, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", moves->dir, uid);
    buf_auto struct buf text = BUF_INIT;
    int rc = file_read(&text, path, err);
    if (rc)
        return rc;
    json_auto_t *record = json_parse(buf_str(&text), text.len, err);
    if (!json_str(record, "state") || move_side_of(record).state == MOVE_STATES)
        return err_set(err, ERR_CORRUPT, "%s is damaged: delete the pod with this uid, and the file", path);
    json_object_set_new(record, "restarted", json_true());
    json_object_set(moves->records, uid, record);
    return 0;
}

int move_records_load(struct moves *moves, struct err *err)
{
    DIR *dir = opendir(moves->dir);
    if (!dir)
        return errno == ENOENT ? 0 : err_set_errno(err, "read %s", moves->dir);
    int rc = 0;
    for (const struct dirent *entry; !rc && (entry = readdir(dir));)
        if (!strchr(entry->d_name, '.'))
            rc = load(moves, entry->d_name, err);
    closedir(dir);
    return rc;
}

json_t *move_record_get(struct moves *moves, const char *uid)
{
    pthread_mutex_lock(&moves->lock);
    json_t *record = json_deep_copy(json_object_get(moves->records, uid));
    pthread_mutex_unlock(&moves->lock);
    return record;
}

json_t *move_record_await(struct moves *moves, const char *uid, struct move_side known)
{
    struct timespec until;
    struct move_side now;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec++;
    pthread_mutex_lock(&moves->lock);
    do
        now = move_side_of(json_object_get(moves->records, uid));
    while (now.state == known.state && now.attempt == known.attempt &&
           !pthread_cond_clockwait(&moves->changed, &moves->lock, CLOCK_MONOTONIC, &until));
    pthread_mutex_unlock(&moves->lock);
    return move_record_get(moves, uid);
}

json_t *move_record_next(struct moves *moves, const char *uid, const json_t *known, int64_t wait_us)
{
    int64_t until_us = clock_mono_us() + wait_us;
    const struct timespec until = {until_us / MOVE_SECOND, until_us % MOVE_SECOND * 1000};
    pthread_mutex_lock(&moves->lock);
    while (json_equal(json_object_get(moves->records, uid), known) &&
           !pthread_cond_clockwait(&moves->changed, &moves->lock, CLOCK_MONOTONIC, &until))
        continue;
    pthread_mutex_unlock(&moves->lock);
    return move_record_get(moves, uid);
}

void move_record_share(struct moves *moves, const char *uid, const json_t *record)
{
    pthread_mutex_lock(&moves->lock);
    json_object_set_new(moves->records, uid, json_deep_copy(record));
    pthread_cond_broadcast(&moves->changed);
    pthread_mutex_unlock(&moves->lock);
}

static int store(const struct moves *moves, const char *uid, const json_t *record, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", moves->dir, uid);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    if (!mkdir(moves->dir, 0700)) {
        flow_auto_fd int parent = open(moves->kubelet->data_dir, O_RDONLY | O_CLOEXEC);
        if (parent < 0 || fsync(parent))
            return err_set_errno(err, "sync %s", moves->kubelet->data_dir);
    }
    return file_replace_durably(path, text.data, text.len, err);
}

int move_record_put(struct moves *moves, const char *uid, json_t *record, enum move_state state,
                    struct err *err)
{
    json_auto_t *copy = json_deep_copy(record);
    json_set_str(copy, "state", move_state_name(state));
    if ((move_must_last(state) || move_at_rest(state)) && store(moves, uid, copy, err)) {
        if (move_must_last(state))
            return err->code;
        log_warn("kubelet", "%s", err->message);
    }
    json_set_str(record, "state", move_state_name(state));
    log_info("kubelet", "move %s/%s: %s", json_str_or_empty(record, "namespace"),
             json_str_or_empty(record, "move"), move_state_name(state));
    move_record_share(moves, uid, record);
    return 0;
}

static bool pod_is_gone(const struct moves *moves, const char *uid, const json_t *record)
{
    json_auto_t *pod = NULL;
    struct err err;
    const char *namespace = json_str_or_empty(record, "namespace");
    if (!merge_gate_is_open(moves->client, GATE_DESTROY, namespace))
        return false;
    int rc = client_get(moves->kubelet->client, &kube_pods, namespace, json_str_or_empty(record, "pod"), &pod,
                        &err);
    return merge_gate_is_open(moves->client, GATE_ACT, namespace) &&
           (rc ? rc == ERR_NOT_FOUND : strcmp(kube_uid(pod), uid) != 0);
}

void move_records_sweep(struct moves *moves)
{
    json_auto_t *old = json_object();
    const char *uid;
    json_t *record;
    pthread_mutex_lock(&moves->lock);
    json_object_foreach(moves->records, uid, record)
    {
        if (json_int_or(0, record, "deadline") < clock_wall_us() - KEPT_US)
            json_object_set_new(old, uid, json_deep_copy(record));
    }
    pthread_mutex_unlock(&moves->lock);
    json_object_foreach(old, uid, record)
    {
        mem_auto char *path = mem_printf("%s/%s", moves->dir, uid);
        if (!pod_is_gone(moves, uid, record) || unlink(path))
            continue;
        pthread_mutex_lock(&moves->lock);
        json_object_del(moves->records, uid);
        pthread_mutex_unlock(&moves->lock);
    }
}

json_t *move_record_new(const json_t *move, const char *other, int64_t attempt)
{
    int64_t deadline_us = clock_wall_us() + move_timeout_us(move);
    return json_pack("{ss ss sI ss ss ss sO sO sI}", "namespace", kube_namespace(move), "pod",
                     json_str_or_empty(move, "spec", "pod"), "attempt", (json_int_t)attempt, "other",
                     json_str_or_empty(move, "status", other), "move", kube_name(move), "moveUID",
                     kube_uid(move), "spec", json_at(move, "spec"), "status", json_at(move, "status"),
                     "deadline", (json_int_t)deadline_us);
}
