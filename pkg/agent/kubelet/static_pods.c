/* See static_pods.h. */
#include "kubelet/static_pods.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wakeups.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/static_pod_plan.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define RETRY_US (10 * INT64_C(1000000))
/* An editor moves the old file away before it writes the new one. */
#define SETTLE_US INT64_C(300000)

struct static_pods {
    struct kubelet *kubelet;
    char *dir;
    struct task change_task, task;
    /* task: */
    json_t *told; /* by file: what is wrong with it */
};

/* One pass over files and pods. */
struct pass {
    struct static_pods *s;
    json_t *node;
    json_t *wanted; /* by file: its Pod; null: it cannot be used, and what it has made stays */
    json_t *told;
    bool again;
};

static void complain(struct pass *p, const char *file, const struct err *err)
{
    p->again |= err->code != ERR_INVALID && err->code != ERR_BAD_REQUEST; /* else, until the file changes */
    json_object_set_new(p->told, file, json_string(err->message));
    if (!strcmp(json_str_or_empty(p->s->told, file), err->message))
        return;
    log_warn("kubelet", "static pod of %s: %s", file, err->message);
    event_record_kind(p->s->kubelet->events, "v1", "Node", p->node, EVENT_WARNING, "FailedStaticPod",
                      "%s: %s", file, err->message);
}

static bool is_manifest(const char *name)
{
    const char *ending = strrchr(name, '.');
    return ending && (!strcmp(ending, ".yaml") || !strcmp(ending, ".yml") || !strcmp(ending, ".json"));
}

static void read_file(struct pass *p, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", p->s->dir, name);
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    struct stat st;
    if (*name == '.' || (stat(path, &st) == 0 && !S_ISREG(st.st_mode)))
        return;
    if (!is_manifest(name)) {
        if (!json_object_get(p->s->told, name))
            log_info("kubelet",
                     "%s is ignored: the names of static pod files must end in .yaml, .yml or .json", path);
        json_object_set_new_nocheck(p->told, name, json_true());
        return;
    }
    json_t *pod =
        file_read(&text, path, &err) ? NULL : static_pod_new(name, buf_str(&text), text.len, p->node, &err);
    if (!pod)
        complain(p, name, &err);
    json_object_set_new(p->wanted, name, pod ? pod : json_null());
}

static int read_files(struct pass *p, struct err *err)
{
    DIR *dir = opendir(p->s->dir);
    if (!dir)
        return errno == ENOENT ? 0 : err_set_errno(err, "read %s", p->s->dir);
    for (struct dirent *entry; (entry = readdir(dir));)
        read_file(p, entry->d_name);
    closedir(dir);
    return 0;
}

/* Tried under another name, as its own is taken. */
static int check_successor(struct client *client, const json_t *pod, struct err *err)
{
    json_auto_t *trial = json_deep_copy(pod);
    json_t *metadata = json_object_get(trial, "metadata");
    json_object_set_new(metadata, "name", json_sprintf("%s-next", kube_name(pod)));
    const struct client_request request = {.verb = CLIENT_CREATE,
                                           .resource = kube_pods,
                                           .namespace = kube_namespace(pod),
                                           .body = trial,
                                           .dry_run = true};
    int rc = client_do(client, &request, NULL, err);
    return rc == ERR_INVALID || rc == ERR_BAD_REQUEST
               ? rc
               : 0; /* a quota may have room once the old one is gone */
}

/* One that was evicted for what it took of the disk is made anew once there is room. */
static bool is_to_return(struct pass *p, const json_t *pod)
{
    const struct kubelet *k = p->s->kubelet;
    bool evicted = kube_pod_terminal(pod) && !strcmp(json_str_or_empty(pod, "status", "reason"), "Evicted");
    p->again |= evicted;
    return evicted && !k->disk_pressure;
}

static void keep_or_delete(struct pass *p, const json_t *pod)
{
    struct client *client = p->s->kubelet->client;
    const json_t *wanted = json_object_get(p->wanted, static_pod_file(pod));
    struct err err;
    if (kube_deleting(pod) || json_is_null(wanted) || (static_pod_same(wanted, pod) && !is_to_return(p, pod)))
        return;
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
    int rc = wanted ? check_successor(client, wanted, &err) : 0;
    if (!rc)
        rc = client_delete(client, &kube_pods, kube_namespace(pod), kube_name(pod), options, &err);
    if (rc && rc != ERR_NOT_FOUND)
        complain(p, static_pod_file(pod), &err);
}

/* A file's new pod comes when its old one has gone. */
static void reconcile(struct pass *p, const json_t *pods)
{
    json_auto_t *missing = json_copy(p->wanted);
    const char *file;
    size_t i;
    json_t *pod;
    struct err err;
    json_array_foreach(pods, i, pod)
    {
        if (!static_pod_file(pod))
            continue;
        keep_or_delete(p, pod);
        /* In other namespaces, anybody may have written the annotation. */
        if (!strcmp(kube_namespace(json_object_get(missing, static_pod_file(pod))), kube_namespace(pod)))
            json_object_del(missing, static_pod_file(pod));
    }
    json_object_foreach(missing, file, pod)
    {
        if (!json_is_null(pod) &&
            client_create(p->s->kubelet->client, &kube_pods, kube_namespace(pod), pod, NULL, &err))
            complain(p, file, &err);
    }
}

static int64_t run(struct task *task)
{
    struct static_pods *s = (struct static_pods *)((char *)task - offsetof(struct static_pods, task));
    struct kubelet *k = s->kubelet;
    mem_auto char *selector = mem_printf("spec.nodeName=%s", k->node_name);
    json_auto_t *node = NULL, *pods = NULL, *wanted = json_object();
    struct err err;
    merge_gate_await(k->client, GATE_LOCAL, &k->stopping);
    int rc = client_get(k->client, &kube_nodes, NULL, k->node_name, &node, &err);
    struct pass p = {.s = s, .node = node, .wanted = wanted, .told = json_object()};
    if (!rc)
        rc = read_files(&p, &err);
    if (!rc)
        rc = client_list(k->client, &kube_pods, NULL, NULL, selector, &pods, &err);
    if (rc)
        log_warn("kubelet", "static pods: %s", err.message);
    else
        reconcile(&p, pods);
    json_decref(s->told);
    s->told = p.told;
    return rc || p.again ? clock_mono_us() + RETRY_US : POOL_NEVER;
}

static int64_t changed(struct task *task)
{
    struct static_pods *s = (struct static_pods *)((char *)task - offsetof(struct static_pods, change_task));
    pool_schedule(s->kubelet->pool, &s->task, clock_mono_us() + SETTLE_US);
    return POOL_NEVER;
}

void static_pods_notice(struct static_pods *s, const json_t *pod)
{
    if (static_pod_file(pod))
        changed(&s->change_task);
}

struct static_pods *static_pods_new(struct kubelet *k)
{
    struct static_pods *s = mem_alloc(sizeof(*s));
    *s = (struct static_pods){.kubelet = k, .dir = mem_printf("%s/pod-manifests", k->data_dir)};
    task_init(&s->change_task, changed, NULL);
    task_init(&s->task, run, NULL);
    return s;
}

void static_pods_start(struct static_pods *s)
{
    struct err err;
    if (volume_make_dirs(s->dir, 0750, &err) ||
        wakeups_on_directory(s->kubelet->wakeups, s->dir, &s->change_task, &err))
        log_warn("kubelet", "static pods: %s", err.message);
}

void static_pods_free(struct static_pods *s)
{
    pool_cancel(s->kubelet->pool, &s->change_task);
    pool_cancel(s->kubelet->pool, &s->task);
    json_decref(s->told);
    free(s->dir);
    free(s);
}
