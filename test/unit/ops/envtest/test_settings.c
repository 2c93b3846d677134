/* Which flags and variables the stand-in for kube-apiserver takes, and which it refuses. */
#include "unit.h"

#include "context/profile.h"
#include "envtest/settings.h"

#define BASE "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=/certs"
#define ARGUMENTS(...) ((const char *const[]){BASE, __VA_ARGS__, NULL})
#define settings_auto __attribute__((cleanup(envtest_settings_free)))

static const struct envtest_environment unset;

static void parse(struct envtest_settings *out, const char *const *arguments,
                  const struct envtest_environment *environment)
{
    struct err err;
    if (envtest_settings_parse(out, arguments, environment, &err))
        fail_msg("%s", err.message);
}

static void assert_refused(const char *const *arguments, const struct envtest_environment *environment,
                           const char *part)
{
    settings_auto struct envtest_settings s;
    struct err err;
    assert_int_equal(envtest_settings_parse(&s, arguments, environment, &err), ERR_INVALID);
    if (!strstr(err.message, part))
        fail_msg("\"%s\" lacks \"%s\"", err.message, part);
}

static void test_flags_of_envtest(void **state)
{
    (void)state;
    settings_auto struct envtest_settings s;
    parse(&s,
          ARGUMENTS("--allow-privileged=true", "--authorization-mode=RBAC", "--bind-address=127.0.0.2", "",
                    "--disable-admission-plugins=ServiceAccount", "--secure-port=4443",
                    "--service-account-issuer=https://a/", "--service-account-key-file=sa.crt"),
          &unset);
    assert_int_equal(s.api.port, 4443);
    assert_string_equal(s.api.advertise_address, "127.0.0.2");
    assert_string_equal(s.files.key, "/certs/apiserver.key");
    assert_string_equal(s.files.token_public_keys[0], "sa.crt");
    assert_string_equal(s.audiences[0], "https://a/");
    assert_int_equal(s.disabled_plugins, PLUGIN_SERVICE_ACCOUNT);
    assert_false(s.allows_all);
}

static void test_spellings_and_repeats(void **state)
{
    (void)state;
    settings_auto struct envtest_settings s;
    parse(&s,
          ARGUMENTS("--secure-port", "1", "--allow-privileged", "--secure-port=2", "-v=4", "--profiling=0",
                    "--disable-admission-plugins=", "--disable-admission-plugins=Priority, LimitRanger",
                    "--disable-admission-plugins=ResourceQuota", "--api-audiences=a,b",
                    "--oidc-signing-algs=RS256", "--oidc-signing-algs=ES256", "--token-auth-file=",
                    "--authorization-mode=RBAC", "--authorization-mode=Node,AlwaysAllow"),
          &unset);
    assert_int_equal(s.api.port, 2);
    assert_int_equal(s.disabled_plugins, PLUGIN_PRIORITY | PLUGIN_LIMIT_RANGER | PLUGIN_QUOTA);
    assert_string_equal(s.audiences[1], "b");
    assert_string_equal(s.api.authn.oidc.signing_algs, "RS256,ES256");
    assert_null(s.api.authn.token_file);
    assert_true(s.allows_all);
}

static void test_what_katena_does_anyway(void **state)
{
    (void)state;
    settings_auto struct envtest_settings s;
    parse(&s,
          ARGUMENTS(
              "--feature-gates=WatchList=true,MutatingAdmissionPolicy=false",
              "--runtime-config=api/ga=true,api/alpha=false,v1=true,resource.k8s.io/v1,batch/v1/jobs=true",
              "--runtime-config=resource.k8s.io/v1alpha3=false",
              "--enable-admission-plugins=NamespaceLifecycle,NodeRestriction",
              "--disable-admission-plugins=LimitPodHardAntiAffinityTopology"),
          &unset);
    assert_int_equal(s.enabled_plugins | s.disabled_plugins, 0);
}

static void test_refusals(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"--request-timeout=1s", "add request-timeout to $KATENA_ENVTEST_IGNORE_FLAGS"},
        {"serve", "not a flag"},
        {"--secure-port=0", "not a port"},
        {"--bind-address=localhost", "not an IP address"},
        {"--service-cluster-ip-range=10.0.0.0", "not a CIDR"},
        {"--allow-privileged=false", "only \"true\""},
        {"--authorization-mode=RBAC,Webhook", "but not Webhook"},
        {"--authorization-mode=Node", "without RBAC"},
        {"--enable-admission-plugins=PodNodeSelector", "does not have"},
        {"--disable-admission-plugins=NamespaceLifecycle", "cannot disable"},
        {"--disable-admission-plugins=Nonsense", "unknown"},
        {"--feature-gates=WatchList=false", "always on"},
        {"--feature-gates=AllAlpha=true", "always off"},
        {"--feature-gates=Nonsense=false", "does not know"},
        {"--feature-gates=WatchList", "lacks =true"},
        {"--feature-gates=WatchList=yes", "neither true nor false"},
        {"--runtime-config=api/all=true", "no others"},
        {"--runtime-config=api/beta=true", "does not serve"},
        {"--runtime-config=apps/v1=false", "always serves"},
        {"--api-audiences=a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q", "at most 16"},
        {"--etcd-servers=http://a,http://b", "one server"},
        {"--tls-cert-file=a.crt", "both"},
        {"--tls-min-version=VersionTLS11", "only VersionTLS12 and VersionTLS13"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_refused(ARGUMENTS(cases[i][0]), &unset, cases[i][1]);
    assert_refused(ARGUMENTS("--enable-admission-plugins=Priority", "--disable-admission-plugins=Priority"),
                   &unset, "the same plugin");
}

static void test_ignored_flags(void **state)
{
    (void)state;
    const struct envtest_environment environment = {.ignored_flags = "request-timeout, --secure-port"};
    settings_auto struct envtest_settings s;
    parse(&s, ARGUMENTS("--request-timeout", "1s", "--secure-port=1"), &environment);
    assert_int_equal(s.api.port, 6443);
    assert_refused(ARGUMENTS("--request=1"), &environment, "--request:");
}

static void assert_controllers(const char *variable, bool garbage, bool deployment, bool scheduler)
{
    settings_auto struct envtest_settings s;
    parse(&s, ARGUMENTS(""), &(struct envtest_environment){.controllers = variable});
    assert_non_null(json_object_get(s.controllers, "customresourcedefinition"));
    assert_int_equal(!!json_object_get(s.controllers, "garbage"), garbage);
    assert_int_equal(!!json_object_get(s.controllers, "namespace"), garbage);
    assert_int_equal(!!json_object_get(s.controllers, "deployment"), deployment);
    assert_int_equal(!!json_object_get(s.controllers, "scheduler"), scheduler);
}

static void test_controllers(void **state)
{
    (void)state;
    assert_controllers(NULL, false, false, false);
    assert_controllers("gc", true, false, false);
    assert_controllers("deployment,scheduler", false, true, true);
    assert_controllers("all", true, true, true);
    assert_refused(ARGUMENTS(""), &(struct envtest_environment){.controllers = "gc,pods"}, "\"pods\"");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_flags_of_envtest),        cmocka_unit_test(test_spellings_and_repeats),
    cmocka_unit_test(test_what_katena_does_anyway), cmocka_unit_test(test_refusals),
    cmocka_unit_test(test_ignored_flags),           cmocka_unit_test(test_controllers),
};
UNIT_MAIN(tests)
