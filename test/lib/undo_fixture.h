/*
 * Users who change objects and undo that, over the real API and a real ledger. The cases of a program share
 * one cluster, and each has its own namespace `ns`. Link with --wrap=undo_pause.
 */
#ifndef KATENA_TEST_UNDO_FIXTURE_H
#define KATENA_TEST_UNDO_FIXTURE_H

#include "controllers_fixture.h"

#include "base/hex.h"
#include "base/log.h"
#include "base/timefmt.h"
#include "request/handle.h"
#include "undo/undo_internal.h"

#define RBAC(plural) (&(struct client_resource){"rbac.authorization.k8s.io", "v1", plural})
#define READ "'get','list'"
#define ALL_VERBS "'*'"

static const struct client_resource configs = {"", "v1", "configmaps"};
static const struct client_resource secrets = {"", "v1", "secrets"};
static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};

static char ns[32];
static struct api_user user;          /* who writes and undoes */
static const char *session, *manager; /* of the writes; NULL: none, and kubectl */
static json_t *result;                /* of the last call of undo.h */
static struct err error;
static int audited;                 /* writes of undos */
static void (*after_write)(void);   /* is called once, after the next write of an undo */
static bool waits;                  /* false: each time limit of an undo is over at once */
static void (*while_waiting)(void); /* is called once, in place of the next such wait */

#define assert_contains(text, part)                      \
    do {                                                 \
        if (!strstr(text, part))                         \
            fail_msg("\"%s\" lacks \"%s\"", text, part); \
    } while (0)

#define ok(call)                                      \
    do {                                              \
        if (call)                                     \
            fail_msg("%s: %s", #call, error.message); \
    } while (0)

static inline void run_once(void (**hook)(void))
{
    void (*fn)(void) = *hook;
    *hook = NULL;
    if (fn)
        fn();
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(undo_pause) __real_undo_pause, __wrap_undo_pause;

bool __wrap_undo_pause(const struct undo *undo, int64_t deadline_us)
{
    run_once(&while_waiting);
    return waits && __real_undo_pause(undo, deadline_us);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- users ---- */

static inline void become_admin(const char *name)
{
    user = (struct api_user){.name = name, .uid = "", .groups = api_masters, .group_count = 2};
}

/* The user "tenant" has only what `grant` has given. */
static inline void become_tenant(void)
{
    user = (struct api_user){.name = "tenant", .uid = "", .groups = api_masters + 1, .group_count = 1};
}

/* In `ns`, and in a controller's name, so that it is no part of any change. */
static inline void grant(const char *verbs, const char *resources)
{
    static int roles;
    roles++;
    create(RBAC("roles"), ns,
           jq("{'metadata':{'name':'r%d'},'rules':[{'apiGroups':['*'],'resources':[%s],'verbs':[%s]}]}",
              roles, resources, verbs));
    create(RBAC("rolebindings"), ns,
           jq("{'metadata':{'name':'r%d'},'roleRef':{'kind':'Role','name':'r%d'},"
              "'subjects':[{'kind':'User','name':'tenant'}]}",
              roles, roles));
}

/* ---- the user's writes, in `ns` if they have a namespace. They take their JSON ---- */

struct change {
    char id[2 * TX_ID_SIZE + 1];
};

static inline struct change user_writes(enum api_verb verb, const struct client_resource *resource,
                                        const char *name, json_t *body)
{
    const struct kind_set *kinds = client_kinds(c.client);
    const struct schema_kind *kind =
        kind_set_by_resource(kinds, resource->group, resource->version, resource->resource);
    struct change change;
    assert_non_null(kind);
    struct api_request request = {.user = user,
                                  .verb = verb,
                                  .kinds = kinds,
                                  .kind = kind,
                                  .subresource = "",
                                  .namespace = kind->namespaced ? ns : "",
                                  .name = name,
                                  .content_type = verb == API_PATCH ? "application/merge-patch+json" : NULL,
                                  .body_value = body,
                                  .grace_period_s = -1,
                                  .field_manager = manager ?: "kubectl",
                                  .session = session};
    struct api_response *response;
    api_handle_all(c.api.server, &request, &response, 1);
    ok(api_response_error(response, &error));
    hex_encode(change.id, response->tx_id, TX_ID_SIZE);
    api_response_free(response);
    kind_set_release(kinds);
    json_decref(body);
    return change;
}

static inline struct change user_creates(const struct client_resource *resource, json_t *object)
{
    return user_writes(API_CREATE, resource, "", object);
}

static inline struct change user_patches(const struct client_resource *resource, const char *name,
                                         json_t *change)
{
    return user_writes(API_PATCH, resource, name, change);
}

static inline struct change user_deletes(const struct client_resource *resource, const char *name)
{
    return user_writes(API_DELETE, resource, name, NULL);
}

static inline json_t *named(const char *name)
{
    return jq("{'metadata':{'name':'%s'}}", name);
}

/* A ConfigMap with the key "k". */
static inline json_t *config(const char *name, const char *value)
{
    return jq("{'metadata':{'name':'%s'},'data':{'k':'%s'}}", name, value);
}

static inline struct change user_sets(const char *name, const char *value)
{
    return user_patches(&configs, name, config(name, value));
}

/* Returns the object, with a reference to its controller. */
static inline json_t *owned_by(const struct client_resource *resource, const char *name, json_t *object)
{
    json_auto_t *owner = get(resource, ns, name);
    json_object_set_new(
        json_at(object, "metadata"), "ownerReferences",
        json_pack("[o]", kube_controller_ref(json_str(owner, "apiVersion"), json_str(owner, "kind"), owner)));
    return object;
}

/* value NULL: it does not exist. */
static inline void assert_config(const char *name, const char *value)
{
    json_auto_t *object = get(&configs, ns, name);
    assert_string_equal(json_str(object, "data", "k") ?: "(absent)", value ?: "(absent)");
}

/* ---- undoing ---- */

static inline void count_write(void *arg, const struct api_request *request,
                               const struct api_response *response)
{
    (void)arg, (void)request, (void)response;
    audited++;
    run_once(&after_write);
}

/* Takes the input. */
static inline int call(typeof(undo_plan) *fn, json_t *input)
{
    static const atomic_bool left = false;
    const struct undo_caller caller = {c.api.server, user, &left, count_write, NULL};
    json_t *out = NULL;
    int rc = fn(&caller, input, &out, &error);
    json_decref(input);
    json_decref(result);
    result = out;
    return rc;
}

static inline json_t *by_id(struct change change)
{
    return jq("{'transaction':'%s'}", change.id);
}

static inline json_t *of_object(const char *resource, const char *name)
{
    return jq("{'object':{'resource':'%s','namespace':'%s','name':'%s'}}", resource, ns, name);
}

/* All changes in `ns` from now on. */
static inline json_t *from_now(void)
{
    char time[TIMEFMT_MAX];
    timefmt_micro(time, clock_wall_us());
    return jq("{'namespace':'%s','to':'%s'}", ns, time);
}

/* Takes the target, and returns the plan's request. */
static inline json_t *plan(json_t *target)
{
    ok(call(undo_plan, target));
    return json_deep_copy(json_at(result, "request"));
}

/* katena undo --yes, up to the recovery. Takes the target. */
static inline void undo(json_t *target)
{
    ok(call(undo_apply, plan(target)));
}

static inline void finish(void)
{
    ok(call(undo_finish, json_pack("{sO}", "session", json_at(result, "session"))));
}

/* A list of the result, as "create db; delete web; " for the member "action". */
static inline void assert_listed(const char *list, const char *member, const char *expected)
{
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < json_array_size(json_at(result, list)); i++) {
        const json_t *item = json_array_get(json_at(result, list), i);
        buf_printf(&text, "%s %s%s; ", json_str_or_empty(item, member), json_str_or_empty(item, "name"),
                   json_at(item, "error") ? " (failed)" : "");
    }
    assert_string_equal(buf_str(&text), expected);
}

/* They are sorted by group, resource and name. */
static inline void assert_steps(const char *expected)
{
    assert_listed("steps", "action", expected);
}

/* A text of the first item of a list that has this name; "": none. */
static inline const char *item_text(const char *list, const char *name, const char *member)
{
    for (size_t i = 0; i < json_array_size(json_at(result, list)); i++)
        if (!strcmp(json_str_or_empty(json_array_get(json_at(result, list), i), "name"), name))
            return json_str_or_empty(json_array_get(json_at(result, list), i), member);
    return "";
}

static inline bool is_complete(void)
{
    return json_bool_at(result, "complete");
}

/* ---- around the cases ---- */

static inline void choose_namespace(void)
{
    static int cases;
    snprintf(ns, sizeof(ns), "shop-%d", ++cases);
}

static inline void enter_namespace(void)
{
    choose_namespace();
    create(&kube_namespaces, NULL, named(ns));
    if (!c.manager)
        create(&kube_serviceaccounts, ns, named("default"));
    eventually(!c.manager ||
               (exists(&kube_serviceaccounts, ns, "default") && exists(&configs, ns, "kube-root-ca.crt")));
}

static inline int undo_begin(void **state)
{
    (void)state;
    become_admin("admin");
    session = manager = NULL;
    after_write = while_waiting = NULL;
    audited = 0;
    waits = c.manager;
    enter_namespace();
    return 0;
}

static inline int undo_end(void **state)
{
    (void)state;
    json_decref(result);
    result = NULL;
    return 0;
}

#define UNDO_TEST(name) cmocka_unit_test_setup_teardown(name, undo_begin, undo_end)

#define UNDO_MAIN(tests, open, close)                      \
    int main(int argc, char **argv)                        \
    {                                                      \
        if (argc > 1)                                      \
            cmocka_set_test_filter(argv[1]);               \
        log_set_level(LOG_LEVEL_ERROR);                    \
        silent_node_lives_us = INT64_C(3600000000);        \
        return cmocka_run_group_tests(tests, open, close); \
    }

#endif
