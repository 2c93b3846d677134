/*
 * What updates of a pod and its subresources may change.
 *
 * kube-apiserver 1.37 gives the same results for the cases of pod_updates.json. Each creates a pod with the
 * members of `pod`, patches its status with `first`, and sends `send` to the subresource `part`. `refused` is
 * a part of the error's message, and `gives` a part of the stored pod.
 */
#include "api_admin.h"

#include "base/file.h"

#define MERGE "application/merge-patch+json"
#define STRATEGIC "application/strategic-merge-patch+json"

static struct api_fixture api;

static int set_up(void **state)
{
    (void)state;
    admin_open(&api);
    admin_create(&api, "serviceaccounts", "{'metadata':{'name':'default'}}");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    api_fixture_close(&api);
    return 0;
}

static void create_pod(const char *name, json_t *members)
{
    json_t *pod = jq("{'metadata':{'name':'%s'},'spec':{'containers':[{'name':'c','image':'i'}]}}", name);
    json_object_update_recursive(pod, members);
    admin_add(&api, "pods", pod);
}

/* The caller's message of the refusal; NULL: it was accepted. */
static char *send_to(const char *name, const char *part, const char *type, const json_t *body)
{
    mem_auto char *resource = mem_printf("pods%s%s", *part ? "/" : "", part), *text = json_dumps(body, 0);
    bool binds = !strcmp(part, "binding");
    api.extra.content_type = binds ? NULL : type;
    struct api_response *r = api_ask(&api, binds ? API_CREATE : API_PATCH, resource, "default", name, text);
    json_auto_t *status = r->status >= 300 ? json_parse(buf_str(&r->body), r->body.len, NULL) : NULL;
    api_response_free(r);
    return status ? mem_strdup(json_str_or_empty(status, "message")) : NULL;
}

static bool has_part(const json_t *value, json_t *part)
{
    const char *key;
    json_t *item;
    size_t i;
    bool has = json_is_object(part) || (json_is_array(part) ? json_array_size(value) == json_array_size(part)
                                                            : json_equal(value, part));
    json_object_foreach(part, key, item) has = has && has_part(json_object_get(value, key), item);
    json_array_foreach(part, i, item) has = has && has_part(json_array_get(value, i), item);
    return has;
}

static bool passes(const char *name, json_t *test)
{
    json_t *send = json_at(test, "send"), *first = json_at(test, "first"), *gives = json_at(test, "gives");
    create_pod(name, json_at(test, "pod"));
    if (first)
        json_decref(admin_ask(&api, API_PATCH, "pods/status", name, json_incref(first)));
    if (json_at(send, "target") && !json_at(send, "metadata", "name"))
        json_set_str(json_at(send, "metadata"), "name", name);
    mem_auto char *refusal = send_to(name, json_str(test, "part"), MERGE, send);
    const char *wanted = json_str(test, "refused");
    json_auto_t *pod = admin_get(&api, "pods", name);
    if ((wanted ? refusal && strstr(refusal, wanted) : !refusal) && (!gives || has_part(pod, gives)))
        return true;
    mem_auto char *text = json_dumps(test, 0);
    print_error("%s\n got %s\n", text, refusal ?: "no refusal");
    return false;
}

static void test_updates_are_judged_as_by_kubernetes(void **state)
{
    (void)state;
    buf_auto struct buf text = BUF_INIT;
    assert_int_equal(file_read(&text, KATENA_SOURCE_DIR "/test/unit/apiserver/server/pod_updates.json", NULL),
                     0);
    json_auto_t *cases = json_parse(text.data, text.len, NULL);
    size_t i, wrong = 0;
    json_t *test;
    assert_non_null(cases);
    json_array_foreach(cases, i, test)
    {
        mem_auto char *name = mem_printf("p%zu", i);
        wrong += !passes(name, test);
    }
    assert_int_equal(wrong, 0);
}

static void test_a_resize_of_the_whole_pod_is_refused(void **state)
{
    (void)state;
    json_auto_t *size = jq("{'spec':{'resources':{'limits':{'cpu':'1'}}}}");
    create_pod("whole", NULL);
    mem_auto char *refusal = send_to("whole", "resize", MERGE, size);
    assert_contains(refusal ?: "", "pods with pod-level resources cannot be resized");
}

static json_t *with_container(const char *image, int cpus)
{
    return jq("{'spec':{'containers':[{'name':'c','image':'%s','resources':{'requests':{'cpu':'%d'}}}]}}",
              image, cpus);
}

/* Pod Security admission looks again only when an image changes, or a container is added. */
static void test_a_pod_that_violates_a_new_standard_can_be_resized(void **state)
{
    (void)state;
    json_auto_t *before = with_container("i", 1), *larger = with_container("i", 2),
                *other = with_container("j", 2);
    create_pod("older", before);
    admin_patch(&api, "namespaces", "default",
                "{'metadata':{'labels':{'pod-security.kubernetes.io/enforce':'restricted'}}}");
    mem_auto char *of_size = send_to("older", "resize", STRATEGIC, larger);
    mem_auto char *of_image = send_to("older", "", STRATEGIC, other);
    admin_patch(&api, "namespaces", "default",
                "{'metadata':{'labels':{'pod-security.kubernetes.io/enforce':null}}}");
    assert_string_equal(of_size ?: "", "");
    assert_contains(of_image ?: "", "violates PodSecurity");
}

/* Takes the status, and sends it as a server's kubelet does. */
static void report(const char *name, json_t *status)
{
    json_auto_t *patch = json_pack("{so}", "status", status);
    struct client *kubelet =
        api_local_client(api.server, "system:node:n", (const char *[]){"system:masters"}, 1);
    struct err err;
    int rc = client_patch(kubelet, &kube_pods, "status", "default", name, CLIENT_PATCH_STRATEGIC, patch, NULL,
                          &err);
    api_local_client_free(kubelet);
    if (rc)
        fail_msg("%s", err.message);
}

/* As after a sleep, a migration, or a stop by the kubelet to which the container responded with 0. */
static void test_the_own_kubelet_may_run_a_terminated_container_again(void **state)
{
    (void)state;
    json_auto_t *members = jq("{'spec':{'nodeName':'n','restartPolicy':'OnFailure'}}");
    create_pod("again", members);
    report("again", jq("{'containerStatuses':[{'name':'c','state':{'terminated':{'exitCode':0}}}]}"));
    report("again", jq("{'containerStatuses':[{'name':'c','state':{'running':{}}}]}"));
}

/* The kubelet of 0.11.0 merges its addresses into the stored ones. */
static void test_merged_addresses_replace_those_of_their_family(void **state)
{
    (void)state;
    static const char *const steps[][2] = {{"10.0.0.1", "fd00::1"},
                                           {"10.0.0.2", "fd00::2"},
                                           {"10.0.0.3", "fd00::2"},
                                           {"10.0.0.3", "fd00::1"},
                                           {"fd00::1", "10.0.0.1"}};
    json_auto_t *members = jq("{'spec':{'nodeName':'n'}}");
    create_pod("merged", members);
    for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
        json_auto_t *list = jq("[{'ip':'%s'},{'ip':'%s'}]", steps[i][0], steps[i][1]);
        report("merged", json_pack("{ss sO ss sO}", "podIP", steps[i][0], "podIPs", list, "hostIP",
                                   steps[i][0], "hostIPs", list));
        json_auto_t *pod = admin_get(&api, "pods", "merged");
        assert_json_takes(json_at(pod, "status", "podIPs"), json_incref(list));
        assert_json_takes(json_at(pod, "status", "hostIPs"), json_incref(list));
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_updates_are_judged_as_by_kubernetes),
    cmocka_unit_test(test_a_resize_of_the_whole_pod_is_refused),
    cmocka_unit_test(test_a_pod_that_violates_a_new_standard_can_be_resized),
    cmocka_unit_test(test_the_own_kubelet_may_run_a_terminated_container_again),
    cmocka_unit_test(test_merged_addresses_replace_those_of_their_family),
};
SHARED_MAIN(tests, set_up, tear_down)
