/* What the runtime and mount are told of SELinux. A kernel that has it is in e2e/tests/vm/server.sh. */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/pod_config.h"
#include "volume/selinux.h"

#define LEVEL(level) "'seLinuxOptions':{'level':'" level "'}"
#define MOUNTS "'volumeMounts':[{'name':'v'}]"

static void test_settings(void **state)
{
    (void)state;
    const char *text = "# file = a\nro_file = \"b\"\n\nfile = \"u:r:t:s0\"\nSELINUXTYPE=default";
    mem_auto char *file = selinux_setting(text, "file"), *type = selinux_setting(text, "SELINUXTYPE");
    assert_string_equal(file, "u:r:t:s0");
    assert_string_equal(type, "default");
    assert_null(selinux_setting(text, "process"));
}

static void expect_option(const char *mode, const char *context, const char *containers, const char *wanted)
{
    json_auto_t *pod = jq("{'spec':{'securityContext':{%s},'containers':[%s]}}", context, containers),
                *volume = jq("{'spec':{'accessModes':['%s']}}", mode);
    mem_auto char *option = selinux_mount_option("u:r:t:s0", pod, "v", volume);
    assert_string_equal(option ?: "", wanted);
}

static void test_mount_option(void **state)
{
    (void)state;
    const char *alone = "ReadWriteOncePod", *one = "{" MOUNTS "}";
    expect_option(alone, LEVEL("s0:c1,c2"), one, "context=\"u:r:t:s0:c1,c2\"");
    expect_option(alone, "'seLinuxOptions':{'user':'x','type':'y','level':'s1'}", one,
                  "context=\"x:r:t:s1\"");
    expect_option(alone, LEVEL("s1"), "{},{" MOUNTS ",'securityContext':{" LEVEL("s2") "}}",
                  "context=\"u:r:t:s2\"");
    expect_option(alone, LEVEL("s1"), "{" MOUNTS "},{" MOUNTS ",'securityContext':{" LEVEL("s2") "}}", "");
    expect_option(alone, LEVEL("s1") ",'seLinuxChangePolicy':'Recursive'", one, "");
    expect_option(alone, "'seLinuxOptions':{'type':'y'}", one, "");
    expect_option(alone, LEVEL("s0\\\",suid"), one, "");
    expect_option("ReadWriteOnce", LEVEL("s1"), one, "");
}

/* "SANDBOX CONTAINER RELABELLED", the first two as type:level. */
static void expect_told(bool selinux, const char *own, const char *wanted)
{
    json_auto_t *pod = jq("{'spec':{'securityContext':{'seLinuxOptions':{'type':'t','level':'s1'}},"
                          "'containers':[{'securityContext':{%s}}]}}",
                          own);
    struct pod_mounts mounts = {0};
    pod_mounts_add(&mounts, "/a", "/b", false);
    mounts.items[0].relabel = true;
    const struct pod_config_context context = {.pod = pod, .log_directory = "/logs", .selinux = selinux};
    const Cri__Image image = CRI__IMAGE__INIT;
    const struct pod_config_container container = {.spec =
                                                       json_array_get(json_at(pod, "spec", "containers"), 0),
                                                   .image = &image,
                                                   .image_user = "",
                                                   .mounts = &mounts,
                                                   .log_path = "c"};
    Cri__PodSandboxConfig *sandbox = pod_config_sandbox(&context, 0);
    Cri__ContainerConfig *config = pod_config_container(&context, &container);
    const Cri__SELinuxOption none = CRI__SELINUX_OPTION__INIT;
    const Cri__SELinuxOption *outer = sandbox->linux_config->security_context->selinux_options ?: &none,
                             *inner = config->linux_config->security_context->selinux_options ?: &none;
    mem_auto char *got = mem_printf("%s:%s %s:%s %d", outer->type, outer->level, inner->type, inner->level,
                                    config->mounts[0]->selinux_relabel);
    cri_free(sandbox);
    cri_free(config);
    pod_mounts_free(&mounts);
    assert_string_equal(got, wanted);
}

static void test_what_the_runtime_is_told(void **state)
{
    (void)state;
    expect_told(true, "", "t:s1 t:s1 1");
    expect_told(true, LEVEL("s2"), "t:s1 :s2 1");
    expect_told(false, LEVEL("s2"), ": : 0");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_settings),
    cmocka_unit_test(test_mount_option),
    cmocka_unit_test(test_what_the_runtime_is_told),
};

UNIT_MAIN(tests)
