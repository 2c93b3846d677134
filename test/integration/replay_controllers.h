/* The real controllers on the sides of replay_sides.h. */
#ifndef KATENA_TEST_REPLAY_CONTROLLERS_H
#define KATENA_TEST_REPLAY_CONTROLLERS_H

#include "replay_sides.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "controller/manager.h"

#define TIMEOUT_US 60000000LL
#define ACCOUNT "system:serviceaccount:kube-system:"
#define BACKGROUND "{\"propagationPolicy\":\"Background\"}"

static inline void make(struct api_fixture *side, const char *resource, const char *namespace,
                        const char *text)
{
    json_auto_t *body = jq("%s", text);
    mem_auto char *json = json_dumps(body, 0);
    api_do(side, 201, API_CREATE, resource, namespace, "", json);
}

/* Bob has only the rights of his binding. */
static inline void act_as(const char *name)
{
    static const char *const groups[] = {"system:masters", CLIENT_CONTROLLERS};
    size_t count = !strcmp(name, "bob") ? 0 : !strncmp(name, ACCOUNT, strlen(ACCOUNT)) ? 2 : 1;
    s.loser.user = (struct api_user){.name = name, .uid = "", .groups = groups, .group_count = count};
}

static inline int ask(struct api_fixture *side, struct client_request request, json_t **answer)
{
    struct client *client =
        api_local_client(side->server, side->user.name, side->user.groups, side->user.group_count);
    int rc = client_do(client, &request, answer, NULL);
    api_local_client_free(client);
    return rc;
}

/* The UIDs of the objects that are not terminating. */
static inline json_t *living(struct api_fixture *side, const char *resource, const char *namespace)
{
    json_auto_t *list = api_ok(side, 200, API_LIST, resource, namespace, "", NULL);
    json_t *uids = json_array(), *item;
    size_t i;
    json_array_foreach(json_at(list, "items"), i, item)
    {
        if (!kube_deleting(item))
            json_array_append_new(uids, json_string(kube_uid(item)));
    }
    return uids;
}

static inline size_t count(struct api_fixture *side, const char *resource, const char *namespace)
{
    json_auto_t *uids = living(side, resource, namespace);
    return json_array_size(uids);
}

/* Whether the object is there, terminating or not. */
static inline bool exists(struct api_fixture *side, const char *resource, const char *namespace,
                          const char *name)
{
    json_auto_t *list = api_ok(side, 200, API_LIST, resource, namespace, "", NULL);
    for (size_t i = 0; i < json_array_size(json_at(list, "items")); i++)
        if (!strcmp(kube_name(json_array_get(json_at(list, "items"), i)), name))
            return true;
    return false;
}

struct controllers {
    struct client *client;
    struct manager *manager;
    int64_t until_us;
};

static inline struct controllers controllers_start(struct api_fixture *side)
{
    static const char *const groups[] = {"system:authenticated"};
    struct client *client = api_local_client(side->server, "system:kube-controller-manager", groups, 1);
    struct manager_options options = {
        .client = client, .ca_pem = "CA", .node_name = "a", .node_grace_us = TIMEOUT_US};
    return (struct controllers){client, manager_start(&options), clock_mono_us() + TIMEOUT_US};
}

/* Stops them if they are done, and otherwise lets them work for a moment. */
static inline bool controllers_finish(struct controllers *c, bool done)
{
    if (done) {
        manager_stop(c->manager);
        api_local_client_free(c->client);
    } else {
        assert_true(clock_mono_us() < c->until_us);
        usleep(10000);
    }
    return done;
}

#define RECONCILE_UNTIL(side, condition)                                                                    \
    for (struct controllers running = controllers_start(side); !controllers_finish(&running, condition);) { \
    }

/* Runs the controllers until the side has so many objects in the namespace "default". */
static inline void reconcile(struct api_fixture *side, const char *resource, size_t wanted)
{
    RECONCILE_UNTIL(side, count(side, resource, "default") == wanted)
}

#endif
