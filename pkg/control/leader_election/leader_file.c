/*
 * Maintains the leader files, from which this node's pods read whether they lead. It never waits for an API
 * write or for another node.
 */
#include "leader_election/component_internal.h"

#include "leader_election/folder.h"
#include "leader_election/guard.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define LEADER_FILE "leader"
#define FAREWELL_US (60 * SECOND_US) /* its certificate and addresses age */

/* A pod that is in a network, or was. */
struct post {
    struct post *next;
    char *uid, *path; /* NULL: it has no volume for the file */
    char key[KUBE_KEY_MAX], holder[LEASE_HOLDER_MAX];
    int64_t term;
    bool present, strict;
    bool named, chosen; /* as the leader by its network; and this node goes by that */
    int64_t until_us;   /* it leads so long; 0: it does not */
    struct guard guard;
    int64_t farewell_due_us; /* the guard needs a new one then, … */
    size_t farewell_live;    /* … or when another number of nodes is live */
};

static struct post *post_of(struct components *c, const json_t *pod)
{
    struct post **at = &c->posts;
    while (*at && strcmp((*at)->uid, kube_uid(pod)) != 0)
        at = &(*at)->next;
    if (!*at)
        *at =
            mem_dup(&(struct post){.uid = mem_strdup(kube_uid(pod)), .path = folder_path(c->o.data_dir, pod)},
                    sizeof(**at));
    return *at;
}

static void post_drop(struct post **at)
{
    struct post *post = *at;
    *at = post->next;
    guard_end(&post->guard);
    free(post->uid);
    free(post->path);
    free(post);
}

/* Leases have to be passed on during a chain switch, too. */
static int list_at_once(struct components *c, const struct client_resource *resource,
                        const char *field_selector, json_t **items, struct err *err)
{
    json_auto_t *list = NULL;
    struct client_request request = {.verb = CLIENT_LIST,
                                     .resource = *resource,
                                     .field_selector = field_selector,
                                     .in_switch = CLIENT_FAIL};
    int rc = client_do(c->o.client, &request, &list, err);
    *items = json_incref(json_object_get(list, "items"));
    return rc;
}

static int read_posts(struct components *c, struct err *err)
{
    mem_auto char *here = mem_printf("spec.nodeName=%s", c->o.node_name);
    json_auto_t *pods = NULL, *networks = NULL;
    int rc = list_at_once(c, &kube_pods, here, &pods, err);
    if (rc || (rc = list_at_once(c, &component_networks, NULL, &networks, err)))
        return rc;
    plan_sort(networks);
    for (struct post *post = c->posts; post; post = post->next)
        post->present = post->named = false;
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i), *network = network_of(networks, pod);
        if (!network || !kube_pod_active(pod))
            continue;
        struct post *post = post_of(c, pod);
        post->present = true;
        post->named = !strcmp(network_leader_uid(network), post->uid) && !components_check_term(c, network);
        post->strict = network_is_strict(network);
        post->term = json_int_or(0, network, "status", "term");
        kube_key(post->key, network);
        lease_holder(post->holder, network);
    }
    return 0;
}

/* A strict leader without a file has a guard for the farewell alone. */
static int guard_without_file(struct post *post, struct err *err)
{
    bool wanted = post->until_us && post->strict;
    if (wanted && post->guard.pid && guard_extend(&post->guard, post->until_us))
        return 0;
    guard_end(&post->guard);
    post->farewell_due_us = 0;
    flow_auto_fd int nowhere = wanted ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
    return wanted ? guard_start(&post->guard, nowhere, "false", post->until_us, err) : 0;
}

/* A folder that is not there yet comes with news of its pod. */
static int tell(struct post *post, struct err *err)
{
    if (!post->path)
        return guard_without_file(post, err);
    flow_auto_fd int dir = folder_open(AT_FDCWD, post->path);
    mem_auto char *yes = mem_printf("true %lld\n", (long long)post->term),
                  *no = mem_printf("false %lld\n", (long long)post->term);
    if (post->until_us && post->guard.pid && guard_extend(&post->guard, post->until_us) &&
        folder_says(dir, LEADER_FILE, yes))
        return 0;
    guard_end(&post->guard);
    post->farewell_due_us = 0;
    if (dir < 0 || (!post->until_us && folder_says(dir, LEADER_FILE, no)))
        return 0;
    const char *text = post->until_us ? yes : no;
    flow_auto_fd int file = folder_create(dir, FOLDER_ASIDE, text, strlen(text));
    int rc = file < 0 ? err_set_errno(err, "write in %s", post->path) : 0;
    if (!rc && post->until_us)
        rc = guard_start(&post->guard, file, no, post->until_us, err);
    if (!rc && renameat(dir, FOLDER_ASIDE, dir, LEADER_FILE) != 0)
        rc = err_set_errno(err, "write in %s", post->path);
    if (rc)
        unlinkat(dir, LEADER_FILE, 0);
    return rc;
}

static void tell_all(struct components *c, bool leaders, struct plan_time *time)
{
    struct err err;
    for (struct post *post = c->posts; post; post = post->next) {
        if ((post->until_us != 0) != leaders || !tell(post, &err) || !post->present)
            continue;
        log_warn("component", "%s: %s", post->key, err.message);
        plan_due(time, time->now_us + COMPONENT_RETRY_US);
    }
}

static void entrust_farewells(struct components *c, const json_t *nodes, int64_t now_us)
{
    size_t live = lease_live_voters(nodes);
    for (struct post *post = c->posts; post; post = post->next) {
        if (!post->guard.pid || !post->strict ||
            (now_us < post->farewell_due_us && live == post->farewell_live))
            continue;
        buf_auto struct buf farewell = BUF_INIT;
        lease_release_message(c, post->key, post->holder, nodes, &farewell);
        guard_entrust(&post->guard, &farewell);
        post->farewell_due_us = now_us + FAREWELL_US;
        post->farewell_live = live;
    }
}

/* For the steward, and the other nodes. */
static void publish(struct components *c, const json_t *nodes)
{
    json_t *claims = json_object(), *leading = json_object();
    for (const struct post *post = c->posts; post; post = post->next) {
        if (post->chosen && post->strict)
            json_set_str(claims, post->key, post->holder);
        if (post->until_us)
            json_object_set_new(leading, post->uid, json_true());
    }
    lease_claim(c, claims, nodes);
    pthread_mutex_lock(&c->lock);
    if (!json_equal(leading, c->leading))
        worker_wake(&c->steward);
    json_decref(c->leading);
    c->leading = leading;
    pthread_mutex_unlock(&c->lock);
}

/* A node whose disk takes no blocks would never hear that the others have chosen anew. */
static bool gives_way(const struct components *c, json_t *nodes)
{
    const char *name;
    json_t *node;
    bool others = false;
    json_object_foreach(nodes, name, node)
    {
        others |= json_bool_at(node, "live") && strcmp(name, c->o.node_name) != 0;
    }
    return others && json_bool_at(nodes, c->o.node_name, "givenUp");
}

int64_t leader_file_pass(void *arg)
{
    struct components *c = arg;
    struct plan_time time = {clock_mono_us(), WORKER_NEVER};
    struct err err;
    if (atomic_exchange(&c->news, false) && (!client_settled(c->o.client) || read_posts(c, &err))) {
        c->news = true;
        plan_due(&time, time.now_us + SECOND_US / 10);
    }
    json_auto_t *nodes = c->o.nodes(c->o.arg);
    bool aside = gives_way(c, nodes);
    for (struct post *post = c->posts; post; post = post->next) {
        post->chosen = post->named && !aside;
        post->until_us = !post->chosen  ? 0
                         : post->strict ? lease_until(c, post->key, post->holder, nodes)
                                        : INT64_MAX;
        plan_due(&time, post->until_us ?: WORKER_NEVER);
    }
    tell_all(c, false, &time); /* who steps down comes first */
    tell_all(c, true, &time);
    publish(c, nodes);
    entrust_farewells(c, nodes, time.now_us);
    for (struct post **at = &c->posts; *at;) {
        if ((*at)->present)
            at = &(*at)->next;
        else
            post_drop(at);
    }
    return plan_time_left(&time, clock_mono_us());
}

void leader_file_end(struct components *c)
{
    for (const struct post *post = c->posts; post; post = post->next)
        guard_abandon(&post->guard);
    while (c->posts)
        post_drop(&c->posts);
}
