/*
 * Adopts the pods that a previous kubelet left running. Sandboxes and containers are found by their labels,
 * so that a restart of katena never restarts a pod.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/partition/pod_suspicion.h"
#include "kubelet/host_logs.h"
#include "kubelet/pod_origin.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

static struct kubelet_pod *pod_for(struct kubelet *k, Cri__Pair *const *labels, size_t count)
{
    const char *uid = cri_pair_get(labels, count, LABEL_POD_UID);
    const char *name = cri_pair_get(labels, count, LABEL_POD_NAME);
    const char *namespace = cri_pair_get(labels, count, LABEL_POD_NAMESPACE);
    if (!uid || !name || !namespace)
        return NULL;
    struct kubelet_pod *pod = kubelet_pod_find(k, uid);
    if (pod)
        return pod;
    pod = kubelet_pod_add(k, uid, namespace, name);
    pod->is_foreign = !k->own_containerd && !pod_origin_is_node(k->data_dir, labels, count);
    return pod;
}

/* The newest sandbox of each pod counts. */
static int adopt_sandboxes(struct kubelet *k, struct err *err)
{
    Cri__ListPodSandboxResponse *list = NULL;
    int rc = k->rt->ops->list_sandboxes(k->rt, &list, err);
    if (rc)
        return rc;
    for (size_t i = 0; i < list->n_items; i++) {
        const Cri__PodSandbox *sandbox = list->items[i];
        struct kubelet_pod *pod = pod_for(k, sandbox->labels, sandbox->n_labels);
        uint32_t attempt = sandbox->metadata ? sandbox->metadata->attempt : 0;
        if (!pod || (pod->sandbox_id && attempt < pod->sandbox_attempt))
            continue;
        free(pod->sandbox_id);
        pod->sandbox_id = mem_strdup(sandbox->id);
        pod->sandbox_attempt = attempt;
        pod->sandbox = sandbox->state == CRI__POD_SANDBOX_STATE__SANDBOX_READY ? POD_SANDBOX_READY
                                                                               : POD_SANDBOX_NOT_READY;
    }
    cri_free(list);
    return 0;
}

static void adopt_container(struct kubelet *k, const Cri__Container *container)
{
    struct err err;
    struct kubelet_pod *pod = pod_for(k, container->labels, container->n_labels);
    const char *name = cri_pair_get(container->labels, container->n_labels, LABEL_CONTAINER_NAME);
    Cri__ContainerStatusResponse *response = NULL;
    if (!pod || !name || k->rt->ops->container_status(k->rt, container->id, &response, &err))
        return;
    pod->adopted = mem_reallocarray(pod->adopted, pod->adopted_count + 1, sizeof(*pod->adopted));
    struct kubelet_adopted *adopted = &pod->adopted[pod->adopted_count++];
    const char *restarts =
        cri_pair_get(container->annotations, container->n_annotations, ANNOTATION_RESTARTS);
    *adopted = (struct kubelet_adopted){.name = mem_strdup(name), .restarts = restarts ? atoi(restarts) : 0};
    instance_from_status(&adopted->instance, response->status);
    instance_kill_remaining(pod, &adopted->instance);
    host_logs_link(pod, name, &adopted->instance);
    adopted->instance.former = pod->sandbox_id && strcmp(pod->sandbox_id, container->pod_sandbox_id) != 0;
    cri_free(response);
}

/* The runtime forgets pods in `--cleanup`, or with its data. If such a pod has been deleted meanwhile,
 * nothing else would remove its directory, which keeps its volumes in use. Its logs are in
 * NAMESPACE_NAME_UID. */
static void adopt_directories(struct kubelet *k)
{
    mem_auto char *path = mem_printf("%s/pods-logs", k->data_dir);
    DIR *logs = opendir(path);
    for (const struct dirent *entry; logs && (entry = readdir(logs));) {
        mem_auto char *parts = mem_strdup(entry->d_name);
        char *uid = parts;
        const char *namespace = strsep(&uid, "_"), *name = strsep(&uid, "_");
        mem_auto char *dir = uid && *uid ? mem_printf("%s/pods/%s", k->data_dir, uid) : NULL;
        if (dir && access(dir, F_OK) == 0 && !kubelet_pod_find(k, uid))
            kubelet_pod_add(k, uid, namespace, name);
    }
    if (logs)
        closedir(logs);
}

int kubelet_adopt(struct kubelet *k, struct err *err)
{
    Cri__ListContainersResponse *list = NULL;
    int rc = adopt_sandboxes(k, err);
    if (rc == 0)
        rc = k->rt->ops->list_containers(k->rt, NULL, &list, err);
    if (rc)
        return rc;
    for (size_t i = 0; i < list->n_containers; i++)
        adopt_container(k, list->containers[i]);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next)
        suspicion_recall(pod);
    if (k->pod_count > 0)
        log_info("kubelet", "found %zu pods in the container runtime", k->pod_count);
    adopt_directories(k);
    cri_free(list);
    return 0;
}

/* What the API last had of the container's present run; NULL: nothing. */
static const json_t *shown_status(const struct kubelet_container *c, const json_t *object)
{
    size_t i;
    json_t *status;
    char *id mem_auto = mem_printf("containerd://%s", c->now.id);
    const char *list = c->kind == POD_CONTAINER_APP         ? "containerStatuses"
                       : c->kind == POD_CONTAINER_EPHEMERAL ? "ephemeralContainerStatuses"
                                                            : "initContainerStatuses";
    json_array_foreach(json_at(object, "status", list), i, status)
    {
        if (strcmp(json_str_or_empty(status, "containerID"), id) == 0)
            return status;
    }
    return NULL;
}

/* It stays as ready as it was, so that a restart of katena takes no pod out of its services. */
static void resume_running(struct kubelet_container *c, const json_t *object)
{
    const json_t *shown = shown_status(c, object);
    c->now.resources = json_incref(json_object_get(shown, "resources"));
    probe_container_resumed(c, pod_container_spec(object, c),
                            (struct probe_history){.ran_us = MAX(clock_wall_us() - c->now.started_us, 0),
                                                   .started = json_bool_at(shown, "started"),
                                                   .ready = json_bool_at(shown, "ready")});
}

void kubelet_adopt_states(struct kubelet_pod *pod, const json_t *object)
{
    pthread_mutex_lock(&pod->lock);
    for (size_t i = 0; i < pod->adopted_count; i++) {
        struct kubelet_adopted *adopted = &pod->adopted[i];
        struct kubelet_container *c = pod_container_find(pod, adopted->name);
        pod->restarts = MAX(pod->restarts, adopted->instance.pod_restarts);
        if (c && (!c->now.id || adopted->instance.attempt >= c->now.attempt)) {
            instance_clear(&c->last);
            c->last = c->now;
            c->now = adopted->instance;
            c->restarts = adopted->restarts; /* not its crashes: each power cut has been one of them */
        } else if (c && (!c->last.id || adopted->instance.attempt > c->last.attempt)) {
            instance_clear(&c->last);
            c->last = adopted->instance;
        } else {
            instance_clear(&adopted->instance);
        }
        free(adopted->name);
    }
    free(pod->adopted);
    pod->adopted = NULL;
    pod->adopted_count = 0;
    pthread_mutex_unlock(&pod->lock);
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        instance_read_message(c, &c->now, pod_container_spec(object, c));
        instance_read_message(c, &c->last, pod_container_spec(object, c));
        if (c->now.state == POD_STATE_RUNNING)
            resume_running(c, object);
    }
}
