/* What isolates a pod, and which nodes can give it. */
#include "json_text.h"

#include "base/mem.h"
#include "helpers/node_features.h"
#include "codec/json.h"

/* Of a release that tells nothing, of a runtime that can nothing, and of one that can all. */
static const char silent[] = "{'metadata':{'name':'n'},'status':{'nodeInfo':{}}}";
static const char plain[] =
    "{'metadata':{'annotations':{'katena.io/allowed-unsafe-sysctls':'net.core.*,kernel.msgmax'}},"
    "'status':{'runtimeHandlers':[],'features':{},'declaredFeatures':['PodLevelResources']}}";
static const char able[] =
    "{'status':{'runtimeHandlers':[{'name':'other'},{'name':'','features':{'userNamespaces':true,"
    "'recursiveReadOnlyMounts':true}}],'features':{'supplementalGroupsPolicy':true},"
    "'declaredFeatures':['AppArmor','SELinux','PodLevelResources']}}";

static const char *unmet(const char *node_text, const char *spec, const char *annotations)
{
    json_auto_t *node = jq("%s", node_text);
    json_auto_t *told = needs_told(node);
    json_auto_t *pod = jq("{'metadata':{'annotations':%s},'spec':%s}", annotations, spec);
    unsigned needs = needs_of(pod);
    const struct need *need = needs_unmet(needs, pod, told);
    assert_true(need == needs_unmet(needs, pod, node));
    return need ? need->reason : "";
}

static void expect(const char *spec, const char *on_silent, const char *on_plain, const char *on_able)
{
    assert_string_equal(unmet(silent, spec, "{}"), on_silent);
    assert_string_equal(unmet(plain, spec, "{}"), on_plain);
    assert_string_equal(unmet(able, spec, "{}"), on_able);
}

static void test_what_any_node_does(void **state)
{
    (void)state;
    expect("{'containers':[{'securityContext':{'windowsOptions':{'runAsUserName':'a'}}}]}", "", "", "");
    expect("{'hostUsers':true,'os':{'name':'linux'},'resources':{'requests':{'cpu':'1'}},'securityContext':{"
           "'supplementalGroupsPolicy':'Merge','appArmorProfile':{'type':'Unconfined'},'seLinuxOptions':{},"
           "'seccompProfile':{'type':'RuntimeDefault'},'sysctls':[{'name':'net.ipv4.tcp_rmem'},"
           "{'name':'net/ipv4/"
           "ping_group_range'}]},'containers':[{'volumeMounts':[{'recursiveReadOnly':'IfPossible'}],"
           "'securityContext':{'privileged':true,'seLinuxOptions':{'type':'web_t'}}},"
           "{'securityContext':{'seLinuxOptions':{'level':'s0'}}},"
           "{'securityContext':{'seLinuxOptions':{'type':'spc_t','level':'s0'}}}]}",
           "", "", "");
}

/* Nodes of an older release have no persistent volumes; what others register as nodes has. */
static void test_claims(void **state)
{
    (void)state;
    static const char older[] =
        "{'metadata':{'annotations':{'katena.io/api-endpoint':'10.0.0.1:6443'}},'status':{}}";
    static const char newer[] =
        "{'metadata':{'annotations':{'katena.io/api-endpoint':'10.0.0.1:6443'}},'status':{"
        "'declaredFeatures':['PersistentVolumes']}}";
    static const char pod[] = "{'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}]}";
    assert_string_equal(unmet(older, pod, "{}"), "PersistentVolumesNotSupported");
    assert_string_equal(unmet(newer, pod, "{}"), "");
    assert_string_equal(unmet(silent, pod, "{}"), "");
    assert_string_equal(unmet(newer, "{'volumes':[{'image':{'reference':'i'}}]}", "{}"),
                        "ImageVolumesNotSupported");
    assert_string_equal(unmet(newer, "{'volumes':[{'iscsi':{}}]}", "{}"), "SCSIVolumesNotSupported");
}

static void test_what_some_nodes_do(void **state)
{
    (void)state;
    expect("{'hostUsers':false}", "UserNamespacesNotSupported", "UserNamespacesNotSupported", "");
    expect("{'securityContext':{'supplementalGroupsPolicy':'Strict'}}",
           "SupplementalGroupsPolicyNotSupported", "SupplementalGroupsPolicyNotSupported", "");
    expect("{'initContainers':[{'volumeMounts':[{'recursiveReadOnly':'Enabled'}]}]}",
           "RecursiveReadOnlyNotSupported", "RecursiveReadOnlyNotSupported", "");
    expect("{'securityContext':{'seLinuxOptions':{'type':'web_t','level':'s0:c1'}}}", "SELinux", "SELinux",
           "");
    expect("{'resources':{'limits':{'memory':'1Gi'}}}", "PodLevelResourcesNotSupported", "", "");
    expect("{'securityContext':{'appArmorProfile':{'type':'RuntimeDefault'}}}", "AppArmor", "AppArmor", "");
    expect("{'containers':[{},{'securityContext':{'appArmorProfile':{'type':'Localhost'}}}]}", "AppArmor",
           "AppArmor", "");
    assert_string_equal(unmet(plain, "{}", "{'" NEEDS_APPARMOR_ANNOTATION "c':'localhost/own'}"), "AppArmor");
    assert_string_equal(unmet(plain, "{}", "{'" NEEDS_APPARMOR_ANNOTATION "c':'unconfined'}"), "");
}

static void test_what_no_node_does(void **state)
{
    (void)state;
    expect("{'os':{'name':'windows'}}", "PodOSNotSupported", "PodOSNotSupported", "PodOSNotSupported");
    const char *claims = "{'resourceClaims':[{'name':'gpu','resourceClaimName':'gpu'}]}";
    expect(claims, "", "", "");
    assert_string_equal(unmet("{'metadata':{'annotations':{'" NEEDS_OWN_NODE "':'older'}}}", claims, "{}"),
                        "ResourceClaimsNotSupported");
}

static void test_unsafe_sysctls(void **state)
{
    (void)state;
    expect("{'securityContext':{'sysctls':[{'name':'kernel.msgmax'},{'name':'net/core/somaxconn'}]}}",
           "SysctlForbidden", "", "SysctlForbidden");
    expect("{'securityContext':{'sysctls':[{'name':'kernel.msgmaxi'}]}}", "SysctlForbidden",
           "SysctlForbidden", "SysctlForbidden");
    mem_auto char *name = needs_sysctl_name("net/ipv4/conf/eth0.1/rp_filter");
    assert_string_equal(name, "net.ipv4.conf.eth0/1.rp_filter");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_what_any_node_does),
    cmocka_unit_test(test_what_some_nodes_do),
    cmocka_unit_test(test_claims),
    cmocka_unit_test(test_what_no_node_does),
    cmocka_unit_test(test_unsafe_sysctls),
};
UNIT_MAIN(tests)
