/* See binaries.h. */
#include "autoupgrade/binaries.h"

#include "base/child.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "blob/blob.h"
#include "codec/json.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOLDER "%s/programs"
#define STATE "state.json"

static json_t *installed_stamp(void)
{
    struct stat st = {0};
    stat(child_installed(), &st);
    return json_sprintf("%jd %jd", (intmax_t)st.st_size, (intmax_t)st.st_mtime);
}

json_t *binaries_state(const char *data_dir)
{
    mem_auto char *path = mem_printf(FOLDER "/" STATE, data_dir);
    buf_auto struct buf text = BUF_INIT;
    return (file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL))
               ?: json_object();
}

static bool is_named(const json_t *state, const char *which, const char *digest)
{
    return !strcmp(json_str_or_empty(state, which, "digest"), digest);
}

/* Programs that it does not name go. */
static int save(const char *data_dir, const json_t *state, struct err *err)
{
    mem_auto char *folder = mem_printf(FOLDER, data_dir), *path = mem_printf("%s/" STATE, folder);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, state);
    int rc = file_replace_durably(path, text.data, text.len, err);
    DIR *dir = rc ? NULL : opendir(folder);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        mem_auto char *inside = mem_printf("%s/%s", folder, entry->d_name);
        if (!strchr(entry->d_name, '.') && !is_named(state, "current", entry->d_name) &&
            !is_named(state, "trial", entry->d_name))
            tree_remove(inside);
    }
    if (dir)
        closedir(dir);
    return rc;
}

int binaries_offer(const char *data_dir, const struct buf *program, json_t *trial, struct err *err)
{
    mem_auto char *all = mem_printf(FOLDER, data_dir),
                  *own = mem_printf("%s/%s", all, json_str(trial, "digest"));
    mem_auto char *path = mem_printf("%s/katena", own);
    json_auto_t *state = binaries_state(data_dir);
    mkdir(all, 0700);
    mkdir(own, 0700);
    if (file_replace_durably(path, buf_str(program), program->len, err) || chmod(path, 0700) != 0)
        return err_set_errno(err, "cannot write %s", path);
    json_object_set_new(state, "installed", installed_stamp());
    json_object_set(state, "trial", trial);
    return save(data_dir, state, err);
}

static void fail(const char *data_dir, json_t *state, const char *why)
{
    struct err err;
    log_error("update", "the new binary %s: continuing with the previous version", why);
    json_object_set_new(
        state, "failed",
        json_pack("{ss ss}", "order", json_str_or_empty(state, "trial", "order"), "why", why));
    json_object_del(state, "trial");
    if (save(data_dir, state, &err))
        log_error("update", "%s", err.message);
}

void binaries_withdraw(const char *data_dir, const char *why)
{
    json_auto_t *state = binaries_state(data_dir);
    if (json_at(state, "trial") && !json_at(state, "trial", "begun"))
        fail(data_dir, state, why);
}

/* NULL: there is none, or the disk has changed it. */
static char *whole_program(const char *data_dir, const json_t *state, const char *which)
{
    const char *digest = json_str(state, which, "digest");
    if (!digest)
        return NULL;
    mem_auto char *path = mem_printf(FOLDER "/%s/katena", data_dir, digest);
    buf_auto struct buf bytes = BUF_INIT;
    if (!file_read(&bytes, path, NULL) && !strcmp(blob_of(buf_str(&bytes), bytes.len).digest, digest))
        return mem_strdup(path);
    log_error("update", "%s is damaged, and is not started", path);
    return NULL;
}

static bool begin_trial(const char *data_dir, json_t *state)
{
    json_object_set_new(json_at(state, "trial"), "begun", json_true());
    if (save(data_dir, state, NULL))
        return false;
    alarm((unsigned)json_int_or(1, state, "trial", "seconds"));
    return true;
}

char *binaries_choose(const char *data_dir, bool starts)
{
    json_auto_t *state = binaries_state(data_dir);
    if (starts)
        alarm(0);
    if (!json_object_size(state))
        return NULL;
    json_auto_t *installed = installed_stamp();
    if (!json_equal(installed, json_at(state, "installed"))) {
        json_object_clear(state);
        if (starts && !save(data_dir, state, NULL))
            log_info("update", "another binary was installed, and replaces the automatically upgraded one");
        return NULL;
    }
    mem_auto char *trial = json_at(state, "trial", "begun") ? NULL : whole_program(data_dir, state, "trial");
    if (trial && (!starts || begin_trial(data_dir, state)))
        return mem_strdup(trial);
    if (starts && json_at(state, "trial"))
        fail(data_dir, state, "did not start, or did not keep running");
    char *current = whole_program(data_dir, state, "current");
    if (starts && !current && !json_object_del(state, "current"))
        save(data_dir, state, NULL);
    return current;
}

bool binaries_on_trial(const json_t *state)
{
    const char *digest = json_str(state, "trial", "digest");
    return digest && strstr(child_program(), digest);
}

int binaries_pass(const char *data_dir, struct err *err)
{
    json_auto_t *state = binaries_state(data_dir);
    json_object_set(state, "current", json_at(state, "trial"));
    json_object_del(state, "trial");
    int rc = save(data_dir, state, err);
    if (!rc)
        alarm(0);
    return rc;
}
