/*
 * See http_host_logs.h. Pods with a hostPath can write there, so no symlink may lead outside the directory,
 * and no device or pipe is opened.
 */
#include "http/paths/http_host_logs.h"

#include "base/mem.h"
#include "base/url.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PREFIX "/logs"
#define FOLDER "/var/log"
#define NAMES_MAX 10000

bool http_host_logs_has(const char *path)
{
    return !strcmp(path, PREFIX) || !strncmp(path, PREFIX "/", strlen(PREFIX "/"));
}

/* For reading, if it is a regular file or a directory; else -1. */
static int open_below(const char *path, struct stat *st)
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};
    mem_auto char *below = mem_printf(".%s", path + strlen(PREFIX));
    int root = open(FOLDER, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (root < 0)
        return -1;
    int found = (int)syscall(SYS_openat2, root, below, &how, sizeof(how));
    close(root);
    if (found < 0)
        return -1;
    char name[64];
    snprintf(name, sizeof(name), "/proc/self/fd/%d", found);
    bool plain = fstat(found, st) == 0 && (S_ISREG(st->st_mode) || S_ISDIR(st->st_mode));
    int fd = plain ? open(name, O_RDONLY | O_CLOEXEC) : -1;
    close(found);
    return fd;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Encoded, so that they need no escapes in HTML, and with a slash behind those of directories. At most max.
 */
static size_t read_names(DIR *dir, char **names, size_t max)
{
    size_t count = 0;
    for (const struct dirent *entry; count < max && (entry = readdir(dir));) {
        if (!strcmp(entry->d_name, ".") || !strcmp(entry->d_name, ".."))
            continue;
        buf_auto struct buf name = BUF_INIT;
        url_put_encoded(&name, entry->d_name);
        names[count++] = mem_printf("%s%s", buf_str(&name), entry->d_type == DT_DIR ? "/" : "");
    }
    qsort(names, count, sizeof(*names), by_name);
    return count;
}

static void make_index(struct http_request *request, struct buf *body)
{
    struct stat st;
    int fd = open_below(request->path, &st);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    mem_auto char **names = mem_alloc((NAMES_MAX + 1) * sizeof(*names));
    size_t count = dir ? read_names(dir, names, NAMES_MAX + 1) : 0;
    if (dir)
        closedir(dir);
    else if (fd >= 0)
        close(fd);
    buf_puts(body, "<!doctype html>\n<pre>\n");
    for (size_t i = 0; i < count; i++) {
        buf_printf(body, "<a href=\"%s\">%s</a>\n", names[i], names[i]);
        free(names[i]);
    }
    buf_printf(body, "%s</pre>\n",
               count > NAMES_MAX ? "(there may be more files: request them by name)\n" : "");
}

/* The links of an index are relative to its directory. */
static enum MHD_Result add_slash(struct http_request *request)
{
    mem_auto char *location = mem_printf("%.*s/", (int)strcspn(request->uri, "?"), request->uri);
    struct MHD_Response *response = MHD_create_response_from_buffer(0, (void *)"", MHD_RESPMEM_PERSISTENT);
    MHD_add_response_header(response, "Location", location);
    return http_queue(request, MHD_HTTP_MOVED_PERMANENTLY, response);
}

/* As far as it is written now. Takes fd. */
static enum MHD_Result reply_file(struct http_request *request, int fd, off_t size)
{
    struct MHD_Response *response = MHD_create_response_from_fd64((uint64_t)size, fd);
    if (!response) {
        close(fd);
        return MHD_NO;
    }
    MHD_add_response_header(response, "Content-Type", "text/plain; charset=utf-8");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    return http_queue(request, MHD_HTTP_OK, response);
}

enum MHD_Result http_host_logs_run(struct http_request *request)
{
    struct stat st;
    if (http_argument(request, "query")) {
        err_set(&request->err, ERR_BAD_REQUEST,
                "log queries are not supported: request a file below " PREFIX "/");
        return http_reply_err(request);
    }
    int fd = open_below(request->path, &st);
    if (fd < 0) {
        err_set(&request->err, ERR_NOT_FOUND, "this node has no such file to read below " FOLDER);
        return http_reply_err(request);
    }
    if (S_ISREG(st.st_mode))
        return reply_file(request, fd, st.st_size);
    close(fd);
    if (request->path[strlen(request->path) - 1] != '/')
        return add_slash(request);
    return http_reply_made(request, "text/html; charset=utf-8", "", make_index);
}
