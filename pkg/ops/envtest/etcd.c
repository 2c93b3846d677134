/* See etcd.h. */
#include "envtest/etcd.h"

#include "base/mem.h"
#include "blockstore/dir.h"
#include "envtest/flags.h"
#include "envtest/lifetime.h"
#include "https/https.h"

#include <fcntl.h>
#include <limits.h>
#include <microhttpd.h>
#include <netdb.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define SCHEME "http://"
#define DIRECTORY_PATH "/katena/data-dir"
#define CONNECTIONS_MAX 64
#define TIMEOUT_S 10

struct etcd_stand_in {
    char *data_dir; /* absolute */
    struct MHD_Daemon *daemon;
};

/* ---- flags ---- */

struct etcd_settings {
    const char *url, *data_dir;
};

static const struct flag table[] = {
    {"listen-client-urls", flag_take_text, .offset = offsetof(struct etcd_settings, url)},
    {"data-dir", flag_take_text, .offset = offsetof(struct etcd_settings, data_dir)},
    /* No client of the API can observe these. */
    {.name = "advertise-client-urls"},
    {.name = "election-timeout"},
    {.name = "heartbeat-interval"},
    {.name = "initial-advertise-peer-urls"},
    {.name = "listen-peer-urls"},
    {.name = "log-level"},
    {.name = "log-outputs"},
    {.name = "logger"},
    {.name = "name"},
    {.name = "snapshot-count"},
    {.name = "unsafe-no-fsync"},
    {0},
};

/* The caller frees the result with freeaddrinfo. NULL on failure. */
static struct addrinfo *resolve(const char *url, struct err *err)
{
    struct addrinfo *address;
    if (url && !strncmp(url, SCHEME, strlen(SCHEME)) && !strchr(url, ',')) {
        const char *begin = url + strlen(SCHEME);
        mem_auto char *host = mem_strndup(begin, strcspn(begin, "/"));
        char *port = strrchr(host, ':');
        if (port)
            *port++ = '\0';
        host[strcspn(host, "]")] = '\0';
        const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
        if (port && !getaddrinfo(host + (*host == '['), port, &hints, &address))
            return address;
    }
    err_set(err, ERR_INVALID, "--listen-client-urls takes one URL such as http://127.0.0.1:2379");
    return NULL;
}

static int open_directory(struct etcd_stand_in *etcd, const char *path, struct err *err)
{
    if (!path)
        return err_set(err, ERR_INVALID, "--data-dir is required");
    mem_auto char *member = mem_printf("%s/member", path);
    if (!access(member, F_OK))
        return err_set(err, ERR_INVALID, "%s has the data of a real etcd, which katena cannot read", path);
    if (dir_make(path, err))
        return err->code;
    etcd->data_dir = realpath(path, NULL);
    return etcd->data_dir ? 0 : err_set_errno(err, "cannot use %s", path);
}

/* ---- serving ---- */

static enum MHD_Result reply(struct MHD_Connection *connection, unsigned status, const char *text)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(strlen(text), (void *)text, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

/* NOLINTBEGIN(readability-non-const-parameter): libmicrohttpd's signature */
static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *path,
                                  const char *method, const char *version, const char *body, size_t *body_len,
                                  void **state)
/* NOLINTEND(readability-non-const-parameter) */
{
    const struct etcd_stand_in *etcd = arg;
    (void)method, (void)version, (void)body, (void)body_len, (void)state;
    if (!strcmp(path, "/health"))
        return reply(connection, MHD_HTTP_OK, "{\"health\":\"true\"}");
    if (!strcmp(path, DIRECTORY_PATH))
        return reply(connection, MHD_HTTP_OK, etcd->data_dir);
    return reply(connection, MHD_HTTP_NOT_IMPLEMENTED, "katena's stand-in does not serve the API of etcd\n");
}

static int serve(struct etcd_stand_in *etcd, const char *url, const struct addrinfo *address, struct err *err)
{
    unsigned flags = MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_POLL | MHD_USE_ITC |
                     (address->ai_family == AF_INET6 ? MHD_USE_IPv6 : 0);
    etcd->daemon = MHD_start_daemon(flags, 0, NULL, NULL, on_request, etcd, MHD_OPTION_SOCK_ADDR,
                                    address->ai_addr, MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_MAX,
                                    MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)TIMEOUT_S, MHD_OPTION_END);
    return etcd->daemon ? 0 : err_set_errno(err, "cannot listen at %s", url);
}

int etcd_start(struct etcd_stand_in **out, const char *const *arguments, const char *ignored_flags,
               struct err *err)
{
    json_auto_t *texts = json_array();
    struct etcd_settings settings = {0};
    if (flags_parse(&(struct flags){table, &settings, texts, ignored_flags}, arguments, err))
        return err->code;
    struct addrinfo *address = resolve(settings.url, err);
    if (!address)
        return err->code;
    struct etcd_stand_in *etcd = mem_zalloc(sizeof(*etcd));
    int rc = open_directory(etcd, settings.data_dir, err) ?: serve(etcd, settings.url, address, err);
    freeaddrinfo(address);
    if (rc)
        etcd_stop(etcd, false);
    else
        *out = etcd;
    return rc;
}

void etcd_stop(struct etcd_stand_in *etcd, bool abandoned)
{
    if (etcd->daemon)
        MHD_stop_daemon(etcd->daemon);
    int fd = abandoned ? open(etcd->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd >= 0) {
        if (!flock(fd, LOCK_EX))
            lifetime_remove_temporary(etcd->data_dir);
        close(fd);
    }
    free(etcd->data_dir);
    free(etcd);
}

/* ---- for the API server ---- */

static int ask_directory(struct https_answer *answer, const char *url, struct err *err)
{
    mem_auto char *asked =
        mem_printf("%.*s" DIRECTORY_PATH, (int)strlen(url) - (url[strlen(url) - 1] == '/'), url);
    const struct https_request request = {
        .url = asked, .timeout_ms = TIMEOUT_S * 1000LL, .answer_max = PATH_MAX};
    struct https_client *client = NULL;
    int rc = https_open(&client, &(struct https_options){.plain_too = true}, err)
                 ?: https_do(client, &request, answer, err);
    https_close(client);
    if (rc)
        return err_wrap(err, "cannot reach the stand-in for etcd at %s", url);
    if (answer->status != MHD_HTTP_OK || *buf_str(&answer->body) != '/')
        return err_set(err, ERR_INVALID,
                       "%s is not katena's stand-in for etcd: take both etcd and kube-apiserver from the "
                       "directory of `katena envtest`",
                       url);
    return 0;
}

int etcd_claim_directory(char **out, const char *url, struct err *err)
{
    https_answer_auto struct https_answer answer = {.status = 0};
    if (ask_directory(&answer, url, err))
        return err->code;
    const char *path = buf_str(&answer.body);
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err_set_errno(err, "cannot use etcd's data directory %s", path);
    if (flock(fd, LOCK_EX | LOCK_NB)) {
        close(fd);
        return err_set(err, ERR_CONFLICT, "another kube-apiserver uses %s; each needs an etcd of its own",
                       url);
    }
    *out = mem_strdup(path); /* fd stays open, for the lock */
    return 0;
}
