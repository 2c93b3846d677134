/* The Pod Security Standards: each rule, its words, and where they apply. */
#include "api_fixture.h"

#include "admission/pod_security.h"

/* A restricted pod with something else in its pod context, its container's context, and its spec. */
#define SPEC(pod, container, more)                                                                          \
    "{\"securityContext\":{\"runAsNonRoot\":true,\"seccompProfile\":{\"type\":\"RuntimeDefault\"}" pod "}," \
    "\"containers\":[{\"name\":\"a\",\"securityContext\":{\"allowPrivilegeEscalation\":false,"              \
    "\"capabilities\":{\"drop\":[\"ALL\"]}" container "}}]" more "}"

static void check(enum pod_security level, const char *spec, const char *broken)
{
    json_t *value = json_pack("{so}", "spec", json_loads(spec, 0, NULL));
    assert_non_null(value);
    buf_auto struct buf out = BUF_INIT;
    pod_security_check(&out, level, value, true);
    assert_string_equal(buf_str(&out), broken);
    json_decref(value);
}

/* What the stricter level has a rule of its own for has two texts. */
static void test_baseline(void **state)
{
    (void)state;
    static const struct {
        const char *spec, *broken, *restricted;
    } cases[] = {
        {SPEC("", "", ""), "", NULL},
        {SPEC("", "", ",\"hostNetwork\":true,\"hostPID\":true,\"hostIPC\":false"),
         "host namespaces (hostNetwork=true, hostPID=true)", NULL},
        {SPEC("", ",\"privileged\":true", ""),
         "privileged (container \"a\" must not set securityContext.privileged=true)", NULL},
        {SPEC(",\"appArmorProfile\":{\"type\":\"Unconfined\"}", "", ""),
         "forbidden AppArmor profile (pod must not set AppArmor profile type to \"Unconfined\")", NULL},
        {SPEC(",\"seLinuxOptions\":{\"type\":\"x\",\"role\":\"r\"}", ",\"seLinuxOptions\":{\"user\":\"u\"}",
              ""),
         "seLinuxOptions (pod and container \"a\" set forbidden securityContext.seLinuxOptions: type \"x\"; "
         "user "
         "may not be set; role may not be set)",
         NULL},
        {SPEC(",\"seLinuxOptions\":{\"type\":\"container_t\"}", "", ""), "", NULL},
        {SPEC(",\"sysctls\":[{\"name\":\"kernel.x\"},{\"name\":\"net.ipv4.tcp_rmem\"}]", "", ""),
         "forbidden sysctls (kernel.x)", NULL},
        {SPEC(",\"windowsOptions\":{\"hostProcess\":true}", "", ""),
         "hostProcess (pod must not set securityContext.windowsOptions.hostProcess=true)", NULL},
        {SPEC("", ",\"procMount\":\"Unmasked\"", ""),
         "procMount (container \"a\" must not set securityContext.procMount to \"Unmasked\")", NULL},
        {SPEC("", ",\"seccompProfile\":{\"type\":\"Unconfined\"}", ""),
         "seccompProfile (container \"a\" must not set securityContext.seccompProfile.type to "
         "\"Unconfined\")",
         NULL},
        {SPEC("", "", ",\"volumes\":[{\"name\":\"v\",\"hostPath\":{}},{\"name\":\"w\",\"emptyDir\":{}}]"),
         "hostPath volumes (volume \"v\")",
         "restricted volume types (volume \"v\" uses restricted volume type \"hostPath\")"},
        {"{\"initContainers\":[{\"name\":\"i\",\"ports\":[{\"hostPort\":90}]}],\"containers\":[{\"name\":"
         "\"a\","
         "\"ports\":[{\"hostPort\":80},{\"containerPort\":1}],\"lifecycle\":{\"preStop\":{\"httpGet\":{"
         "\"host\":\"h\"}"
         "}}}]}",
         "hostPort (containers \"i\", \"a\" use hostPorts 80, 90), probe or lifecycle host (container \"a\" "
         "uses "
         "probe or lifecycle host \"h\")",
         ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *restricted = cases[i].restricted ? cases[i].restricted : cases[i].broken;
        check(POD_SECURITY_PRIVILEGED, cases[i].spec, "");
        check(POD_SECURITY_BASELINE, cases[i].spec, cases[i].broken);
        if (*restricted || !*cases[i].broken)
            check(POD_SECURITY_RESTRICTED, cases[i].spec, restricted);
    }
}

static void test_restricted(void **state)
{
    (void)state;
    check(
        POD_SECURITY_RESTRICTED, "{\"containers\":[{\"name\":\"a\"}]}",
        "allowPrivilegeEscalation != false (container \"a\" must set "
        "securityContext.allowPrivilegeEscalation=false), unrestricted capabilities (container \"a\" must "
        "set "
        "securityContext.capabilities.drop=[\"ALL\"]), runAsNonRoot != true (pod or container \"a\" must set "
        "securityContext.runAsNonRoot=true), seccompProfile (pod or container \"a\" must set "
        "securityContext.seccompProfile.type to \"RuntimeDefault\" or \"Localhost\")");
    check(POD_SECURITY_RESTRICTED, SPEC(",\"runAsUser\":0", ",\"runAsNonRoot\":false", ""),
          "runAsNonRoot != true (container \"a\" must not set securityContext.runAsNonRoot=false), "
          "runAsUser=0 (pod "
          "must not set runAsUser=0)");
    static const char adds[] =
        "{\"securityContext\":{\"runAsNonRoot\":true,\"seccompProfile\":{\"type\":\"Localhost\"}"
        "},\"ephemeralContainers\":[{\"name\":\"e\",\"securityContext\":{"
        "\"allowPrivilegeEscalation\":false,\"capabilities\":{\"drop\":[\"ALL\"],\"add\":["
        "\"NET_BIND_SERVICE\",\"CHOWN\"]}}}]}";
    check(POD_SECURITY_RESTRICTED, adds,
          "unrestricted capabilities (container \"e\" must not include \"CHOWN\" in "
          "securityContext.capabilities.add)");
    check(POD_SECURITY_BASELINE, adds, "");
}

/* ---- namespaces that ask for them ---- */

#define POD(name, context)            \
    "{\"metadata\":{\"name\":\"" name \
    "\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"" context "}]}}"
#define PRIVILEGED ",\"securityContext\":{\"privileged\":true}"
#define BROKEN "privileged (container \"c\" must not set securityContext.privileged=true)"

static void label(struct api_fixture *f, int status, const char *labels)
{
    mem_auto char *body = mem_printf("{\"metadata\":{\"labels\":{%s}}}", labels);
    f->extra.content_type = "application/merge-patch+json";
    api_do(f, status, API_PATCH, "namespaces", "", "default", body);
}

static const char *warning(const struct api_fixture *f, size_t i)
{
    return json_or_empty_(json_array_get(f->warnings, i));
}

static void test_a_namespace_refuses(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "pods", "default", "", POD("old", PRIVILEGED));
    label(&f, 422, "\"pod-security.kubernetes.io/enforce\":\"strict\"");
    label(&f, 422, "\"pod-security.kubernetes.io/warn-version\":\"v1.x\"");
    label(&f, 200, "\"pod-security.kubernetes.io/enforce\":\"baseline\"");
    assert_string_equal(warning(&f, 0), "existing pods in namespace \"default\" violate the new PodSecurity "
                                        "enforce level \"baseline:latest\"");
    assert_string_equal(warning(&f, 1), "old: privileged");
    api_fails(&f, 403, "pods \"new\" is forbidden: violates PodSecurity \"baseline:latest\": " BROKEN,
              API_CREATE, "pods", "default", "", POD("new", PRIVILEGED));
    api_do(&f, 201, API_CREATE, "pods", "default", "", POD("new", ""));
    /* What is there keeps its labels up to date, but gets no other image. */
    f.extra.content_type = "application/merge-patch+json";
    api_do(&f, 200, API_PATCH, "pods", "default", "old", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
    f.extra.content_type = "application/strategic-merge-patch+json";
    api_do(&f, 403, API_PATCH, "pods", "default", "old",
           "{\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"other\"}]}}");
    api_fixture_close(&f);
}

static void test_a_namespace_warns(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    label(&f, 200,
          "\"pod-security.kubernetes.io/warn\":\"baseline\",\"pod-security.kubernetes.io/"
          "warn-version\":\"v1.30\"");
    api_do(&f, 201, API_CREATE, "pods", "default", "", POD("p", PRIVILEGED));
    assert_string_equal(warning(&f, 0), "would violate PodSecurity \"baseline:v1.30\": " BROKEN);
    /* A template is never refused, but who makes it hears what will become of its pods. */
    label(&f, 200,
          "\"pod-security.kubernetes.io/enforce\":\"baseline\",\"pod-security.kubernetes.io/warn\":null");
    api_do(&f, 201, API_CREATE, "replicasets", "default", "",
           "{\"metadata\":{\"name\":\"r\"},\"spec\":{\"replicas\":0,\"selector\":{\"matchLabels\":{\"a\":"
           "\"b\"}},"
           "\"template\":{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":{\"containers\":[{\"name\":\"c\","
           "\"image\":"
           "\"i\"" PRIVILEGED "}]}}}}");
    assert_string_equal(warning(&f, 0), "would violate PodSecurity \"baseline:latest\": " BROKEN);
    api_fixture_close(&f);
}

/* It would apply to an ephemeral container of that name. Only a pod with an owner may have it. */
static void test_an_apparmor_annotation(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    label(&f, 200, "\"pod-security.kubernetes.io/enforce\":\"baseline\"");
    api_fails(
        &f, 403,
        "pods \"p\" is forbidden: violates PodSecurity \"baseline:latest\": forbidden AppArmor profile "
        "(annotation "
        "must not set AppArmor profile type to "
        "\"container.apparmor.security.beta.kubernetes.io/debug=\"unconfined\"\")",
        API_CREATE, "pods", "default", "",
        "{\"metadata\":{\"name\":\"p\",\"annotations\":{\"container.apparmor.security.beta.kubernetes."
        "io/debug\":"
        "\"unconfined\"},\"ownerReferences\":[{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"name\":\"o\","
        "\"uid\":\"1\"}]},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}");
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_baseline),
    cmocka_unit_test(test_restricted),
    cmocka_unit_test(test_a_namespace_refuses),
    cmocka_unit_test(test_a_namespace_warns),
    cmocka_unit_test(test_an_apparmor_annotation),
};

UNIT_MAIN(tests)
