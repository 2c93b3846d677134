/*
 * load: runs one kind of request with a number of clients and prints a line that hack/bench reads:
 *
 *     ops/s  p50_us  p99_us  operations  max_us
 *
 *   load katena-create CLIENTS SECONDS   create ConfigMaps of 1 KiB
 *   load katena-final CLIENTS SECONDS    the same, and wait until it is irreversible
 *   load katena-dry CLIENTS SECONDS      the same as a dry run, which leaves the chain out
 *   load katena-update|katena-patch|katena-apply CLIENTS SECONDS   each client changes one of its own
 *   load katena-custom CLIENTS SECONDS   create as large objects of the kind Shelf
 *   load katena-get CLIENTS SECONDS      get one ConfigMap
 *   load katena-calm CLIENTS SECONDS     the same, each client 50 times a second at most
 *   load katena-list PATH REPEATS        list, whole, in the form that BENCH_ACCEPT names
 *   load katena-fill COUNT               COUNT ConfigMaps as fast as 32 clients can
 *   load katena-pods COUNT               COUNT pods that nothing schedules; 32 are of the app "few"
 *   load katena-watch WATCHERS EVENTS    time from a write until all watchers have seen it
 *   load bare-watch WATCHERS EVENTS      the same without a server and TLS: a send to each, over loopback
 *   load bare-sync FILE REPEATS          a write of 1 KiB and fdatasync
 *   load bare-sign COUNT REPEATS         so many signatures of Ed25519; a lone write has two
 *   load katena-start IMAGE REPEATS      a pod from its creation to Running
 *   load etcd-put|etcd-get CLIENTS SECONDS
 *   load etcd-list PREFIX REPEATS
 *   load etcd-fill|etcd-pods COUNT
 *
 * What is named katena- goes to any Kubernetes API. Targets come from the environment: BENCH_HOST,
 * BENCH_PORT, BENCH_CA, BENCH_CERT, BENCH_KEY, BENCH_TOKEN.
 */
#include "load.h"

#include "base/clock.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VALUE_SIZE 1024
#define SAMPLES_MAX 4000000

static struct target target;
static atomic_llong deadline_us;
static atomic_int samples_count;
static uint32_t *samples;
static const char *run_id;

struct client {
    int number;
    long count;        /* operations to do; 0: until the deadline */
    unsigned pause_us; /* after each */
    const struct operation *operation;
    struct http_connection http;
    struct grpc_connection grpc;
};

struct operation {
    const char *name;
    bool etcd;
    void (*run)(struct client *client, long i);
};

static char filler[VALUE_SIZE];

static void make_filler(void)
{
    for (size_t i = 0; i < sizeof(filler); i++)
        filler[i] = (char)('a' + i % 26);
}

/* A ConfigMap whose JSON is VALUE_SIZE bytes long, like the values that etcd gets. */
static size_t make_config_map(char *out, size_t size, const char *name)
{
    int n = snprintf(
        out, size,
        "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\"},\"data\":{\"v\":\"",
        name);
    size_t fill = VALUE_SIZE - (size_t)n - 3;
    memcpy(out + n, filler, fill);
    memcpy(out + n + fill, "\"}}", 4);
    return VALUE_SIZE;
}

static void katena_post(struct client *client, const char *path, const char *body, size_t len)
{
    http_write(&client->http, "POST", path, "application/json", body, len);
}

static void create_config_map(struct client *client, long i, const char *path)
{
    char name[64], body[VALUE_SIZE + 1];
    snprintf(name, sizeof(name), "c%s-%d-%ld", run_id, client->number, i);
    size_t len = make_config_map(body, sizeof(body), name);
    katena_post(client, path, body, len);
}

static void katena_create(struct client *client, long i)
{
    create_config_map(client, i, BASE "configmaps");
}

static void katena_final(struct client *client, long i)
{
    create_config_map(client, i, BASE "configmaps?commit=irreversible");
}

static void katena_dry(struct client *client, long i)
{
    create_config_map(client, i, BASE "configmaps?dryRun=All");
}

/* The client's own ConfigMap, which its first turn makes, with a value that it has not had. */
static void change_own(struct client *client, long i, const char *method, const char *type, const char *query)
{
    char name[64], path[192], body[VALUE_SIZE + 1], digits[24];
    snprintf(name, sizeof(name), "c%s-%d", run_id, client->number);
    size_t len = make_config_map(body, sizeof(body), name);
    size_t count = (size_t)snprintf(digits, sizeof(digits), "%ld", i);
    memcpy(body + len - strlen("\"}}") - count, digits, count);
    snprintf(path, sizeof(path), BASE "configmaps/%s%s", name, query);
    if (i == 0 && !*query)
        katena_post(client, BASE "configmaps", body, len);
    else
        http_write(&client->http, method, path, type, body, len);
}

static void katena_update(struct client *client, long i)
{
    change_own(client, i, "PUT", "application/json", "");
}

static void katena_patch(struct client *client, long i)
{
    change_own(client, i, "PATCH", "application/strategic-merge-patch+json", "");
}

static void katena_apply(struct client *client, long i)
{
    change_own(client, i, "PATCH", "application/apply-patch+yaml", "?fieldManager=bench");
}

static void katena_custom(struct client *client, long i)
{
    char body[2 * VALUE_SIZE];
    int n = snprintf(
        body, sizeof(body),
        "{\"kind\":\"Shelf\",\"apiVersion\":\"bench.example/v1\",\"metadata\":{\"name\":\"c%s-%d-%ld\"},"
        "\"spec\":{\"least\":1,\"most\":3,\"v\":\"%.*s\"}}",
        run_id, client->number, i, VALUE_SIZE - 136, filler);
    katena_post(client, "/apis/bench.example/v1/namespaces/bench/shelves", body, (size_t)n);
}

static void katena_create_pod(struct client *client, long i)
{
    char body[2048];
    int n = snprintf(body, sizeof(body),
                     "{\"kind\":\"Pod\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"p%d-%ld\",\"labels\":{"
                     "\"app\":\"%s\",\"tier\":\"a\",\"track\":\"b\"}},\"spec\":{\"schedulerName\":\"%s\","
                     "\"containers\":[{\"name\":\"c\",\"image\":\"x:1\"}]}}",
                     client->number, i, i ? "bench" : "few", i ? "none" : "few");
    katena_post(client, BASE "pods", body, (size_t)n);
}

static void katena_get(struct client *client, long i)
{
    (void)i;
    size_t answer, answer_len;
    int status = http_call(&client->http, "GET", BASE "configmaps/one", "application/json", NULL, 0, &answer,
                           &answer_len);
    if (status != 200)
        load_fail("GET: HTTP %d", status);
}

static size_t put_bytes(uint8_t *out, uint8_t tag, const void *data, size_t len)
{
    size_t n = 0;
    out[n++] = tag;
    size_t rest = len;
    for (; rest >= 0x80; rest >>= 7)
        out[n++] = (uint8_t)(rest | 0x80);
    out[n++] = (uint8_t)rest;
    memcpy(out + n, data, len);
    return n + len;
}

static void etcd_put_key(struct client *client, const char *key)
{
    char value[VALUE_SIZE + 1];
    uint8_t message[VALUE_SIZE + 256];
    size_t len = make_config_map(value, sizeof(value), key);
    size_t n = put_bytes(message, 0x0a, key, strlen(key));
    n += put_bytes(message + n, 0x12, value, len);
    grpc_call(&client->grpc, "/etcdserverpb.KV/Put", message, n);
}

static void etcd_put(struct client *client, long i)
{
    char key[128];
    snprintf(key, sizeof(key), "/registry/configmaps/bench/c%s-%d-%ld", run_id, client->number, i);
    etcd_put_key(client, key);
}

static void etcd_get(struct client *client, long i)
{
    (void)i;
    uint8_t message[128];
    static const char key[] = "/registry/configmaps/bench/one";
    size_t n = put_bytes(message, 0x0a, key, sizeof(key) - 1);
    if (grpc_call(&client->grpc, "/etcdserverpb.KV/Range", message, n) < VALUE_SIZE)
        load_fail("etcd does not have the key");
}

static void etcd_put_one(struct client *client, long i)
{
    (void)i;
    etcd_put_key(client, "/registry/configmaps/bench/one");
}

/* As large as the pods that katena lists are in JSON. */
static void etcd_put_pod(struct client *client, long i)
{
    char key[128];
    snprintf(key, sizeof(key), "/registry/pods/bench/p%d-%ld", client->number, i);
    etcd_put_key(client, key);
}

static const struct operation operations[] = {
    {"katena-create", false, katena_create},
    {"katena-final", false, katena_final},
    {"katena-dry", false, katena_dry},
    {"katena-update", false, katena_update},
    {"katena-patch", false, katena_patch},
    {"katena-apply", false, katena_apply},
    {"katena-custom", false, katena_custom},
    {"katena-get", false, katena_get},
    {"katena-calm", false, katena_get},
    {"katena-fill", false, katena_create},
    {"katena-pods", false, katena_create_pod},
    {"etcd-put", true, etcd_put},
    {"etcd-get", true, etcd_get},
    {"etcd-fill", true, etcd_put},
    {"etcd-one", true, etcd_put_one},
    {"etcd-pods", true, etcd_put_pod},
};

static void client_open(struct client *client, bool etcd)
{
    if (etcd)
        grpc_open(&client->grpc, &target);
    else
        http_open(&client->http, &target);
}

void sample_add(int64_t us)
{
    int i = atomic_fetch_add(&samples_count, 1);
    if (i < SAMPLES_MAX)
        samples[i] = (uint32_t)us;
}

static void *client_run(void *arg)
{
    struct client *client = arg;
    for (long i = 0; client->count ? i < client->count : clock_mono_us() < deadline_us; i++) {
        int64_t begun = clock_mono_us();
        client->operation->run(client, i);
        sample_add(clock_mono_us() - begun);
        if (client->pause_us)
            usleep(client->pause_us);
    }
    return NULL;
}

static int compare_samples(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

void print_result(int64_t elapsed_us)
{
    int n = samples_count < SAMPLES_MAX ? samples_count : SAMPLES_MAX;
    if (!n)
        load_fail("nothing was measured");
    qsort(samples, (size_t)n, sizeof(*samples), compare_samples);
    printf("%.0f %u %u %d %u\n", (double)n * 1e6 / (double)elapsed_us, samples[n / 2],
           samples[(int64_t)n * 99 / 100], n, samples[n - 1]);
}

static void run_clients(const struct operation *operation, int clients, double seconds, long total)
{
    struct client *all = mem_calloc((size_t)clients, sizeof(*all));
    pthread_t *threads = mem_calloc((size_t)clients, sizeof(*threads));
    for (int i = 0; i < clients; i++) {
        all[i].number = i;
        all[i].count = total / clients + (i < total % clients);
        all[i].operation = operation;
        all[i].pause_us = strcmp(operation->name, "katena-calm") ? 0 : 20000;
        client_open(&all[i], operation->etcd);
    }
    int64_t begun = clock_mono_us();
    deadline_us = begun + (int64_t)(seconds * 1e6);
    for (int i = 0; i < clients; i++)
        pthread_create(&threads[i], NULL, client_run, &all[i]);
    for (int i = 0; i < clients; i++)
        pthread_join(threads[i], NULL);
    print_result(clock_mono_us() - begun);
}

static size_t etcd_list(struct client *client, const char *prefix)
{
    char end[128];
    snprintf(end, sizeof(end), "%s", prefix);
    end[strlen(end) - 1]++;
    uint8_t message[512];
    size_t n = put_bytes(message, 0x0a, prefix, strlen(prefix));
    n += put_bytes(message + n, 0x12, end, strlen(end));
    return grpc_call(&client->grpc, "/etcdserverpb.KV/Range", message, n);
}

/* Kubernetes has it before the items, katena behind them. NULL: there is none. */
static char *continue_token(const struct http_ends *ends)
{
    static const char mark[] = "\"continue\":\"";
    const char *both[] = {ends->first, ends->last};
    for (size_t i = 0; i < 2; i++) {
        const char *found = memmem(both[i], HTTP_END_SIZE, mark, strlen(mark));
        const char *token = found ? found + strlen(mark) : NULL;
        const char *quote = token ? memchr(token, '"', (size_t)(both[i] + HTTP_END_SIZE - token)) : NULL;
        if (quote)
            return mem_strndup(token, (size_t)(quote - token));
    }
    return NULL;
}

/* With all its pages, where the path has a limit and the answer is JSON. */
static size_t katena_list(struct client *client, const char *path)
{
    char next[2048];
    snprintf(next, sizeof(next), "%s", path);
    for (size_t bytes = 0;;) {
        struct http_ends ends;
        int status = http_skim(&client->http, next, &ends);
        if (status != 200)
            load_fail("GET %s: HTTP %d", next, status);
        bytes += ends.len;
        mem_auto char *token = continue_token(&ends);
        if (!token)
            return bytes;
        snprintf(next, sizeof(next), "%s&continue=%s", path, token);
    }
}

static void run_list(const char *path, int repeats, bool etcd)
{
    struct client client = {0};
    client_open(&client, etcd);
    int64_t begun = clock_mono_us();
    size_t bytes = 0;
    for (int i = 0; i < repeats; i++) {
        int64_t from = clock_mono_us();
        bytes = etcd ? etcd_list(&client, path) : katena_list(&client, path);
        sample_add(clock_mono_us() - from);
    }
    fprintf(stderr, "list of %zu bytes\n", bytes);
    print_result(clock_mono_us() - begun);
}

/* As a log is written at best: over bytes that the file has. */
static void run_sync(const char *path, int repeats)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 || unlink(path))
        load_fail("%s: %s", path, strerror(errno));
    int64_t begun = 0;
    for (int pass = 0; pass < 2; pass++) {
        begun = clock_mono_us();
        for (int i = 0; i < repeats; i++) {
            int64_t from = clock_mono_us();
            if (pwrite(fd, filler, sizeof(filler), (off_t)i * VALUE_SIZE) != VALUE_SIZE || fdatasync(fd))
                load_fail("%s: %s", path, strerror(errno));
            if (pass)
                sample_add(clock_mono_us() - from);
        }
    }
    print_result(clock_mono_us() - begun);
    close(fd);
}

static void run_sign(int count, int repeats)
{
    uint8_t public_key[crypto_sign_PUBLICKEYBYTES], secret_key[crypto_sign_SECRETKEYBYTES];
    uint8_t signature[crypto_sign_BYTES];
    if (sodium_init() < 0 || crypto_sign_keypair(public_key, secret_key))
        load_fail("cannot make a key");
    int64_t begun = clock_mono_us();
    for (int i = 0; i < repeats; i++) {
        int64_t from = clock_mono_us();
        for (int k = 0; k < count; k++)
            crypto_sign_detached(signature, NULL, (const uint8_t *)filler, 64, secret_key);
        sample_add(clock_mono_us() - from);
    }
    print_result(clock_mono_us() - begun);
}

static void run_pod_start(const char *image, int repeats)
{
    struct client client = {0};
    client_open(&client, false);
    int64_t begun = clock_mono_us();
    for (int i = 0; i < repeats; i++)
        sample_add(pod_start_once(&client.http, image, i));
    print_result(clock_mono_us() - begun);
}

static const char *environment(const char *name, const char *fallback)
{
    const char *value = getenv(name);
    return value ? value : fallback;
}

int main(int argc, char **argv)
{
    if (argc < 3)
        load_fail("usage: load OPERATION NUMBER [NUMBER] (see the head of load.c)");
    target = (struct target){environment("BENCH_HOST", "127.0.0.1"),
                             atoi(environment("BENCH_PORT", "6443")),
                             environment("BENCH_CA", ""),
                             environment("BENCH_CERT", ""),
                             environment("BENCH_KEY", ""),
                             environment("BENCH_ACCEPT", "application/json"),
                             environment("BENCH_TOKEN", "")};
    run_id = mem_printf("%llx", (unsigned long long)clock_wall_us());
    make_filler();
    samples = mem_calloc(SAMPLES_MAX, sizeof(*samples));
    const char *name = argv[1];
    double second = argc > 3 ? atof(argv[3]) : 1;
    if (strstr(name, "-list")) {
        run_list(argv[2], (int)second, !strncmp(name, "etcd", 4));
        return 0;
    }
    if (!strcmp(name, "katena-watch") || !strcmp(name, "bare-watch")) {
        watchers_run(*name == 'k' ? &target : NULL, atoi(argv[2]), (int)second);
        return 0;
    }
    if (!strcmp(name, "bare-sync")) {
        run_sync(argv[2], (int)second);
        return 0;
    }
    if (!strcmp(name, "bare-sign")) {
        run_sign(atoi(argv[2]), (int)second);
        return 0;
    }
    if (!strcmp(name, "katena-start")) {
        run_pod_start(argv[2], (int)second);
        return 0;
    }
    for (size_t i = 0; i < sizeof(operations) / sizeof(operations[0]); i++) {
        if (strcmp(name, operations[i].name))
            continue;
        bool fill = strstr(name, "-fill") || strstr(name, "-pods");
        run_clients(&operations[i], fill ? 32 : atoi(argv[2]), fill ? 0 : second, fill ? atol(argv[2]) : 0);
        return 0;
    }
    load_fail("unknown operation %s", name);
}
