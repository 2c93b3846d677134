/* katena server --write-kubeconfig FILE, as k3s has it. */
#include "server.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"

#include <libgen.h>
#include <string.h>
#include <sys/stat.h>

static bool has_content(const char *path, const struct buf *text)
{
    buf_auto struct buf old = BUF_INIT;
    return !file_read(&old, path, NULL) && !strcmp(buf_str(&old), buf_str(text));
}

static int copy(const char *source, const char *named, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    mem_auto char *path = realpath(named, NULL) ?: mem_strdup(named); /* a symbolic link stays one */
    mem_auto char *parent = mem_strdup(path);
    struct stat st;
    if (!stat(path, &st) && !S_ISREG(st.st_mode))
        return err_set(err, ERR_INVALID, "it is not a regular file");
    if (file_read(&text, source, err))
        return err->code;
    mkdir(dirname(parent), 0700); /* such as ~/.kube; if that fails, so does the write */
    return has_content(path, &text) ? 0 : file_replace(path, buf_str(&text), text.len, err);
}

void server_copy_kubeconfig(const char *source, const char *path)
{
    struct err err;
    if (path && copy(source, path, &err))
        log_error("server", "cannot write the kubeconfig to %s: %s", path, err.message);
}
