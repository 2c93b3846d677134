/* What users do, on any side. See world.h. */
#include "check.h"

#include "json_text.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#define UPDATE_TRIES 5

static int draw(int low, int high)
{
    return (int)dice_between(&world.plan, low, high);
}

struct sim_node *draw_node(void)
{
    for (;;) {
        struct sim_node *node = &world.nodes[draw(0, world.node_count - 1)];
        if (node->started)
            return node;
    }
}

static struct space *draw_space(void)
{
    return world.spaces[draw(0, 1)];
}

/* ---- creating ---- */

static bool appears(struct sim_node *node, const char *resource, const char *namespace, const char *name,
                    bool there)
{
    for (int64_t until_us = now_us() + REACTION_US; now_us() < until_us; fiber_sleep(SECOND)) {
        json_auto_t *object = user_get(node, resource, namespace, name);
        if ((object != NULL) == there)
            return true;
    }
    return false;
}

struct space *space_create(struct sim_node *node, const char *name, enum partition_policy policy)
{
    json_t *object = jq("{'metadata':{'name':'%s'}}", name);
    if (policy != world.policy)
        json_set_str(json_object_ensure(json_at(object, "metadata"), "labels"), PARTITION_POLICY_LABEL,
                     partition_policy_name(policy));
    if (!user_write(node, NULL, (struct question){.verb = API_CREATE, "namespaces", .body = object}))
        return NULL;
    struct space *space =
        mem_dup(&(struct space){.policy = policy, .created = act_now(node)}, sizeof(*space));
    json_auto_t *created = user_get(node, "namespaces", NULL, name);
    snprintf(space->name, sizeof(space->name), "%s", name);
    snprintf(space->uid, sizeof(space->uid), "%s", kube_uid(created));
    check(CONVERGES, appears(node, "serviceaccounts", name, "default", true), "%s gets no service account",
          name);
    return space;
}

/* Names in the shop are the same in each of its incarnations. */
static void draw_workload(struct workload *w)
{
    static const char *const stems[WORKLOAD_KINDS] = {
        "web", "release", "operator", "set", "local-db", "kept-db", "job", "cron", "bare", "irreversible"};
    if (w->space == world.shop)
        snprintf(w->name, sizeof(w->name), "shop-%s", stems[w->kind]);
    else
        snprintf(w->name, sizeof(w->name), "%s%02d", stems[w->kind], w->number);
    w->replicas = w->kind == WORKLOAD_OPERATOR ? 2 : w->kind <= WORKLOAD_STATEFULSET ? draw(1, 3) : 1;
    w->version = 1;
    w->lease_factor = w->kind == WORKLOAD_OPERATOR && dice_one_in(&chance, 3) ? 1 : 4;
    w->backoff_limit = w->kind == WORKLOAD_JOB && draw(0, 2) == 0 ? 0 : 6;
    w->short_lived = w->kind == WORKLOAD_JOB && world.partitioned && draw(0, 1);
    w->run_us = (w->kind == WORKLOAD_CRONJOB || w->short_lived ? draw(2, 30) : draw(60, 1100)) * SECOND;
}

struct workload *workload_create(struct sim_node *node, struct space *space, enum workload_kind kind,
                                 const struct sim_node *pinned)
{
    static int last_number;
    struct workload *w = mem_alloc(sizeof(*w));
    *w = (struct workload){.number = ++last_number,
                           .kind = kind,
                           .space = space,
                           .pinned = pinned,
                           .created = act_now(node),
                           .next = world.workloads};
    draw_workload(w);
    world.workloads = w;
    if (kind == WORKLOAD_RELEASE
            ? helm_deploy(node, w, w->version)
            : user_write(
                  node, space,
                  (struct question){.verb = API_CREATE, workload_resource(w), .body = workload_manifest(w)}))
        return w;
    w->deleted = w->created;
    w->created = (struct act){0};
    return NULL;
}

void shop_install(struct sim_node *node)
{
    world.shop = space_create(node, "shop", world.policy);
    if (!world.shop)
        return;
    workload_create(node, world.shop, WORKLOAD_DEPLOYMENT, node);
    workload_create(node, world.shop, draw(0, 1) ? WORKLOAD_LOCAL_DATABASE : WORKLOAD_KEPT_DATABASE, node);
}

static bool is_installed_once(enum workload_kind kind)
{
    return kind == WORKLOAD_RELEASE || kind == WORKLOAD_OPERATOR;
}

static struct workload *create_any(struct sim_node *node)
{
    enum workload_kind kind = draw(0, WORKLOAD_KINDS - 1);
    return workload_create(node, draw_space(), is_installed_once(kind) ? WORKLOAD_JOB : kind, ANYWHERE);
}

static void create(struct sim_node *node)
{
    create_any(node);
}

/* ---- deleting ---- */

/* One that all sides know, and that nobody has touched since the fork. */
static struct workload *draw_old_workload(enum workload_kind last_kind)
{
    struct workload *chosen = NULL;
    int count = 0;
    each_workload(w)
    {
        if (w->kind <= last_kind && !is_installed_once(w->kind) && w->space != world.shop &&
            workload_is_untouched(w) && !is_in_episode(&w->created) && draw(0, count++) == 0)
            chosen = w;
    }
    return chosen;
}

/* As kubectl does it, which asks for the dependents to go, too. */
static void delete_workload(struct sim_node *node, struct workload *w)
{
    struct act act = act_now(node);
    mem_auto char *claim = mem_printf("data-%s-0", w->name);
    if (!user_write(node, w->space,
                    (struct question){.verb = API_DELETE,
                                      workload_resource(w),
                                      .name = w->name,
                                      .body = jq("{'propagationPolicy':'Background'}")}))
        return;
    w->deleted = act;
    if (workload_has_volume(w))
        user_write(node, w->space,
                   (struct question){.verb = API_DELETE, "persistentvolumeclaims", .name = claim});
}

static void delete_old(struct sim_node *node)
{
    struct workload *w = draw_old_workload(draw(0, 1) ? WORKLOAD_KEPT_DATABASE : WORKLOAD_KINDS);
    if (w)
        delete_workload(node, w);
}

static void create_and_delete(struct sim_node *node)
{
    struct workload *w = create_any(node);
    fiber_sleep(draw(3, 20) * SECOND);
    if (w)
        delete_workload(node, w);
}

/* The namespace goes only on a side that reaches its pods. */
static void reinstall_shop(struct sim_node *node)
{
    struct act act = act_now(node);
    if (!world.shop || is_in_episode(&world.shop->created) ||
        !user_write(node, NULL,
                    (struct question){.verb = API_DELETE, "namespaces", .name = world.shop->name}))
        return;
    world.shop->deleted = act;
    world.shop = NULL;
    if (appears(node, "namespaces", NULL, "shop", false))
        shop_install(node);
}

/* ---- changing ---- */

static int last_version = 1;

/* As `kubectl replace`: with the resourceVersion that was read. Returns the new version; 0: refused. */
static int replace(struct sim_node *node, struct workload *w)
{
    int version = ++last_version;
    for (int tries = 0; tries < UPDATE_TRIES; tries++) {
        json_t *object = user_get(node, workload_resource(w), w->space->name, w->name);
        json_object_set_new(json_array_get(json_at(object, "spec", "template", "spec", "containers"), 0),
                            "command", workload_command(w, version));
        if (user_write(node, w->space,
                       (struct question){
                           .verb = API_UPDATE, workload_resource(w), .name = w->name, .body = object})) {
            w->changed = act_now(node);
            return version;
        }
    }
    return 0;
}

/* Once or twice. Returns the last version; 0: refused. */
static int upgrade(struct sim_node *node, struct workload *w)
{
    int version = 0;
    for (int upgrades = draw(1, 2); upgrades > 0 && helm_deploy(node, w, ++last_version); upgrades--) {
        version = last_version;
        w->changed = act_now(node);
        fiber_sleep(draw(1, 10) * SECOND);
    }
    return version;
}

/* One that serves on another side; else the node itself. */
static struct sim_node *node_across(struct sim_node *node)
{
    each_node(other)
    {
        if (other->started && side_of(other) != side_of(node))
            return other;
    }
    return node;
}

/* The side of `node`, and perhaps another one, change a workload. */
static void change_on_sides(struct sim_node *node, struct workload *w,
                            int (*change)(struct sim_node *, struct workload *))
{
    int version = w && workload_is_untouched(w) ? change(node, w) : 0;
    if (!version)
        return;
    struct sim_node *other = draw_node();
    other = w == world.release ? node_across(node) : other;
    w->version = version;
    w->rival_version = side_of(other) != side_of(node) && draw(0, 3) ? change(other, w) : 0;
}

static void roll_out(struct sim_node *node)
{
    change_on_sides(node, draw_old_workload(WORKLOAD_KEPT_DATABASE), replace);
}

static void upgrade_release(struct sim_node *node)
{
    change_on_sides(node, world.release, upgrade);
}

static bool write_config(struct sim_node *node, const struct space *space, enum api_verb verb,
                         const char *name, int step)
{
    json_t *body =
        verb == API_DELETE ? NULL : jq("{'metadata':{'name':'%s'}, 'data':{'step':'%d'}}", name, step);
    return user_write(
        node, space,
        (struct question){verb, "configmaps", NULL, verb == API_CREATE ? NULL : name, .body = body});
}

static void write_series(struct sim_node *node)
{
    static bool written;
    node = has_quorum(node) ? node_across(node) : node; /* so that it has to be replayed */
    const struct space *space = draw_space();
    if (written || !write_config(node, space, API_CREATE, SERIES_SCRATCH, 1))
        return;
    written = true;
    for (int step = 1; step <= SERIES_STEPS; step++)
        write_config(node, space, step == 1 ? API_CREATE : API_PATCH, SERIES_FIRST, step);
    write_config(node, space, API_DELETE, SERIES_SCRATCH, 0);
    write_config(node, space, API_CREATE, SERIES_SECOND, 1);
    observer_expect(space, node);
}

void act_randomly(void)
{
    static void (*const actions[])(struct sim_node *) = {
        create,       create,          create,         create_and_delete, delete_old,
        delete_old,   roll_out,        roll_out,       reinstall_shop,    reinstall_shop,
        write_series, upgrade_release, upgrade_release};
    struct sim_node *node = draw_node();
    actions[draw(0, sizeof(actions) / sizeof(*actions) - 1)](node);
}
