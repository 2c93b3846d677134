/* What the runtime is told of SELinux. A kernel that has it is in e2e/tests/volumes/vm/server.sh. */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/container/pod_config.h"

#define LEVEL(level) "'seLinuxOptions':{'level':'" level "'}"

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
    cmocka_unit_test(test_what_the_runtime_is_told),
};

UNIT_MAIN(tests)
