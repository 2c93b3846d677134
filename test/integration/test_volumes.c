/* Claims and volumes: from the first pod to the end of the data, with a node's directory. */
#include "controllers_fixture.h"

#include "base/disk_space.h"
#include "helpers/csi.h"
#include "helpers/node_features.h"
#include "object/storage.h"
#include "volume/claim_volume.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/local_volumes.h"

#include <stdatomic.h>

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource volumes = {"", "v1", "persistentvolumes"};

static const struct client_resource classes = {"storage.k8s.io", "v1", "storageclasses"};

static struct local_volumes *provisioner;

static void start_provisioner(void)
{
    struct local_volumes_options options = {.client = c.client, .data_dir = c.api.dir, .node_name = "node"};
    provisioner = local_volumes_start(&options);
}

static int open_with_storage(void **state)
{
    cluster_open(state);
    patch(&kube_nodes, NULL, NULL, "node", jq("{'metadata':{'labels':{'kubernetes.io/hostname':'node'}}}"));
    start_provisioner();
    return 0;
}

static int close_with_storage(void **state)
{
    local_volumes_stop(provisioner);
    return cluster_close(state);
}

#define STORAGE_TEST(name) cmocka_unit_test_setup_teardown(name, open_with_storage, close_with_storage)

static void create_claim(const char *name, const char *more)
{
    create(&claims, "default",
           jq("{'metadata':{'name':'%s'},'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{'"
              "storage':"
              "'1Gi'}}%s}}",
              name, more));
}

static void create_pod(const char *name, const char *claim)
{
    create(
        &kube_pods, "default",
        jq("{'metadata':{'name':'%s'},'spec':{'containers':[{'name':'c','image':'i'}],'volumes':[{'name':'v',"
           "'persistentVolumeClaim':{'claimName':'%s'}}]}}",
           name, claim));
}

static void create_volume(const char *name, const char *more)
{
    create(
        &volumes, NULL,
        jq("{'metadata':{'name':'%s'},'spec':{'capacity':{'storage':'1Gi'},'accessModes':['ReadWriteOnce'],"
           "'hostPath':{'path':'/data'}%s}}",
           name, more));
}

static bool in_phase(const struct client_resource *resource, const char *name, const char *phase)
{
    json_auto_t *object = get(resource, resource == &claims ? "default" : NULL, name);
    return !strcmp(json_str_or_empty(object, "status", "phase"), phase);
}

static bool has_size(const char *claim, const char *size)
{
    json_auto_t *object = get(&claims, "default", claim);
    return !strcmp(json_str_or_empty(object, "status", "capacity", "storage"), size);
}

static bool has_node(const char *pod)
{
    json_auto_t *object = get(&kube_pods, "default", pod);
    return *json_str_or_empty(object, "spec", "nodeName");
}

/* The caller owns both. */
static void volume_of(const char *claim, char **name, char **path)
{
    json_auto_t *object = get(&claims, "default", claim);
    *name = mem_strdup(json_str_or_empty(object, "spec", "volumeName"));
    json_auto_t *volume = get(&volumes, NULL, *name);
    *path = mem_strdup(local_volume_path(volume));
}

static void test_a_claim_and_its_pods(void **state)
{
    (void)state;
    mem_auto char *name = NULL, *path = NULL;
    create_claim("data", "");
    eventually(has_event("WaitForFirstConsumer", "waiting for first consumer"));
    create_pod("one", "data");
    eventually(has_node("one"));
    eventually(in_phase(&claims, "data", "Bound"));
    volume_of("data", &name, &path);
    assert_int_equal(access(path, F_OK), 0);
    eventually(in_phase(&volumes, name, "Bound"));

    delete (&claims, "default", "data", NULL);
    create_pod("two", "data");
    eventually(has_event("FailedScheduling", "persistentvolumeclaim \"data\" is being deleted"));
    assert_true(exists(&claims, "default", "data"));
    assert_int_equal(access(path, F_OK), 0);
    delete (&kube_pods, "default", "one", NULL);
    eventually(!exists(&claims, "default", "data"));
    eventually(!exists(&volumes, NULL, name));
    assert_int_not_equal(access(path, F_OK), 0);
}

static bool is_nominated(const char *pod, const char *node)
{
    json_auto_t *object = get(&kube_pods, "default", pod);
    return !strcmp(json_str_or_empty(object, "status", "nominatedNodeName"), node);
}

static void test_a_pod_that_waits_for_its_volume_names_the_node(void **state)
{
    (void)state;
    local_volumes_stop(provisioner);
    create_claim("data", "");
    create_pod("one", "data");
    eventually(is_nominated("one", "node"));
    assert_false(has_node("one"));
    start_provisioner();
    eventually(has_node("one"));
    assert_true(is_nominated("one", ""));
}

static void test_a_claim_for_one_pod(void **state)
{
    (void)state;
    create(
        &claims, "default",
        jq("{'metadata':{'name':'data'},'spec':{'accessModes':['ReadWriteOncePod'],'resources':{'requests':{"
           "'storage':'1Gi'}}}}"));
    create_pod("one", "data");
    eventually(has_node("one"));
    create_pod("two", "data");
    eventually(has_event("FailedScheduling", "already in-use by another pod"));
    delete (&kube_pods, "default", "one", NULL);
    eventually(has_node("two"));

    create_claim("other", "");
    create_pod("bystander", "other");
    eventually(has_node("bystander"));
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'urgent'},'spec':{'priorityClassName':'system-cluster-critical','"
              "containers':[{"
              "'name':'c','image':'i'}],'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'data'}}]"
              "}}"));
    eventually(has_node("urgent"));
    assert_false(exists(&kube_pods, "default", "two"));
    assert_true(exists(&kube_pods, "default", "bystander"));
}

static void test_a_claim_grows(void **state)
{
    (void)state;
    create_claim("data", "");
    create_pod("one", "data");
    eventually(in_phase(&claims, "data", "Bound"));
    patch(&claims, NULL, "default", "data", jq("{'spec':{'resources':{'requests':{'storage':'5Gi'}}}}"));
    eventually(has_size("data", "5Gi"));
}

/* It removes the data when it is back. */
static void test_a_node_that_is_away(void **state)
{
    (void)state;
    mem_auto char *name = NULL, *path = NULL;
    create_claim("data", "");
    create_pod("one", "data");
    eventually(in_phase(&claims, "data", "Bound"));
    volume_of("data", &name, &path);
    local_volumes_stop(provisioner);
    delete (&kube_pods, "default", "one", NULL);
    delete (&claims, "default", "data", NULL);
    eventually(in_phase(&volumes, name, "Released"));
    assert_int_equal(access(path, F_OK), 0);
    start_provisioner();
    eventually(!exists(&volumes, NULL, name));
    assert_int_not_equal(access(path, F_OK), 0);
}

/* Its volume was made, but it has not got it yet. */
static void test_a_claim_that_goes_at_once(void **state)
{
    (void)state;
    manager_stop(c.manager);
    create(&claims, "default",
           jq("{'metadata':{'name':'data','annotations':{'volume.kubernetes.io/selected-node':'node',"
              "'volume.kubernetes.io/storage-provisioner':'rancher.io/local-path'}},'spec':{'accessModes':["
              "'ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}}"));
    eventually(count(&volumes, NULL) == 1);
    delete (&claims, "default", "data", NULL);
    start_manager();
    eventually(!exists(&claims, "default", "data"));
    eventually(count(&volumes, NULL) == 0);
}

static const struct client_ops *real_ops;
static atomic_bool volume_made;

/* The claim is deleted while its volume is being made. */
static int request_late(struct client *client, const struct client_request *request, json_t **out,
                        struct err *err)
{
    if (request->verb != CLIENT_CREATE || strcmp(request->resource.resource, "persistentvolumes") != 0)
        return real_ops->request(client, request, out, err);
    client_delete(c.client, &claims, "default", "data", NULL, NULL);
    for (int64_t until = clock_mono_us() + TIMEOUT_US; clock_mono_us() < until; usleep(5000))
        if (!exists(&claims, "default", "data"))
            break;
    int rc = real_ops->request(client, request, out, err);
    volume_made = !rc;
    return rc;
}

static void test_a_volume_that_comes_too_late(void **state)
{
    (void)state;
    local_volumes_stop(provisioner);
    struct client *client = api_local_client(c.api.server, "system:kube-local-volumes", api_masters, 2);
    real_ops = client->ops;
    static struct client_ops ops;
    ops = *real_ops;
    ops.request = request_late;
    client->ops = &ops;
    provisioner = local_volumes_start(
        &(struct local_volumes_options){.client = client, .data_dir = c.api.dir, .node_name = "node"});
    create_claim("data", "");
    create_pod("one", "data");
    eventually(volume_made);
    eventually(count(&volumes, NULL) == 0);
    local_volumes_stop(provisioner);
    provisioner = NULL;
    api_local_client_free(client);
}

static void test_a_volume_that_is_refused(void **state)
{
    (void)state;
    create(
        &classes, NULL,
        jq("{'metadata':{'name':'back'},'provisioner':'rancher.io/local-path','parameters':{'nodePath':'%s/a/"
           "../b'},'volumeBindingMode':'WaitForFirstConsumer'}",
           c.api.dir));
    create_claim("data", ",'storageClassName':'back'");
    create_pod("one", "data");
    eventually(has_event("ProvisioningFailed", "must not contain '..'"));
}

/* After the node has started again without the disk, say: a container would begin with an empty folder. */
static void assert_waits_for_its_data(const char *type)
{
    struct err err = {0};
    mem_auto char *name = NULL, *path = NULL, *link = mem_printf("%s/links/v", c.api.dir);
    create_claim("data", "");
    patch(&claims, NULL, "default", "data", jq("{'metadata':{'annotations':{'volumeType':'%s'}}}", type));
    create_pod("one", "data");
    eventually(has_node("one"));
    volume_of("data", &name, &path);
    json_auto_t *made = get(&volumes, NULL, name);
    assert_non_null(json_at(made, "spec", type));
    json_auto_t *pod = get(&kube_pods, "default", "one");
    struct fields_context fields = {.pod = pod};
    struct volume_context context = {.client = c.client, .fields = &fields, .node = "node"};
    const json_t *volume = json_array_get(json_at(pod, "spec", "volumes"), 0);
    assert_int_equal(claim_volume_setup(&context, volume, link, &err), 0);
    assert_int_equal(rmdir(path), 0);
    assert_int_not_equal(claim_volume_setup(&context, volume, link, &err), 0);
    assert_non_null(strstr(err.message, "does not exist: mount its disk"));
    mem_auto char *earlier = mem_printf("%s-earlier", path), *advice = mem_printf("rename \"%s\"", earlier);
    assert_int_equal(mkdir(earlier, 0777), 0);
    assert_int_not_equal(claim_volume_setup(&context, volume, link, &err), 0);
    assert_non_null(strstr(err.message, advice));
    assert_int_equal(rename(earlier, path), 0);
    assert_int_equal(claim_volume_setup(&context, volume, link, &err), 0);
}

static void test_data_that_is_not_there(void **state)
{
    (void)state;
    assert_waits_for_its_data("local");
}

static void test_a_provisioned_host_path_is_not_created_again(void **state)
{
    (void)state;
    assert_waits_for_its_data("hostPath");
}

/* While histories are merged, a claim may be away for a moment. */
static void test_data_of_a_claim_that_vanished(void **state)
{
    (void)state;
    mem_auto char *name = NULL, *path = NULL;
    create_claim("data", "");
    create_pod("one", "data");
    eventually(has_node("one"));
    volume_of("data", &name, &path);
    patch(&claims, NULL, "default", "data", jq("{'metadata':{'finalizers':null}}"));
    delete (&claims, "default", "data", NULL);
    eventually(in_phase(&volumes, name, "Released"));
    eventually(has_event("VolumeKept", "its data is kept"));
    assert_int_equal(access(path, F_OK), 0);
    delete (&volumes, NULL, name, NULL);
    eventually(!exists(&volumes, NULL, name));
    assert_int_not_equal(access(path, F_OK), 0);
}

static void test_volumes_of_users(void **state)
{
    (void)state;
    create_volume("small", ",'storageClassName':'own'");
    eventually(in_phase(&volumes, "small", "Available"));
    create_claim("a", ",'storageClassName':'own'");
    eventually(in_phase(&claims, "a", "Bound"));
    create_claim("b", ",'storageClassName':'own'");
    eventually(has_event("ProvisioningFailed", "storageclass.storage.k8s.io \"own\" not found"));
    create_volume("kept", ",'storageClassName':'own','claimRef':{'name':'b','namespace':'default'}");
    eventually(in_phase(&claims, "b", "Bound"));
    delete (&claims, "default", "a", NULL);
    eventually(in_phase(&volumes, "small", "Released"));
    /* Who frees it by hand gives it to the next one. */
    create_claim("c", ",'storageClassName':'own'");
    patch(&volumes, NULL, NULL, "small", jq("{'spec':{'claimRef':null}}"));
    eventually(in_phase(&claims, "c", "Bound"));
}

static void test_a_claim_without_a_class_gets_a_later_default(void **state)
{
    (void)state;
    delete (&classes, NULL, "local-path", NULL);
    create_claim("data", "");
    eventually(has_event("FailedBinding", "no storage class is set"));
    create(
        &classes, NULL,
        jq("{'metadata':{'name':'mine','annotations':{'storageclass.kubernetes.io/is-default-class':'true'}},"
           "'provisioner':'rancher.io/local-path','volumeBindingMode':'WaitForFirstConsumer'}"));
    create_pod("one", "data");
    eventually(has_node("one"));
    json_auto_t *claim = get(&claims, "default", "data");
    assert_string_equal(json_str_or_empty(claim, "spec", "storageClassName"), "mine");
}

/* ---- claims that do not fit ---- */

static atomic_bool lacks_drbd;

static uint32_t level_of(void *arg)
{
    (void)arg;
    return STORAGE_COW_LEVEL;
}

static int check_drbd(const json_t *volume, struct err *err)
{
    (void)volume;
    return lacks_drbd ? err_set(err, ERR_UNAVAILABLE, "no DRBD") : 0;
}

/* No replica is ever made. */
static void restart_for_mirrored(void)
{
    patch(&kube_nodes, "status", NULL, "node", jq("{'status':{'declaredFeatures':['" NEEDS_COPIES "']}}"));
    local_volumes_stop(provisioner);
    provisioner = local_volumes_start(&(struct local_volumes_options){.client = c.client,
                                                                      .data_dir = c.api.dir,
                                                                      .node_name = "node",
                                                                      .level = level_of,
                                                                      .check_host = check_drbd});
}

/* With a pod of the same name, which tolerates a node that is silent. */
static void create_of_free_space(const char *name, const char *class, unsigned percent)
{
    struct statvfs fs;
    assert_int_equal(statvfs(c.api.dir, &fs), 0);
    create(&claims, "default",
           jq("{'metadata':{'name':'%s'},'spec':{'accessModes':['ReadWriteOnce'],'storageClassName':'%s',"
              "'resources':{'requests':{'storage':'%ju'}}}}",
              name, class, (uintmax_t)((disk_space_free(&fs) - disk_space_share(&fs, 6)) / 100 * percent)));
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'%s'},'spec':{'containers':[{'name':'c','image':'i'}],'tolerations':[{"
              "'operator':'Exists'}],'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'%s'}}]}}",
              name, name));
}

static bool is_selected(const char *claim, const char *node)
{
    json_auto_t *object = get(&claims, "default", claim);
    return !strcmp(kube_annotation(object, STORAGE_SELECTED_NODE) ?: "", node);
}

static void test_a_claim_whose_image_does_not_fit_goes_to_another_node(void **state)
{
    (void)state;
    create(&classes, NULL,
           jq("{'metadata':{'name':'fixed'},'provisioner':'" STORAGE_LOCAL
              "','parameters':{'sizeLimit':'Always'},"
              "'volumeBindingMode':'WaitForFirstConsumer'}"));
    create_of_free_space("data", "fixed", 300);
    eventually(has_event("FailedScheduling", "1 node(s) could not provision a volume"));
    eventually(has_event("ProvisioningFailed", "node node: the disk of"));
    assert_true(is_selected("data", ""));
    add_node("other");
    eventually(is_selected("data", "other"));
}

static void test_a_node_takes_a_claim_once_it_has_what_the_class_needs(void **state)
{
    (void)state;
    lacks_drbd = true;
    restart_for_mirrored();
    create_of_free_space("data", STORAGE_MIRRORED_CLASS, 1);
    eventually(has_event("FailedScheduling", "could not provision a volume"));
    eventually(has_event("ProvisioningFailed", "node node: no DRBD"));
    lacks_drbd = false;
    eventually(in_phase(&claims, "data", "Bound"));
}

static void test_the_space_of_a_replica_is_promised_once(void **state)
{
    (void)state;
    restart_for_mirrored();
    create_of_free_space("one", STORAGE_MIRRORED_CLASS, 70);
    create_of_free_space("two", STORAGE_MIRRORED_CLASS, 70);
    eventually(has_event("FailedScheduling", "could not provision a volume"));
    eventually(in_phase(&claims, "one", "Bound") || in_phase(&claims, "two", "Bound"));
    assert_int_equal(count(&volumes, NULL), 1);
    bool is_first = in_phase(&claims, "one", "Bound");
    delete (&kube_pods, "default", is_first ? "one" : "two", NULL);
    delete (&claims, "default", is_first ? "one" : "two", NULL);
    eventually(in_phase(&claims, is_first ? "two" : "one", "Bound"));
}

static bool class_makes_images(const char *name)
{
    json_auto_t *class = get(&classes, NULL, name);
    return kube_annotation(class, STORAGE_COW_DEFAULT);
}

static void test_only_replicated_classes_of_an_earlier_release_make_images(void **state)
{
    (void)state;
    create(&classes, NULL, jq("{'metadata':{'name':'own'},'provisioner':'" STORAGE_KEPT "'}"));
    assert_false(class_makes_images("own"));
    assert_false(class_makes_images(STORAGE_KEPT_CLASS));
    patch(&classes, NULL, NULL, "own", jq("{'metadata':{'annotations':{'" STORAGE_COW_DEFAULT "':'true'}}}"));
    patch(&classes, NULL, NULL, "own", jq("{'metadata':{'annotations':null}}"));
    assert_true(class_makes_images("own"));
}

static void test_a_claim_that_a_pod_brings(void **state)
{
    (void)state;
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'one'},'spec':{'containers':[{'name':'c','image':'i'}],'volumes':[{'name':"
              "'v',"
              "'ephemeral':{'volumeClaimTemplate':{'metadata':{'labels':{'a':'b'}},'spec':{'accessModes':["
              "'ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}}}}]}}"));
    eventually(has_node("one"));
    json_auto_t *claim = get(&claims, "default", "one-v");
    assert_string_equal(json_str_or_empty(claim, "metadata", "labels", "a"), "b");
    delete (&kube_pods, "default", "one", NULL);
    eventually(!exists(&claims, "default", "one-v"));
    eventually(count(&volumes, NULL) == 0);
}

/* Nobody has to find a node for it. */
static void test_a_claim_of_a_pod_that_names_its_node(void **state)
{
    (void)state;
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'one'},'spec':{'nodeName':'node','containers':[{'name':'c','image':'i'}],"
              "'volumes':[{'name':'v','ephemeral':{'volumeClaimTemplate':{'spec':{'accessModes':["
              "'ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}}}}]}}"));
    eventually(exists(&claims, "default", "one-v"));
}

/* With its claim, of the same name. */
static void create_of_driver(const char *name)
{
    create(&volumes, NULL,
           jq("{'metadata':{'name':'%s','annotations':{'pv.kubernetes.io/"
              "provisioned-by':'a.io'}},'spec':{'capacity':{'storage':'1Gi'},'accessModes':['ReadWriteOnce'],"
              "'persistentVolumeReclaimPolicy':'Delete','csi':{'driver':'a.io','volumeHandle':'%s'}}}",
              name, name));
    create_claim(name, ",'storageClassName':''");
    eventually(in_phase(&volumes, name, "Bound") && in_phase(&claims, name, "Bound"));
}

static bool is_attached_only_to(const char *node)
{
    json_auto_t *all = list(&kube_volumeattachments, NULL, NULL);
    return json_array_size(all) == 1 &&
           !strcmp(json_str_or_empty(json_array_get(all, 0), "spec", "nodeName"), node);
}

static void test_a_volume_moves_to_another_node(void **state)
{
    (void)state;
    create_of_driver("data");
    create_pod("one", "data");
    eventually(is_attached_only_to("node"));
    patch(&kube_nodes, "status", NULL, "node",
          jq("{'status':{'volumesInUse':['kubernetes.io/csi/a.io^data']}}"));
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'unschedulable':true}}"));
    add_node("other");
    delete (&kube_pods, "default", "one", NULL);
    eventually(!exists(&kube_pods, "default", "one"));
    create_pod("two", "data");
    eventually(has_event("FailedAttachVolume", "Multi-Attach"));
    assert_true(is_attached_only_to("node"));
    patch(&kube_nodes, "status", NULL, "node", jq("{'status':{'volumesInUse':null}}"));
    eventually(is_attached_only_to("other"));
}

static size_t count_of(const struct client_resource *resource)
{
    json_auto_t *all = list(resource, NULL, NULL);
    return json_array_size(all);
}

static size_t attached_to_node(void)
{
    json_auto_t *node = get(&kube_nodes, NULL, "node");
    return json_array_size(json_at(node, "status", "volumesAttached"));
}

static void remove_volume(const char *name)
{
    delete (&volumes, NULL, name, NULL);
    patch(&volumes, NULL, NULL, name, jq("{'metadata':{'finalizers':null}}"));
    eventually(!exists(&volumes, NULL, name));
}

static void test_an_attachment_outlasts_its_volume_only_while_in_use(void **state)
{
    (void)state;
    mem_auto char *used = csi_digest("csi-", "useda.ionode");
    create(&kube_volumeattachments, NULL,
           jq("{'metadata':{'name':'foreign'},"
              "'spec':{'attacher':'a.io','nodeName':'node','source':{'persistentVolumeName':'used'}}}"));
    create_of_driver("used");
    create_of_driver("idle");
    create_pod("one", "used");
    create_pod("two", "idle");
    eventually(count_of(&kube_volumeattachments) == 3);
    patch(&kube_volumeattachments, "status", NULL, used, jq("{'status':{'attached':true}}"));
    eventually(attached_to_node() == 1);
    patch(&kube_nodes, "status", NULL, "node",
          jq("{'status':{'volumesInUse':['kubernetes.io/csi/a.io^used']}}"));
    remove_volume("used");
    remove_volume("idle");
    eventually(count_of(&kube_volumeattachments) == 2);
    assert_true(exists(&kube_volumeattachments, NULL, used));
    patch(&kube_nodes, "status", NULL, "node", jq("{'status':{'volumesInUse':null}}"));
    eventually(!exists(&kube_volumeattachments, NULL, used) && attached_to_node() == 0);
    assert_true(exists(&kube_volumeattachments, NULL, "foreign"));
}

static void expect_released_with(const char *name, const char *policy)
{
    delete (&claims, "default", name, NULL);
    eventually(in_phase(&volumes, name, "Released"));
    json_auto_t *volume = get(&volumes, NULL, name);
    assert_string_equal(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), policy);
}

static void test_a_driver_removes_only_what_was_given_up(void **state)
{
    (void)state;
    create_of_driver("deleted");
    expect_released_with("deleted", "Delete");
    create_of_driver("vanished");
    patch(&claims, NULL, "default", "vanished", jq("{'metadata':{'finalizers':null}}"));
    expect_released_with("vanished", "Retain");
}

static const struct CMUnitTest tests[] = {
    STORAGE_TEST(test_a_volume_moves_to_another_node),
    STORAGE_TEST(test_an_attachment_outlasts_its_volume_only_while_in_use),
    STORAGE_TEST(test_a_driver_removes_only_what_was_given_up),
    STORAGE_TEST(test_a_claim_and_its_pods),
    STORAGE_TEST(test_a_pod_that_waits_for_its_volume_names_the_node),
    STORAGE_TEST(test_a_claim_for_one_pod),
    STORAGE_TEST(test_a_claim_grows),
    STORAGE_TEST(test_a_node_that_is_away),
    STORAGE_TEST(test_a_claim_that_goes_at_once),
    STORAGE_TEST(test_a_volume_that_comes_too_late),
    STORAGE_TEST(test_a_volume_that_is_refused),
    STORAGE_TEST(test_data_that_is_not_there),
    STORAGE_TEST(test_a_provisioned_host_path_is_not_created_again),
    STORAGE_TEST(test_data_of_a_claim_that_vanished),
    STORAGE_TEST(test_volumes_of_users),
    STORAGE_TEST(test_a_claim_whose_image_does_not_fit_goes_to_another_node),
    STORAGE_TEST(test_a_node_takes_a_claim_once_it_has_what_the_class_needs),
    STORAGE_TEST(test_the_space_of_a_replica_is_promised_once),
    STORAGE_TEST(test_only_replicated_classes_of_an_earlier_release_make_images),
    STORAGE_TEST(test_a_claim_that_a_pod_brings),
    STORAGE_TEST(test_a_claim_of_a_pod_that_names_its_node),
    STORAGE_TEST(test_a_claim_without_a_class_gets_a_later_default),
};
UNIT_MAIN(tests)
