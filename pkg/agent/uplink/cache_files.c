/*
 * The cache on disk: one file for each feed that is complete, replaced as a whole. A file is a nonce and a
 * secret box (libsodium) of {"feed": ID, "texts": {KEY: TEXT}}. One that cannot be read is fetched again.
 */
#include "uplink/uplink_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/fingerprint.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"
#include "uplink/uplink_plan.h"

#include <dirent.h>
#include <sodium.h>
#include <sys/param.h>
#include <unistd.h>

#define GATHER_US SECOND_US /* changes within it are saved together */
#define OVERHEAD (crypto_secretbox_NONCEBYTES + crypto_secretbox_MACBYTES)

static char *path_of(const struct uplink *u, const char *id)
{
    char hash[FINGERPRINT_MAX];
    fingerprint(hash, id, strlen(id));
    return mem_printf("%s/%.*s-%s", u->o.cache_dir, (int)strcspn(id, "/"), id, hash);
}

/* False: it is damaged, or left over from an interrupted save. */
static bool load_file(struct uplink *u, const char *path)
{
    buf_auto struct buf file = BUF_INIT;
    if (file_read(&file, path, NULL) || file.len <= OVERHEAD)
        return false;
    uint8_t *nonce = (uint8_t *)file.data, *box = nonce + crypto_secretbox_NONCEBYTES;
    if (crypto_secretbox_open_easy(box, box, file.len - crypto_secretbox_NONCEBYTES, nonce, u->o.key))
        return false;
    json_auto_t *content = json_parse_stored(box, file.len - OVERHEAD, NULL);
    mem_auto char *proper = path_of(u, json_str_or_empty(content, "feed"));
    if (strcmp(proper, path) != 0)
        return false;
    struct feed *f = cache_open(u, json_str_or_empty(content, "feed"));
    json_object_update(f->texts, json_at(content, "texts"));
    f->known = true;
    return true;
}

void cache_load(struct uplink *u)
{
    DIR *dir = opendir(u->o.cache_dir);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        mem_auto char *path = mem_printf("%s/%s", u->o.cache_dir, entry->d_name);
        if (!load_file(u, path) && !unlink(path))
            log_warn("agent", "removed %s, which is damaged or incomplete", path);
    }
    if (dir)
        closedir(dir);
}

static int write_file(const struct uplink *u, const char *path, const json_t *content, size_t *bytes,
                      struct err *err)
{
    buf_auto struct buf file = BUF_INIT;
    uint8_t head[OVERHEAD];
    rand_bytes(head, sizeof(head));
    buf_append(&file, head, sizeof(head));
    json_dump_buf(&file, content);
    uint8_t *nonce = (uint8_t *)file.data;
    crypto_secretbox_easy(nonce + crypto_secretbox_NONCEBYTES, nonce + OVERHEAD, file.len - OVERHEAD, nonce,
                          u->o.key);
    *bytes = file.len;
    return file_replace_durably(path, file.data, file.len, err);
}

/* Releases the lock meanwhile. Only this thread drops feeds. */
static void save(struct uplink *u, struct feed *f)
{
    mem_auto char *path = path_of(u, f->id);
    bool keeps = f->known && (!f->obsolete || uplink__is_watched(u, f));
    json_auto_t *content = json_pack("{ss so}", "feed", f->id, "texts", json_copy(f->texts));
    struct err err;
    size_t bytes = 0;
    f->save_us = 0;
    f->saved_us = clock_mono_us();
    pthread_mutex_unlock(&u->lock);
    int rc = keeps ? write_file(u, path, content, &bytes, &err) : 0;
    if (!keeps)
        unlink(path);
    pthread_mutex_lock(&u->lock);
    f->saved_bytes = bytes;
    if (!rc)
        return;
    log_warn("agent", "the cache for running offline is out of date: %s", err.message);
    cache_schedule_save(u, f, false);
}

void cache_schedule_save(struct uplink *u, struct feed *f, bool urgent)
{
    int64_t due_us = clock_mono_us() + GATHER_US;
    if (!urgent && f->saved_us)
        due_us = MAX(due_us, f->saved_us + uplink_plan_save_interval_us(f->saved_bytes));
    if (f->save_us && f->save_us <= due_us)
        return;
    f->save_us = due_us;
    worker_wake(&u->saver);
}

void cache_hasten_saves(struct uplink *u)
{
    for (struct feed *f = u->feeds; f; f = f->next)
        f->save_us = MIN(f->save_us, clock_mono_us());
    worker_wake(&u->saver);
}

int64_t cache_maintain(void *uplink)
{
    struct uplink *u = uplink;
    int64_t now_us = clock_mono_us();
    pthread_mutex_lock(&u->lock);
    if (u->recheck_us && u->recheck_us <= now_us) {
        u->recheck_us = 0;
        cache_recheck(u);
        cache_forget_stray_tokens(u);
    }
    int64_t due_us = u->recheck_us ?: WORKER_NEVER;
    for (struct feed *f = u->feeds, *next; f; f = next) {
        if (f->save_us && f->save_us <= now_us)
            save(u, f);
        if (f->retry_us && f->retry_us <= now_us)
            cache_subscribe(u, f);
        due_us = MIN(due_us, MIN(f->save_us ?: WORKER_NEVER, f->retry_us ?: WORKER_NEVER));
        next = f->next;
        if (f->obsolete && !f->save_us && !uplink__is_watched(u, f))
            cache_drop(u, f);
    }
    pthread_mutex_unlock(&u->lock);
    mem_trim();
    return due_us == WORKER_NEVER ? due_us : MAX(due_us - clock_mono_us(), 0);
}
