/* Folders whose directories are full, and what is deleted from a bucket with versioning. */
#include "unit.h"

#include "backup/s3_xml.h"
#include "backup/target.h"
#include "base/mem.h"
#include "scratch.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>

#define NAMES_MAX 2

/* As on FAT32, whose driver not every kernel has: a directory takes only so many names, and the file that is
 * being written. */
int rename(const char *from, const char *to)
{
    mem_auto char *copy = mem_strdup(to);
    DIR *dir = opendir(dirname(copy));
    int count = 0;
    for (const struct dirent *entry; (entry = readdir(dir));)
        count += *entry->d_name != '.';
    closedir(dir);
    errno = ENOSPC;
    return count < NAMES_MAX ? renameat(AT_FDCWD, from, AT_FDCWD, to) : -1;
}

static void put(struct target *target, const char *name, const char *text)
{
    buf_auto struct buf bytes = BUF_INIT, back = BUF_INIT;
    struct err err;
    buf_puts(&bytes, text);
    assert_int_equal(target->put(target, name, &bytes, &err), 0);
    assert_int_equal(target->get(target, name, &back, &err), 0);
    assert_string_equal(buf_str(&back), text);
}

static size_t count_names(struct target *target, const char *folder)
{
    json_auto_t *names = json_object();
    assert_int_equal(target->list(target, folder, names, NULL), 0);
    return json_object_size(names);
}

static void a_full_directory_is_continued(void **state)
{
    static const char *const names[] = {"n/d/1", "n/d/2", "n/d/3", "n/d/4", "n/d/5"};
    struct scratch scratch;
    (void)state;
    scratch_make(&scratch);
    struct target *target = target_folder(scratch.path, NULL);
    for (size_t i = 0; i < 5; i++)
        put(target, names[i], names[i]);
    put(target, names[0], "replaced");
    assert_int_equal(count_names(target, "n/d/"), 5);
    assert_int_equal(count_names(target, "n/"), 1);
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(target->remove(target, names[i], NULL), 0);
        assert_int_equal(count_names(target, "n/d/"), 4 - i);
    }
    target->close(target);
    scratch_remove(&scratch);
}

#define ENTRY(kind, key, id, latest, year)                                                     \
    "<" kind "><Key>" key "</Key><VersionId>" id "</VersionId><IsLatest>" latest "</IsLatest>" \
    "<LastModified>" year "-01-01T00:00:00.000Z</LastModified></" kind ">"

static void only_versions_that_nothing_needs_are_stale(void **state)
{
    static const char *const entries[] = {
        ENTRY("Version", "n/current", "a", "true", "2000"),
        ENTRY("Version", "n/replaced", "b", "true", "2000"),
        ENTRY("Version", "n/replaced", "c", "false", "1999"),
        ENTRY("DeleteMarker", "n/deleted", "d", "true", "2000"),
        ENTRY("Version", "n/deleted", "e", "false", "1999"),
        ENTRY("DeleteMarker", "n/lately", "f", "true", "2030"),
        ENTRY("Version", "n/lately", "g", "false", "1999"),
        ENTRY("DeleteMarker", "other/deleted", "h", "true", "2000"),
        ENTRY("DeleteMarker", "n/\xff", "k", "true", "2000"),
        ENTRY("Version", "n/\xff", "l", "false", "1999"),
        ENTRY("DeleteMarker", "n/split", "i", "true", "2000"),
        ENTRY("Version", "n/split", "j", "false", "1999"),
    };
    buf_auto struct buf xml = BUF_INIT;
    mem_auto char *next = NULL;
    (void)state;
    buf_puts(&xml,
             "<ListVersionsResult><IsTruncated>true</IsTruncated><NextKeyMarker>n/split</NextKeyMarker>");
    for (size_t i = 0; i < sizeof(entries) / sizeof(*entries); i++)
        buf_puts(&xml, entries[i]);
    buf_puts(&xml, "</ListVersionsResult>");
    json_auto_t *stale = s3_xml_stale_versions(xml.data, "n/", INT64_C(1600000000000000), &next);
    json_auto_t *wanted =
        json_pack("{s[s] s[ss] s[s]}", "n/replaced", "c", "n/deleted", "e", "d", "n/split", "j");
    assert_true(json_equal(stale, wanted));
    assert_string_equal(next, "n/split");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_full_directory_is_continued),
    cmocka_unit_test(only_versions_that_nothing_needs_are_stale),
};
UNIT_MAIN(tests)
