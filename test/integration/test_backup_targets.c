/* What a backup target promises: durable files in a directory or a bucket, and pruning that removes only what
 * no restore needs. The bucket is a small S3 server of this file, on the loopback interface. */
#include "backup_files.h"
#include "https_server.h"

#include "backup/changes.h"
#include "backup/run.h"

#include <signal.h>
#include <sys/resource.h>

#define DAY_US INT64_C(86400000000)

static int put(const char *name, const char *text)
{
    return repository_put(&vault, name, text, strlen(text), &error);
}

static bool has(const char *name)
{
    buf_auto struct buf bytes = BUF_INIT;
    int rc = repository_get(&vault, name, &bytes, &error);
    assert_true(!rc || rc == ERR_NOT_FOUND);
    return !rc;
}

static void assert_stored(const char *name, const char *text)
{
    buf_auto struct buf bytes = BUF_INIT;
    ok(repository_get(&vault, name, &bytes, &error));
    assert_string_equal(buf_str(&bytes), text);
}

static void reopen(void)
{
    repository_close(&vault);
    ok(backup_options_check(&options, &error));
    repository_open(&vault, &options, "node", NULL);
}

/* ---- a directory ---- */

static void test_a_file_is_stored_only_when_it_is_durable(void **state)
{
    (void)state;
    for (int nth = 1;; nth++) {
        remove_files("target/*");
        sync_watch("target");
        sync_fail(NULL, nth);
        int rc = put("points/1", "point");
        if (!sync_has_failed()) {
            ok(rc);
            break;
        }
        refused(rc, strerror(EIO));
    }
    assert_true(is_durable("target"));
    assert_stored("points/1", "point");
}

static void test_a_failed_write_leaves_the_old_file(void **state)
{
    (void)state;
    ok(put("points/1", "old"));
    sync_watch("target");
    sync_fail("fdatasync", 1);
    refused(put("points/1", "new"), "cannot write");

    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &limit), 0);
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){10, limit.rlim_max}), 0);
    int rc = put("points/1", "new");
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
    refused(rc, "cannot write");

    assert_stored("points/1", "old");
    assert_int_equal(count_files("target/node/points/.new*"), 0);
}

static void test_a_name_that_cannot_be_replaced_or_removed_is_an_error(void **state)
{
    (void)state;
    put_file("target/node/points/1/stray", "");
    refused(put("points/1", "point"), "cannot write");
    refused(repository_remove(&vault, "points/1", &error), "cannot remove");
    ok(repository_remove(&vault, "points/2", &error));
    assert_int_equal(count_files("target/node/points/*"), 1);
}

static void test_a_missing_disk_is_noticed(void **state)
{
    (void)state;
    json_auto_t *names = json_object();
    buf_auto struct buf bytes = BUF_INIT;
    remove_files("target");
    refused(put("points/1", "point"), "mount its disk");
    refused(repository_list(&vault, "points", names, &error), "mount its disk");
    refused(repository_remove(&vault, "points/1", &error), "mount its disk");
    assert_int_equal(repository_get(&vault, "points/1", &bytes, &error), ERR_IO);
    assert_int_equal(count_files("target"), 0);
}

static void test_a_helper_process_passes_on_results_and_errors(void **state)
{
    (void)state;
    json_auto_t *names = json_object(), *expected = jq("{'2':true}");
    options.by_helper = true;
    reopen();
    ok(put("points/1", "one") ?: put("points/2", "two"));
    ok(repository_remove(&vault, "points/1", &error));
    ok(repository_list(&vault, "points", names, &error));
    assert_true(json_equal(names, expected));
    assert_stored("points/2", "two");
    assert_false(has("points/1"));
    remove_files("target");
    refused(put("points/3", "three"), "mount its disk");
}

/* ---- a bucket ---- */

static struct {
    pthread_mutex_t lock;
    struct MHD_Daemon *daemon;
    char endpoint[40];
    json_t *keys; /* by key, its versions from the oldest on: {"id", and "data" unless it is a marker} */
    int last_id;
    _Atomic bool versioning, locked; /* the second: no version may be deleted */
    _Atomic int status;              /* of the next response; 0: the proper one */
} bucket = {.lock = PTHREAD_MUTEX_INITIALIZER};

static const char *argument(struct MHD_Connection *request, const char *name)
{
    return MHD_lookup_connection_value(request, MHD_GET_ARGUMENT_KIND, name);
}

static const json_t *current_data(const char *key)
{
    const json_t *versions = json_at(bucket.keys, key);
    return json_at(json_array_get(versions, json_array_size(versions) - 1), "data");
}

/* One key on each page. */
static void list_keys(struct MHD_Connection *request, struct buf *out)
{
    const char *prefix = argument(request, "prefix"), *last = NULL,
               *after = argument(request, "continuation-token") ?: "";
    size_t count;
    mem_auto const char **keys = json_sorted_keys(bucket.keys, &count);
    buf_puts(out, "<ListBucketResult>");
    for (size_t i = 0; i < count && !last; i++)
        if (!strncmp(keys[i], prefix, strlen(prefix)) && strcmp(keys[i], after) > 0 && current_data(keys[i]))
            last = keys[i];
    if (last)
        buf_printf(out,
                   "<Key>%s</Key><IsTruncated>true</IsTruncated>"
                   "<NextContinuationToken>%s</NextContinuationToken>",
                   last, last);
    buf_puts(out, "</ListBucketResult>");
}

static void list_versions(const char *prefix, struct buf *out)
{
    const char *key;
    json_t *versions;
    buf_puts(out, "<ListVersionsResult>");
    json_object_foreach(bucket.keys, key, versions)
    {
        for (size_t i = 0; !strncmp(key, prefix, strlen(prefix)) && i < json_array_size(versions); i++) {
            const json_t *version = json_array_get(versions, i);
            const char *element = json_at(version, "data") ? "Version" : "DeleteMarker";
            buf_printf(out,
                       "<%s><Key>%s</Key><VersionId>%s</VersionId><IsLatest>%s</IsLatest>"
                       "<LastModified>1970-01-11T00:00:00.000Z</LastModified></%s>",
                       element, key, json_str(version, "id"),
                       i + 1 == json_array_size(versions) ? "true" : "false", element);
        }
    }
    buf_puts(out, "</ListVersionsResult>");
}

/* data NULL: a deletion. */
static void add_version(const char *key, const struct buf *data)
{
    if (!bucket.versioning)
        json_object_del(bucket.keys, key);
    if (bucket.versioning || data)
        json_array_append_new(json_array_ensure(bucket.keys, key),
                              json_pack("{so so*}", "id", json_sprintf("%d", ++bucket.last_id), "data",
                                        data ? json_stringn_nocheck(buf_str(data), data->len) : NULL));
}

static int delete_version(const char *key, const char *id)
{
    json_t *versions = json_at(bucket.keys, key);
    for (size_t i = json_array_size(versions); !bucket.locked && i-- > 0;)
        if (!strcmp(json_str_or_empty(json_array_get(versions, i), "id"), id))
            json_array_remove(versions, i);
    return bucket.locked ? 403 : 204;
}

static int answer_s3(struct MHD_Connection *request, const char *method, const char *path,
                     const struct buf *body, struct buf *out)
{
    const char *signature = MHD_lookup_connection_value(request, MHD_HEADER_KIND, "Authorization"),
               *key = strchr(path + 1, '/') ? strchr(path + 1, '/') + 1 : NULL;
    if (!signature || !strstr(signature, "Credential=user/"))
        return 403;
    if (!key && argument(request, "list-type"))
        list_keys(request, out);
    else if (!key)
        list_versions(argument(request, "prefix"), out);
    else if (argument(request, "versionId"))
        return delete_version(key, argument(request, "versionId"));
    else if (strcmp(method, "GET") != 0)
        add_version(key, !strcmp(method, "PUT") ? body : NULL);
    else if (current_data(key))
        buf_append(out, json_string_value(current_data(key)), json_string_length(current_data(key)));
    else
        buf_puts(out, "<Error><Code>NoSuchKey</Code></Error>");
    return strstr(buf_str(out), "NoSuchKey") ? 404 : 200;
}

static enum MHD_Result serve_s3(void *arg, struct MHD_Connection *request, const char *path,
                                const char *method, const char *protocol, const char *bytes, size_t *len,
                                void **body)
{
    (void)arg, (void)protocol;
    if (!*body || *len) {
        *body = *body ?: mem_zalloc(sizeof(struct buf));
        buf_append(*body, bytes ?: "", *len);
        *len = 0;
        return MHD_YES;
    }
    buf_auto struct buf out = BUF_INIT;
    pthread_mutex_lock(&bucket.lock);
    int status = atomic_exchange(&bucket.status, 0) ?: answer_s3(request, method, path, *body, &out);
    mem_auto char *id = mem_printf("%d", bucket.last_id);
    pthread_mutex_unlock(&bucket.lock);
    struct MHD_Response *response = MHD_create_response_from_buffer(out.len, out.data, MHD_RESPMEM_MUST_COPY);
    if (bucket.versioning)
        MHD_add_response_header(response, "x-amz-version-id", id);
    enum MHD_Result result = MHD_queue_response(request, (unsigned)status, response);
    MHD_destroy_response(response);
    return result;
}

static int open_bucket(void **state)
{
    int port, rc = backup_files_open(state);
    bucket.keys = json_object();
    bucket.versioning = bucket.locked = false;
    bucket.daemon =
        MHD_start_daemon(MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, 0, NULL, NULL, serve_s3, NULL,
                         MHD_OPTION_LISTEN_SOCKET, https_server_listen(&port), MHD_OPTION_NOTIFY_COMPLETED,
                         https_server_completed, NULL, MHD_OPTION_END);
    snprintf(bucket.endpoint, sizeof(bucket.endpoint), "http://127.0.0.1:%d", port);
    options = (struct backup_options){.target = "s3://bucket/site",
                                      .key = BACKUP_TEST_KEY,
                                      .endpoint = bucket.endpoint,
                                      .access_key = "user",
                                      .secret_key = "secret"};
    reopen();
    return rc || !bucket.daemon || setenv("no_proxy", "127.0.0.1", 1);
}

static int close_bucket(void **state)
{
    int rc = backup_files_close(state);
    MHD_stop_daemon(bucket.daemon);
    json_decref(bucket.keys);
    return rc;
}

static size_t count_versions(const char *key)
{
    pthread_mutex_lock(&bucket.lock);
    size_t count = json_array_size(json_at(bucket.keys, key));
    pthread_mutex_unlock(&bucket.lock);
    return count;
}

static void test_a_bucket_stores_lists_and_removes(void **state)
{
    (void)state;
    json_auto_t *names = json_object(), *expected = jq("{'1':true,'3':true}");
    ok(put("points/1", "one") ?: put("points/2", "two") ?: put("points/3", "three") ?: put("runs/4", "four"));
    ok(repository_remove(&vault, "points/2", &error));
    ok(repository_list(&vault, "points", names, &error));
    assert_true(json_equal(names, expected));
    assert_stored("points/3", "three");
    assert_false(has("points/2"));
    assert_int_equal(count_versions("site/node/points/1"), 1);

    bucket.status = 503;
    ok(put("points/5", "after a retry"));
    assert_stored("points/5", "after a retry");
}

/* Pruning would take an empty list or a missing file for the truth. */
static void test_a_refusal_of_a_bucket_is_neither_success_nor_absence(void **state)
{
    (void)state;
    json_auto_t *names = json_object();
    buf_auto struct buf bytes = BUF_INIT;
    ok(put("points/1", "one"));
    for (int status = 403; status <= 404; status++) {
        bucket.status = status;
        assert_int_equal(put("points/1", "two"), ERR_UNAVAILABLE);
        bucket.status = status;
        assert_int_equal(repository_get(&vault, "points/1", &bytes, &error), ERR_UNAVAILABLE);
        bucket.status = status;
        assert_int_equal(repository_remove(&vault, "points/1", &error), ERR_UNAVAILABLE);
        bucket.status = status;
        assert_int_equal(repository_list(&vault, "points", names, &error), ERR_UNAVAILABLE);
    }
    bucket.status = 200;
    refused(repository_list(&vault, "points", names, &error), "does not respond like an S3 server");
    assert_stored("points/1", "one");

    options.access_key = "stranger";
    reopen();
    refused(put("points/1", "two"), "403");
}

static void test_a_bucket_with_versioning_keeps_only_current_files(void **state)
{
    (void)state;
    bucket.versioning = true;
    ok(put("points/1", "old") ?: put("points/1", "new") ?: put("points/2", "two"));
    assert_int_equal(count_versions("site/node/points/1"), 1);
    bucket.status = 403;
    refused(put("points/2", "refused"), "403");
    assert_stored("points/2", "two");
    bucket.status = 200; /* as a retry that the bucket answers with the same version */
    ok(put("points/2", "two"));
    assert_stored("points/2", "two");
    ok(repository_remove(&vault, "points/2", &error));
    assert_int_equal(count_versions("site/node/points/2"), 0);
    assert_stored("points/1", "new");
}

/* All versions are of day 10. */
static void test_locked_versions_are_deleted_later(void **state)
{
    (void)state;
    struct repository other = vault;
    other.node = "node2";
    bucket.versioning = bucket.locked = true;
    ok(put("points/1", "old") ?: put("points/1", "new") ?: put("points/2", "two"));
    ok(repository_remove(&vault, "points/2", &error));
    for (int i = 0; i < 2; i++)
        ok(repository_put(&other, "points/1", "", 0, &error));
    refused(repository_purge(&vault, 11 * DAY_US, &error), "403");
    assert_false(has("points/2"));

    bucket.locked = false;
    ok(repository_purge(&vault, 9 * DAY_US, &error));
    assert_int_equal(count_versions("site/node/points/1"), 2);
    ok(repository_purge(&vault, 11 * DAY_US, &error));
    assert_int_equal(count_versions("site/node/points/1"), 1);
    assert_int_equal(count_versions("site/node/points/2"), 0);
    assert_int_equal(count_versions("site/node2/points/1"), 2);
    assert_stored("points/1", "new");
}

/* ---- pruning ---- */

/* days: those of the files in a folder, as "10 20 ". */
static void assert_days(const char *folder, const char *days)
{
    numbers_auto struct numbers times = {0};
    buf_auto struct buf text = BUF_INIT;
    ok(repository_numbers(&vault, folder, &times, &error));
    for (size_t i = 0; i < times.count; i++)
        buf_printf(&text, "%d ", (int)(times.at[i] / DAY_US));
    assert_string_equal(buf_str(&text), days);
}

static void put_run(int day, bool complete)
{
    ok(put(run_part_name(day * DAY_US, 1).text, "") ?: put(run_part_name(day * DAY_US, 2).text, ""));
    if (complete)
        ok(put(repository_numbered(RUN_HEADS, day * DAY_US).text, "{}"));
}

static void put_complete_runs(void)
{
    for (int day = 10; day <= 40; day += 10)
        put_run(day, true);
}

/* The time counts from the last run but one. */
static void test_only_expired_and_abandoned_runs_are_pruned(void **state)
{
    (void)state;
    put_run(25, false);
    put_run(50, false);
    ok(runs_prune(&vault, 1, &error));
    assert_days("objects", "25 50 ");

    put_complete_runs();
    ok(runs_prune(&vault, 10 * DAY_US + 1, &error));
    assert_days("objects", "10 20 30 40 50 ");
    ok(put(run_damage_name(10 * DAY_US).text, ""));
    ok(runs_prune(&vault, 10 * DAY_US, &error));
    assert_days("objects", "20 30 40 50 ");
    assert_days("damaged-runs", "");
    ok(runs_prune(&vault, 0, &error));
    assert_days("objects", "30 40 50 ");
    assert_days(RUN_HEADS, "30 40 ");
}

static void test_a_run_loses_no_part_after_an_error(void **state)
{
    static const struct target_fault faults[] = {
        {"list", "node/runs/"},       {"list", "node/objects/"},         {"remove", "node/runs/00000864*"},
        {"list", "node/objects/?*/"}, {"remove", "node/damaged-runs/*"}, {"remove", "node/objects/*1"}};
    (void)state;
    for (size_t i = 0; i < COUNT(faults); i++) {
        put_complete_runs();
        target_fault = &faults[i];
        refused(runs_prune(&vault, 0, &error), TARGET_FAILURE);
        target_fault = NULL;
        assert_int_equal(count_files("target/node/objects/*/*"), 8);
    }
}

static void test_the_history_is_pruned_only_behind_the_runs(void **state)
{
    static const struct target_fault faults[] = {
        {"list", "node/runs/"}, {"list", "node/changes/"}, {"remove", "node/changes/00000086*"}};
    (void)state;
    for (int day = 1; day < 20; day += 4)
        ok(put(repository_numbered("changes", day * DAY_US).text, ""));
    ok(changes_prune(&vault, 0, &error));
    put_complete_runs();
    for (size_t i = 0; i < COUNT(faults); i++) {
        target_fault = &faults[i];
        refused(changes_prune(&vault, 0, &error), TARGET_FAILURE);
        target_fault = NULL;
    }
    assert_days("changes", "1 5 9 13 17 ");
    ok(changes_prune(&vault, 35 * DAY_US, &error));
    assert_days("changes", "5 9 13 17 ");
    ok(changes_prune(&vault, 0, &error));
    assert_days("changes", "13 17 ");
    remove_files("target/node/runs");
    put_run(100, true);
    ok(changes_prune(&vault, 0, &error));
    assert_days("changes", "17 ");
}

static json_t *copy_text(struct repository *to, const char *text)
{
    json_auto_t *stored = json_object(), *index = NULL;
    json_t *copy = NULL;
    put_file("data/rows", text);
    ok(copy_folder(&(struct chunks){.vault = to, .stored = stored}, "data", &index, &copy, &error));
    return copy;
}

/* Each has a volume whose file names the day. Returns the copy of day 10. */
static json_t *put_points(void)
{
    json_t *first = NULL;
    for (int day = 10; day <= 40; day += 10) {
        mem_auto char *text = mem_printf("day %d", day);
        json_auto_t *point = json_pack("{s{so}}", "volumes", "v", copy_text(&vault, text));
        ok(repository_put_json(&vault, repository_numbered(POINTS, day * DAY_US).text, point, &error));
        first = first ?: json_incref(json_at(point, "volumes", "v"));
    }
    return first;
}

static void assert_restores(int day, const char *text)
{
    json_auto_t *point = NULL;
    ok(point_load(&vault, day * DAY_US, &point, &(int64_t){0}, &error));
    unpack(json_at(point, "volumes", "v"));
    assert_file("unpacked/rows", text);
}

static bool has_chunks_of(const json_t *copy)
{
    mem_auto char *pattern = mem_printf("target/node/chunks/?/%s", json_str(copy, "pack"));
    return count_files(pattern);
}

static void test_only_the_data_of_expired_points_is_pruned(void **state)
{
    (void)state;
    struct repository agent = vault;
    chunks_tag_as(&agent, "uid");
    json_auto_t *unfinished = copy_text(&agent, "an agent is still copying"),
                *spared = json_pack("{sb}", chunks_tag(&agent).text, true);
    ok(points_prune(&vault, 0, NULL, &error)); /* without a point, nothing says what is needed */
    assert_true(has_chunks_of(unfinished));

    json_auto_t *first = put_points();
    ok(points_prune(&vault, 10 * DAY_US + 1, spared, &error));
    assert_restores(19, "day 10");
    ok(points_prune(&vault, 10 * DAY_US, spared, &error));
    assert_days(POINTS, "20 30 40 ");
    assert_false(has_chunks_of(first));
    assert_true(has_chunks_of(unfinished));
    assert_restores(20, "day 20");

    ok(points_prune(&vault, 0, NULL, &error));
    assert_false(has_chunks_of(unfinished));
    assert_restores(39, "day 30");
    assert_restores(40, "day 40");
}

static void test_no_chunk_is_pruned_after_an_error(void **state)
{
    static const struct target_fault faults[] = {
        {"list", "node/points/"}, {"remove", "node/points/00000864*"}, {"get", "node/points/00002592*"},
        {"get", "node/chunks/*"}, {"list", "node/chunks/f/"},          {"remove", "node/chunks/*"}};
    (void)state;
    json_decref(put_points());
    size_t chunks = count_files("target/node/chunks/*/*");
    for (size_t i = 0; i < COUNT(faults); i++) {
        target_fault = &faults[i];
        refused(points_prune(&vault, 0, NULL, &error), TARGET_FAILURE);
        target_fault = NULL;
        assert_int_equal(count_files("target/node/chunks/*/*"), chunks);
    }
}

static void test_options_that_would_endanger_a_backup_are_refused(void **state)
{
    static const struct {
        struct backup_options options;
        const char *words;
    } cases[] = {
        {{.target = "/mnt"}, "requires backup-key"},
        {{.target = "/mnt", .key = "0123"}, "requires backup-key"},
        {{.key = "none"}, "the option backup is missing"},
        {{.target = "mnt", .key = "none"}, "absolute path"},
        {{.target = "/mnt", .key = "none", .keep = "0s"}, "backup-keep"},
        {{.target = "/mnt", .key = "none", .keep = "long"}, "backup-keep"},
        {{.target = "s3://bucket/../other", .key = "none"}, "s3://BUCKET/PREFIX"},
        {{.target = "s3://bucket", .key = "none"}, "backup-s3-endpoint"},
        {{.target = "s3://bucket", .endpoint = "https://s3.example", .access_key = "a"}, "secret-key"},
        {{.target = "s3://bucket", .endpoint = "https://s3.example", .secret_key = "s"}, "access-key"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct backup_options given = cases[i].options;
        refused(backup_options_check(&given, &error), cases[i].words);
    }
    assert_int_equal(options.keep_us, 30 * DAY_US);
}

#define FILE_TEST(name) cmocka_unit_test_setup_teardown(name, backup_files_open, backup_files_close)
#define BUCKET_TEST(name) cmocka_unit_test_setup_teardown(name, open_bucket, close_bucket)

static const struct CMUnitTest tests[] = {
    FILE_TEST(test_a_file_is_stored_only_when_it_is_durable),
    FILE_TEST(test_a_failed_write_leaves_the_old_file),
    FILE_TEST(test_a_name_that_cannot_be_replaced_or_removed_is_an_error),
    FILE_TEST(test_a_missing_disk_is_noticed),
    FILE_TEST(test_a_helper_process_passes_on_results_and_errors),
    BUCKET_TEST(test_a_bucket_stores_lists_and_removes),
    BUCKET_TEST(test_a_refusal_of_a_bucket_is_neither_success_nor_absence),
    BUCKET_TEST(test_a_bucket_with_versioning_keeps_only_current_files),
    BUCKET_TEST(test_locked_versions_are_deleted_later),
    FILE_TEST(test_only_expired_and_abandoned_runs_are_pruned),
    FILE_TEST(test_a_run_loses_no_part_after_an_error),
    FILE_TEST(test_the_history_is_pruned_only_behind_the_runs),
    FILE_TEST(test_only_the_data_of_expired_points_is_pruned),
    FILE_TEST(test_no_chunk_is_pruned_after_an_error),
    FILE_TEST(test_options_that_would_endanger_a_backup_are_refused),
};

/* As katena does, this binary also serves as the helper process. */
int main(int argc, char **argv)
{
    if (argc == 3 && !strcmp(argv[1], TARGET_HELPER_COMMAND)) {
        target_helper_serve(argv[2]);
        return 0;
    }
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
