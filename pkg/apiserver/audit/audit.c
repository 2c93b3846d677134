/* See audit.h. */
#include "audit/audit.h"

#include "audit/policy.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mkdirs.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "codec/yaml.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

struct audit {
    json_t *policy;
    char *path; /* NULL: standard output */
    long max_mib, max_backup, max_days;
    pthread_mutex_t lock;
    int fd;
    off_t size;
    unsigned long lost; /* events since the last that was written */
};

static int open_file(struct audit *a)
{
    a->fd = a->path ? open(a->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600)
                    : fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
    a->size = a->fd < 0 ? 0 : lseek(a->fd, 0, SEEK_END);
    return a->fd;
}

/* The path with a text before its extension; the caller's. */
static char *path_with(const struct audit *a, const char *text)
{
    const char *dot = strrchr(a->path, '.');
    int stem = (int)(dot && !strchr(dot, '/') ? (size_t)(dot - a->path) : strlen(a->path));
    return mem_printf("%.*s-%s%s", stem, a->path, text, a->path + stem);
}

static void remove_old(const struct audit *a)
{
    mem_auto char *pattern = path_with(a, "[0-9][0-9][0-9][0-9]-*T*.[0-9][0-9][0-9]");
    glob_t found = {0};
    struct stat file;
    glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        bool too_many = a->max_backup && found.gl_pathc - i > (size_t)a->max_backup;
        bool too_old = a->max_days && !stat(found.gl_pathv[i], &file) &&
                       (clock_wall_us() / 1000000 - file.st_mtime) / 86400 >= a->max_days;
        if (too_many || too_old)
            unlink(found.gl_pathv[i]);
    }
    globfree(&found);
}

static void rotate(struct audit *a)
{
    char now[TIMEFMT_MAX];
    timefmt_micro(now, clock_wall_us());
    now[13] = now[16] = '-';
    now[23] = '\0';
    mem_auto char *full = path_with(a, now);
    if (!access(full, F_OK) || (rename(a->path, full) && errno != ENOENT))
        return;
    close(a->fd);
    open_file(a);
    remove_old(a);
}

static bool append(struct audit *a, const struct buf *line)
{
    if (a->path && a->size > 0 && a->size + (int64_t)line->len > (int64_t)a->max_mib << 20)
        rotate(a);
    if (a->fd < 0 && open_file(a) < 0)
        return false;
    for (size_t done = 0; done < line->len;) {
        ssize_t n = write(a->fd, line->data + done, line->len - done);
        if (n <= 0)
            return false;
        done += (size_t)n;
        a->size += n;
    }
    return true;
}

void audit_write(struct audit *a, const json_t *event)
{
    buf_auto struct buf line = BUF_INIT;
    json_dump_buf(&line, event);
    buf_putc(&line, '\n');
    pthread_mutex_lock(&a->lock);
    /* What failed may have left half a line. */
    bool written = (!a->lost || append(a, &(struct buf){(char *)"\n", 1, 0})) && append(a, &line);
    if (!written && !a->lost)
        log_error("audit", "events are being lost: %s", strerror(errno));
    if (written && a->lost)
        log_warn("audit", "%lu events were lost", a->lost);
    a->lost = written ? 0 : a->lost + 1;
    pthread_mutex_unlock(&a->lock);
}

/* ---- start and end ---- */

static int read_number(long *out, const char *name, const char *text, struct err *err)
{
    if (!*text || strlen(text) > 6 || text[strspn(text, "0123456789")])
        return err_set(err, ERR_BAD_REQUEST, "audit-log-%s takes a number, not \"%s\"", name, text);
    *out = strtol(text, NULL, 10);
    return 0;
}

static int read_policy(struct audit *a, const char *path, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, err))
        return err_wrap(err, "audit-policy-file");
    a->policy = yaml_parse(buf_str(&text), text.len, err);
    return !a->policy || audit_policy_check(a->policy, err) ? err_wrap(err, "%s", path) : 0;
}

static int read_options(struct audit *a, const struct audit_options *options, struct err *err)
{
    /* Whoever names an age expects the files to last that long, so Kubernetes' higher default applies. */
    const char *usual_count = options->max_age ? "100" : "10";
    if (read_number(&a->max_mib, "maxsize", options->max_size ?: "0", err) ||
        read_number(&a->max_backup, "maxbackup", options->max_backup ?: usual_count, err) ||
        read_number(&a->max_days, "maxage", options->max_age ?: "0", err))
        return err->code;
    a->max_mib = a->max_mib ?: 100;
    return read_policy(a, options->policy_file, err);
}

int audit_check(const struct audit_options *options, struct err *err)
{
    struct audit a = {0};
    struct stat st;
    int rc = read_options(&a, options, err);
    json_decref(a.policy);
    if (rc || !strcmp(options->path, "-"))
        return rc;
    if (stat(options->path, &st) ? errno == ENOTDIR : S_ISDIR(st.st_mode))
        return err_set(err, ERR_BAD_REQUEST, "audit-log-path: %s cannot be a file", options->path);
    return 0;
}

int audit_check_writable(const struct audit_options *options, struct err *err)
{
    mem_auto char *copy = mem_strdup(options->path);
    char *path = copy;
    while (access(path, F_OK) != 0 && errno == ENOENT && strcmp(path, ".") != 0)
        path = dirname(path);
    if (!strcmp(options->path, "-") || !faccessat(AT_FDCWD, path, W_OK, AT_EACCESS))
        return 0;
    return err_set_errno(err, "audit-log-path: cannot write to %s", path);
}

int audit_open(struct audit **out, const struct audit_options *options, struct err *err)
{
    static const struct audit_options none;
    if (!memcmp(options, &none, sizeof(none)))
        return 0;
    if (!options->policy_file || !options->path)
        return err_set(err, ERR_BAD_REQUEST,
                       "an audit log requires both audit-policy-file and audit-log-path");
    struct audit *a = *out = mem_alloc(sizeof(*a));
    *a = (struct audit){.path = strcmp(options->path, "-") ? mem_strdup(options->path) : NULL, .fd = -1};
    pthread_mutex_init(&a->lock, NULL);
    if (read_options(a, options, err) || (a->path && mkdirs_above(a->path, 0700, err)))
        return err->code;
    if (a->path)
        remove_old(a);
    return open_file(a) < 0 ? err_set_errno(err, "open the audit log %s", options->path) : 0;
}

void audit_close(struct audit *a)
{
    if (!a)
        return;
    if (a->fd >= 0)
        close(a->fd);
    pthread_mutex_destroy(&a->lock);
    json_decref(a->policy);
    free(a->path);
    free(a);
}

const json_t *audit_policy(const struct audit *a)
{
    return a->policy;
}
