/* See model.h. */
#include "scheduler/model.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "object/quantity.h"
#include "scheduler/domains.h"
#include "scheduler/images.h"
#include "scheduler/index.h"

#include <stdio.h>
#include <string.h>

void sched_model_init(struct sched_model *m)
{
    *m = (struct sched_model){.bucket_count = 64,
                              .domains = sched_domains_new(),
                              .namespaces = json_object(),
                              .budgets = json_object(),
                              .images = json_object()};
    m->buckets = mem_calloc(m->bucket_count, sizeof(struct sched_pod *));
}

void sched_node_free(struct sched_node *n)
{
    if (!n)
        return;
    free(n->name);
    json_decref(n->labels);
    json_decref(n->taints);
    json_decref(n->allocatable_json);
    json_decref(n->told);
    json_decref(n->ingress_ports);
    json_decref(n->ports);
    json_decref(n->disks);
    free(n->images);
    sched_resources_free(&n->allocatable);
    sched_resources_free(&n->requested);
    free(n);
}

void sched_pod_free(struct sched_pod *p)
{
    if (!p)
        return;
    free(p->key);
    free(p->uid);
    free(p->node);
    json_decref(p->labels);
    json_decref(p->affinity);
    json_decref(p->ports);
    json_decref(p->disks);
    sched_resources_free(&p->requests);
    free(p);
}

static void chain_free(struct sched_model *m, struct sched_pod *p)
{
    for (struct sched_pod *next; p; p = next) {
        next = p->chain;
        sched_index_remove(m, p);
        sched_pod_free(p);
    }
}

void sched_model_free(struct sched_model *m)
{
    for (size_t i = 0; i < m->node_count; i++)
        sched_node_free(m->nodes[i]);
    for (size_t i = 0; i < m->bucket_count; i++)
        chain_free(m, m->buckets[i]);
    chain_free(m, m->nominated);
    sched_domains_free(m->domains);
    json_decref(m->namespaces);
    json_decref(m->budgets);
    json_decref(m->images);
    json_decref(m->preference);
    free(m->nodes);
    free(m->buckets);
}

uint64_t sched_digest_more(uint64_t digest, const char *text)
{
    return fnv64_text(digest, text);
}

uint64_t sched_digest(const char *text)
{
    return sched_digest_more(FNV64_START, text);
}

/* The index of a node, or where it belongs. */
static size_t node_index(const struct sched_model *m, const char *name, bool *found)
{
    size_t low = 0, high = m->node_count;
    while (low < high) {
        size_t mid = (low + high) / 2;
        int order = strcmp(m->nodes[mid]->name, name);
        if (order == 0) {
            *found = true;
            return mid;
        }
        if (order < 0)
            low = mid + 1;
        else
            high = mid;
    }
    *found = false;
    return low;
}

struct sched_node *sched_model_node(const struct sched_model *m, const char *name)
{
    bool found;
    size_t i = node_index(m, name, &found);
    return found ? m->nodes[i] : NULL;
}

static void count_users(json_t *counts, const json_t *used, int sign)
{
    size_t i;
    json_t *item;
    json_array_foreach(used, i, item)
    {
        const char *name = json_string_value(item);
        int64_t users = json_int_or(0, counts, name) + sign;
        if (users > 0)
            json_set_int(counts, name, users);
        else
            json_object_del(counts, name);
    }
}

void sched_node_account(struct sched_node *n, const struct sched_pod *p, int sign)
{
    n->requested.cpu_milli += sign * p->requests.cpu_milli;
    n->requested.memory += sign * p->requests.memory;
    n->requested.ephemeral += sign * p->requests.ephemeral;
    n->score_cpu_milli += sign * p->score_cpu_milli;
    n->score_memory += sign * p->score_memory;
    n->pod_count += sign;
    const char *name;
    json_t *value;
    json_object_foreach(p->requests.extended, name, value)
    {
        if (!n->requested.extended)
            n->requested.extended = json_object();
        json_set_int(n->requested.extended, name,
                     json_int_or(0, n->requested.extended, name) + sign * json_integer_value(value));
    }
    count_users(n->ports, p->ports, sign);
    count_users(n->disks, p->disks, sign);
}

struct sched_node *sched_node_trial(const struct sched_node *node)
{
    struct sched_node *n = mem_dup(node, sizeof(*node));
    n->name = mem_strdup(node->name);
    json_incref(n->labels);
    json_incref(n->taints);
    json_incref(n->allocatable_json);
    json_incref(n->told);
    json_incref(n->ingress_ports);
    json_incref(n->allocatable.extended);
    n->requested.extended = json_copy(node->requested.extended);
    n->ports = json_copy(node->ports);
    n->disks = json_copy(node->disks);
    n->images = NULL; /* it is not scored */
    n->image_count = 0;
    return n;
}

static void node_load(struct sched_node *n, const json_t *node)
{
    json_decref(n->labels);
    json_decref(n->taints);
    json_decref(n->allocatable_json);
    json_decref(n->told);
    json_decref(n->ingress_ports);
    sched_resources_free(&n->allocatable);
    n->told = needs_told(node);
    n->ingress_ports = network_ingress_ports(node);
    n->labels = json_incref(json_at(node, "metadata", "labels"));
    n->taints = json_incref(json_at(node, "spec", "taints"));
    n->allocatable_json = json_incref(json_at(node, "status", "allocatable"));
    n->unschedulable = json_bool_at(node, "spec", "unschedulable");

    /* A resource list has the form of a container's requests. */
    int64_t unused_cpu, unused_memory;
    json_auto_t *as_pod =
        json_pack("{s{s[{s{sO*}}]}}", "spec", "containers", "resources", "requests", n->allocatable_json);
    sched_requests(as_pod, &n->allocatable, &unused_cpu, &unused_memory);
    const char *pods = json_str(n->allocatable_json, "pods");
    if (!pods || !quantity_value(pods, &n->allocatable_pods))
        n->allocatable_pods = json_int_or(0, n->allocatable_json, "pods");
}

static void arrive(void *arg, struct sched_pod *p)
{
    struct sched_node *n = arg;
    if (strcmp(p->node, n->name) != 0)
        return;
    p->at = n;
    sched_node_account(n, p, 1);
}

static void depart(void *node, struct sched_pod *p)
{
    if (p->at == node)
        p->at = NULL;
}

static void visit_pods_on(struct sched_model *m, struct sched_node *n,
                          void (*fn)(void *node, struct sched_pod *pod))
{
    struct sched_found found = {0};
    sched_find_on_node(&found, m, n->name);
    sched_found_visit(&found, fn, n);
}

static void renumber(struct sched_model *m, size_t from)
{
    for (size_t i = from; i < m->node_count; i++)
        m->nodes[i]->place = i;
    sched_domains_forget(m->domains);
}

bool sched_model_set_node(struct sched_model *m, const json_t *node)
{
    bool found;
    size_t at = node_index(m, kube_name(node), &found);
    if (found) {
        struct sched_node *n = m->nodes[at];
        sched_images_set(m, n, json_at(node, "status", "images"));
        json_auto_t *told = needs_told(node), *ingress_ports = network_ingress_ports(node);
        if (json_equal(n->told, told) && kube_equal(n->ingress_ports, ingress_ports) &&
            kube_equal(n->labels, json_at(node, "metadata", "labels")) &&
            kube_equal(n->taints, json_at(node, "spec", "taints")) &&
            kube_equal(n->allocatable_json, json_at(node, "status", "allocatable")) &&
            n->unschedulable == json_bool_at(node, "spec", "unschedulable"))
            return false;
        sched_domains_forget(m->domains);
        node_load(n, node);
        return true;
    }
    if (m->node_count == m->node_cap) {
        m->node_cap = m->node_cap ? m->node_cap * 2 : 8;
        m->nodes = mem_reallocarray(m->nodes, m->node_cap, sizeof(struct sched_node *));
    }
    memmove(m->nodes + at + 1, m->nodes + at, (m->node_count - at) * sizeof(struct sched_node *));
    m->node_count++;
    struct sched_node *n = m->nodes[at] = mem_zalloc(sizeof(*n));
    n->name = mem_strdup(kube_name(node));
    n->ports = json_object();
    n->disks = json_object();
    node_load(n, node);
    sched_images_set(m, n, json_at(node, "status", "images"));
    renumber(m, at);
    visit_pods_on(m, n, arrive);
    return true;
}

void sched_model_remove_node(struct sched_model *m, const char *name)
{
    bool found;
    size_t at = node_index(m, name, &found);
    if (!found)
        return;
    visit_pods_on(m, m->nodes[at], depart);
    sched_images_set(m, m->nodes[at], NULL);
    sched_node_free(m->nodes[at]);
    m->node_count--;
    memmove(m->nodes + at, m->nodes + at + 1, (m->node_count - at) * sizeof(struct sched_node *));
    renumber(m, at);
}

bool sched_model_set_namespace(struct sched_model *m, const char *name, json_t *labels)
{
    const json_t *old = json_object_get(m->namespaces, name);
    if (old && kube_equal(old, labels))
        return false;
    json_object_set_new(m->namespaces, name, labels ? json_incref(labels) : json_object());
    return true;
}

void sched_model_remove_namespace(struct sched_model *m, const char *name)
{
    json_object_del(m->namespaces, name);
}

void sched_model_each_pod(const struct sched_model *m, bool (*fn)(void *arg, const struct sched_pod *pod),
                          void *arg)
{
    for (size_t i = 0; i < m->bucket_count; i++) {
        for (struct sched_pod *p = m->buckets[i]; p; p = p->chain) {
            if (!fn(arg, p))
                return;
        }
    }
}

static struct sched_pod **pod_link(const struct sched_model *m, const char *key)
{
    struct sched_pod **link = &m->buckets[sched_digest(key) & (m->bucket_count - 1)];
    while (*link && strcmp((*link)->key, key) != 0)
        link = &(*link)->chain;
    return link;
}

struct sched_pod *sched_model_pod(const struct sched_model *m, const char *key)
{
    return *pod_link(m, key);
}

static json_t *host_ports(const json_t *pod)
{
    json_auto_t *all = network_pod_ports(pod);
    json_t *ports = NULL, *port;
    size_t i;
    json_array_foreach(all, i, port)
    {
        int64_t number = json_int_or(0, port, "hostPort");
        const char *protocol = json_str_or_empty(port, "protocol");
        const char *ip = json_str_or_empty(port, "hostIP");
        if (number <= 0)
            continue;
        ports = ports ?: json_array();
        json_array_append_new(ports, json_sprintf("%s %s %lld", *protocol ? protocol : "TCP",
                                                  *ip ? ip : "0.0.0.0", (long long)number));
    }
    return ports;
}

static json_t *inline_disks(const json_t *pod)
{
    json_t *disks = NULL, *volume;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        const char *iqn = json_str(volume, "iscsi", "iqn");
        if (!iqn)
            continue;
        disks = disks ?: json_array();
        json_array_append_new(
            disks, json_sprintf("%s %s", json_bool_at(volume, "iscsi", "readOnly") ? "ro" : "rw", iqn));
    }
    return disks;
}

/* What a pod says about being near others; NULL: nothing. */
static json_t *pod_affinity(const json_t *pod)
{
    json_t *affinity = json_at(pod, "spec", "affinity");
    bool others = json_object_get(affinity, "podAffinity") || json_object_get(affinity, "podAntiAffinity");
    return others ? json_incref(affinity) : NULL;
}

struct sched_pod *sched_pod_new(const json_t *pod)
{
    struct sched_pod *p = mem_zalloc(sizeof(*p));
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    p->key = mem_strdup(key);
    p->namespace_len = strlen(kube_namespace(pod));
    p->uid = mem_strdup(kube_uid(pod));
    const char *node = json_str_or_empty(pod, "spec", "nodeName");
    p->node = *node ? mem_strdup(node) : NULL;
    p->labels = json_incref(json_at(pod, "metadata", "labels"));
    p->affinity = pod_affinity(pod);
    p->priority = (int)json_int_or(0, pod, "spec", "priority");
    p->deleting = kube_deleting(pod);
    p->preempted =
        p->deleting && !strcmp(json_str_or_empty(kube_condition(pod, "DisruptionTarget"), "reason"),
                               "PreemptionByScheduler");
    p->started_us = kube_time(json_str(pod, "status", "startTime"));
    p->ports = host_ports(pod);
    p->disks = inline_disks(pod);
    const char *controller = json_str(kube_controller(pod), "uid");
    p->controller = controller ? sched_digest(controller) : 0;
    sched_requests(pod, &p->requests, &p->score_cpu_milli, &p->score_memory);
    return p;
}

bool sched_model_remove_pod(struct sched_model *m, const char *key)
{
    struct sched_pod **link = pod_link(m, key);
    struct sched_pod *p = *link;
    if (!p)
        return false;
    if (p->at)
        sched_node_account(p->at, p, -1);
    sched_index_remove(m, p);
    *link = p->chain;
    m->pod_count--;
    sched_pod_free(p);
    return true;
}

static void grow(struct sched_model *m)
{
    struct sched_pod **old = m->buckets;
    size_t count = m->bucket_count;
    m->bucket_count *= 2;
    m->buckets = mem_calloc(m->bucket_count, sizeof(struct sched_pod *));
    for (size_t i = 0; i < count; i++) {
        for (struct sched_pod *p = old[i], *next; p; p = next) {
            next = p->chain;
            struct sched_pod **bucket = &m->buckets[sched_digest(p->key) & (m->bucket_count - 1)];
            p->chain = *bucket;
            *bucket = p;
        }
    }
    free(old);
}

static void share(json_t **own, json_t *other)
{
    if (!json_equal(*own, other))
        return;
    json_incref(other);
    json_decref(*own);
    *own = other;
}

/* The pods of a controller mostly say the same, which is kept once. */
static void share_with_sibling(const struct sched_model *m, struct sched_pod *p)
{
    const struct sched_pod *sibling = p->controller ? sched_index_sibling(m, p) : NULL;
    if (!sibling)
        return;
    share(&p->labels, sibling->labels);
    share(&p->affinity, sibling->affinity);
}

static void put_pod(struct sched_model *m, struct sched_pod *p)
{
    sched_model_remove_pod(m, p->key);
    if (!p->node) {
        sched_pod_free(p);
        return;
    }
    if (m->pod_count >= m->bucket_count)
        grow(m);
    struct sched_pod **bucket = &m->buckets[sched_digest(p->key) & (m->bucket_count - 1)];
    p->chain = *bucket;
    *bucket = p;
    m->pod_count++;
    if (p->priority < m->priority_floor)
        m->priority_floor = p->priority;
    share_with_sibling(m, p);
    sched_index_add(m, p);
    p->at = sched_model_node(m, p->node);
    if (p->at)
        sched_node_account(p->at, p, 1);
}

void sched_model_set_pod(struct sched_model *m, const json_t *pod)
{
    put_pod(m, sched_pod_new(pod));
}

void sched_model_assume(struct sched_model *m, const json_t *pod, const char *node)
{
    struct sched_pod *p = sched_pod_new(pod);
    free(p->node);
    p->node = mem_strdup(node);
    p->assumed = true;
    put_pod(m, p);
}

void sched_model_unassume(struct sched_model *m, const char *key, const char *uid)
{
    const struct sched_pod *p = sched_model_pod(m, key);
    if (p && p->assumed && !strcmp(p->uid, uid))
        sched_model_remove_pod(m, key);
}

void sched_model_denominate(struct sched_model *m, const char *key)
{
    struct sched_pod **link = &m->nominated;
    while (*link && strcmp((*link)->key, key) != 0)
        link = &(*link)->chain;
    struct sched_pod *p = *link;
    if (!p)
        return;
    *link = p->chain;
    sched_pod_free(p);
}

void sched_model_nominate(struct sched_model *m, const json_t *pod, const char *node)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    sched_model_denominate(m, key);
    if (!node || !*node)
        return;
    struct sched_pod *p = sched_pod_new(pod);
    free(p->node);
    p->node = mem_strdup(node);
    p->chain = m->nominated;
    m->nominated = p;
}
