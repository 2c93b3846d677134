/* The host's SELinux settings, and the mount option that labels a volume. */
#include "json_text.h"

#include "base/mem.h"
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

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_settings),
    cmocka_unit_test(test_mount_option),
};

UNIT_MAIN(tests)
