/*
 * A server named "node" with a running backup, over the real API and a real ledger. No controller runs, so
 * the test binds claims itself, in the namespace "shop". The container runtime, ctr, the cgroup freezer and
 * the measurement of free disk space are replaced; test/CMakeLists.txt has the linker's options.
 */
#ifndef KATENA_TEST_BACKUP_NODE_H
#define KATENA_TEST_BACKUP_NODE_H

#include "api_fixture.h"
#include "backup_files.h"

#include "backup/catalog.h"
#include "backup/relay.h"
#include "backup/request.h"
#include "backup/service.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/subprocess.h"
#include "base/timefmt.h"
#include "cgroup/pod_freeze.h"
#include "client/kube.h"
#include "cri/runtime.h"
#include "object/storage.h"
#include "pack/disk_reserve.h"

#define PATIENCE_US INT64_C(60000000)
#define RESTARTS_MAX 100
#define IMAGE "registry.example/shop:1"
#define CLAIM_SPEC "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Mi'}}"
#define DB_DIR "volumes/pv-db_shop_db" /* of add_volume("db", …) */

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource volumes = {"", "v1", "persistentvolumes"};
static const struct client_resource configs = {"", "v1", "configmaps"};
static const struct client_resource secrets = {"", "v1", "secrets"};

static struct {
    struct api_fixture api;
    struct client *system, *person;
    struct client *writer; /* of the functions below; the first of the two, unless a case changes it */
    struct backup_setup setup;
    struct backup *backup, *stopped[RESTARTS_MAX]; /* these can be freed only after the ledger */
    size_t stops;
    struct backup_service *service;
    char storage[128]; /* "storage" in the scratch directory, for restored volumes */
} n;

/* What the replaced parts do. */
static struct {
    atomic_bool has_image, export_fails, freeze_fails, disk_is_full;
    atomic_int exports, frozen_pods, commands, exit_code;
    void (*_Atomic on_freeze)(void), (*_Atomic on_thaw)(void);
} host;

static inline int host_list_images(struct cri_runtime *runtime, Cri__ListImagesResponse **out,
                                   struct err *err)
{
    Cri__Image image = CRI__IMAGE__INIT;
    Cri__ListImagesResponse list = CRI__LIST_IMAGES_RESPONSE__INIT;
    char id[] = "sha256:1", name[] = IMAGE;
    uint8_t packed[100];
    (void)runtime, (void)err;
    image.id = id;
    image.repo_tags = (char *[]){name};
    image.n_repo_tags = 1;
    list.images = (Cri__Image *[]){&image};
    list.n_images = host.has_image;
    *out = cri__list_images_response__unpack(NULL, cri__list_images_response__pack(&list, packed), packed);
    return 0;
}

static inline int host_exec(struct cri_runtime *runtime, const char *id, const char *const *command,
                            int64_t timeout_s, Cri__ExecSyncResponse **out, struct err *err)
{
    (void)runtime, (void)id, (void)timeout_s;
    host.commands++;
    *out = cri__exec_sync_response__unpack(NULL, 0, (const uint8_t *)"");
    (*out)->exit_code = host.exit_code;
    return file_replace(DB_DIR "/command", command[2], strlen(command[2]), err);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(cri_connect) __wrap_cri_connect;
typeof(cri_disconnect) __wrap_cri_disconnect, __wrap_cri_abort;
typeof(subprocess_find) __wrap_subprocess_find;
typeof(subprocess_run) __wrap_subprocess_run;
typeof(pod_freeze) __wrap_pod_freeze;
typeof(pod_thaw) __wrap_pod_thaw;
typeof(disk_reserve_lacking) __wrap_disk_reserve_lacking;

struct cri_runtime *__wrap_cri_connect(const char *socket_path)
{
    static const struct cri_ops ops = {.list_images = host_list_images, .exec_sync = host_exec};
    (void)socket_path;
    return mem_dup(&(struct cri_runtime){&ops}, sizeof(struct cri_runtime));
}

void __wrap_cri_disconnect(struct cri_runtime *runtime)
{
    free(runtime);
}

void __wrap_cri_abort(struct cri_runtime *runtime)
{
    (void)runtime;
}

char *__wrap_subprocess_find(const char *name)
{
    return mem_strdup(name);
}

/* ctr --address SOCKET --namespace k8s.io images export --local FILE NAME: the archive has the image's name.
 */
int __wrap_subprocess_run(const struct subprocess_call *call, struct buf *out, struct err *err)
{
    (void)out;
    host.exports++;
    assert_string_equal(call->argv[7], "--local");
    return file_replace(call->argv[8], call->argv[9], strlen(call->argv[9]), err)
               ?: host.export_fails ? err_set(err, ERR_INVALID, "ctr has failed")
                                    : 0;
}

int __wrap_pod_freeze(const char *data_dir, const json_t *pods, json_t **held, struct err *err)
{
    void (*hook)(void) = host.on_freeze;
    (void)data_dir;
    *held = NULL;
    if (host.freeze_fails)
        return err_set(err, ERR_IO, "cannot freeze");
    host.frozen_pods += (int)json_array_size(pods);
    *held = json_deep_copy(pods);
    if (hook)
        hook();
    return 0;
}

void __wrap_pod_thaw(const char *data_dir, json_t *held)
{
    void (*hook)(void) = host.on_thaw;
    (void)data_dir;
    if (held && hook)
        hook();
    json_decref(held);
}

uint64_t __wrap_disk_reserve_lacking(const char *path, uint64_t bytes)
{
    (void)path, (void)bytes;
    return host.disk_is_full;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

#define eventually(condition)                                                        \
    for (int64_t until_ = clock_mono_us() + PATIENCE_US; !(condition); usleep(2000)) \
        if (clock_mono_us() > until_)                                                \
    fail_msg("never: %s", #condition)

/* ---- objects: those that have a namespace are in "shop", and JSON that is passed in is taken ---- */

static inline const char *namespace_of(const struct client_resource *resource)
{
    return api_kind(resource->resource)->namespaced ? "shop" : NULL;
}

static inline json_t *get(const struct client_resource *resource, const char *name)
{
    json_t *object = NULL;
    client_get(n.writer, resource, namespace_of(resource), name, &object, NULL);
    return object;
}

static inline bool exists(const struct client_resource *resource, const char *name)
{
    json_auto_t *object = get(resource, name);
    return object;
}

static inline void create(const struct client_resource *resource, json_t *object)
{
    ok(client_create(n.writer, resource, namespace_of(resource), object, NULL, &error));
    json_decref(object);
}

static inline void patch(const struct client_resource *resource, const char *name, json_t *change)
{
    ok(client_patch(n.writer, resource, json_at(change, "status") ? "status" : NULL, namespace_of(resource),
                    name, CLIENT_PATCH_MERGE, change, NULL, &error));
    json_decref(change);
}

/* Also does what the controllers of its finalizers would. */
static inline void destroy(const struct client_resource *resource, const char *name)
{
    json_auto_t *at_once = jq("{'gracePeriodSeconds':0}");
    ok(client_delete(n.writer, resource, namespace_of(resource), name, at_once, &error));
    if (exists(resource, name))
        patch(resource, name, jq("{'metadata':{'finalizers':null}}"));
}

static inline void set_price(const char *price)
{
    if (!exists(&configs, "prices"))
        create(&configs, jq("{'metadata':{'name':'prices'}}"));
    patch(&configs, "prices", jq("{'data':{'tea':'%s'}}", price));
}

static inline void add_node(const char *name, const char *annotations)
{
    create(&kube_nodes, jq("{'metadata':{'name':'%s','labels':{'kubernetes.io/hostname':'%s'},"
                           "'annotations':{%s}}}",
                           name, name, annotations));
}

static inline void add_claim(const char *name, const char *volume)
{
    create(&claims, jq("{'metadata':{'name':'%s'},'spec':{'volumeName':'%s'," CLAIM_SPEC "}}", name, volume));
}

/* A claim NAME that is bound to the local-path volume pv-NAME, whose file "rows" has the text. */
static inline void add_volume(const char *name, const char *node, const char *text)
{
    mem_auto char *volume = mem_printf("pv-%s", name),
                  *dir = mem_printf("%s/volumes/%s_shop_%s", scratch.path, volume, name),
                  *rows = mem_printf("%s/rows", dir);
    put_file(rows, text);
    add_claim(name, volume);
    json_auto_t *claim = get(&claims, name);
    create(&volumes,
           jq("{'metadata':{'name':'%s','annotations':{'" STORAGE_MADE_BY "':'" STORAGE_LOCAL "'}},"
              "'spec':{'local':{'path':'%s'},'capacity':{'storage':'1Mi'},'accessModes':['ReadWriteOnce'],"
              "'claimRef':{'namespace':'shop','name':'%s','uid':'%s'},'nodeAffinity':{'required':{"
              "'nodeSelectorTerms':[{'matchExpressions':[{'key':'kubernetes.io/hostname','operator':'In',"
              "'values':['%s']}]}]}}}}",
              volume, dir, name, kube_uid(claim), node));
    patch(&volumes, volume, jq("{'status':{'phase':'Bound'}}"));
}

static inline bool has_condition(const struct client_resource *resource, const char *name, const char *type,
                                 const char *status)
{
    json_auto_t *object = get(resource, name);
    return status ? !strcmp(kube_condition_status(object, type), status) : !kube_condition(object, type);
}

/* ---- the backup ---- */

/* katena backup now */
static inline int back_up(void)
{
    return backup_now(n.api.dir, NULL, NULL, NULL, &error);
}

/* The same for pthread_create. */
static inline void *back_up_in_thread(void *result)
{
    *(int *)result = backup_now(n.api.dir, NULL, NULL, NULL, &(struct err){0});
    return NULL;
}

/* Returns a time at which the backup has all that was done before, and nothing that is done afterwards. */
static inline int64_t back_up_and_mark(void)
{
    ok(back_up());
    return clock_wall_us();
}

/* The backup has this text in the file "rows" of a volume at a time. text NULL: it has no copy. */
static inline void assert_copy(const char *volume, int64_t at_us, const char *text)
{
    json_auto_t *point = NULL;
    ok(point_load(&vault, at_us, &point, &(int64_t){0}, &error));
    if (!text) {
        assert_null(json_at(point, "volumes", volume));
        return;
    }
    unpack(json_at(point, "volumes", volume));
    assert_file("unpacked/rows", text);
}

/* Takes the question, and adds the time to it unless that is INT64_MAX. */
static inline json_t *at_time(json_t *question, int64_t at_us)
{
    char time[TIMEFMT_MAX];
    if (at_us != INT64_MAX) {
        timefmt_micro(time, at_us);
        json_set_str(question, "at", time);
    }
    return question;
}

static inline void assert_price(int64_t at_us, const char *price)
{
    json_auto_t *answer = NULL, *question = at_time(jq("{'action':'objects','namespace':'shop',"
                                                       "'kind':'cm','name':'prices'}"),
                                                    at_us);
    ok(catalog_answer(&(struct catalog){.vault = &vault}, question, &answer, &error));
    assert_string_equal(
        json_str_or_empty(json_array_get(json_at(answer, "objects", "configmaps"), 0), "data", "tea"), price);
}

static inline void start_backup(void)
{
    n.backup = backup_start(&n.setup);
    n.service = backup_service_start(&n.setup, n.backup, true, n.storage);
}

static inline void stop_backup(void)
{
    backup_service_stop(n.service);
    backup_stop(n.backup);
    assert_true(n.stops < RESTARTS_MAX);
    n.stopped[n.stops++] = n.backup;
    n.service = NULL;
    n.backup = NULL;
}

/* ---- around the cases ---- */

static inline void destroy_all(const struct client_resource *resource)
{
    json_auto_t *items = NULL;
    ok(client_list(n.system, resource, namespace_of(resource), NULL, NULL, &items, &error));
    for (size_t i = 0; i < json_array_size(items); i++)
        destroy(resource, kube_name(json_array_get(items, i)));
}

static inline void finish_deletion_of_shop(void)
{
    json_auto_t *shop = get(&kube_namespaces, "shop");
    json_object_del(json_at(shop, "spec"), "finalizers");
    if (kube_deleting(shop))
        ok(client_update(n.system, &kube_namespaces, "finalize", shop, NULL, &error));
}

/* The backup is not started yet. Rounds come only on request: the first regular one is due after a minute. */
static inline int backup_node_open(void **state)
{
    int rc = backup_files_open(state);
    memset(&host, 0, sizeof(host));
    snprintf(n.storage, sizeof(n.storage), "%s/storage", scratch.path);
    n.writer = n.system;
    n.setup.node_name = "node";
    add_node("node", "");
    if (!exists(&kube_namespaces, "shop"))
        create(&kube_namespaces, jq("{'metadata':{'name':'shop'}}"));
    return rc;
}

static inline int backup_node_close(void **state)
{
    static const struct client_resource *const used[] = {&kube_pods, &claims,  &volumes,
                                                         &configs,   &secrets, &kube_nodes};
    target_fault = NULL;
    target_is_slow = false;
    sync_watch(NULL);
    stop_backup();
    n.writer = n.system;
    for (size_t i = 0; i < COUNT(used); i++)
        destroy_all(used[i]);
    finish_deletion_of_shop();
    return backup_files_close(state);
}

/* The cases share the server, whose start would be most of their time. */
static inline int backup_server_open(void **state)
{
    (void)state;
    log_set_level(LOG_LEVEL_ERROR);
    api_fixture_open(&n.api);
    n.system = api_local_client(n.api.server, "system:apiserver", api_masters, 2);
    n.person = api_local_client(n.api.server, "anna", api_masters, 2);
    n.setup = (struct backup_setup){.options = &options,
                                    .server = n.api.server,
                                    .ledger = n.api.ledger,
                                    .client = n.system,
                                    .rpc = n.api.server->neighbours,
                                    .relay = backup_relay_start(n.api.server->neighbours, "node"),
                                    .data_dir = n.api.dir,
                                    .runtime = "containerd.sock"};
    return 0;
}

static inline int backup_server_close(void **state)
{
    (void)state;
    backup_relay_stop(n.setup.relay);
    api_local_client_free(n.person);
    api_local_client_free(n.system);
    api_fixture_close(&n.api);
    while (n.stops)
        backup_free(n.stopped[--n.stops]);
    return 0;
}

#define NODE_TEST(name) cmocka_unit_test_setup_teardown(name, backup_node_open, backup_node_close)

#define NODE_MAIN(tests)                                                               \
    int main(int argc, char **argv)                                                    \
    {                                                                                  \
        if (argc > 1)                                                                  \
            cmocka_set_test_filter(argv[1]);                                           \
        return cmocka_run_group_tests(tests, backup_server_open, backup_server_close); \
    }

#endif
