/* Limits the node's own log under OpenRC, which appends it to /var/log/SERVICE.log and rotates nothing. */
#include "server.h"

#include "base/log_file.h"
#include "base/mem.h"
#include "base/worker.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define LOG_BYTES (10 << 20)
#define CHECK_US INT64_C(20000000)

/* The caller's. NULL: standard error goes elsewhere, which is the user's to look after. */
static char *find_path(void)
{
    const char *service = getenv("RC_SVCNAME");
    if (!service || !(fcntl(STDERR_FILENO, F_GETFL) & O_APPEND))
        return NULL;
    mem_auto char *name = mem_printf("%s.log", service), *path = realpath("/proc/self/fd/2", NULL);
    return path && !strcmp(strrchr(path, '/') + 1, name) ? mem_strdup(path) : NULL;
}

void server_log_limit(void)
{
    mem_auto char *path = find_path();
    if (path)
        log_file_limit(path, LOG_BYTES);
}

static int64_t pass(void *arg)
{
    (void)arg;
    server_log_limit();
    return CHECK_US;
}

struct worker *server_log_start(void)
{
    mem_auto char *path = find_path();
    if (!path)
        return NULL;
    struct worker *worker = mem_zalloc(sizeof(*worker));
    worker_init(worker, pass, NULL);
    worker_start(worker, "log-limit");
    return worker;
}

void server_log_stop(struct worker *worker)
{
    if (!worker)
        return;
    worker_stop(worker);
    worker_free(worker);
    free(worker);
}
