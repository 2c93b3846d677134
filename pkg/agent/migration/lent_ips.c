/* See lent_ips.h. */
#include "migration/lent_ips.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/partition/unreachable.h"
#include "migration/sandbox_net.h"
#include "volume/volume.h"

#include <dirent.h>
#include <stdio.h>
#include <unistd.h>

#define REVIEW_MIN_US INT64_C(1000000)
#define REVIEW_US (300 * INT64_C(1000000))

struct lent_ips {
    struct task task;
    struct kubelet *kubelet;
    char *dir;            /* is there while the Node may list some */
    char *taken;          /* the folder of the plugin host-local */
    pthread_mutex_t lock; /* one review at a time; held over calls of the API, and before all other locks */
    atomic_bool any;
    int64_t pause_us; /* the task's: short at first, since other nodes are away at a start */
};

struct loan {
    char namespace[64], name[254], uid[64];
};

static char *bridge_of(const struct lent_ips *loans)
{
    mem_auto char *path = mem_printf("%s/containerd/bridge", loans->kubelet->data_dir);
    buf_auto struct buf name = BUF_INIT;
    file_read(&name, path, NULL);
    return mem_strdup(buf_str(&name));
}

static void set_on_bridge(const struct lent_ips *loans, const char *group, const char *setting,
                          const char *value)
{
    mem_auto char *bridge = bridge_of(loans);
    mem_auto char *path = mem_printf("/proc/sys/net/ipv4/%s/%s/%s", group, bridge, setting);
    FILE *file = fopen(path, "we");
    if (!file)
        return;
    fputs(value, file);
    fclose(file);
}

/* Pods here take a lent address for a neighbour's. The bridge answers for what is routed elsewhere. */
void lent_ips_notice_bridge(struct lent_ips *loans)
{
    if (!loans->any)
        return;
    set_on_bridge(loans, "neigh", "proxy_delay", "0");
    set_on_bridge(loans, "conf", "proxy_arp", "1");
}

void lent_ips_redirect(struct lent_ips *loans, const char *address)
{
    mem_auto char *bridge = bridge_of(loans);
    struct err err;
    if (sandbox_net_announce(bridge, address, &err))
        log_warn("kubelet", "%s", err.message);
}

static bool read_loan(struct loan *out, const char *path)
{
    buf_auto struct buf text = BUF_INIT;
    return !file_read(&text, path, NULL) &&
           sscanf(buf_str(&text), "%63s %253s %63s", out->namespace, out->name, out->uid) == 3;
}

/* In the place of its sandbox, with which the address would become free. */
static int reserve(const struct lent_ips *loans, const char *address, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", loans->taken, address);
    return volume_make_dirs(loans->taken, 0755, err) ?: file_replace(path, "lent", strlen("lent"), err);
}

static void take_back(const struct lent_ips *loans, const char *address, const char *path)
{
    mem_auto char *taken = mem_printf("%s/%s", loans->taken, address);
    if (!unlink(path))
        unlink(taken);
}

static bool is_over(struct client *client, const struct loan *loan, const char *address)
{
    json_auto_t *pod = NULL;
    struct err err;
    int rc = client_get(client, &kube_pods, loan->namespace, loan->name, &pod, &err);
    if (rc)
        return rc == ERR_NOT_FOUND;
    return strcmp(kube_uid(pod), loan->uid) != 0 || kube_pod_terminal(pod) ||
           strcmp(json_str(pod, "status", "podIP") ?: address, address) != 0;
}

/* A pod that is gone from here may live on beyond a cut. */
static bool sees_all(struct client *client)
{
    json_auto_t *away = NULL;
    struct err err;
    bool doubtful;
    return merge_gate_is_open(client, GATE_DESTROY, GATE_LOCAL) &&
           !unreachable_find(client, &away, &doubtful, &err) && !json_object_size(away);
}

/* Takes back what is no longer used, and has the Node list the rest. Under the lock. */
static int review(struct lent_ips *loans, struct err *err)
{
    struct kubelet *k = loans->kubelet;
    buf_auto struct buf list = BUF_INIT;
    struct dirent **entries = NULL;
    bool certain = sees_all(k->client);
    int count = scandir(loans->dir, &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        mem_auto struct dirent *entry = entries[i];
        mem_auto char *path = mem_printf("%s/%s", loans->dir, entry->d_name);
        struct loan loan;
        if (!read_loan(&loan, path))
            continue;
        if (certain && is_over(k->client, &loan, entry->d_name))
            take_back(loans, entry->d_name, path);
        else
            buf_printf(&list, "%s%s=%s", list.len ? "," : "", entry->d_name, loan.uid);
    }
    free(entries);
    json_auto_t *patch = json_pack("{s{s{ss?}}}", "metadata", "annotations", NETWORK_LENT, list.data);
    int rc =
        client_patch(k->client, &kube_nodes, NULL, NULL, k->node_name, CLIENT_PATCH_MERGE, patch, NULL, err);
    loans->any = rc || list.len;
    if (!loans->any)
        rmdir(loans->dir);
    lent_ips_notice_bridge(loans);
    return rc;
}

static int64_t review_task(struct task *task)
{
    struct lent_ips *loans = (struct lent_ips *)task;
    struct err err;
    pthread_mutex_lock(&loans->lock);
    if (review(loans, &err))
        log_warn("kubelet", "IP addresses of migrated pods: %s", err.message);
    pthread_mutex_unlock(&loans->lock);
    loans->pause_us = worker_backoff(loans->pause_us, REVIEW_MIN_US, REVIEW_US);
    return loans->any ? clock_mono_us() + loans->pause_us : POOL_NEVER;
}

int lent_ips_grant(struct lent_ips *loans, const struct kubelet_pod *pod, struct err *err)
{
    struct ip address, network;
    if (!ip_parse(&address, pod->ip) || !ip_parse_network(&network, loans->kubelet->pod_cidr) ||
        !ip_within(&address, &network))
        return 0;
    mem_auto char *path = mem_printf("%s/%s", loans->dir, pod->ip);
    mem_auto char *text = mem_printf("%s %s %s", pod->namespace, pod->name, pod->uid);
    pthread_mutex_lock(&loans->lock);
    int rc = volume_make_dirs(loans->dir, 0700, err) ?: file_replace_durably(path, text, strlen(text), err);
    if (!rc)
        rc = reserve(loans, pod->ip, err) ?: review(loans, err);
    pthread_mutex_unlock(&loans->lock);
    pool_schedule(loans->kubelet->pool, &loans->task, clock_mono_us() + REVIEW_US);
    return rc;
}

/* A cleanup has made the plugin forget them. False: there are none. */
static bool reserve_all(const struct lent_ips *loans)
{
    DIR *dir = opendir(loans->dir);
    struct ip address;
    struct err err;
    if (!dir)
        return false;
    for (const struct dirent *entry; (entry = readdir(dir));)
        if (ip_parse(&address, entry->d_name) && reserve(loans, entry->d_name, &err))
            log_warn("kubelet", "IP addresses of migrated pods: %s", err.message);
    closedir(dir);
    return true;
}

struct lent_ips *lent_ips_new(struct kubelet *k)
{
    struct lent_ips *loans = mem_zalloc(sizeof(*loans));
    loans->kubelet = k;
    loans->taken = mem_printf("%s/cni/networks/katena", k->data_dir);
    loans->dir = mem_printf("%s/cni/lent", k->data_dir);
    loans->any = reserve_all(loans);
    pthread_mutex_init(&loans->lock, NULL);
    task_init(&loans->task, review_task, NULL);
    if (loans->any)
        pool_schedule(k->pool, &loans->task, 0);
    return loans;
}

void lent_ips_free(struct lent_ips *loans)
{
    pthread_mutex_destroy(&loans->lock);
    free(loans->dir);
    free(loans->taken);
    free(loans);
}
