/* Folders whose directories are full, what is deleted from a bucket with versioning, and how fast a bucket is
 * read. */
#include "unit.h"

#include "backup/s3_xml.h"
#include "backup/target.h"
#include "base/clock.h"
#include "base/mem.h"
#include "blob/bandwidth.h"
#include "scratch.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pthread.h>

#define NAMES_MAX 2
#define FILE_BYTES 50000

/* As on FAT32, whose driver not every kernel has: a directory takes only so many names, and the file that is
 * being written. */
int rename(const char *from, const char *to)
{
    mem_auto char *copy = mem_strdup(to);
    DIR *dir = opendir(dirname(copy));
    if (!dir)
        return -1;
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

struct writer {
    const char *root, *name;
    int failures;
};

static void *write_read_and_remove(void *arg)
{
    struct writer *w = arg;
    struct target *target = target_folder(w->root, NULL);
    for (int i = 0; i < 200; i++) {
        buf_auto struct buf bytes = BUF_INIT, back = BUF_INIT;
        buf_printf(&bytes, "%s %d", w->name, i);
        w->failures += target->put(target, w->name, &bytes, NULL) ||
                       target->get(target, w->name, &back, NULL) ||
                       strcmp(buf_str(&back), buf_str(&bytes)) != 0 || target->remove(target, w->name, NULL);
    }
    target->close(target);
    return NULL;
}

/* As a server's round and the copies of its agents do. */
static void two_writers_share_a_directory(void **state)
{
    struct scratch scratch;
    pthread_t thread;
    (void)state;
    scratch_make(&scratch);
    struct writer a = {scratch.path, "n/d/a", 0}, b = {scratch.path, "n/d/b", 0};
    assert_int_equal(pthread_create(&thread, NULL, write_read_and_remove, &a), 0);
    write_read_and_remove(&b);
    pthread_join(thread, NULL);
    assert_int_equal(a.failures + b.failures, 0);
    scratch_remove(&scratch);
}

static void only_old_temporary_files_are_removed(void **state)
{
    struct scratch scratch;
    (void)state;
    scratch_make(&scratch);
    int dir = open(scratch.path, O_DIRECTORY);
    static const char *const names[] = {".newrecent", ".newold", ".other", "file"};
    for (size_t i = 0; i < 4; i++) {
        close(openat(dir, names[i], O_WRONLY | O_CREAT, 0600));
        if (i)
            assert_int_equal(utimensat(dir, names[i], (struct timespec[2]){{.tv_sec = 1}, {.tv_sec = 1}}, 0),
                             0);
    }
    struct target *target = target_folder(scratch.path, NULL);
    assert_int_equal(count_names(target, ""), 1);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(faccessat(dir, names[i], F_OK, 0), i == 1 ? -1 : 0);
    target->close(target);
    close(dir);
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

/* Returns the URL, the caller's. */
static char *listen_locally(int *listener)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = *listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)) || listen(fd, 1) ||
                         getsockname(fd, (struct sockaddr *)&address, &(socklen_t){sizeof(address)}) ||
                         setenv("no_proxy", "127.0.0.1", 1),
                     0);
    return mem_printf("http://127.0.0.1:%d", ntohs(address.sin_port));
}

struct bucket {
    int listener;
    struct buf deleted; /* the paths of those requests */
};

/* For one connection, and requests without a body. Versions are numbered from 1. */
static void *serve_versions(void *arg)
{
    struct bucket *bucket = arg;
    int fd = accept4(bucket->listener, NULL, NULL, SOCK_CLOEXEC), version = 0;
    FILE *in = fdopen(fd, "r");
    char line[1000], path[100];
    while (fgets(line, sizeof(line), in)) {
        version += !strncmp(line, "PUT ", 4);
        if (sscanf(line, "DELETE %99s", path) == 1)
            buf_printf(&bucket->deleted, "%s ", path);
        if (!strcmp(line, "\r\n"))
            dprintf(fd, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nx-amz-version-id: %d\r\n\r\n", version);
    }
    fclose(in);
    return NULL;
}

static void files_that_are_replaced_in_turn_leave_no_versions(void **state)
{
    static const char *const names[] = {"n/objects/1", "n/changes/1", "n/objects/1",
                                        "n/changes/1", "n/objects/2", "n/objects/2"};
    struct bucket bucket = {.deleted = BUF_INIT};
    pthread_t server;
    (void)state;
    mem_auto char *endpoint = listen_locally(&bucket.listener);
    assert_int_equal(pthread_create(&server, NULL, serve_versions, &bucket), 0);
    const struct backup_options options = {
        .target = "s3://b", .endpoint = endpoint, .access_key = "user", .secret_key = "secret"};
    struct target *target = target_s3(&options, NULL);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        assert_int_equal(target->put(target, names[i], &(struct buf)BUF_INIT, &(struct err){0}), 0);
    target->close(target);
    pthread_join(server, NULL);
    close(bucket.listener);
    buf_auto struct buf deleted = bucket.deleted;
    assert_string_equal(buf_str(&deleted),
                        "/b/n/objects/1?versionId=1 /b/n/changes/1?versionId=2 /b/n/objects/2?versionId=5 ");
}

static void *serve_one_file(void *listener)
{
    char request[4096];
    int fd = accept4(*(int *)listener, NULL, NULL, SOCK_CLOEXEC);
    if (read(fd, request, sizeof(request)) > 0)
        dprintf(fd, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%*s", FILE_BYTES, FILE_BYTES, "");
    while (read(fd, request, sizeof(request)) > 0)
        continue;
    close(fd);
    return NULL;
}

static struct bandwidth_limits one_file_a_second(void *arg, const char *peer)
{
    (void)arg;
    (void)peer;
    return (struct bandwidth_limits){.own = FILE_BYTES};
}

static void downloads_count_for_the_bandwidth_limit(void **state)
{
    (void)state;
    int listener;
    pthread_t server;
    mem_auto char *endpoint = listen_locally(&listener);
    assert_int_equal(pthread_create(&server, NULL, serve_one_file, &listener), 0);
    const struct backup_options options = {.target = "s3://bucket",
                                           .endpoint = endpoint,
                                           .access_key = "user",
                                           .secret_key = "secret",
                                           .limited_by = peer_rpc_new("node", NULL, NULL)};
    const atomic_bool give_up = false;
    buf_auto struct buf file = BUF_INIT;
    bandwidth_limit_by(options.limited_by, one_file_a_second, NULL);
    struct target *target = target_s3(&options, &give_up);
    int64_t began_us = clock_mono_us();
    assert_int_equal(target->get(target, "file", &file, &(struct err){0}), 0);
    int64_t took_us = clock_mono_us() - began_us;
    target->close(target);
    pthread_join(server, NULL);
    close(listener);
    peer_rpc_free(options.limited_by);
    assert_int_equal(file.len, FILE_BYTES);
    assert_true(took_us > 700000); /* the limit allows a burst of a quarter of a second */
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_full_directory_is_continued),
    cmocka_unit_test(two_writers_share_a_directory),
    cmocka_unit_test(only_old_temporary_files_are_removed),
    cmocka_unit_test(only_versions_that_nothing_needs_are_stale),
    cmocka_unit_test(files_that_are_replaced_in_turn_leave_no_versions),
    cmocka_unit_test(downloads_count_for_the_bandwidth_limit),
};
UNIT_MAIN(tests)
