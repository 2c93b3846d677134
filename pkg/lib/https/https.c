/* See https.h. */
#include "https/https_internal.h"

#include "base/mem.h"
#include "base/no_proxy.h"
#include "base/portable.h"
#include "base/url.h"
#include "katena_version.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#define STALLED_BYTES_PER_S 100L

/* PEM under a path: not all TLS libraries of libcurl take it from memory. */
struct pem_file {
    char *path; /* NULL: none */
    int fd;     /* of a file in memory; -1: it is on the disk */
};

struct https_client {
    CURL *curl;
    struct pem_file ca, cert, key;
    enum https_trust trust;
    struct https_judge judge;
    bool plain_too, by_proxy;
    char *proxy;
};

/* ---- URLs ---- */

static char *url_part(const char *url, CURLUPart part)
{
    CURLU *parsed = curl_url();
    char *text = NULL, *copy = NULL;
    if (!curl_url_set(parsed, CURLUPART_URL, url, 0) &&
        !curl_url_get(parsed, part, &text, CURLU_DEFAULT_PORT))
        copy = mem_strdup(text);
    curl_free(text);
    curl_url_cleanup(parsed);
    return copy;
}

char *https_url_host(const char *url)
{
    return url_part(url, CURLUPART_HOST);
}

static char *url_address(const char *url)
{
    mem_auto char *host = url_part(url, CURLUPART_HOST), *port = url_part(url, CURLUPART_PORT);
    return mem_printf("%s:%s", host ? host : "", port ? port : "");
}

void https_url_add(struct buf *url, const char *name, const char *value)
{
    char *escaped = curl_easy_escape(NULL, value, 0);
    buf_printf(url, "%c%s=%s", strchr(buf_str(url), '?') ? '&' : '?', name, escaped ? escaped : "");
    curl_free(escaped);
}

/* ---- a client ---- */

static int pem_open(struct pem_file *out, const struct https_pem *pem, struct err *err)
{
    if (!pem->text) {
        out->path = mem_strdup(pem->file);
        return 0;
    }
    size_t len = strlen(pem->text);
    out->fd = memfd_create("katena", MFD_CLOEXEC);
    if (out->fd < 0 || write(out->fd, pem->text, len) != (ssize_t)len)
        return err_set_errno(err, "cannot keep a certificate or key in memory");
    out->path = mem_printf("/proc/self/fd/%d", out->fd);
    return 0;
}

static void pem_close(struct pem_file *file)
{
    if (file->fd >= 0)
        close(file->fd);
    free(file->path);
}

static void start_library(void)
{
    curl_global_init(CURL_GLOBAL_DEFAULT);
}

int https_open(struct https_client **out, const struct https_options *options, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, start_library);
    struct https_client *client = mem_alloc(sizeof(*client));
    *client = (struct https_client){.ca.fd = -1,
                                    .cert.fd = -1,
                                    .key.fd = -1,
                                    .trust = options->trust,
                                    .plain_too = options->plain_too,
                                    .by_proxy = options->by_proxy,
                                    .proxy = mem_strdup(options->proxy)};
    int rc = 0;
    if (options->trust == HTTPS_TRUST_AS_GO) {
        assert(!options->ca.file && !options->plain_too);
        client->judge.bundle = mem_strdup(options->ca.text);
    } else {
        rc = pem_open(&client->ca, &options->ca, err);
        client->judge = (struct https_judge){.after_library = true, .bundle_path = client->ca.path};
    }
    if (!rc)
        rc = pem_open(&client->cert, &options->cert, err);
    if (!rc)
        rc = pem_open(&client->key, &options->key, err);
    if (rc)
        https_close(client);
    *out = rc ? NULL : client;
    return rc;
}

void https_close(struct https_client *client)
{
    if (!client)
        return;
    curl_easy_cleanup(client->curl);
    pem_close(&client->ca);
    pem_close(&client->cert);
    pem_close(&client->key);
    free(client->proxy);
    free(client->judge.bundle);
    buf_free(&client->judge.believed);
    free(client);
}

/* ---- a request ---- */

void https_answer_free(struct https_answer *answer)
{
    buf_free(&answer->body);
    free(answer->location);
    free(answer->header);
    *answer = (struct https_answer){0};
}

static int status_of(CURL *curl)
{
    long status = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    return (int)status;
}

static size_t take_bytes(char *bytes, size_t size, size_t n, void *arg)
{
    struct transfer *transfer = arg;
    size_t len = size * n, room = transfer->answer_max - transfer->answer->body.len;
    if (transfer->sink && status_of(transfer->curl) == 200)
        return transfer->sink(transfer->sink_arg, bytes, len) ? len : 0;
    transfer->too_large = len > room;
    buf_append(&transfer->answer->body, bytes, transfer->too_large ? room : len);
    return transfer->too_large ? 0 : len;
}

static void set_client(CURL *curl, const struct https_client *client)
{
    bool by_library = client->trust == HTTPS_TRUST_NAME || client->trust == HTTPS_TRUST_CA;
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* or a time limit would wait for the name server */
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, client->plain_too ? "http,https" : "https");
    bool by_environment = client->by_proxy && !client->proxy;
    mem_auto char *no_proxy = by_environment ? no_proxy_value("no_proxy") : mem_strdup("");
    curl_easy_setopt(curl, CURLOPT_PROXY, by_environment ? NULL : client->proxy ?: "");
    curl_easy_setopt(curl, CURLOPT_NOPROXY, no_proxy);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, by_library ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, client->trust == HTTPS_TRUST_NAME ? 2L : 0L);
    if (client->ca.path || !by_library) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, client->ca.path);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    } else if (portable_ca_file()) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, portable_ca_file());
    }
    curl_easy_setopt(curl, CURLOPT_SSLCERT, client->cert.path);
    curl_easy_setopt(curl, CURLOPT_SSLKEY, client->key.path);
}

static void set_signer(CURL *curl, const struct https_signer *signer)
{
    mem_auto char *scope = mem_printf("aws:amz:%s:%s", signer->region, signer->service);
    curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, scope);
    curl_easy_setopt(curl, CURLOPT_USERNAME, signer->access_key);
    curl_easy_setopt(curl, CURLOPT_PASSWORD, signer->secret_key);
}

static int is_given_up(void *flag, curl_off_t to_get, curl_off_t got, curl_off_t to_send, curl_off_t sent)
{
    (void)to_get, (void)got, (void)to_send, (void)sent;
    return atomic_load((atomic_bool *)flag);
}

static int pace(void *arg, curl_off_t to_get, curl_off_t got, curl_off_t to_send, curl_off_t sent)
{
    struct transfer *transfer = arg;
    const struct https_request *request = transfer->paced;
    (void)to_get, (void)got, (void)to_send;
    if (sent > transfer->paced_bytes)
        request->pace(request->pace_arg, (size_t)(sent - transfer->paced_bytes));
    transfer->paced_bytes = sent;
    return atomic_load(request->give_up);
}

/* libcurl would refuse a space, send other bytes unescaped, and resolve dots in the path. */
static void set_url(CURL *curl, const char *url)
{
    const char *path = url_after_host(url);
    buf_auto struct buf escaped = BUF_INIT;
    buf_append(&escaped, url, (size_t)(path - url));
    url_put_target(&escaped, path);
    curl_easy_setopt(curl, CURLOPT_URL, buf_str(&escaped));
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
}

static void set_request(struct transfer *transfer, const struct https_request *request)
{
    CURL *curl = transfer->curl;
    for (const char *const *header = request->headers; header && *header; header++)
        transfer->headers = curl_slist_append(transfer->headers, *header);
    if (request->address) {
        mem_auto char *rule = mem_printf("::%s", request->address);
        transfer->connect_to = curl_slist_append(NULL, rule);
    }
    if (request->body) {
        /* Not a round trip more. But libcurl 7.88 would sign the header that it does not send. */
        if (!request->signer)
            transfer->headers = curl_slist_append(transfer->headers, "Expect:");
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, buf_str(request->body));
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)request->body->len);
    }
    if (request->signer)
        set_signer(curl, request->signer);
    if (request->give_up) {
        curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
        curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, is_given_up);
        curl_easy_setopt(curl, CURLOPT_XFERINFODATA, request->give_up);
    }
    if (request->pace) {
        transfer->paced = request;
        curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, pace);
        curl_easy_setopt(curl, CURLOPT_XFERINFODATA, transfer);
    }
    set_url(curl, request->url);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, transfer->headers);
    curl_easy_setopt(curl, CURLOPT_CONNECT_TO, transfer->connect_to);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, request->agent ? request->agent : "katena/" KATENA_VERSION);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)request->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)request->connect_timeout_ms);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, request->stall_s ? STALLED_BYTES_PER_S : 0L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)request->stall_s);
}

void https__begin(struct transfer *transfer, CURL *curl, struct https_client *client,
                  const struct https_request *request, struct https_answer *answer)
{
    https_answer_free(answer);
    *transfer = (struct transfer){
        .curl = curl,
        .address = request->address ? mem_strdup(request->address) : url_address(request->url),
        .wanted_header = request->wanted_header,
        .answer_max = request->answer_max,
        .sink = request->sink,
        .sink_arg = request->sink_arg,
        .answer = answer,
    };
    set_client(curl, client);
    set_request(transfer, request);
    if (request->relay.dial && request->relay.name)
        https__set_relay(transfer, &request->relay);
    bool tls = !strncasecmp(request->url, "https://", strlen("https://"));
    if (client->trust == HTTPS_TRUST_AS_GO || (client->trust == HTTPS_TRUST_NAME && tls))
        https__set_judge(transfer, &client->judge, request->url);
    else if (client->trust == HTTPS_TRUST_ANYBODY)
        https__set_terms(curl, NULL);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, transfer->detail);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_bytes);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, transfer);
}

static int dial_failed(const struct transfer *transfer, struct err *err)
{
    long error = 0;
    curl_easy_getinfo(transfer->curl, CURLINFO_OS_ERRNO, &error);
    const char *why = strerror(error ? (int)error : ECONNREFUSED);
    return err_set(err, ERR_UNAVAILABLE, "dial tcp %s: connect: %c%s", transfer->address,
                   tolower((unsigned char)*why), why + 1);
}

static int tell_failure(const struct transfer *transfer, CURLcode code, struct err *err)
{
    const char *detail = *transfer->detail ? transfer->detail : curl_easy_strerror(code);
    if (transfer->disbelief.code)
        return err_set(err, ERR_UNAVAILABLE, "%s", transfer->disbelief.message);
    if (transfer->too_large)
        return err_set(err, ERR_TOO_LARGE, "the response is longer than %zu bytes", transfer->answer_max);
    switch (code) {
    case CURLE_OPERATION_TIMEDOUT:
        return err_set(err, ERR_TIMEOUT, "context deadline exceeded");
    case CURLE_COULDNT_CONNECT:
        return dial_failed(transfer, err);
    case CURLE_PEER_FAILED_VERIFICATION:
        /* libcurl would name the file in memory, which tells nobody anything. */
        return err_set(err, ERR_UNAVAILABLE, "tls: failed to verify certificate: %s",
                       strstr(detail, "CAfile") ? "x509: certificate signed by unknown authority, or expired"
                                                : detail);
    case CURLE_PARTIAL_FILE:
    case CURLE_RECV_ERROR:
    case CURLE_GOT_NOTHING:
        return err_set(err, ERR_CORRUPT, "%s", detail);
    default:
        return err_set(err, code == CURLE_WRITE_ERROR ? ERR_IO : ERR_UNAVAILABLE, "%s", detail);
    }
}

static void keep_headers(const struct transfer *transfer)
{
    struct curl_header *header;
    curl_off_t seconds = 0;
    curl_easy_getinfo(transfer->curl, CURLINFO_RETRY_AFTER, &seconds);
    transfer->answer->retry_after_s = seconds;
    if (transfer->wanted_header &&
        !curl_easy_header(transfer->curl, transfer->wanted_header, 0, CURLH_HEADER, -1, &header))
        transfer->answer->header = mem_strdup(header->value);
}

int https__end(struct transfer *transfer, CURLcode code, struct err *err)
{
    char *location = NULL;
    curl_easy_getinfo(transfer->curl, CURLINFO_REDIRECT_URL, &location);
    transfer->answer->location = mem_strdup(location);
    transfer->answer->status = status_of(transfer->curl);
    keep_headers(transfer);
    int rc = code == CURLE_OK ? 0 : tell_failure(transfer, code, err);
    curl_easy_reset(transfer->curl);
    curl_slist_free_all(transfer->headers);
    curl_slist_free_all(transfer->connect_to);
    free(transfer->address);
    free((char *)transfer->relay.name);
    free(transfer->host);
    return rc;
}

int https_do(struct https_client *client, const struct https_request *request, struct https_answer *answer,
             struct err *err)
{
    struct transfer transfer;
    if (!client->curl)
        client->curl = curl_easy_init();
    https__begin(&transfer, client->curl, client, request, answer);
    return https__end(&transfer, curl_easy_perform(client->curl), err);
}
