/* What users hand to the runtime, without one: archives, hosts.toml, the environment, another runtime's
 * socket. */
#include "unit.h"
#include "scratch.h"

#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "cri/archive_reader.h"
#include "cri/containerd_internal.h"
#include "cri/external.h"
#include "cri/grpc_server.h"
#include "cri/image.h"
#include "cri/registry_hosts.h"

#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <zlib.h>
#include <zstd.h>

static struct scratch dir;

static const char *put(const char *name, const void *data, size_t len)
{
    const char *path = scratch_file(&dir, name);
    assert_int_equal(file_replace(path, data, len, NULL), 0);
    return path;
}

/* ---- archives ---- */

static void add_zstd(struct buf *out, const char *data, size_t len)
{
    buf_reserve(out, ZSTD_compressBound(len));
    out->len += ZSTD_compress(out->data + out->len, ZSTD_compressBound(len), data, len, 1);
}

static void add_gzip(struct buf *out, const char *data, size_t len)
{
    gzFile file = gzopen(scratch_file(&dir, "part"), "wb1");
    assert_int_equal(gzwrite(file, data, (unsigned)len), len);
    assert_int_equal(gzclose(file), Z_OK);
    assert_int_equal(file_read(out, scratch_file(&dir, "part"), NULL), 0);
}

static ssize_t read_whole(const char *path, char *out, size_t len)
{
    struct archive_reader *reader = archive_reader_open(path, NULL);
    ssize_t n = archive_reader_read(reader, out, len, NULL);
    archive_reader_close(reader);
    return n;
}

/* In two frames, as parallel compressors write them. */
static void expect_compressed(void (*compress)(struct buf *, const char *, size_t))
{
    enum { SIZE = 1 << 20 };
    mem_auto char *contents = mem_zalloc(SIZE);
    for (uint32_t i = 0, x = 1; i < SIZE / 2; i++)
        contents[i] = (char)((x = x * 1664525 + 1013904223) >> 24);
    buf_auto struct buf tar = BUF_INIT, packed = BUF_INIT;
    const struct image_file file = {"data", 0644, contents, SIZE, 0};
    image_archive(&tar, &(struct image){.name = "example.test/app:1", .files = &file, .file_count = 1});
    compress(&packed, tar.data, 1000);
    compress(&packed, tar.data + 1000, tar.len - 1000);
    const char *path = put("archive", packed.data, packed.len);
    mem_auto char *read = mem_alloc(tar.len + 1);
    assert_int_equal(read_whole(path, read, tar.len + 1), tar.len);
    assert_memory_equal(read, tar.data, tar.len);
    json_auto_t *names = image_archive_names(path);
    assert_string_equal(json_or_empty_(json_array_get(names, 0)), "example.test/app:1");
    assert_int_equal(read_whole(put("archive", packed.data, packed.len - 5), read, tar.len + 1), ERR_CORRUPT);
}

static void test_compressed_archives(void **state)
{
    (void)state;
    expect_compressed(add_gzip);
    expect_compressed(add_zstd);
}

/* ---- hosts.toml ---- */

static void expect_hosts(const char *text, const char *mistake)
{
    struct err err = {0};
    put("registries/r.test:5000/hosts.toml", text, strlen(text));
    int rc = registry_hosts_check(dir.path, "r.test:5000", &err);
    if (mistake ? !strstr(err.message, mistake) || !strstr(err.message, "/hosts.toml: ") : rc != 0)
        fail_msg("%s\ngives \"%s\", not \"%s\"", text, err.message, mistake ?: "");
    assert_null(strstr(err.message, "hunter2"));
}

#define MIRROR "[host.\"http://192.0.2.7:5000\"]\n"

static void test_mistakes_in_hosts_files(void **state)
{
    (void)state;
    assert_int_equal(containerd__make_dirs(scratch_file(&dir, "registries/r.test:5000"), NULL), 0);
    put("registries/r.test:5000/ca.crt", "", 0);
    expect_hosts("", NULL);
    expect_hosts("server = \"http://r.test\"\r\n[host]\r\n", NULL);
    expect_hosts("# mirrors\n" MIRROR
                 "  capabilities = [ # all\n 'pull',\n \"resolve\",\n]\n skip_verify = true\n"
                 "ca = \"ca.crt\"\nclient = [[\"ca.crt\", \"\"]]\n[host.\"http://192.0.2.7:5000\".header]\n"
                 "authorization = \"Basic \\\"hunter2\\\"\"\n[host.'https://b.test']\nheader = {a = [\"b\"]}",
                 NULL);
    expect_hosts(MIRROR "capabilities = [pull, resolve]\n", "line 2: a value is expected");
    expect_hosts(MIRROR "header.authorization = \"hunter2\n", "line 2: a string is not closed");
    expect_hosts("[host.http://192.0.2.7]\n", "line 1: ] is expected");
    expect_hosts(MIRROR MIRROR, "line 2: a table is defined twice");
    expect_hosts(MIRROR "ca: x\n", "line 2: = is expected");
    expect_hosts(MIRROR "capabilities = [\"pull\" \"resolve\"]", "line 2: a comma");
    expect_hosts("a = [[[[[[[[[[[[[[[[[[[[[[[[", "nested too deeply");
    expect_hosts(MIRROR "capabilities = [\"fetch\"]\n", "\"capabilities\" takes a list");
    expect_hosts(MIRROR "skip_verify = \"true\"\n", "\"skip_verify\" takes true or false");
    expect_hosts(MIRROR "skip-verify = true\n", "\"skip-verify\" is unknown");
    expect_hosts(MIRROR "server = \"http://r.test\"\n", "\"server\" is unknown in a [host");
    expect_hosts(MIRROR "ca = \"absent.crt\"\n", "\"ca\" names a file that cannot be read");
    expect_hosts("server = \"http://r.test\"\n", "no table [host]");

    assert_int_equal(rename(scratch_file(&dir, "registries/r.test:5000/hosts.toml"),
                            scratch_file(&dir, "registries/r.test:5000/host.toml")),
                     0);
    put("registries/registries.yaml", "", 0);
    json_auto_t *mistakes = registry_hosts_mistakes(dir.path, NULL);
    assert_non_null(strstr(json_or_empty_(json_array_get(mistakes, 0)), "host.toml is ignored"));
    assert_non_null(strstr(json_or_empty_(json_array_get(mistakes, 1)), "registries.yaml is ignored"));
}

/* ---- what containerd reads once ---- */

static void expect_change(const struct containerd__paths *paths)
{
    assert_false(containerd__has_same_inputs(paths));
    containerd__record_inputs(paths);
    assert_true(containerd__has_same_inputs(paths));
}

static void test_changed_inputs_are_noticed(void **state)
{
    (void)state;
    struct containerd__paths paths;
    containerd__paths_init(&paths, dir.path);
    assert_int_equal(mkdir(paths.dir, 0700) | mkdir(scratch_file(&dir, "cas"), 0700), 0);
    setenv("SSL_CERT_DIR", scratch_file(&dir, "cas"), 1);
    setenv("SSL_CERT_FILE", put("bundle", "one", 3), 1);
    expect_change(&paths);
    setenv("https_proxy", "http://192.0.2.7:3128", 1);
    expect_change(&paths);
    unsetenv("https_proxy");
    expect_change(&paths);
    put("cas/own.pem", "own", 3);
    expect_change(&paths);
    put("bundle", "one two", 7);
    expect_change(&paths);
    setenv("INVOCATION_ID", "another at each start", 1);
    assert_true(containerd__has_same_inputs(&paths));
    containerd__paths_free(&paths);
}

/* ---- the cgroup driver of another runtime ---- */

struct runtime {
    int fd;
    struct grpc_server server;
    const char *name, *answer;
};

static int answer(const struct grpc_served *call)
{
    const struct runtime *runtime = call->arg;
    buf_append(call->answer, runtime->answer, (size_t)runtime->answer[1] + 2); /* one short field */
    return 0;
}

static int answer_version(const struct grpc_served *call)
{
    const struct runtime *runtime = call->arg;
    buf_printf(call->answer, "\022%c%s", (int)strlen(runtime->name), runtime->name);
    return 0;
}

static void *serve(void *arg)
{
    const struct runtime *runtime = arg;
    struct pollfd listener = {runtime->fd, POLLIN, 0};
    while (poll(&listener, 1, -1) > 0 && !(listener.revents & POLLHUP)) {
        int fd = accept4(runtime->fd, NULL, NULL, SOCK_CLOEXEC);
        grpc_server_serve(&runtime->server, fd);
        close(fd);
    }
    return NULL;
}

/* An error, or whether the driver is systemd. */
static int check_driver(const char *name, const char *method, const char *message)
{
    mem_auto char *path = mem_printf("/runtime.v1.RuntimeService/%s", method);
    const char *socket = scratch_file(&dir, "runtime.sock");
    const struct grpc_server_method methods[] = {
        {path, answer}, {"/runtime.v1.RuntimeService/Version", answer_version}, {NULL, NULL}};
    struct runtime runtime = {.server = {methods, &runtime, -1}, .name = name, .answer = message};
    struct err err;
    pthread_t thread;
    unlink(socket);
    assert_int_equal(grpc_server_listen(&runtime.fd, socket, &err), 0);
    assert_int_equal(pthread_create(&thread, NULL, serve, &runtime), 0);
    bool systemd;
    int rc = cri_check_cgroup_driver(socket, &systemd, &err);
    shutdown(runtime.fd, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(runtime.fd);
    return rc ?: systemd;
}

static int check_status(const char *options)
{
    mem_auto char *config = mem_printf(
        "{\"containerd\":{\"defaultRuntimeName\":\"r\",\"runtimes\":{\"r\":{\"options\":{%s}}}}}", options);
    int len = (int)strlen(config);
    mem_auto char *message = mem_printf("\022%c\012\006config\022%c%s", len + 10, len, config);
    return check_driver("containerd", "Status", message);
}

static void test_the_systemd_driver_needs_containerd(void **state)
{
    (void)state;
    assert_int_equal(check_driver("containerd", "RuntimeConfig", "\012\000"), true);
    assert_int_equal(check_driver("cri-o", "RuntimeConfig", "\012\000"), ERR_INVALID);
    assert_int_equal(check_driver("cri-o", "RuntimeConfig", "\012\002\010\001"), 0);
    assert_int_equal(check_status("\"SystemdCgroup\":true"), true);
    assert_int_equal(check_status("\"SystemdCgroup\":false"), 0);
}

static int setup(void **state)
{
    (void)state;
    scratch_make(&dir);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_compressed_archives, setup, teardown),
    cmocka_unit_test_setup_teardown(test_mistakes_in_hosts_files, setup, teardown),
    cmocka_unit_test_setup_teardown(test_changed_inputs_are_noticed, setup, teardown),
    cmocka_unit_test_setup_teardown(test_the_systemd_driver_needs_containerd, setup, teardown),
};
UNIT_MAIN(tests)
