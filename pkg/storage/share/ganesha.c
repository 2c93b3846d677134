/* See ganesha.h. */
#include "share/ganesha.h"

#include "base/file.h"
#include "base/ip.h"
#include "base/listener.h"
#include "base/log_file.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "base/subprocess.h"
#include "base/thread.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "pack/flow.h"
#include "volume/claim_volume.h"
#include "volume/drivers/host_program.h"

#include <dirent.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PROGRAM "ganesha.nfsd"
#define START_MS 10000
#define LOOK_MS 50
#define EXIT_MS 5000
#define LOG_MAX (1 << 20)
#define HOST_NAME_LEN 63

struct instance {
    char *dir, *config, *pid_file, *log, *point, *link;
};

static struct instance instance_of(const char *data_dir, const char *volume)
{
    char *dir = mem_printf("%s/" CLAIM_VOLUME_SHARES "/%s", data_dir, volume);
    return (struct instance){dir,
                             mem_printf("%s/ganesha.conf", dir),
                             mem_printf("%s/pid", dir),
                             mem_printf("%s/log", dir),
                             mem_printf("%s/export", dir),
                             mem_printf("%s/volume", dir)};
}

static void instance_free(struct instance *g)
{
    char *const texts[] = {g->dir, g->config, g->pid_file, g->log, g->point, g->link};
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        free(texts[i]);
}
#define instance_auto __attribute__((cleanup(instance_free)))

int ganesha_check(struct err *err)
{
    mem_auto char *program = subprocess_find(PROGRAM);
    return program ? 0 : err_set(err, ERR_UNAVAILABLE, PROGRAM " is missing: install nfs-ganesha-vfs");
}

/* ---- its process ---- */

/* A descriptor of it; -1: it does not run. The id in the file may be another's by now. */
static int open_process(const struct instance *g)
{
    buf_auto struct buf pid = BUF_INIT, arguments = BUF_INIT;
    file_read(&pid, g->pid_file, NULL);
    long id = strtol(buf_str(&pid), NULL, 10);
    mem_auto char *path = mem_printf("/proc/%ld/cmdline", id);
    int fd = id > 0 ? (int)syscall(SYS_pidfd_open, (pid_t)id, 0) : -1;
    if (fd < 0 || (!file_read(&arguments, path, NULL) &&
                   memmem(buf_str(&arguments), arguments.len, g->config, strlen(g->config) + 1)))
        return fd;
    close(fd);
    return -1;
}

/* What it has written is in the host's page cache, and clients send again what they had not committed. */
static void stop(const struct instance *g)
{
    flow_auto_fd int process = open_process(g);
    if (process >= 0 && syscall(SYS_pidfd_send_signal, process, SIGKILL, NULL, 0) == 0)
        poll(&(struct pollfd){process, POLLIN, 0}, 1, EXIT_MS);
    unlink(g->pid_file);
    unlink(g->link);
}

struct launch {
    const struct instance *instance;
    const char *data_dir, *volume, *path;
    int rc;
    struct err *err;
};

/* A thread can have namespaces of its own. Clients take servers with one host name for the same server. The
 * mounts of other volumes must not stay busy. */
static void *launch_main(void *arg)
{
    struct launch *l = arg;
    const struct instance *g = l->instance;
    mem_auto char *storage = mem_printf("%s/storage", l->data_dir),
                  *pods = mem_printf("%s/pods", l->data_dir);
    const char *argv[] = {PROGRAM, "-f", g->config, "-p", g->pid_file, "-L", g->log, "-N", "NIV_CRIT", NULL};
    if (unshare(CLONE_NEWNS | CLONE_NEWUTS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0 ||
        sethostname(l->volume, strnlen(l->volume, HOST_NAME_LEN)) != 0 ||
        mount(l->path, g->point, NULL, MS_BIND, NULL) != 0) {
        l->rc = err_set_errno(l->err, "mount %s for " PROGRAM, l->path);
        return NULL;
    }
    mounts_detach_below(storage);
    mounts_detach_below(pods);
    l->rc = host_program_run(argv, 0, l->err);
    return NULL;
}

static bool is_listening(const json_t *export)
{
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM}, *address = NULL;
    mem_auto char *port = mem_printf("%d", (int)json_int_or(0, export, "port"));
    if (getaddrinfo(json_str_or_empty(export, "address"), port, &hints, &address))
        return false;
    flow_auto_fd int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    bool is_taken = bind(fd, address->ai_addr, address->ai_addrlen) != 0 && errno == EADDRINUSE;
    freeaddrinfo(address);
    return is_taken;
}

/* Otherwise another program's socket would be taken for that of the server. */
static int check_port(const json_t *export, struct err *err)
{
    int port = (int)json_int_or(0, export, "port");
    mem_auto char *holder = is_listening(export) ? listener_of(port) : NULL;
    return holder ? err_set(err, ERR_CONFLICT, "port %d of the export is in use by %s", port, holder) : 0;
}

/* It becomes a daemon before it reads its configuration. */
static int await_start(const struct instance *g, const json_t *export, struct err *err)
{
    for (int waited_ms = 0; waited_ms < START_MS; waited_ms += LOOK_MS) {
        flow_auto_fd int process = open_process(g);
        if (process >= 0 && is_listening(export))
            return 0;
        poll(NULL, 0, LOOK_MS);
    }
    return err_set(err, ERR_UNAVAILABLE, PROGRAM " does not start: see %s", g->log);
}

/* ---- its configuration ---- */

/* Pods on this node change the files too, so nothing is cached. The firewall chooses the clients. */
static char *configuration(const struct instance *g, const json_t *export)
{
    return mem_printf(
        "NFS_CORE_PARAM { Bind_Addr = %s; NFS_Port = %d; Protocols = 4; Enable_UDP = false;\n"
        "  Enable_NLM = false; Enable_RQUOTA = false; RPC_Ioq_ThrdMax = 16; }\n"
        "NFSv4 { Minor_Versions = 0, 1; Lease_Lifetime = 15; Grace_Period = 20; Only_Numeric_Owners = true;\n"
        "  RecoveryRoot = \"%s\"; }\n"
        "NFS_KRB5 { Active_krb5 = false; }\n"
        "MDCACHE { Dir_Chunk = 0; Entries_HWMark = 2000; }\n"
        "EXPORT { Export_Id = 1; Path = \"%s\"; Pseudo = /; Access_Type = RW; Squash = No_Root_Squash;\n"
        "  SecType = sys; PrivilegedPort = true; Attr_Expiration_Time = 0; FSAL { Name = VFS; } }\n",
        json_str_or_empty(export, "address"), (int)json_int_or(0, export, "port"), g->dir, g->point);
}

static bool is_serving(const struct instance *g, const char *config, const char *path)
{
    buf_auto struct buf before = BUF_INIT;
    mem_auto char *linked = claim_volume_path(g->link);
    flow_auto_fd int process = open_process(g);
    return process >= 0 && linked && !strcmp(linked, path) && !file_read(&before, g->config, NULL) &&
           !strcmp(buf_str(&before), config);
}

int ganesha_serve(const char *data_dir, const char *volume, const json_t *export, struct err *err)
{
    instance_auto struct instance g = instance_of(data_dir, volume);
    mem_auto char *config = configuration(&g, export);
    struct launch launch = {&g, data_dir, volume, json_str_or_empty(export, "path"), .err = err};
    pthread_t thread;
    log_file_limit(g.log, LOG_MAX);
    if (is_serving(&g, config, launch.path))
        return 0;
    if (!ip_parse(&(struct ip){0}, json_str_or_empty(export, "address")) || strpbrk(g.dir, "\"\\"))
        return err_set(err, ERR_INVALID, "the address of the node or the path %s cannot be exported", g.dir);
    stop(&g);
    if (check_port(export, err) || ganesha_check(err) || volume_make_dirs(g.point, 0700, err) ||
        file_replace(g.config, config, strlen(config), err))
        return err->code;
    if (symlink(launch.path, g.link) != 0)
        return err_set_errno(err, "link %s", g.link);
    if (thread_start(&thread, THREAD("ganesha"), launch_main, &launch, err))
        return err->code;
    pthread_join(thread, NULL);
    return launch.rc ?: await_start(&g, export, err);
}

void ganesha_stop(const char *data_dir, const char *volume)
{
    instance_auto struct instance g = instance_of(data_dir, volume);
    stop(&g);
}

void ganesha_remove(const char *data_dir, const char *volume)
{
    instance_auto struct instance g = instance_of(data_dir, volume);
    stop(&g);
    tree_remove(g.dir);
}

json_t *ganesha_volumes(const char *data_dir)
{
    mem_auto char *path = mem_printf("%s/" CLAIM_VOLUME_SHARES, data_dir);
    json_t *volumes = json_object();
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        instance_auto struct instance g = instance_of(data_dir, entry->d_name);
        if (*entry->d_name != '.' &&
            access(g.config, F_OK) == 0) /* the data directory may have a user's files */
            json_object_set_new(volumes, entry->d_name, json_true());
    }
    if (dir)
        closedir(dir);
    return volumes;
}
