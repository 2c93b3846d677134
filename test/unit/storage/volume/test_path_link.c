/* The paths that pathPattern gives to volumes. */
#include "json_text.h"

#include "base/mem.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/path_link.h"
#include "volume/volume.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static json_t *claim_of(const char *uid)
{
    return jq("{'metadata':{'name':'db','namespace':'shop','uid':'%s','labels':{'app':'till','a.b/c':'x'},"
              "'annotations':{'up':'../../etc','other':'pvc-0a-1b-2c_n_c/in'}},"
              "'spec':{'resources':{'requests':{'storage':'1Gi'}},'accessModes':['ReadWriteOnce']}}",
              uid);
}

static void test_patterns(void **state)
{
    static const char *const cases[][2] = {
        {"{{ .PVC.Namespace }}/{{.PVC.Name}}/", "shop/db"},
        {"{{ .PVC.Labels.app }}-{{ index .PVC.Labels \"a.b/c\" }}/{{ .PVName }}", "till-x/pvc-1-2-3"},
        {"{{ .PVName }}.d", "pvc-1-2-3.d"},
        {"{{ .PVName }}/data", NULL},
        {"a/{{ .PVC.Annotations.up }}", NULL},
        {"{{ .PVC.Annotations.other }}", NULL},
        {"{{ .PVC.Labels.missing }}/a", NULL},
        {"/etc/{{ .PVC.Name }}", NULL},
        {".import/a", NULL},
        {"", NULL},
        {"{{ .PVC.Name", NULL},
        {"{{ .PVC.Name | lower }}", NULL},
        {"a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/a", NULL},
    };
    json_auto_t *claim = claim_of("u");
    struct err err;
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        mem_auto char *path = path_link_expand(cases[i][0], claim, "pvc-1-2-3", &err);
        assert_string_equal(path ?: "refused", cases[i][1] ?: "refused");
    }
}

static json_t *volume_of(const char *root, const char *uid, const char *pattern)
{
    json_auto_t *claim = claim_of(uid), *class = jq("{'parameters':{'pathPattern':'%s'}}", pattern);
    struct err err;
    json_t *volume = local_volume_new(claim, class, root, "node", &err);
    assert_int_equal(volume_make_dirs(local_volume_path(volume), 0777, &err), 0);
    return volume;
}

static bool leads_to(const char *link, const json_t *volume)
{
    struct stat a, b;
    return stat(link, &a) == 0 && stat(local_volume_path(volume), &b) == 0 && a.st_ino == b.st_ino;
}

static void test_a_path_belongs_to_one_volume(void **state)
{
    char root[] = "/tmp/katena-path-link-XXXXXX";
    struct err err;
    (void)state;
    assert_non_null(mkdtemp(root));
    mem_auto char *parent = mem_printf("%s/shop", root), *link = mem_printf("%s/db", parent),
                  *inside = mem_printf("%s/in", link);
    json_auto_t *first = volume_of(root, "a", "shop/db"), *second = volume_of(root, "b", "shop/db"),
                *nested = volume_of(root, "c", "shop/db/in");
    assert_int_equal(path_link_make(first, &err), 0);
    assert_int_equal(path_link_make(first, &err), 0);
    assert_int_equal(path_link_make(second, &err), ERR_INVALID);
    assert_int_not_equal(path_link_make(nested, &err), 0);
    assert_int_equal(faccessat(AT_FDCWD, inside, F_OK, AT_SYMLINK_NOFOLLOW), -1);
    path_link_remove(second);
    assert_true(leads_to(link, first));

    assert_int_equal(rmdir(local_volume_path(first)), 0);
    assert_int_equal(path_link_make(second, &err), 0);
    assert_true(leads_to(link, second));
    path_link_remove(second);
    assert_int_equal(access(parent, F_OK), -1);
    assert_int_equal(access(local_volume_path(second), F_OK), 0);
    tree_remove(root);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_patterns),
    cmocka_unit_test(test_a_path_belongs_to_one_volume),
};
UNIT_MAIN(tests)
