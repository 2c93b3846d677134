/*
 * The controllers and the scheduler over the real API and a real ledger.
 *
 * Tier: full
 */
#include "controllers_fixture.h"
#include "controller/manager_internal.h"
#include "controller/ownership.h"
#include "controller/removals.h"
#include "controller/auth/role_plan.h"
#include "helpers/dra.h"
#include "ledger/merging.h"
#include "object/dra.h"

#include <stdatomic.h>

static void create_deployment(const char *name, int replicas, const char *image)
{
    create(APPS("deployments"), "default",
           jq("{'apiVersion':'apps/"
              "v1','kind':'Deployment','metadata':{'name':'%s'},'spec':{'replicas':%d,'selector':{"
              "'matchLabels':{'app':'%s'}},'template':{'metadata':{'labels':{'app':'%s'}},'spec':{'"
              "containers':[{"
              "'name':'c','image':'%s'}]}}}}",
              name, replicas, name, name, image));
}

static int64_t status_of(const char *deployment, const char *field)
{
    json_auto_t *object = get(APPS("deployments"), "default", deployment);
    return json_int_or(0, object, "status", field);
}

static bool rolled_out(const char *name, int64_t replicas)
{
    json_auto_t *object = get(APPS("deployments"), "default", name);
    return json_int_or(0, object, "status", "availableReplicas") == replicas &&
           json_int_or(0, object, "status", "updatedReplicas") == replicas &&
           json_int_or(0, object, "status", "replicas") == replicas &&
           json_int_or(0, object, "status", "observedGeneration") ==
               json_int_or(0, object, "metadata", "generation") &&
           !strcmp(json_str_or_empty(kube_condition(object, "Progressing"), "reason"),
                   "NewReplicaSetAvailable");
}

static void test_deployment_lives(void **state)
{
    (void)state;
    create_deployment("web", 3, "v1");
    eventually(rolled_out("web", 3));
    json_auto_t *pods = list(&kube_pods, "default", "app=web");
    assert_int_equal(json_array_size(pods), 3);
    assert_string_equal(json_str(json_array_get(pods, 0), "spec", "nodeName"), "node");
    eventually(has_event("ScalingReplicaSet", "Scaled up replica set web-"));
    eventually(has_event("SuccessfulCreate", "Created pod: web-"));
    eventually(has_event("Scheduled", "Successfully assigned default/web-"));

    patch(APPS("deployments"), NULL, "default", "web", jq("{'spec':{'replicas':1}}"));
    eventually(rolled_out("web", 1) && count(&kube_pods, "default") == 1);

    patch(APPS("deployments"), NULL, "default", "web",
          jq("{'spec':{'template':{'spec':{'containers':[{'name':'c','image':'v2'}]}}}}"));
    eventually(rolled_out("web", 1) && count(&kube_pods, "default") == 1);
    json_auto_t *web = get(APPS("deployments"), "default", "web");
    assert_string_equal(kube_annotation(web, "deployment.kubernetes.io/revision"), "2");
    assert_int_equal(count(APPS("replicasets"), "default"), 2);
}

static void test_broken_rollout_keeps_the_old_pods(void **state)
{
    (void)state;
    create_deployment("web", 2, "v1");
    eventually(rolled_out("web", 2));
    c.pods_stay_unready = true;
    patch(APPS("deployments"), NULL, "default", "web",
          jq("{'spec':{'template':{'spec':{'containers':[{'name':'c','image':'broken'}]}}}}"));
    eventually(status_of("web", "updatedReplicas") == 1);
    assert_true(manager_settle(c.manager, 20000));
    assert_int_equal(status_of("web", "availableReplicas"), 2);
    c.pods_stay_unready = false;
    eventually(rolled_out("web", 2));
}

static void test_killed_pod_is_replaced(void **state)
{
    (void)state;
    create_deployment("web", 2, "v1");
    eventually(rolled_out("web", 2));
    json_auto_t *pods = list(&kube_pods, "default", NULL);
    delete (&kube_pods, "default", kube_name(json_array_get(pods, 0)), NULL);
    eventually(rolled_out("web", 2) && count(&kube_pods, "default") == 2);
}

static void test_cascades(void **state)
{
    (void)state;
    static const char *const policies[] = {"Background", "Foreground"};
    for (size_t i = 0; i < 2; i++) {
        create_deployment("web", 3, "v1");
        eventually(rolled_out("web", 3));
        delete (APPS("deployments"), "default", "web", policies[i]);
        eventually(count(APPS("deployments"), "default") == 0 && count(APPS("replicasets"), "default") == 0 &&
                   count(&kube_pods, "default") == 0);
    }
}

extern const struct controller_type event_ttl_controller;

/* The controller's own first sweep is minutes away. Returns when it wants the next. */
static int64_t sweep_events(int64_t now_us)
{
    const struct controller_type *type = &event_ttl_controller;
    mem_auto struct controller *sweeper = mem_zalloc(type->size);
    *sweeper = (struct controller){.type = type, .client = client_as(c.client, type->account)};
    struct err err = {0};
    int64_t again_us = 0;
    type->start(sweeper);
    if (type->sync(sweeper, &(struct sync_in){"sweep", now_us}, &again_us, &err))
        fail_msg("%s", err.message);
    type->stop(sweeper);
    return again_us;
}

static void test_old_events_go(void **state)
{
    (void)state;
    const int64_t hour_us = 3600000000, renewed_us = kube_time("2200-01-01T00:00:00Z");
    for (int i = 0; i <= REMOVALS_MAX + 1; i++)
        create(&kube_events, "kube-public",
               jq("{'metadata':{'name':'e %d'},'involvedObject':{'namespace':'kube-public'}%s}", i,
                  i ? "" : ",'lastTimestamp':'2200-01-01T00:00:00Z'"));
    sweep_events(clock_wall_us());
    assert_int_equal(count(&kube_events, "kube-public"), REMOVALS_MAX + 2);
    assert_int_equal(sweep_events(renewed_us), hour_us);
    assert_int_equal(count(&kube_events, "kube-public"), 1);
    assert_int_equal(sweep_events(renewed_us + hour_us), 0);
    assert_int_equal(count(&kube_events, "kube-public"), 0);
}

#define CIRCLE 3

static json_t *circle_member(size_t i)
{
    char name[16];
    snprintf(name, sizeof(name), "round-%zu", i);
    return get(&(struct client_resource){"", "v1", "configmaps"}, "default", name);
}

static bool circle_is_gone(void)
{
    bool gone = true;
    for (size_t i = 0; i < CIRCLE; i++) {
        json_auto_t *member = circle_member(i);
        gone &= !member;
    }
    return gone;
}

/* Each owns the next one, and the last one the first. */
static void test_owners_in_a_circle_go(void **state)
{
    (void)state;
    const struct client_resource configmaps = {"", "v1", "configmaps"};
    for (size_t deleted = 1; deleted <= CIRCLE; deleted += CIRCLE - 1) {
        for (size_t i = 0; i < CIRCLE; i++)
            create(&configmaps, "default", jq("{'metadata':{'name':'round-%zu'}}", i));
        for (size_t i = 0; i < CIRCLE; i++) {
            json_auto_t *owner = circle_member(i), *member = circle_member((i + 1) % CIRCLE);
            patch(
                &configmaps, NULL, "default", kube_name(member),
                jq("{'metadata':{'ownerReferences':[{'apiVersion':'v1','kind':'ConfigMap','name':'%s','uid':'"
                   "%s','controller':true,'blockOwnerDeletion':true}]}}",
                   kube_name(owner), kube_uid(owner)));
        }
        for (size_t i = 0; i < deleted; i++) {
            json_auto_t *options = jq("{'propagationPolicy':'Foreground'}"), *member = circle_member(i);
            if (member)
                client_delete(c.client, &configmaps, "default", kube_name(member), options, NULL);
        }
        eventually(circle_is_gone());
    }
}

static void test_orphans_are_left_and_adopted(void **state)
{
    (void)state;
    create_deployment("web", 2, "v1");
    eventually(rolled_out("web", 2));
    delete (APPS("deployments"), "default", "web", "Orphan");
    eventually(count(APPS("deployments"), "default") == 0);
    assert_true(manager_settle(c.manager, 20000));
    assert_int_equal(count(&kube_pods, "default"), 2);
    json_auto_t *sets = list(APPS("replicasets"), "default", NULL);
    assert_int_equal(json_array_size(sets), 1);
    assert_null(kube_controller(json_array_get(sets, 0)));
    create_deployment("web", 2, "v1");
    eventually(rolled_out("web", 2));
    assert_int_equal(count(APPS("replicasets"), "default"), 1);
    assert_int_equal(count(&kube_pods, "default"), 2);
}

static void test_pod_that_leaves_its_set_is_released(void **state)
{
    (void)state;
    create_deployment("web", 1, "v1");
    eventually(rolled_out("web", 1));
    json_auto_t *pods = list(&kube_pods, "default", NULL);
    const char *name = kube_name(json_array_get(pods, 0));
    patch(&kube_pods, NULL, "default", name, jq("{'metadata':{'labels':{'app':'debug'}}}"));
    eventually(count(&kube_pods, "default") == 2 && rolled_out("web", 1));
    json_auto_t *pod = get(&kube_pods, "default", name);
    assert_null(kube_controller(pod));
    patch(&kube_pods, NULL, "default", name, jq("{'metadata':{'labels':{'app':'web'}}}"));
    eventually(count(&kube_pods, "default") == 1); /* adopted again, and one too many */
}

/* The next tests act as the controller themselves, to put a change between two of its steps. Their owner is a
 * PodDisruptionBudget, because that has a selector, and nothing else adopts for it. */
static const struct client_resource owner_budgets = {"policy", "v1", "poddisruptionbudgets"};
static const struct client_resource owned_maps = {"", "v1", "configmaps"};

static json_t *create_owner(void)
{
    create(&owner_budgets, "default",
           jq("{'apiVersion':'policy/v1','kind':'PodDisruptionBudget','metadata':{'name':'owner'},"
              "'spec':{'selector':{'matchLabels':{'app':'web'}}}}"));
    return get(&owner_budgets, "default", "owner");
}

static void create_orphan(struct orphans *orphans)
{
    create(&owned_maps, "default",
           jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'owned','labels':{'app':'web'}}}"));
    json_auto_t *object = get(&owned_maps, "default", "owned");
    orphans_init(orphans);
    assert_true(orphans_note(orphans, CLIENT_ADDED, object));
}

/* The number of claimed objects, or the error code. */
static int claim_for(const json_t *owner, struct orphans *orphans, ownership_fits *fits)
{
    struct ownership ownership = {.client = c.client,
                                  .resource = &owned_maps,
                                  .orphans = orphans,
                                  .owner_resource = &owner_budgets,
                                  .api_version = "policy/v1",
                                  .kind = "PodDisruptionBudget",
                                  .owner = owner,
                                  .fits = fits};
    json_auto_t *items = NULL;
    struct err err = {0};
    return ownership_claim(&ownership, &items, &err) ?: (int)json_array_size(items);
}

static void assert_adopts_nothing(const json_t *owner, struct orphans *orphans)
{
    assert_int_equal(claim_for(owner, orphans, NULL), ERR_CONFLICT);
    json_auto_t *object = get(&owned_maps, "default", "owned");
    assert_non_null(object);
    assert_null(kube_controller(object));
}

static void test_an_owner_that_was_deleted_meanwhile_adopts_nothing(void **state)
{
    (void)state;
    struct orphans orphans;
    create_orphan(&orphans);
    json_auto_t *owner = create_owner();
    assert_int_equal(claim_for(owner, &orphans, NULL), 1);

    patch(&owner_budgets, NULL, "default", "owner", jq("{'metadata':{'finalizers':['example.com/wait']}}"));
    delete (&owner_budgets, "default", "owner", "Orphan");
    assert_true(manager_settle(c.manager, 20000));
    assert_adopts_nothing(owner, &orphans);

    patch(&owner_budgets, NULL, "default", "owner", jq("{'metadata':{'finalizers':null}}"));
    eventually(!exists(&owner_budgets, "default", "owner"));
    assert_adopts_nothing(owner, &orphans);

    json_auto_t *successor = create_owner();
    assert_adopts_nothing(owner, &orphans);
    assert_int_equal(claim_for(successor, &orphans, NULL), 1);
    orphans_free(&orphans);
}

/* ownership_claim calls this for an owned object after it has listed them, and before it adopts. */
static bool release_after_the_list(const json_t *owner, const json_t *object)
{
    if (kube_controlled_by(object, kube_uid(owner)))
        patch(&owned_maps, NULL, "default", "owned", jq("{'metadata':{'ownerReferences':null}}"));
    return true;
}

static void test_an_object_that_is_adopted_again_counts_once(void **state)
{
    (void)state;
    struct orphans orphans;
    create_orphan(&orphans);
    json_auto_t *owner = create_owner();
    assert_int_equal(claim_for(owner, &orphans, NULL), 1);
    assert_int_equal(claim_for(owner, &orphans, release_after_the_list), 1);
    json_auto_t *object = get(&owned_maps, "default", "owned");
    assert_true(kube_controlled_by(object, kube_uid(owner)));
    orphans_free(&orphans);
}

static bool namespace_is_gone(const char *name)
{
    json_auto_t *namespace = get(&kube_namespaces, NULL, name);
    return !namespace;
}

static void test_namespace_goes_with_its_content(void **state)
{
    (void)state;
    create(&kube_namespaces, NULL, jq("{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'extra'}}"));
    eventually(count(&kube_configmaps, "extra") == 1 && count(&kube_serviceaccounts, "extra") == 1);
    json_auto_t *ca = get(&kube_configmaps, "extra", "kube-root-ca.crt");
    assert_string_equal(json_str(ca, "data", "ca.crt"), "CA TEXT\n");
    create(&kube_secrets, "extra", jq("{'apiVersion':'v1','kind':'Secret','metadata':{'name':'s'}}"));
    create(&kube_pods, "extra",
           jq("{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p'},'spec':{'containers':[{'name':'c','"
              "image':'i'}]}}"));
    create(&kube_configmaps, "extra",
           jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'held','finalizers':['example.com/"
              "hold']}}"));
    delete (&kube_namespaces, NULL, "extra", NULL);
    eventually(count(&kube_pods, "extra") == 0 && count(&kube_secrets, "extra") == 0);
    json_t *namespace;
    eventually((namespace = get(&kube_namespaces, NULL, "extra")) &&
               (strcmp(kube_condition_status(namespace, "NamespaceFinalizersRemaining"), "True") == 0 ||
                (json_decref(namespace), false)));
    json_decref(namespace);
    patch(&kube_configmaps, NULL, "extra", "held", jq("{'metadata':{'finalizers':null}}"));
    eventually(namespace_is_gone("extra"));
    assert_int_equal(count(&kube_configmaps, "extra"), 0);
}

/* Of a kind that this program does not serve, as a node with a newer one writes it; tx_id NULL: deletes it.
 */
static void put_unknown(const char *verb, enum tx_output_op op, const char *namespace,
                        uint8_t tx_id[TX_ID_SIZE])
{
    struct err err = {0};
    struct tx *tx = tx_new();
    struct resource_key key = {"example.com", "things", namespace, "new"}, parent;
    struct tx_input input = {.kind = TX_INPUT_DIRECT, .key = key};
    tx_set_user(tx, "admin", api_masters, 2);
    tx_set_verb(tx, verb, "");
    if (op == TX_OUTPUT_DELETE)
        memcpy(input.tx_id, tx_id, TX_ID_SIZE);
    else if (key_parent(&parent, &key))
        input = (struct tx_input){.kind = TX_INPUT_INDIRECT, .key = parent};
    tx_add_input(tx, &input);
    bool put = op == TX_OUTPUT_PUT;
    tx_add_output(tx, &(struct tx_output){.op = op,
                                          .key = key,
                                          .uid = "uid",
                                          .encoding = put ? TX_CONTENT_PLAIN : TX_CONTENT_NONE,
                                          .content = put ? (const uint8_t *)"{}" : NULL,
                                          .content_len = put ? 2 : 0});
    assert_int_equal(ledger_encode(c.api.ledger, tx, &err), 0);
    memcpy(tx_id, tx->id, TX_ID_SIZE);
    if (ledger_submit_wait(c.api.ledger, tx, NULL, &err))
        fail_msg("%s", err.message);
}

static bool namespace_has(const char *name, const char *remaining)
{
    json_auto_t *namespace = get(&kube_namespaces, NULL, name);
    const json_t *condition = kube_condition(namespace, "NamespaceContentRemaining");
    return strstr(json_str_or_empty(condition, "message"), remaining) != NULL;
}

static void test_namespace_waits_for_kinds_that_only_others_know(void **state)
{
    (void)state;
    uint8_t tx_id[TX_ID_SIZE];
    create(&kube_namespaces, NULL, jq("{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'extra'}}"));
    put_unknown("create", TX_OUTPUT_PUT, "extra", tx_id);
    delete (&kube_namespaces, NULL, "extra", NULL);
    eventually(namespace_has("extra", "things.example.com has 1 resource instances"));
    eventually(count(&kube_configmaps, "extra") == 0);
    put_unknown("delete", TX_OUTPUT_DELETE, "extra", tx_id);
    /* No watch reports that kind. A change makes the controller look again, unless it already has. */
    struct err err = {0};
    json_auto_t *change = jq("{'metadata':{'labels':{'look':'again'}}}");
    int rc =
        client_patch(c.client, &kube_namespaces, NULL, NULL, "extra", CLIENT_PATCH_MERGE, change, NULL, &err);
    assert_true(rc == 0 || rc == ERR_NOT_FOUND);
    eventually(namespace_is_gone("extra"));
}

/* ---- a node of the first release, for which leases are a kind of a later one ---- */

static struct client_ops mixed_ops;
static atomic_bool has_first_release;

static bool leases_overlooked(struct client *client, const struct client_resource *kind)
{
    (void)client;
    return has_first_release && (!kind || !strcmp(kind->resource, "leases"));
}

static int mixed_open(void **state)
{
    cluster_open(state);
    manager_stop(c.manager);
    mixed_ops = *c.client->ops;
    mixed_ops.as = NULL; /* all controllers get these */
    mixed_ops.overlooks = leases_overlooked;
    c.client->ops = &mixed_ops;
    has_first_release = true;
    start_manager();
    return 0;
}

static bool finalizers_are(const char *namespace, const char *wanted)
{
    json_auto_t *object = get(&kube_namespaces, NULL, namespace);
    mem_auto char *found = json_dumps(json_at(object, "spec", "finalizers"), JSON_COMPACT);
    return found && !strcmp(found, wanted);
}

static void create_lease(const char *namespace, const char *finalizers)
{
    create(
        &kube_leases, namespace,
        jq("{'apiVersion':'coordination.k8s.io/v1','kind':'Lease','metadata':{'name':'new','finalizers':%s}}",
           finalizers));
}

/* As the first release does: it takes its own finalizer away as soon as nothing is there that it knows. */
static void let_go(const char *name)
{
    struct err err = {0};
    int rc = ERR_CONFLICT;
    while (rc == ERR_CONFLICT) {
        json_auto_t *namespace = get(&kube_namespaces, NULL, name);
        json_t *finalizers = json_at(namespace, "spec", "finalizers");
        for (size_t i = json_array_size(finalizers); i-- > 0;)
            if (!strcmp(json_string_value(json_array_get(finalizers, i)), "kubernetes"))
                json_array_remove(finalizers, i);
        rc = client_update(c.client, &kube_namespaces, "finalize", namespace, NULL, &err);
    }
    assert_int_equal(rc, 0);
}

static void test_the_first_release_lets_a_namespace_go(void **state)
{
    (void)state;
    create(&kube_namespaces, NULL, jq("{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'extra'}}"));
    create_lease("extra", "['example.com/hold']");
    eventually(finalizers_are("extra", "[\"kubernetes\",\"katena.io/kinds\"]"));
    assert_true(finalizers_are("default", "[\"kubernetes\"]"));
    delete (&kube_namespaces, NULL, "extra", NULL);
    let_go("extra");
    eventually(namespace_has("extra", "leases.coordination.k8s.io has 1 resource instances"));
    assert_true(finalizers_are("extra", "[\"katena.io/kinds\"]"));
    patch(&kube_leases, NULL, "extra", "new", jq("{'metadata':{'finalizers':null}}"));
    eventually(namespace_is_gone("extra"));
    assert_int_equal(count(&kube_leases, "extra"), 0);
}

static void test_namespaces_after_an_upgrade(void **state)
{
    (void)state;
    create_lease("default", "[]");
    eventually(finalizers_are("default", "[\"kubernetes\",\"katena.io/kinds\"]"));
    manager_stop(c.manager);
    has_first_release = false;
    start_manager();
    eventually(finalizers_are("default", "[\"kubernetes\"]"));
}

/* As by those who are tired of waiting; or through another node, at the same moment. */
static void test_nothing_outlives_its_namespace(void **state)
{
    (void)state;
    manager_stop(c.manager);
    create(&kube_namespaces, NULL, jq("{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'brief'}}"));
    create(&kube_configmaps, "brief",
           jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'left'}}"));
    delete (&kube_namespaces, NULL, "brief", NULL);
    json_auto_t *namespace = get(&kube_namespaces, NULL, "brief");
    json_array_clear(json_at(namespace, "spec", "finalizers"));
    struct err err = {0};
    assert_int_equal(client_update(c.client, &kube_namespaces, "finalize", namespace, NULL, &err), 0);
    assert_true(namespace_is_gone("brief"));
    assert_int_equal(count(&kube_configmaps, "brief"), 1);
    start_manager();
    eventually(count(&kube_configmaps, "brief") == 0);
    create(&kube_namespaces, NULL, jq("{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'brief'}}"));
    eventually(count(&kube_configmaps, "brief") == 1); /* the new one's kube-root-ca.crt */
}

static bool endpoints_are(size_t ready)
{
    json_auto_t *endpoints = get(&kube_endpoints, "default", "web");
    json_auto_t *slices = list(&kube_endpointslices, "default", "kubernetes.io/service-name=web");
    const json_t *subset = json_array_get(json_object_get(endpoints, "subsets"), 0);
    size_t in_slices = 0, i;
    json_t *endpoint;
    json_array_foreach(json_object_get(json_array_get(slices, 0), "endpoints"), i, endpoint) in_slices +=
        json_bool_at(endpoint, "conditions", "ready");
    return endpoints && json_array_size(slices) == 1 && in_slices == ready &&
           json_array_size(json_object_get(subset, "addresses")) == ready;
}

static void test_endpoints_follow_pods(void **state)
{
    (void)state;
    create(&kube_services, "default",
           jq("{'apiVersion':'v1','kind':'Service','metadata':{'name':'web'},'spec':{'selector':{'app':'web'}"
              ",'ports':[{"
              "'port':80,'targetPort':8080}]}}"));
    eventually(endpoints_are(0));
    create_deployment("web", 1, "v1");
    eventually(endpoints_are(1));
    patch(APPS("deployments"), NULL, "default", "web", jq("{'spec':{'replicas':0}}"));
    eventually(endpoints_are(0));
    delete (&kube_services, "default", "web", NULL);
    eventually(count(&kube_endpoints, "default") == 1 &&
               count(&kube_endpointslices, "default") == 1); /* kubernetes */
}

static bool mirrored(const char *ip)
{
    json_auto_t *slices = list(&kube_endpointslices, "default", "kubernetes.io/service-name=outside");
    const json_t *slice = json_array_get(slices, 0);
    const json_t *endpoint = json_array_get(json_object_get(slice, "endpoints"), 0);
    const char *have = json_string_value(json_array_get(json_object_get(endpoint, "addresses"), 0));
    return json_array_size(slices) == (ip ? 1 : 0) &&
           (!ip || (have && !strcmp(have, ip) && json_bool_at(endpoint, "conditions", "ready") &&
                    json_int_or(0, json_array_get(json_object_get(slice, "ports"), 0), "port") == 5432));
}

static void test_endpoints_of_users_are_mirrored(void **state)
{
    (void)state;
    create(&kube_services, "default",
           jq("{'apiVersion':'v1','kind':'Service','metadata':{'name':'outside'},'spec':{'ports':[{'port':"
              "5432}]}}"));
    create(&kube_endpoints, "default",
           jq("{'apiVersion':'v1','kind':'Endpoints','metadata':{'name':'outside'},'subsets':[{'addresses':[{"
              "'ip':"
              "'192.0.2.10'}],'ports':[{'port':5432}]}]}"));
    eventually(mirrored("192.0.2.10"));
    patch(&kube_endpoints, NULL, "default", "outside",
          jq("{'subsets':[{'addresses':[{'ip':'192.0.2.11'}],'ports':[{'port':5432}]}]}"));
    eventually(mirrored("192.0.2.11"));
    patch(&kube_endpoints, NULL, "default", "outside", jq("{'subsets':null}"));
    eventually(mirrored(NULL));
    delete (&kube_services, "default", "outside", NULL);
    json_t *endpoints;
    eventually(!(endpoints = get(&kube_endpoints, "default", "outside")) || (json_decref(endpoints), false));
}

static bool unschedulable(const char *name, const char *message)
{
    json_auto_t *pod = get(&kube_pods, "default", name);
    const json_t *condition = kube_condition(pod, "PodScheduled");
    return !strcmp(json_str_or_empty(condition, "reason"), "Unschedulable") &&
           !strcmp(json_str_or_empty(condition, "message"), message);
}

static bool is_bound(const char *name)
{
    json_auto_t *pod = get(&kube_pods, "default", name);
    return *json_str_or_empty(pod, "spec", "nodeName");
}

static void test_unschedulable_pod_waits_for_room(void **state)
{
    (void)state;
    static const char pod[] =
        "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s'},'spec':{'containers':[{'name':'c',"
        "'image':'i','resources':{'requests':{'cpu':'3'}}}]}}";
    create(&kube_pods, "default", jq(pod, "a"));
    eventually(is_bound("a"));
    create(&kube_pods, "default", jq(pod, "b"));
    eventually(unschedulable("b", "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, "
                                  "preemption: 0/1 nodes are available: 1 No "
                                  "preemption victims found for incoming pod."));
    eventually(has_event("FailedScheduling", "1 Insufficient cpu"));
    delete (&kube_pods, "default", "a", NULL);
    eventually(is_bound("b"));
}

enum preemption_step { STEP_NONE, STEP_NOMINATED, STEP_VICTIM_DELETED };

static void note_first_step(void *arg, enum client_event event, const json_t *pod)
{
    _Atomic enum preemption_step *first = arg;
    if (*first != STEP_NONE)
        return;
    if (event == CLIENT_DELETED || json_at(pod, "metadata", "deletionTimestamp"))
        *first = STEP_VICTIM_DELETED;
    else if (json_str(pod, "status", "nominatedNodeName"))
        *first = STEP_NOMINATED;
}

static void test_pod_of_priority_gets_room(void **state)
{
    (void)state;
    static const char pod[] =
        "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s'},'spec':{%s'containers':[{'name':'c',"
        "'image':'i','resources':{'requests':{'cpu':'3'}}}]}}";
    static _Atomic enum preemption_step first;
    struct client_watch *watch =
        client_watch_start(c.client, &kube_pods, NULL, NULL, note_first_step, &first);
    create(&kube_pods, "default", jq(pod, "lesser", ""));
    eventually(is_bound("lesser"));
    create(&(struct client_resource){"scheduling.k8s.io", "v1", "priorityclasses"}, NULL,
           jq("{'apiVersion':'scheduling.k8s.io/"
              "v1','kind':'PriorityClass','metadata':{'name':'high'},'value':1}"));
    create(&kube_pods, "default", jq(pod, "urgent", "'priorityClassName':'high',"));
    eventually(is_bound("urgent") && first != STEP_NONE);
    client_watch_stop(watch);
    assert_int_equal(first, STEP_NOMINATED);
    assert_null(get(&kube_pods, "default", "lesser"));
    eventually(has_event("Preempted", "on node node"));
    /* Its own priority keeps it safe. */
    create(&kube_pods, "default", jq(pod, "late", ""));
    eventually(has_event("FailedScheduling", "No preemption victims found"));
    assert_true(is_bound("urgent"));
}

static void test_cordon_taints_the_node(void **state)
{
    (void)state;
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'unschedulable':true}}"));
    json_t *node = NULL;
    eventually((json_decref(node), node = get(&kube_nodes, NULL, "node"),
                json_array_size(json_at(node, "spec", "taints")) == 1));
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'unschedulable':null}}"));
    eventually((json_decref(node), node = get(&kube_nodes, NULL, "node"),
                json_array_size(json_at(node, "spec", "taints")) == 0));
    json_decref(node);
}

static bool ca_is(const char *text)
{
    json_auto_t *ca = get(&kube_configmaps, "default", "kube-root-ca.crt");
    return !strcmp(json_str_or_empty(ca, "data", "ca.crt"), text);
}

static void test_what_each_namespace_has_comes_back(void **state)
{
    (void)state;
    eventually(ca_is("CA TEXT\n"));
    delete (&kube_serviceaccounts, "default", "default", NULL);
    eventually(exists(&kube_serviceaccounts, "default", "default"));
    delete (&kube_configmaps, "default", "kube-root-ca.crt", NULL);
    eventually(ca_is("CA TEXT\n"));
    patch(&kube_configmaps, NULL, "default", "kube-root-ca.crt", jq("{'data':{'ca.crt':'other'}}"));
    eventually(ca_is("CA TEXT\n"));
}

static bool secret_has_token(const char *name)
{
    json_auto_t *secret = get(&kube_secrets, "default", name);
    return *json_str_or_empty(secret, "data", "token") && *json_str_or_empty(secret, "data", "ca.crt") &&
           *json_str_or_empty(secret, "data", "namespace");
}

/* A token for programs outside: in a Secret, as long as the account and the Secret live. */
static void test_tokens_in_secrets(void **state)
{
    (void)state;
    static const char secret[] =
        "{'apiVersion':'v1','kind':'Secret','metadata':{'name':'%s','annotations':{"
        "'kubernetes.io/service-account.name':'%s'}},'type':'kubernetes.io/service-account-token'}";
    create(&kube_secrets, "default", jq(secret, "early", "bot")); /* its account comes a moment later */
    create(&kube_serviceaccounts, "default",
           jq("{'apiVersion':'v1','kind':'ServiceAccount','metadata':{'name':'bot'}}"));
    create(&kube_secrets, "default", jq(secret, "late", "bot"));
    create(&kube_secrets, "default", jq(secret, "lost", "nobody"));
    eventually(secret_has_token("early") && secret_has_token("late"));
    eventually(!exists(&kube_secrets, "default", "lost"));
    delete (&kube_serviceaccounts, "default", "bot", NULL);
    eventually(!exists(&kube_secrets, "default", "early") && !exists(&kube_secrets, "default", "late"));
}

static void create_owned(const char *name, const char *owner, const char *uid)
{
    create(&kube_configmaps, "default",
           jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'%s','ownerReferences':[{'apiVersion'"
              ":'v1',"
              "'kind':'ConfigMap','name':'%s','uid':'%s'}]}}",
              name, owner, uid));
}

/* Owners that vanished while nobody watched, that never were, and those of which only one is gone. */
static void test_garbage_of_the_past_is_found(void **state)
{
    (void)state;
    create(&kube_configmaps, "default",
           jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'owner'}}"));
    json_auto_t *owner = get(&kube_configmaps, "default", "owner");
    create_owned("child", "owner", kube_uid(owner));
    create_owned("grandchild", "child", "not-the-uid-of-child");
    eventually(!exists(&kube_configmaps, "default", "grandchild"));
    assert_true(exists(&kube_configmaps, "default", "child"));
    create_owned("shared", "owner", kube_uid(owner));
    patch(
        &kube_configmaps, NULL, "default", "shared",
        jq("{'metadata':{'ownerReferences':[{'apiVersion':'v1','kind':'ConfigMap','name':'owner','uid':'%s'},"
           "{'apiVersion':'v1','kind':'Node','name':'node','uid':'%s'}]}}",
           kube_uid(owner), "00000000-0000-0000-0000-000000000000"));
    assert_true(manager_settle(c.manager, 20000));

    manager_stop(c.manager);
    delete (&kube_configmaps, "default", "owner", NULL);
    struct manager_options options = {.client = c.client, .ca_pem = "CA TEXT\n", .node_name = "node"};
    c.manager = manager_start(&options);
    eventually(!exists(&kube_configmaps, "default", "child"));
    eventually(!exists(&kube_configmaps, "default", "shared"));
    assert_true(ca_is("CA TEXT\n"));
}

static void test_one_owner_of_two_is_enough(void **state)
{
    (void)state;
    create(&kube_configmaps, "default", jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'a'}}"));
    create(&kube_configmaps, "default", jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'b'}}"));
    json_auto_t *a = get(&kube_configmaps, "default", "a");
    json_auto_t *b = get(&kube_configmaps, "default", "b");
    create(&kube_configmaps, "default",
           jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'ab','ownerReferences':[{'apiVersion'"
              ":'v1',"
              "'kind':'ConfigMap','name':'a','uid':'%s'},{'apiVersion':'v1','kind':'ConfigMap','name':'b','"
              "uid':'%s'}]}}",
              kube_uid(a), kube_uid(b)));
    delete (&kube_configmaps, "default", "a", NULL);
    json_t *ab = NULL;
    eventually((json_decref(ab), ab = get(&kube_configmaps, "default", "ab"),
                json_array_size(json_at(ab, "metadata", "ownerReferences")) == 1));
    json_decref(ab);
    delete (&kube_configmaps, "default", "b", NULL);
    eventually(!exists(&kube_configmaps, "default", "ab"));
}

/* An owner is one in its own namespace only, and none for what is in no namespace. */
static void test_owners_of_other_namespaces(void **state)
{
    (void)state;
    create(&kube_configmaps, "default",
           jq("{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'owner'}}"));
    json_auto_t *owner = get(&kube_configmaps, "default", "owner");
    create_owned("child", "owner", kube_uid(owner));
    assert_true(manager_settle(c.manager, 20000));
    static const char foreign[] =
        "{'apiVersion':'v1','kind':'%s','metadata':{'name':'foreign','ownerReferences':[{'apiVersion':'v1',"
        "'kind':'ConfigMap','name':'owner','uid':'%s'}]}}";
    create(&kube_nodes, NULL, jq(foreign, "Node", kube_uid(owner)));
    create(&kube_configmaps, "kube-system", jq(foreign, "ConfigMap", kube_uid(owner)));
    eventually(!exists(&kube_configmaps, "kube-system", "foreign"));
    eventually(has_event("OwnerRefInvalidNamespace", "does not exist in namespace \"\""));
    assert_true(exists(&kube_configmaps, "default", "child"));
    /* What is known of the owner is still known: its child goes with it. */
    delete (&kube_configmaps, "default", "owner", NULL);
    eventually(!exists(&kube_configmaps, "default", "child"));
    assert_true(manager_settle(c.manager, 20000));
    assert_true(exists(&kube_nodes, NULL, "foreign"));
}

/* An owner that another group names than the one that stores it lives, and keeps what the other owner leaves.
 */
static void test_owners_by_another_group(void **state)
{
    (void)state;
    create(
        &kube_events, "default",
        jq("{'metadata':{'name':'owner'},'involvedObject':{'kind':'Pod','namespace':'default','name':'p'}}"));
    create(&kube_configmaps, "default", jq("{'metadata':{'name':'other'}}"));
    json_auto_t *owner = get(&kube_events, "default", "owner");
    json_auto_t *other = get(&kube_configmaps, "default", "other");
    create(
        &kube_configmaps, "default",
        jq("{'metadata':{'name':'child','ownerReferences':[{'apiVersion':'events.k8s.io/v1','kind':'Event',"
           "'name':'owner','uid':'%s'},{'apiVersion':'v1','kind':'ConfigMap','name':'other','uid':'%s'}]}}",
           kube_uid(owner), kube_uid(other)));
    assert_true(manager_settle(c.manager, 20000));
    delete (&kube_configmaps, "default", "other", NULL);
    json_t *child = NULL;
    eventually((json_decref(child), child = get(&kube_configmaps, "default", "child"),
                json_array_size(json_at(child, "metadata", "ownerReferences")) != 2));
    assert_non_null(child);
    json_decref(child);
}

static size_t rule_count(const char *role)
{
    static const struct client_resource roles = {"rbac.authorization.k8s.io", "v1", "clusterroles"};
    json_auto_t *object = get(&roles, NULL, role);
    return json_array_size(json_object_get(object, "rules"));
}

/* From the innermost out, so that each is compared with what changes no more. */
static bool are_aggregated(const struct client_resource *roles)
{
    static const char *const names[] = {"view", "edit", "admin"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        json_auto_t *all = list(roles, NULL, NULL), *role = get(roles, NULL, names[i]);
        json_auto_t *rules = role_aggregate(role, all);
        if (!json_equal(rules, json_object_get(role, "rules")))
            return false;
    }
    return true;
}

/* What is added to "view" also reaches "edit" and "admin", and goes again. */
static void test_roles_aggregate(void **state)
{
    (void)state;
    static const struct client_resource roles = {"rbac.authorization.k8s.io", "v1", "clusterroles"};
    eventually(are_aggregated(&roles));
    size_t before = rule_count("admin"), view = rule_count("view");
    assert_true(view > 0 && before > view);
    create(&roles, NULL,
           jq("{'apiVersion':'rbac.authorization.k8s.io/"
              "v1','kind':'ClusterRole','metadata':{'name':'extra','labels':{"
              "'rbac.authorization.k8s.io/aggregate-to-view':'true'}},'rules':[{'apiGroups':['example.com'],"
              "'resources':['things'],'verbs':['get']}]}"));
    eventually(rule_count("admin") == before + 1);
    assert_int_equal(rule_count("view"), view + 1);
    delete (&roles, NULL, "extra", NULL);
    eventually(rule_count("admin") == before);
}

static json_t *event_of(const char *reason)
{
    json_auto_t *events = list(&kube_events, "default", NULL);
    size_t i;
    json_t *event;
    json_array_foreach(events, i, event)
    {
        if (!strcmp(json_str_or_empty(event, "reason"), reason))
            return json_incref(event);
    }
    return NULL;
}

static void test_equal_events_are_one(void **state)
{
    (void)state;
    struct event_recorder *recorder = event_recorder_new(c.client, "unit", "host");
    json_auto_t *about =
        jq("{'metadata':{'name':'p','namespace':'default','uid':'u1'},'spec':{'containers':[]}}");
    for (int i = 0; i < 3; i++)
        event_record_field(recorder, about, "spec.containers{c}", EVENT_WARNING, "BackOff", "again: %s", "c");
    event_recorder_flush(recorder);
    json_auto_t *event = event_of("BackOff");
    assert_int_equal(json_int_or(0, event, "count"), 3);
    assert_string_equal(json_str(event, "message"), "again: c");
    assert_string_equal(json_str(event, "involvedObject", "kind"), "Pod");
    assert_string_equal(json_str(event, "involvedObject", "fieldPath"), "spec.containers{c}");
    assert_string_equal(json_str(event, "source", "component"), "unit");
    assert_string_equal(json_str(event, "source", "host"), "host");
    assert_string_equal(json_str(event, "reportingComponent"), "unit");
    /* One that was removed meanwhile is written anew. */
    delete (&kube_events, "default", kube_name(event), NULL);
    event_record_field(recorder, about, "spec.containers{c}", EVENT_WARNING, "BackOff", "again: %s", "c");
    event_recorder_free(recorder); /* writes what is left */
    json_auto_t *anew = event_of("BackOff");
    assert_int_equal(json_int_or(0, anew, "count"), 1);
}

/* Those that gather are written together, and an event that is made or counted up among them once. */
static void test_many_events_at_once(void **state)
{
    (void)state;
    struct event_recorder *recorder = event_recorder_new(c.client, "unit", "host");
    for (int i = 0; i < 600; i++) {
        json_auto_t *about =
            jq("{'metadata':{'name':'p%d','namespace':'default'},'spec':{'containers':[]}}", i % 30);
        event_record(recorder, about, EVENT_NORMAL, "Many", "again");
    }
    event_recorder_free(recorder);
    json_auto_t *events = NULL;
    assert_int_equal(client_list(c.client, &kube_events, "default", NULL, "reason=Many", &events, NULL), 0);
    assert_int_equal(json_array_size(events), 30);
    for (size_t i = 0; i < 30; i++)
        assert_int_equal(json_int_or(0, json_array_get(events, i), "count"), 20);
}

static bool node_is_lost(const char *name)
{
    json_auto_t *node = get(&kube_nodes, NULL, name);
    return !strcmp(kube_condition_status(node, "Ready"), "Unknown") &&
           json_array_size(json_at(node, "spec", "taints")) == 2;
}

static bool pod_exists(const char *name)
{
    return exists(&kube_pods, "default", name);
}

static void create_pod_on(const char *name, const char *node, const char *tolerations)
{
    create(&kube_pods, "default",
           jq("{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s'},'spec':{'nodeName':'%s','tolerations'"
              ":%s,"
              "'containers':[{'name':'c','image':'i'}]}}",
              name, node, tolerations));
}

static bool pod_is_ready(const char *name)
{
    json_auto_t *pod = get(&kube_pods, "default", name);
    return kube_pod_ready(pod);
}

/* A sign of life of a node, by its Lease. */
static void renew_lease(const char *node)
{
    create(&kube_leases, "kube-node-lease",
           jq("{'apiVersion':'coordination.k8s.io/v1','kind':'Lease','metadata':{'name':'%s'},'spec':{"
              "'holderIdentity':'%s','renewTime':'2026-01-01T00:00:00.000000Z'}}",
              node, node));
}

static void test_silent_node_loses_its_pods(void **state)
{
    (void)state;
    add_node("other");
    create_pod_on("stays", "other", "[{'operator':'Exists'}]");
    create_pod_on("leaves", "other", "[{'operator':'Exists','effect':'NoExecute','tolerationSeconds':1}]");
    create_pod_on("here", "node", "[]");
    eventually(pod_is_ready("stays"));
    c.pods_stay_unready = true;
    renew_lease("other"); /* whatever happened so far, it is lost from here */
    eventually(node_is_lost("other"));
    eventually(has_event("NodeNotReady", "Node other status is now: NodeNotReady"));
    eventually(!pod_is_ready("stays"));
    eventually(!pod_exists("leaves"));
    eventually(has_event("TaintManagerEviction", "Marking for deletion Pod default/leaves"));
    assert_true(pod_exists("stays"));
    assert_true(pod_exists("here"));
    assert_false(node_is_lost("node"));

    delete (&kube_nodes, NULL, "other", NULL); /* pods of a node that is gone go */
    eventually(!pod_exists("stays"));
    assert_true(pod_exists("here"));
}

static bool is_gone_while_default_merges(const char *namespace, const char *name)
{
    uint64_t scope = ledger_merge_scope("default");
    ledger_merge_announce(c.api.server->ledger, &scope, 1);
    return !exists(&kube_pods, namespace, name);
}

/* A node's pods are looked at in the order of their namespaces. */
static void test_no_pod_is_evicted_while_its_namespace_is_merged(void **state)
{
    (void)state;
    add_node("other");
    const struct client_resource accounts = {"", "v1", "serviceaccounts"};
    eventually(exists(&accounts, "kube-system", "default"));
    create_pod_on("merged", "other", "[]");
    create(&kube_pods, "kube-system",
           jq("{'metadata':{'name':'untouched'},'spec':{'nodeName':'other','containers':[{'name':'c','image':"
              "'i'}]}}"));
    assert_false(is_gone_while_default_merges("default", "merged"));
    patch(&kube_nodes, NULL, NULL, "other",
          jq("{'spec':{'taints':[{'key':'repair','effect':'NoExecute'}]}}"));
    eventually(is_gone_while_default_merges("kube-system", "untouched"));
    json_auto_t *pod = get(&kube_pods, "default", "merged");
    assert_true(pod && !kube_deleting(pod));
    ledger_merge_announce(c.api.server->ledger, NULL, 0);
    eventually(!pod_exists("merged"));
}

static void test_node_is_heard_of_again(void **state)
{
    (void)state;
    add_node("other");
    eventually(node_is_lost("other"));
    renew_lease("other");
    patch(&kube_nodes, "status", NULL, "other",
          jq("{'status':{'conditions':[{'type':'Ready','status':'True','reason':'KubeletReady'}]}}"));
    json_t *node = NULL;
    eventually((json_decref(node), node = get(&kube_nodes, NULL, "other"),
                json_array_size(json_at(node, "spec", "taints")) == 0));
    json_decref(node);
    eventually(node_is_lost("other")); /* and is silent again */
}

/* The position of the chain's head, as a list shows it. */
static char *head(void)
{
    struct client_request request = {.verb = CLIENT_LIST, .resource = kube_nodes};
    json_auto_t *nodes = NULL;
    assert_int_equal(client_do(c.client, &request, &nodes, NULL), 0);
    return mem_strdup(json_str(nodes, "metadata", "resourceVersion"));
}

/* Nothing is written for longer than the longest pause of anything here. */
static bool is_quiet(void)
{
    mem_auto char *before = head();
    usleep(1500000);
    mem_auto char *after = head();
    return !strcmp(before, after);
}

static void test_idle_writes_nothing(void **state)
{
    (void)state;
    create_deployment("web", 2, "v1");
    eventually(rolled_out("web", 2));
    assert_true(manager_settle(c.manager, 20000));
    eventually(is_quiet());
    assert_true(is_quiet());
}

extern const struct controller_type resource_claim_controller;

/* Creates a ResourceClaim that the pod controls, and returns whether a sync of its controller keeps it. */
static bool claim_is_kept(const json_t *pod, const char *name, const char *annotations)
{
    mem_auto char *key = mem_printf("default/%s", name);
    create(
        &kube_resourceclaims, "default",
        jq("{'metadata':{'name':'%s','annotations':{%s},'ownerReferences':[{'apiVersion':'v1','kind':'Pod',"
           "'name':'%s','uid':'%s','controller':true}]},'spec':{}}",
           name, annotations, kube_name(pod), kube_uid(pod)));
    assert_int_equal(resource_claim_controller.sync(&(struct controller){.client = c.client},
                                                    &(struct sync_in){.key = key}, &(int64_t){0},
                                                    &(struct err){0}),
                     0);
    return exists(&kube_resourceclaims, "default", name);
}

static void test_a_finished_pod_loses_only_the_claims_from_its_templates(void **state)
{
    (void)state;
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'done'},'spec':{'nodeName':'node','containers':[{'name':'c','image':'i'}]}"
              "}"));
    patch(&kube_pods, "status", "default", "done", jq("{'status':{'phase':'Succeeded'}}"));
    json_auto_t *pod = get(&kube_pods, "default", "done");
    assert_true(claim_is_kept(pod, "by-hand", ""));
    assert_false(claim_is_kept(pod, "generated", "'" DRA_ENTRY "':'gpu'"));
}

static const struct CMUnitTest tests[] = {
    CLUSTER_TEST(test_deployment_lives),
    CLUSTER_TEST(test_broken_rollout_keeps_the_old_pods),
    CLUSTER_TEST(test_killed_pod_is_replaced),
    CLUSTER_TEST(test_cascades),
    CLUSTER_TEST(test_old_events_go),
    CLUSTER_TEST(test_owners_in_a_circle_go),
    CLUSTER_TEST(test_orphans_are_left_and_adopted),
    CLUSTER_TEST(test_an_owner_that_was_deleted_meanwhile_adopts_nothing),
    CLUSTER_TEST(test_an_object_that_is_adopted_again_counts_once),
    CLUSTER_TEST(test_pod_that_leaves_its_set_is_released),
    CLUSTER_TEST(test_namespace_goes_with_its_content),
    CLUSTER_TEST(test_namespace_waits_for_kinds_that_only_others_know),
    cmocka_unit_test_setup_teardown(test_the_first_release_lets_a_namespace_go, mixed_open, cluster_close),
    cmocka_unit_test_setup_teardown(test_namespaces_after_an_upgrade, mixed_open, cluster_close),
    CLUSTER_TEST(test_nothing_outlives_its_namespace),
    CLUSTER_TEST(test_endpoints_follow_pods),
    CLUSTER_TEST(test_endpoints_of_users_are_mirrored),
    CLUSTER_TEST(test_unschedulable_pod_waits_for_room),
    CLUSTER_TEST(test_pod_of_priority_gets_room),
    CLUSTER_TEST(test_cordon_taints_the_node),
    CLUSTER_TEST(test_what_each_namespace_has_comes_back),
    CLUSTER_TEST(test_tokens_in_secrets),
    CLUSTER_TEST(test_garbage_of_the_past_is_found),
    CLUSTER_TEST(test_owners_by_another_group),
    CLUSTER_TEST(test_one_owner_of_two_is_enough),
    CLUSTER_TEST(test_owners_of_other_namespaces),
    CLUSTER_TEST(test_roles_aggregate),
    CLUSTER_TEST(test_a_finished_pod_loses_only_the_claims_from_its_templates),
    CLUSTER_TEST(test_equal_events_are_one),
    CLUSTER_TEST(test_many_events_at_once),
    CLUSTER_TEST(test_silent_node_loses_its_pods),
    CLUSTER_TEST(test_no_pod_is_evicted_while_its_namespace_is_merged),
    CLUSTER_TEST(test_node_is_heard_of_again),
    CLUSTER_TEST(test_idle_writes_nothing),
};
UNIT_MAIN(tests)
