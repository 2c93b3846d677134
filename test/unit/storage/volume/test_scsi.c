/* What volumes of the kinds iscsi and fc mean for a node. Real disks are in e2e/tests/volumes/vm/server.sh.
 */
#include "json_text.h"

#include "base/mem.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "volume/drivers/scsi_device.h"
#include "volume/drivers/scsi_plan.h"

#include <sys/stat.h>
#include <unistd.h>

#define TARGET "'targetPortal':'nas','iqn':'iqn.2026-01.a:b'"
#define CHAP "'chapAuthSession':true,'secretRef':{'name':'s'}"

/* Of an inline volume; NULL: it is refused. */
static json_t *disk_of(const char *namespace, const char *volume)
{
    json_auto_t *entry = jq("{%s}", volume), *pod = jq("{'metadata':{'namespace':'%s'}}", namespace);
    struct scsi_plan plan;
    struct err err;
    return scsi_plan(&plan, &(struct volume_origin){.entry = entry}, pod, "n", &err) ? NULL : plan.disk;
}

static void test_portals(void **state)
{
    (void)state;
    json_auto_t *disk = disk_of("a", "'iscsi':{" TARGET ",'lun':3,'portals':['10.0.0.1:860','[fd00::1]:1',"
                                     "'[fd00::2]','fd00::3']}");
    json_auto_t *portals = jq("[{'host':'nas','port':3260},{'host':'10.0.0.1','port':860},"
                              "{'host':'fd00::1','port':1},{'host':'fd00::2','port':3260},"
                              "{'host':'fd00::3','port':3260}]");
    assert_true(json_equal(json_at(disk, "iscsi", "portals"), portals));
    assert_string_equal(json_str(disk, "name"), "kubernetes.io/iscsi/nas:3260:iqn.2026-01.a:b:3");
}

static void test_what_is_refused(void **state)
{
    (void)state;
    static const char *const volumes[] = {
        "'iscsi':{'targetPortal':'nas','iqn':'iqn./../../x'}",
        "'iscsi':{'targetPortal':'nas','iqn':'..'}",
        "'iscsi':{'targetPortal':'nas','iqn':'iqn.*'}",
        "'iscsi':{'targetPortal':'-h','iqn':'iqn.a'}",
        "'iscsi':{" TARGET ",'portals':['nas:0']}",
        "'iscsi':{" TARGET ",'portals':['nas:3260,1']}",
        "'iscsi':{" TARGET ",'portals':['[fd00::1']}",
        "'iscsi':{" TARGET ",'portals':['']}",
        "'iscsi':{" TARGET ",'lun':256}",
        "'iscsi':{" TARGET ",'iscsiInterface':'../x'}",
        "'iscsi':{" TARGET ",'initiatorName':'iqn.a\\niface.mtu = 1'}",
        "'iscsi':{" TARGET ",'chapAuthSession':true}",
        "'fc':{}",
        "'fc':{'targetWWNs':['50']}",
        "'fc':{'targetWWNs':['50'],'lun':0,'wwids':['36']}",
        "'fc':{'wwids':['3*']}",
        "'fc':{'wwids':['36/../../../sda']}",
    };
    for (size_t i = 0; i < sizeof(volumes) / sizeof(volumes[0]); i++)
        if (disk_of("a", volumes[i]))
            fail_msg("%s is taken", volumes[i]);
}

static bool share_sessions(const char *volume, const char *namespace, const char *other)
{
    json_auto_t *a = disk_of("a", volume), *b = disk_of(namespace, other);
    assert_non_null(json_at(b, "iscsi", "iface"));
    return json_equal(json_at(a, "iscsi", "iface"), json_at(b, "iscsi", "iface"));
}

static void test_who_shares_sessions(void **state)
{
    (void)state;
    const char *plain = "'iscsi':{" TARGET "}", *secret = "'iscsi':{" TARGET "," CHAP "}";
    assert_true(share_sessions(plain, "b", "'iscsi':{" TARGET ",'lun':1}"));
    assert_true(share_sessions(secret, "a", secret));
    assert_false(share_sessions(secret, "b", secret));
    assert_false(share_sessions(secret, "a", plain));
    assert_false(share_sessions(plain, "a", "'iscsi':{" TARGET ",'initiatorName':'iqn.b'}"));
    assert_false(share_sessions(plain, "a", "'iscsi':{" TARGET ",'iscsiInterface':'b'}"));
}

/* modes NULL: it is inline. */
static void expect_access(const char *modes, bool volume_reads, bool claim_reads, const char *wanted)
{
    json_auto_t *spec = jq("{'accessModes':[%s],'iscsi':{" TARGET ",'readOnly':%s}}", modes ?: "",
                           volume_reads ? "true" : "false");
    json_auto_t *volume = json_pack("{sO}", "spec", spec),
                *entry = json_pack("{s{sb}}", "persistentVolumeClaim", "readOnly", claim_reads);
    const struct volume_origin source = {.entry = modes ? entry : spec, .volume = modes ? volume : NULL};
    struct scsi_plan plan;
    struct err err;
    assert_int_equal(scsi_plan(&plan, &source, NULL, "n", &err), 0);
    mem_auto char *got =
        mem_printf("%s%s%s%s", plan.writes ? "writes" : "reads", plan.mount_read_only ? " ro" : "",
                   plan.holds ? " holds" : "", plan.waits ? " waits" : "");
    json_decref(plan.disk);
    assert_string_equal(got, wanted);
}

static void test_access(void **state)
{
    (void)state;
    expect_access(NULL, false, false, "writes holds waits");
    expect_access(NULL, true, false, "reads ro waits");
    expect_access("'ReadWriteOnce'", false, false, "writes holds waits");
    expect_access("'ReadWriteOnce'", false, true, "reads holds waits");
    expect_access("'ReadWriteOnce'", true, false, "reads ro holds waits");
    expect_access("'ReadWriteOnce','ReadOnlyMany'", false, false, "writes holds waits");
    expect_access("'ReadWriteOnce','ReadOnlyMany'", false, true, "reads ro waits");
    expect_access("'ReadWriteMany'", false, false, "writes");
}

static void test_holder(void **state)
{
    (void)state;
    json_auto_t *disk = jq("{'name':'d'}");
    json_auto_t *nodes = jq("[{'metadata':{'name':'a'},'status':{'volumesInUse':['e']}},"
                            "{'metadata':{'name':'off'},'status':{'volumesInUse':['d']},"
                            "'spec':{'taints':[{'key':'node.kubernetes.io/out-of-service'}]}},"
                            "{'metadata':{'name':'b'},'status':{'volumesInUse':['e','d']}}]");
    assert_string_equal(scsi_holder(disk, nodes, "a"), "b");
    assert_null(scsi_holder(disk, nodes, "b"));
}

static void expect_chap(const char *password, const char *wanted)
{
    json_auto_t *secret = jq("{'metadata':{'name':'s'},'data':{'node.session.auth.username':'dQ==',"
                             "'node.session.auth.password':'%s'}}",
                             password);
    buf_auto struct buf lines = BUF_INIT;
    struct err err;
    const char *got = scsi_put_chap(&lines, secret, &err) ? err.message : buf_str(&lines);
    assert_non_null(strstr(got, wanted));
}

static void test_chap(void **state)
{
    (void)state;
    expect_chap("YSBi", "CHAP\nnode.session.auth.username = u\nnode.session.auth.password = a b\n");
    expect_chap("", "lacks node.session.auth.password");
    expect_chap("YWIK", "no line break"); /* as echo leaves one */
    expect_chap("YWIg", "no leading or trailing space");
}

static void test_settings_of_an_interface(void **state)
{
    (void)state;
    json_auto_t *got =
        scsi_iface_settings("# BEGIN RECORD 2.1.8\niface.iscsi_ifacename = a\n"
                            "iface.net_ifacename = eth1\niface.hwaddress = <empty>\n# END RECORD\n");
    json_auto_t *wanted = jq("{'iface.net_ifacename':'eth1'}");
    assert_true(json_equal(got, wanted));
}

static void test_links_of_fibre_channel(void **state)
{
    (void)state;
    static const char *const links[][2] = {
        {"pci-0000:41:00.0-fc-0x500a0981891b8dc5-lun-1", "sda"},
        {"pci-0000:41:00.0-fc-0x500a0981891b8dc5-lun-1-part1", "sda1"},
        {"pci-0000:41:00.0-fc-0x500a0981891b8dc5-lun-10", "sdb"},
        {"pci-0000:41:00.1-fc-0x500a0981991b8dc5-lun-1", "sdc"},
        {"pci-0000:41:00.1-fc-0x500a0981a91b8dc5-lun-1", "sdd"},
    };
    char dir[] = "/tmp/katena-scsi-XXXXXX";
    mem_auto char *by_path = mem_printf("%s/by-path", mkdtemp(dir));
    assert_int_equal(mkdir(by_path, 0700), 0);
    for (size_t i = 0; i < sizeof(links) / sizeof(links[0]); i++) {
        mem_auto char *link = mem_printf("%s/%s", by_path, links[i][0]),
                      *to = mem_printf("%s/%s", dir, links[i][1]);
        assert_int_equal(mkdir(to, 0700) || symlink(to, link), 0);
    }
    json_auto_t *disk = disk_of("a", "'fc':{'targetWWNs':['500A0981891B8DC5','500a0981991b8dc5'],'lun':1}");
    json_auto_t *paths = scsi_device_linked(dir, json_object_get(disk, "links")),
                *wanted = jq("['sda','sdc']");
    tree_remove(dir);
    assert_true(json_equal(paths, wanted));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_portals),
    cmocka_unit_test(test_what_is_refused),
    cmocka_unit_test(test_who_shares_sessions),
    cmocka_unit_test(test_access),
    cmocka_unit_test(test_holder),
    cmocka_unit_test(test_chap),
    cmocka_unit_test(test_settings_of_an_interface),
    cmocka_unit_test(test_links_of_fibre_channel),
};

UNIT_MAIN(tests)
