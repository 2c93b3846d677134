/* A disk that fills up, with a real containerd: on a small file system of the test's own. */
#include "unit.h"

#include "base/clock.h"
#include "client/kube.h"
#include "containerd_fixture.h"
#include "fake_client.h"
#include "json_text.h"
#include "helpers/sleep.h"
#include "kubelet/eviction/disk_policy.h"
#include "kubelet/eviction/disk_usage.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/eviction/pressure_plan.h"
#include "base/disk_space.h"
#include "pack/disk_reclaim.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define SIZE_MB 400
#define OTHER_IMAGE "katena.local/other:1"
#define KEPT_IMAGE "kept:1" /* which the runtime calls docker.io/library/kept:1 */

static char mount_point[] = "/tmp/katena-disk-XXXXXX";
static struct containerd_fixture fixture;
static struct fake_client *api;
static struct kubelet *kubelet;

static void test_policy(void **state)
{
    (void)state;
    struct disk_state disk = {.bytes = 1000, .bytes_free = 160, .inodes = 1000, .inodes_free = 900};
    assert_false(disk_wants_collection(&disk));
    disk.bytes_free = 140;
    assert_true(disk_wants_collection(&disk) && !disk_is_starved(&disk) && !disk_is_relieved(&disk));
    disk.bytes_free = 190;
    assert_false(disk_is_relieved(&disk));
    disk.bytes_free = 200;
    assert_true(disk_is_relieved(&disk));
    disk.inodes_free = 40;
    assert_true(disk_is_starved(&disk) && disk_wants_collection(&disk) && !disk_is_relieved(&disk));
    disk = (struct disk_state){.bytes = 1000, .bytes_free = 40};
    assert_true(disk_is_starved(&disk));
    assert_false(disk_pressure(0, 5));
    assert_true(disk_pressure(1, DISK_PRESSURE_US));
    assert_false(disk_pressure(1, DISK_PRESSURE_US + 1));
}

static void test_the_trash_costs_no_images_until_the_disk_is_starved(void **state)
{
    (void)state;
    struct disk_state disk = {.bytes = 1000, .bytes_free = 60, .bytes_reclaimable = 140};
    assert_true(!disk_wants_collection(&disk) && disk_is_relieved(&disk));
    disk.bytes_reclaimable = 80;
    assert_true(disk_wants_collection(&disk) && !disk_is_relieved(&disk));
    disk = (struct disk_state){.bytes = 1000, .bytes_free = 40, .bytes_reclaimable = 500};
    assert_true(disk_is_starved(&disk) && disk_wants_collection(&disk) && !disk_is_relieved(&disk));
}

/* Of 252 GB, 160 are kept back and 55 are used: the 37 that are free are no seventh, but two fifths. */
static void test_blocks_that_are_kept_back(void **state)
{
    (void)state;
    struct statvfs fs = {.f_frsize = 1000, .f_blocks = 252, .f_bfree = 197, .f_bavail = 37};
    assert_int_equal(disk_space_free(&fs), 37000);
    assert_int_equal(disk_space_whole(&fs), 92000);
    assert_int_equal(disk_space_share(&fs, 15), 13800);
}

static void expect_excess(const char *containers, const char *volumes, int64_t bytes, const char *wanted)
{
    json_auto_t *spec =
        json_loads("{\"containers\":[{\"name\":\"a\",\"resources\":{\"limits\":{\"ephemeral-storage\":"
                   "\"1Mi\"}}},{\"name\":\"b\",\"resources\":{\"limits\":{\"ephemeral-storage\":"
                   "\"2Mi\"}}}],\"volumes\":[{\"name\":\"v\",\"emptyDir\":{\"sizeLimit\":\"1Ki\"}},"
                   "{\"name\":\"m\",\"emptyDir\":{\"sizeLimit\":\"1\",\"medium\":\"Memory\"}}]}",
                   0, NULL);
    json_auto_t *object = json_pack("{s:O}", "spec", spec);
    json_auto_t *used = json_loads(containers, 0, NULL), *in_volumes = json_loads(volumes, 0, NULL);
    struct disk_usage usage = {.object = object, .containers = used, .volumes = in_volumes, .bytes = bytes};
    char *excess mem_auto = disk_usage_excess(&usage);
    assert_true(disk_usage_is_limited(object));
    if (wanted)
        assert_string_equal(excess, wanted);
    else
        assert_null(excess);
}

static void test_limits(void **state)
{
    (void)state;
    expect_excess("{\"a\":1048576,\"b\":7}", "{\"v\":1024,\"m\":5000}", 3 << 20, NULL);
    expect_excess("{\"a\":1048577}", "{}", 0,
                  "Container a exceeded its local ephemeral storage limit \"1Mi\". ");
    expect_excess("{}", "{\"v\":1025}", 0, "Usage of EmptyDir volume \"v\" exceeds the limit \"1Ki\". ");
    expect_excess("{}", "{}", (3 << 20) + 1,
                  "Pod ephemeral local storage usage exceeds the total limit of containers 3Mi. ");
}

static void test_the_limit_of_a_sidecar(void **state)
{
    (void)state;
    json_auto_t *pod =
        jq("{'spec':{'containers':[{'name':'app','resources':{'limits':{'ephemeral-storage':'4Mi'}}}],"
           "'initContainers':[{'name':'side','restartPolicy':'Always','resources':{'limits':{"
           "'ephemeral-storage':'1Gi'}}}]}}");
    json_auto_t *used = json_pack("{si}", "side", 8 << 20);
    assert_null(disk_usage_excess(&(struct disk_usage){.object = pod, .containers = used, .bytes = 8 << 20}));
    json_set_int(used, "side", (1 << 30) + 1);
    mem_auto char *excess = disk_usage_excess(&(struct disk_usage){.object = pod, .containers = used});
    assert_string_equal(excess, "Container side exceeded its local ephemeral storage limit \"1Gi\". ");
}

/* A pod whose container writes so many MiB to an emptyDir, and is ready then. */
static void create_pod(const char *name, int mib)
{
    struct err err;
    char *script mem_auto =
        mem_printf("dd if=/dev/zero of=/v/file bs=1048576 count=%d; touch /v/done; exec sleep 1000", mib);
    json_auto_t *pod = json_pack(
        "{s:s, s:s, s:{s:s, s:s}, s:{s:s, s:[{s:s, s:s, s:[s,s,s], s:[{s:s, s:s}], s:o}], s:[{s:s, s:{}}]}}",
        "apiVersion", "v1", "kind", "Pod", "metadata", "name", name, "namespace", "default", "spec",
        "nodeName", "node-1", "containers", "name", "c", "image", FIXTURE_IMAGE, "command", "sh", "-c",
        script, "volumeMounts", "name", "v", "mountPath", "/v", "readinessProbe",
        json_pack("{s:i, s:{s:[s,s]}}", "periodSeconds", 1, "exec", "command", "cat", "/v/done"), "volumes",
        "name", "v", "emptyDir");
    assert_non_null(pod);
    if (client_create(&api->base, &kube_pods, "default", pod, NULL, &err))
        fail_msg("%s", err.message);
}

static json_t *get_pod(const char *name)
{
    struct err err;
    json_t *pod = NULL;
    return client_get(&api->base, &kube_pods, "default", name, &pod, &err) ? NULL : pod;
}

static bool is_ready(const char *name)
{
    json_auto_t *pod = get_pod(name);
    return !strcmp(kube_condition_status(pod, "Ready"), "True");
}

static bool both_ready(void)
{
    return is_ready("hog") && is_ready("calm");
}

static bool has_image(const char *name)
{
    struct err err;
    Cri__ImageStatusResponse *status = NULL;
    assert_int_equal(fixture.rt->ops->image_status(fixture.rt, name, &status, &err), 0);
    bool present = status->image != NULL;
    cri_free(status);
    return present;
}

static bool both_imported(void)
{
    return has_image(OTHER_IMAGE) && has_image(KEPT_IMAGE);
}

static bool hog_is_gone(void)
{
    json_auto_t *pod = get_pod("hog");
    char path[256];
    snprintf(path, sizeof(path), "%s/pods/%s", fixture.dir, kube_uid(pod));
    return !strcmp(json_str_or_empty(pod, "status", "phase"), "Failed") && access(path, F_OK) != 0;
}

static bool greedy_is_ready(void)
{
    return is_ready("greedy");
}

static bool greedy_is_gone(void)
{
    json_auto_t *pod = get_pod("greedy");
    return !strcmp(json_str_or_empty(pod, "status", "reason"), "Evicted");
}

static bool has_pressure(void)
{
    struct err err;
    json_auto_t *node = NULL;
    assert_int_equal(client_get(&api->base, &kube_nodes, NULL, "node-1", &node, &err), 0);
    return !strcmp(kube_condition_status(node, "DiskPressure"), "True");
}

static void await(const char *what, bool (*is_true)(void))
{
    for (int i = 0; i < 3000 && !is_true(); i++)
        usleep(20000);
    if (!is_true())
        fail_msg("not in time: %s", what);
}

/* An image with some content, as an archive. */
static void import_image(const char *name, const char *tar)
{
    struct err err;
    struct buf archive buf_auto = BUF_INIT;
    char *data mem_auto = mem_strdup(name);
    struct image_file file = {.path = "file", .mode = 0644, .data = data, .len = strlen(name)};
    struct image image = {.name = name, .files = &file, .file_count = 1};
    image_archive(&archive, &image);
    FILE *out = fopen(tar, "wb");
    assert_int_equal(fwrite(archive.data, 1, archive.len, out), archive.len);
    fclose(out);
    if (containerd_import(containerd_endpoint(fixture.containerd), tar, &err))
        fail_msg("%s", err.message);
}

/* Leaves three percent of the file system. */
static void fill_disk(void)
{
    struct statvfs fs;
    char *path mem_auto = mem_printf("%s/ballast", fixture.dir);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(statvfs(fixture.dir, &fs), 0);
    assert_int_equal(posix_fallocate(fd, 0, (off_t)((fs.f_bavail - fs.f_blocks * 3 / 100) * fs.f_frsize)), 0);
    close(fd);
}

static bool never_enough(struct kubelet *k)
{
    (void)k;
    return false;
}

/* A trash that frees nothing. */
static void note_image_at_reclaim(void *had_image, const struct disk_demand *demand)
{
    (void)demand;
    if (has_image(OTHER_IMAGE))
        *(atomic_bool *)had_image = true;
}

static uint64_t measure_nothing(void *arg, const char *path)
{
    (void)arg;
    (void)path;
    return 0;
}

static void test_full_disk(void **state)
{
    (void)state;
    char *images mem_auto = mem_printf("%s/images", fixture.dir);
    char *kept mem_auto = mem_printf("%s/kept.tar", images);
    char *other mem_auto = mem_printf("%s/other.tar", fixture.dir);
    assert_int_equal(mkdir(images, 0700), 0);
    import_image(KEPT_IMAGE, kept);
    import_image(OTHER_IMAGE, other);
    await("both images are there", both_imported);
    assert_int_equal(image_collect(kubelet, IMAGES_OLD, never_enough), 0); /* all are new */
    json_auto_t *service = json_pack("{s{ss} s{s[{ss} {ss ss}]}}", "metadata", "name", "wiki", "status",
                                     "conditions", "type", SLEEP_ON_DEMAND_SERVICE, "type",
                                     SLEEP_ON_DEMAND_IMAGES, "message", FIXTURE_IMAGE " " OTHER_IMAGE);
    assert_int_equal(client_create(&api->base, &kube_services, "default", service, NULL, NULL), 0);
    assert_int_equal(image_collect(kubelet, IMAGES_NEW, never_enough), 0); /* they go only under pressure */
    create_pod("calm", 1);
    create_pod("hog", SIZE_MB / 5);
    await("both pods are ready", both_ready);
    assert_false(has_pressure());
    static atomic_bool image_outlasts_trash;
    static struct disk_reclaimer trash = {
        .reclaim = note_image_at_reclaim, .measure = measure_nothing, .arg = &image_outlasts_trash};
    disk_reclaimer_add(&trash);
    fill_disk();
    await("the pod that takes the most is evicted", hog_is_gone);
    disk_reclaimer_remove(&trash);
    assert_true(image_outlasts_trash);
    await("the node says so", has_pressure);
    json_auto_t *hog = get_pod("hog");
    assert_string_equal(json_str(hog, "status", "reason"), "Evicted");
    assert_non_null(
        strstr(json_str(hog, "status", "message"), "The node was low on resource: ephemeral-storage. "));
    assert_string_equal(kube_condition_status(hog, "DisruptionTarget"), "True");
    assert_false(has_image(OTHER_IMAGE));
    assert_true(has_image(KEPT_IMAGE));
    assert_true(is_ready("calm"));
}

/* A volume's limit holds while there is room, too. */
static void test_full_volume(void **state)
{
    (void)state;
    struct err err;
    create_pod("greedy", 3);
    /* A slow measurement before the file is there would put the next one off for up to a minute. */
    await("the pod has written its file", greedy_is_ready);
    json_auto_t *patch =
        json_pack("{s:{s:[{s:s, s:{s:s}}]}}", "spec", "volumes", "name", "v", "emptyDir", "sizeLimit", "2Mi");
    assert_int_equal(client_patch(&api->base, &kube_pods, NULL, "default", "greedy", CLIENT_PATCH_MERGE,
                                  patch, NULL, &err),
                     0);
    await("the pod is evicted", greedy_is_gone);
    json_auto_t *pod = get_pod("greedy");
    assert_string_equal(json_str(pod, "status", "message"),
                        "Usage of EmptyDir volume \"v\" exceeds the limit \"2Mi\". ");
}

static int setup(void **state)
{
    (void)state;
    struct err err = {0};
    signal(SIGPIPE, SIG_IGN);
    api = fake_client_new();
    char *options mem_auto = mem_printf("size=%dm", SIZE_MB);
    bool made = mkdtemp(mount_point) && mount("tmpfs", mount_point, "tmpfs", 0, options) == 0;
    snprintf(fixture.dir, sizeof(fixture.dir), "%s/data", mount_point);
    if (!made || fixture_start(&fixture, "kattest5", "10.199.5.0/24", &err)) {
        print_message("%s\n", err.message);
        return -1;
    }
    struct kubelet_options kubelet_options = {.client = &api->base,
                                              .endpoint = containerd_endpoint(fixture.containerd),
                                              .data_dir = fixture.dir,
                                              .node_name = "node-1",
                                              .node_address = "127.0.0.1",
                                              .pod_cidr = "10.199.5.0/24"};
    return kubelet_start(&kubelet, &kubelet_options, &err);
}

static int teardown(void **state)
{
    (void)state;
    kubelet_stop(kubelet);
    fake_client_free(api);
    fixture_stop(&fixture);
    umount2(mount_point, MNT_DETACH);
    return rmdir(mount_point);
}

static void test_thresholds_of_memory_and_processes(void **state)
{
    (void)state;
    static const char *const bad[] = {"memory.available<", "memory.available<-1", "pid.available<100%",
                                      "pid.available<5%x", "swap.available<1"};
    struct pressure_threshold t[PRESSURE_SIGNALS];
    assert_int_equal(pressure_parse(t, "pid.available<0.5%", NULL), 0);
    assert_int_equal(pressure_least(&t[PRESSURE_PIDS], 1000), 5);
    assert_int_equal(pressure_least(&t[PRESSURE_MEMORY], INT64_C(8) << 30), 100 << 20);
    assert_int_equal(pressure_least(&t[PRESSURE_MEMORY], 200 << 20), 10 << 20);
    assert_int_equal(pressure_parse(t, "nodefs.available<1%", NULL), 0);
    struct disk_state disk = {
        .bytes = 1000, .bytes_free = 20, .least = &t[PRESSURE_NODE_FS], .collect_from = 99};
    assert_false(disk_is_starved(&disk) || disk_wants_collection(&disk));
    disk.bytes_free = 9;
    assert_true(disk_is_starved(&disk));
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_int_equal(pressure_parse(t, bad[i], NULL), ERR_INVALID);
}

static void test_soft_thresholds(void **state)
{
    (void)state;
    struct pressure_soft soft;
    assert_int_equal(pressure_soft_parse(&soft, "nodefs.available<10%", NULL, NULL), ERR_INVALID);
    assert_int_equal(pressure_soft_parse(&soft, NULL, "nodefs.available=soon", NULL), ERR_INVALID);
    assert_int_equal(pressure_soft_parse(&soft, "nodefs.available<10%", "nodefs.available=1ms", NULL), 0);
    assert_int_equal(pressure_soft_observe(&soft, PRESSURE_MEMORY, 0, 100, 1), PRESSURE_NONE);
    assert_int_equal(pressure_soft_observe(&soft, PRESSURE_NODE_FS, 9, 100, 1), PRESSURE_CROSSED);
    assert_int_equal(pressure_soft_observe(&soft, PRESSURE_NODE_FS, 10, 100, 500), PRESSURE_NONE);
    assert_int_equal(pressure_soft_observe(&soft, PRESSURE_NODE_FS, 9, 100, 1001), PRESSURE_CROSSED);
    assert_int_equal(pressure_soft_observe(&soft, PRESSURE_NODE_FS, 9, 100, 2001), PRESSURE_OVERDUE);
}

static void test_a_slow_measurement_suspends_no_limit(void **state)
{
    (void)state;
    assert_int_equal(disk_measure_period(200000), 20000000);
    assert_int_equal(disk_measure_period(30000000), 90000000);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest pure[] = {
        cmocka_unit_test(test_thresholds_of_memory_and_processes),
        cmocka_unit_test(test_policy),
        cmocka_unit_test(test_the_trash_costs_no_images_until_the_disk_is_starved),
        cmocka_unit_test(test_soft_thresholds),
        cmocka_unit_test(test_blocks_that_are_kept_back),
        cmocka_unit_test(test_limits),
        cmocka_unit_test(test_the_limit_of_a_sidecar),
        cmocka_unit_test(test_a_slow_measurement_suspends_no_limit)};
    const struct CMUnitTest real[] = {cmocka_unit_test(test_full_volume), cmocka_unit_test(test_full_disk)};
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    int failed = cmocka_run_group_tests(pure, NULL, NULL);
    return failed || !fixture_usable() ? failed : cmocka_run_group_tests(real, setup, teardown);
}
