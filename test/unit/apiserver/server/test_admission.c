/* What the API adds to pods and Services, and what it refuses. */
#include "api_fixture.h"

#include "context/call.h"

#define POD(name, spec)                                     \
    "{\"metadata\":{\"name\":\"" name "\"},\"spec\":{" spec \
    "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}"

static void test_pod(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *pod = api_ok(&f, 201, API_CREATE, "pods", "default", "", POD("p", ""));
    assert_string_equal(json_str(pod, "spec", "serviceAccountName"), "default");
    assert_string_equal(json_str(pod, "status", "phase"), "Pending");
    assert_string_equal(json_str(pod, "status", "qosClass"), "BestEffort");
    assert_int_equal(json_int_or(-1, pod, "spec", "priority"), 0);
    assert_string_equal(json_str(pod, "spec", "preemptionPolicy"), "PreemptLowerPriority");
    assert_int_equal(json_array_size(json_at(pod, "spec", "tolerations")), 2);
    const json_t *volume = json_array_get(json_at(pod, "spec", "volumes"), 0);
    assert_memory_equal(json_str(volume, "name"), "kube-api-access-", 16);
    assert_int_equal(json_array_size(json_at(volume, "projected", "sources")), 3);
    const json_t *mount = json_array_get(
        json_object_get(json_array_get(json_at(pod, "spec", "containers"), 0), "volumeMounts"), 0);
    assert_string_equal(json_str(mount, "name"), json_str(volume, "name"));
    assert_string_equal(json_str(mount, "mountPath"), "/var/run/secrets/kubernetes.io/serviceaccount");
    json_decref(pod);
    api_do(&f, 403, API_CREATE, "pods", "default", "", POD("q", "\"serviceAccountName\":\"nobody\","));
    api_do(&f, 201, API_CREATE, "serviceaccounts", "default", "",
           "{\"metadata\":{\"name\":\"quiet\"},\"automountServiceAccountToken\":false}");
    pod = api_ok(&f, 201, API_CREATE, "pods", "default", "", POD("q", "\"serviceAccountName\":\"quiet\","));
    assert_int_equal(json_array_size(json_at(pod, "spec", "volumes")), 0);
    json_decref(pod);
    pod = api_ok(&f, 201, API_CREATE, "pods", "kube-system", "",
                 POD("r", "\"priorityClassName\":\"system-node-critical\","));
    assert_int_equal(json_int_or(0, pod, "spec", "priority"), 2000001000);
    json_decref(pod);
    api_fails(&f, 403, "pods \"s\" is forbidden: no PriorityClass with name urgent was found", API_CREATE,
              "pods", "default", "", POD("s", "\"priorityClassName\":\"urgent\","));
    api_fails(&f, 403, "pods \"s-\" is forbidden: no PriorityClass with name urgent was found", API_CREATE,
              "pods", "default", "",
              "{\"metadata\":{\"generateName\":\"s-\"},\"spec\":{\"priorityClassName\":\"urgent\"}}");
    api_fixture_close(&f);
}

/* AppArmor by annotations becomes fields; a runtime class that is not there is told. */
static void test_isolation_of_a_pod(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *pod = api_ok(&f, 201, API_CREATE, "pods", "default", "",
                         "{\"metadata\":{\"name\":\"p\",\"annotations\":{"
                         "\"container.apparmor.security.beta.kubernetes.io/c\":\"localhost/own\"}},"
                         "\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}");
    const json_t *container = json_array_get(json_at(pod, "spec", "containers"), 0);
    const json_t *profile = json_at(container, "securityContext", "appArmorProfile");
    assert_string_equal(json_str_or_empty(profile, "type"), "Localhost");
    assert_string_equal(json_str_or_empty(profile, "localhostProfile"), "own");
    json_decref(pod);
    api_fails(&f, 403, "pods \"q\" is forbidden: pod rejected: RuntimeClass \"nope\" not found", API_CREATE,
              "pods", "default", "", POD("q", "\"runtimeClassName\":\"nope\","));
    api_fails(
        &f, 403,
        "pods \"q\" is forbidden: pod rejected: Pod Overhead set without corresponding RuntimeClass defined "
        "Overhead",
        API_CREATE, "pods", "default", "", POD("q", "\"overhead\":{\"cpu\":\"1\"},"));
    api_fixture_close(&f);
}

static size_t toleration_count(const json_t *pod)
{
    return json_array_size(json_at(pod, "spec", "tolerations"));
}

/* What the cluster adds to a pod may be missing from the text that replaces it. */
static void test_pod_is_replaced_by_its_manifest(void **state)
{
    (void)state;
    static const char text[] =
        POD("p", "\"automountServiceAccountToken\":false,\"serviceAccountName\":\"default\",");
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "pods", "default", "", text);
    json_t *pod = api_ok(&f, 200, API_UPDATE, "pods", "default", "p", text);
    assert_string_equal(json_str(pod, "spec", "preemptionPolicy"), "PreemptLowerPriority");
    assert_int_equal(toleration_count(pod), 2);
    json_set_str(json_array_get(json_at(pod, "spec", "tolerations"), 0), "key", "foo");
    json_array_remove(json_at(pod, "spec", "tolerations"), 1);
    char *changed = json_dumps(pod, 0);
    json_decref(pod);
    pod = api_ok(&f, 200, API_UPDATE, "pods", "default", "p", changed);
    assert_int_equal(toleration_count(pod), 3);
    json_decref(pod);
    free(changed);
    api_fixture_close(&f);
}

/* Who names the node passes the scheduler by: there is a pod, and the node has refused it. */
static void test_pod_without_room_on_its_node(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "nodes", "", "",
           "{\"metadata\":{\"name\":\"n\"},\"status\":{\"capacity\":{\"memory\":\"1Gi\"}}}");
    json_t *pod = api_ok(&f, 201, API_CREATE, "pods", "default", "", POD("p", "\"nodeName\":\"n\","));
    assert_string_equal(json_str(pod, "status", "phase"), "Failed");
    assert_string_equal(json_str(pod, "status", "reason"), "OutOfpods");
    json_decref(pod);
    /* One that has not told its room has refused nothing. */
    api_do(&f, 201, API_CREATE, "nodes", "", "", "{\"metadata\":{\"name\":\"new\"}}");
    pod = api_ok(&f, 201, API_CREATE, "pods", "default", "", POD("early", "\"nodeName\":\"new\","));
    assert_string_equal(json_str(pod, "status", "phase"), "Pending");
    json_decref(pod);
    /* A controller would make another one at once. */
    api_fails(&f, 409, "Operation cannot be fulfilled on pods \"q\": node \"n\" has not enough pods",
              API_CREATE, "pods", "default", "",
              "{\"metadata\":{\"name\":\"q\",\"ownerReferences\":[{\"apiVersion\":\"apps/"
              "v1\",\"kind\":\"ReplicaSet\",\"name\":"
              "\"r\",\"uid\":\"u\",\"controller\":true}]},\"spec\":{\"nodeName\":\"n\",\"containers\":[{"
              "\"name\":\"c\",\"image\":"
              "\"i\"}]}}");
    api_fixture_close(&f);
}

static void test_new_node_is_tainted(void **state)
{
    (void)state;
    static const char *const ready[] = {"False", "True"};
    struct api_fixture f;
    api_fixture_open(&f);
    for (size_t i = 0; i < 2; i++) {
        char body[256];
        snprintf(body, sizeof(body),
                 "{\"metadata\":{\"name\":\"n%zu\"},\"status\":{\"conditions\":[{\"type\":\"Ready\","
                 "\"status\":\"%s\"}]}}",
                 i, ready[i]);
        json_t *node = api_ok(&f, 201, API_CREATE, "nodes", "", "", body);
        assert_int_equal(json_array_size(json_at(node, "spec", "taints")), 1 - i);
        json_decref(node);
    }
    api_fixture_close(&f);
}

#define CLASS(name, rest) "{\"metadata\":{\"name\":\"" name "\"},\"value\":" rest "}"

static void test_priority(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "priorityclasses", "", "", CLASS("high", "7,\"preemptionPolicy\":\"Never\""));
    json_t *pod =
        api_ok(&f, 201, API_CREATE, "pods", "default", "", POD("a", "\"priorityClassName\":\"high\","));
    assert_int_equal(json_int_or(0, pod, "spec", "priority"), 7);
    assert_string_equal(json_str(pod, "spec", "preemptionPolicy"), "Never");
    json_decref(pod);
    api_do(&f, 403, API_CREATE, "pods", "default", "",
           POD("b", "\"priorityClassName\":\"high\",\"priority\":8,"));
    api_do(&f, 403, API_CREATE, "pods", "default", "",
           POD("b", "\"priorityClassName\":\"high\",\"preemptionPolicy\":\"PreemptLowerPriority\","));
    api_do(&f, 201, API_CREATE, "priorityclasses", "", "", CLASS("usual", "3,\"globalDefault\":true"));
    pod = api_ok(&f, 201, API_CREATE, "pods", "default", "", POD("b", ""));
    assert_int_equal(json_int_or(0, pod, "spec", "priority"), 3);
    assert_string_equal(json_str(pod, "spec", "priorityClassName"), "usual");
    json_decref(pod);
    api_fails(
        &f, 403,
        "priorityclasses.scheduling.k8s.io \"second\" is forbidden: PriorityClass usual is already marked "
        "as default. Only one default can exist",
        API_CREATE, "priorityclasses", "", "", CLASS("second", "1,\"globalDefault\":true"));
    api_fixture_close(&f);
}

/* What the scheduler need not know of. */
static void test_placement(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *pod = api_ok(
        &f, 201, API_CREATE, "pods", "default", "",
        "{\"metadata\":{\"name\":\"p\",\"labels\":{\"v\":\"2\"}},\"spec\":{\"containers\":[{\"name\":\"c\","
        "\"image\":\"i\"}],\"schedulingGates\":[{\"name\":\"x.io/wait\"}],\"topologySpreadConstraints\":[{"
        "\"maxSkew\":1,\"topologyKey\":\"zone\",\"whenUnsatisfiable\":\"DoNotSchedule\",\"labelSelector\":{},"
        "\"matchLabelKeys\":[\"v\",\"none\"]}],\"affinity\":{\"podAntiAffinity\":{"
        "\"preferredDuringSchedulingIgnoredDuringExecution\":[{\"weight\":1,\"podAffinityTerm\":{"
        "\"topologyKey\":"
        "\"zone\",\"labelSelector\":{},\"mismatchLabelKeys\":[\"v\"]}}]}}}}");
    const json_t *condition = json_array_get(json_at(pod, "status", "conditions"), 0);
    assert_string_equal(json_str(condition, "reason"), "SchedulingGated");
    const json_t *spread = json_array_get(json_at(pod, "spec", "topologySpreadConstraints"), 0);
    json_auto_t *in = json_pack("[{s:s, s:s, s:[s]}]", "key", "v", "operator", "In", "values", "2");
    assert_true(json_equal(json_at(spread, "labelSelector", "matchExpressions"), in));
    const json_t *wish = json_array_get(json_at(pod, "spec", "affinity", "podAntiAffinity",
                                                "preferredDuringSchedulingIgnoredDuringExecution"),
                                        0);
    json_auto_t *not_in = json_pack("[{s:s, s:s, s:[s]}]", "key", "v", "operator", "NotIn", "values", "2");
    assert_true(json_equal(json_at(wish, "podAffinityTerm", "labelSelector", "matchExpressions"), not_in));
    json_decref(pod);
    api_fixture_close(&f);
}

static void test_pods_know_where_they_are(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(
        &f, 201, API_CREATE, "nodes", "", "",
        "{\"metadata\":{\"name\":\"n\",\"labels\":{\"topology.kubernetes.io/zone\":\"a\",\"other\":\"b\"}},"
        "\"status\":{\"allocatable\":{\"pods\":\"9\"}}}");
    json_t *pod = api_ok(&f, 201, API_CREATE, "pods", "default", "", POD("direct", "\"nodeName\":\"n\","));
    assert_string_equal(json_str(pod, "metadata", "labels", "topology.kubernetes.io/zone"), "a");
    assert_int_equal(json_object_size(json_at(pod, "metadata", "labels")), 1);
    json_decref(pod);
    api_do(&f, 201, API_CREATE, "pods", "default", "", POD("bound", ""));
    api_do(&f, 201, API_CREATE, "pods/binding", "default", "bound",
           "{\"metadata\":{\"name\":\"bound\"},\"target\":{\"kind\":\"Node\",\"name\":\"n\"}}");
    pod = api_ok(&f, 200, API_GET, "pods", "default", "bound", NULL);
    assert_string_equal(json_str(pod, "metadata", "labels", "topology.kubernetes.io/zone"), "a");
    json_decref(pod);
    api_fixture_close(&f);
}

static json_t *service(struct api_fixture *f, int status, const char *name, const char *spec)
{
    mem_auto char *body = mem_printf(
        "{\"metadata\":{\"name\":\"%s\"},\"spec\":{%s\"ports\":[{\"port\":80}],\"selector\":{\"a\":\"b\"}}}",
        name, spec);
    return api_ok(f, status, API_CREATE, "services", "default", "", body);
}

static void test_service_addresses(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *a = service(&f, 201, "a", "");
    const char *ip = json_str(a, "spec", "clusterIP");
    assert_memory_equal(ip, "10.43.", 6);
    assert_string_equal(json_string_value(json_array_get(json_at(a, "spec", "clusterIPs"), 0)), ip);
    assert_string_equal(json_string_value(json_array_get(json_at(a, "spec", "ipFamilies"), 0)), "IPv4");
    assert_string_equal(json_str(a, "spec", "ipFamilyPolicy"), "SingleStack");
    assert_string_equal(json_str(a, "spec", "internalTrafficPolicy"), "Cluster");
    mem_auto char *same = mem_printf("\"clusterIP\":\"%s\",", ip);
    json_t *taken = service(&f, 422, "b", same);
    mem_auto char *message = mem_printf(
        "Service \"b\" is invalid: spec.clusterIPs: Invalid value: [\"%s\"]: failed to allocate IP %s: "
        "provided IP is already allocated",
        ip, ip);
    assert_string_equal(json_str(taken, "message"), message);
    json_decref(taken);
    json_decref(service(&f, 422, "b", "\"clusterIP\":\"1.2.3.4\","));
    json_decref(service(&f, 201, "b", "\"clusterIP\":\"10.43.0.7\","));
    json_t *headless = service(&f, 201, "h", "\"clusterIP\":\"None\",");
    assert_string_equal(json_str(headless, "spec", "clusterIP"), "None");
    json_decref(headless);
    /* An update that does not name the address keeps it. */
    json_t *kept =
        api_ok(&f, 200, API_UPDATE, "services", "default", "a",
               "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"ports\":[{\"port\":81}],\"type\":\"NodePort\"}}");
    assert_string_equal(json_str(kept, "spec", "clusterIP"), ip);
    int64_t port = json_int_or(0, json_array_get(json_at(kept, "spec", "ports"), 0), "nodePort");
    assert_in_range(port, 30000, 32767);
    mem_auto char *body =
        mem_printf("{\"metadata\":{\"name\":\"n\"},\"spec\":{\"type\":\"NodePort\",\"ports\":[{\"port\":80,"
                   "\"nodePort\":%d}]}}",
                   (int)port);
    mem_auto char *port_message =
        mem_printf("Service \"n\" is invalid: spec.ports[0].nodePort: Invalid value: %d: "
                   "provided port is already allocated",
                   (int)port);
    api_fails(&f, 422, port_message, API_CREATE, "services", "default", "", body);
    json_decref(kept);
    /* What is deleted can be given again. */
    mem_auto char *again = mem_strdup(same);
    json_decref(a);
    api_do(&f, 200, API_DELETE, "services", "default", "a", NULL);
    json_decref(service(&f, 201, "c", again));
    api_fixture_close(&f);
}

struct creator {
    struct api_fixture *f;
    int number;
    char ips[40][16];
};

static void *create_services(void *arg)
{
    struct creator *c = arg;
    struct api_fixture own = {.server = c->f->server, .user = c->f->user};
    for (int i = 0; i < 40; i++) {
        char name[32];
        snprintf(name, sizeof(name), "s%d-%d", c->number, i);
        json_t *made = service(&own, 201, name, "");
        snprintf(c->ips[i], sizeof(c->ips[i]), "%s", json_str(made, "spec", "clusterIP"));
        json_decref(made);
    }
    return NULL;
}

/* Several at once: no address is given twice. */
static void test_concurrent_allocation(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    pthread_t threads[3];
    struct creator c[3];
    for (int i = 0; i < 3; i++) {
        c[i] = (struct creator){.f = &f, .number = i};
        pthread_create(&threads[i], NULL, create_services, &c[i]);
    }
    for (int i = 0; i < 3; i++)
        pthread_join(threads[i], NULL);
    for (int i = 0; i < 120; i++)
        for (int k = 0; k < i; k++)
            assert_string_not_equal(c[i / 40].ips[i % 40], c[k / 40].ips[k % 40]);
    api_fixture_close(&f);
}

/* Replaces the Service "kept" by one with these ports, and says which node ports they have then. */
static void expect_node_ports(struct api_fixture *f, int status, enum api_verb verb, const char *ports,
                              int64_t first, int64_t second)
{
    mem_auto char *body = mem_printf(
        "{\"metadata\":{\"name\":\"kept\"},\"spec\":{\"type\":\"NodePort\",\"ports\":[%s]}}", ports);
    json_t *service = api_ok(f, status, verb, "services", "default", verb == API_CREATE ? "" : "kept", body);
    const json_t *got = json_at(service, "spec", "ports");
    assert_int_equal(json_int_or(0, json_array_get(got, 0), "nodePort"), first);
    assert_int_equal(json_int_or(0, json_array_get(got, 1), "nodePort"), second);
    json_decref(service);
}

/* Those who reach a Service from outside still do when its text, which names no node ports, has another port.
 */
static void test_node_ports_stay_with_their_names(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    expect_node_ports(&f, 201, API_CREATE,
                      "{\"name\":\"a\",\"port\":80,\"nodePort\":30080},"
                      "{\"name\":\"b\",\"port\":80,\"protocol\":\"UDP\",\"nodePort\":30080}",
                      30080, 30080);
    expect_node_ports(&f, 200, API_UPDATE,
                      "{\"name\":\"b\",\"port\":81,\"protocol\":\"UDP\"},{\"name\":\"a\",\"port\":82}", 30080,
                      30080);
    expect_node_ports(&f, 200, API_UPDATE,
                      "{\"name\":\"a\",\"port\":82,\"nodePort\":30081},{\"name\":\"b\",\"port\":83}", 30081,
                      30080);
    /* What the client wants for one port, another one does not keep. */
    json_t *service =
        api_ok(&f, 200, API_UPDATE, "services", "default", "kept",
               "{\"metadata\":{\"name\":\"kept\"},\"spec\":{\"type\":\"NodePort\",\"ports\":["
               "{\"name\":\"a\",\"port\":82},{\"name\":\"c\",\"port\":84,\"nodePort\":30081}]}}");
    const json_t *ports = json_at(service, "spec", "ports");
    assert_int_equal(json_int_or(0, json_array_get(ports, 1), "nodePort"), 30081);
    assert_int_not_equal(json_int_or(30081, json_array_get(ports, 0), "nodePort"), 30081);
    json_decref(service);
    api_fixture_close(&f);
}

/* With three ports in the range, most draws hit a number that the Service has elsewhere. */
static void test_a_drawn_node_port_is_none_of_the_services_own(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    snprintf(f.server->node_port_range, sizeof(f.server->node_port_range), "30080-30082");
    static const char *const specs[] = {
        "\"healthCheckNodePort\":30082,\"ports\":[{\"name\":\"a\",\"port\":1},{\"name\":\"b\",\"port\":2,"
        "\"nodePort\":30081}]",
        "\"ports\":[{\"name\":\"c\",\"port\":3},{\"name\":\"b\",\"port\":2}]",
    };
    for (int i = 0; i < 40; i++) {
        mem_auto char *body = mem_printf("{\"metadata\":{\"name\":\"s\"},\"spec\":{\"type\":\"LoadBalancer\","
                                         "\"externalTrafficPolicy\":\"Local\",%s}}",
                                         specs[i % 2]);
        json_auto_t *service = i % 2 ? api_ok(&f, 200, API_UPDATE, "services", "default", "s", body)
                                     : api_ok(&f, 201, API_CREATE, "services", "default", "", body);
        assert_int_equal(json_int_or(0, json_array_get(json_at(service, "spec", "ports"), 0), "nodePort"),
                         30080);
        if (i % 2)
            json_decref(api_ok(&f, 200, API_DELETE, "services", "default", "s", NULL));
    }
    api_fixture_close(&f);
}

static void test_secret_string_data(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *made =
        api_ok(&f, 201, API_CREATE, "secrets", "default", "",
               "{\"metadata\":{\"name\":\"s\"},\"stringData\":{\"k\":\"hello\"},\"data\":{\"l\":\"eA==\"}}");
    assert_string_equal(json_str(made, "data", "k"), "aGVsbG8=");
    assert_string_equal(json_str(made, "data", "l"), "eA==");
    assert_string_equal(json_str(made, "type"), "Opaque");
    assert_null(json_object_get(made, "stringData"));
    json_decref(made);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_pod),
    cmocka_unit_test(test_isolation_of_a_pod),
    cmocka_unit_test(test_pod_is_replaced_by_its_manifest),
    cmocka_unit_test(test_pod_without_room_on_its_node),
    cmocka_unit_test(test_new_node_is_tainted),
    cmocka_unit_test(test_priority),
    cmocka_unit_test(test_node_ports_stay_with_their_names),
    cmocka_unit_test(test_a_drawn_node_port_is_none_of_the_services_own),
    cmocka_unit_test(test_placement),
    cmocka_unit_test(test_pods_know_where_they_are),
    cmocka_unit_test(test_service_addresses),
    cmocka_unit_test(test_concurrent_allocation),
    cmocka_unit_test(test_secret_string_data),
};

UNIT_MAIN(tests)
