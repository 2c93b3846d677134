/* See session_file.h. */
#include "sessions/session_file.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

struct session_file {
    char *path, *ca;
    struct sessions *sessions;
    pthread_mutex_t lock;
    json_t *saved; /* NULL: not known */
};

struct session_file *session_file_open(const char *data_dir, const char *ca, struct sessions *sessions,
                                       int64_t now_s)
{
    struct session_file *file = mem_zalloc(sizeof(*file));
    file->path = mem_printf("%s/sessions.json", data_dir);
    file->ca = mem_strdup(ca);
    file->sessions = sessions;
    pthread_mutex_init(&file->lock, NULL);
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, file->path, NULL)) {
        file->saved = json_array();
        return file;
    }
    json_auto_t *content = json_parse_without_nul(buf_str(&text), text.len, NULL);
    if (!strcmp(json_str_or_empty(content, "ca"), ca))
        file->saved = json_incref(json_at(content, "items"));
    else
        log_warn("dashboard", "%s is damaged or was written under another CA: users have to sign in again",
                 file->path);
    sessions_restore(sessions, file->saved, now_s);
    return file;
}

void session_file_close(struct session_file *file)
{
    pthread_mutex_destroy(&file->lock);
    json_decref(file->saved);
    free(file->path);
    free(file->ca);
    free(file);
}

static int save(struct session_file *file, int64_t now_s, struct err *err)
{
    json_auto_t *items = sessions_export(file->sessions, false, now_s);
    if (json_equal(items, file->saved))
        return 0;
    json_auto_t *content = json_pack("{ss sO}", "ca", file->ca, "items", items);
    buf_auto struct buf text = BUF_INIT;
    struct err why;
    json_dump_buf(&text, content);
    int rc = file_replace_durably(file->path, text.data, text.len, &why);
    json_decref(file->saved);
    file->saved = rc ? NULL : json_incref(items);
    if (!rc)
        return 0;
    log_warn("dashboard", "cannot store the sessions: %s", why.message);
    if (unlink(file->path) == 0 || errno == ENOENT)
        return 0;
    return err_set(err, ERR_UNAVAILABLE, "this node cannot store the change, and a restart may undo it");
}

int session_file_save(struct session_file *file, int64_t now_s, struct err *err)
{
    pthread_mutex_lock(&file->lock);
    int rc = save(file, now_s, err);
    pthread_mutex_unlock(&file->lock);
    return rc;
}
