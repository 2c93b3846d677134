/* See remote.h. */
#include "remote.h"

#include "base/file.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/trim.h"
#include "base/url.h"
#include "cluster/join.h"
#include "codec/json.h"
#include "settings.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HTTPS_PORT 443
#define FILES_MAX 16
#define ANSWER_MAX (64 << 20)
#define CONNECT_TIMEOUT_MS 10000
#define CHECK_TIMEOUT_MS 30000

/* ---- which kubeconfig ---- */

static char *default_kubeconfig(void)
{
    const char *home = getenv("HOME");
    return home && *home ? mem_printf("%s/.kube/config", home) : NULL;
}

char *remote_kubeconfig(const char *named)
{
    if (!named)
        named = getenv("KUBECONFIG");
    if (named && *named)
        return mem_strdup(named);
    char *path = default_kubeconfig();
    if (path && access(path, F_OK) == 0)
        return path;
    free(path);
    return NULL;
}

/* paths are separated by colons, as in KUBECONFIG; of those, some may be missing. */
static int read_kubeconfig(struct kubeconfig *out, const char *paths, bool one, struct err *err)
{
    mem_auto char *copy = mem_strdup(paths);
    struct buf texts[FILES_MAX] = {BUF_INIT};
    struct kubeconfig_source sources[FILES_MAX];
    size_t count = 0;
    int code = 0;
    char *save = NULL;
    *out = (struct kubeconfig){.server = NULL};
    for (char *path = strtok_r(copy, one ? "" : ":", &save); path && count < FILES_MAX && !code;
         path = strtok_r(NULL, one ? "" : ":", &save)) {
        code = file_read(&texts[count], path, err);
        if (code && errno == ENOENT && !one) {
            code = 0;
            continue;
        }
        sources[count] = (struct kubeconfig_source){path, buf_str(&texts[count]), texts[count].len};
        count++;
    }
    if (!code && !count)
        code = err_set(err, ERR_NOT_FOUND, "there is no kubeconfig at %s", paths);
    if (!code)
        code = kubeconfig_read(out, sources, count, err);
    for (size_t i = 0; i < FILES_MAX; i++)
        buf_free(&texts[i]);
    return code;
}

/* ---- who asks ---- */

static int set_token(struct kubeconfig *config, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (config->token)
        buf_puts(&text, config->token);
    if (config->token_file && file_read(&text, config->token_file, err))
        return err->code;
    char *rest = text.data;
    const char *token = trim_next_line(&rest, NULL);
    if (token && json_array_append_new(config->headers, json_sprintf("Authorization: Bearer %s", token)))
        return err_set(err, ERR_BAD_REQUEST, "%s is not valid UTF-8", config->token_file ?: "the token");
    return 0;
}

/* ---- the way there ---- */

/* Whether no_proxy names a host. libcurl would look for the name in the URL. */
static bool bypasses_proxy(const char *host)
{
    mem_auto char *list = mem_strdup(getenv("no_proxy") ?: getenv("NO_PROXY") ?: "");
    mem_auto char *bare = mem_strndup(host + (*host == '['), strcspn(host + (*host == '['), "]"));
    struct ip address, network;
    bool numeric = ip_parse(&address, bare), found = ip_is_loopback(bare) || !strcmp(bare, "localhost");
    char *rest = NULL;
    for (const char *item = strtok_r(list, ", ", &rest); item && !found; item = strtok_r(NULL, ", ", &rest)) {
        const char *domain = item + (*item == '.');
        const char *end = strlen(bare) > strlen(domain) ? bare + strlen(bare) - strlen(domain) : bare;
        found = !strcmp(item, "*") || (!strcasecmp(end, domain) && (end == bare || end[-1] == '.')) ||
                (numeric && ip_parse_network(&network, item) && ip_within(&address, &network));
    }
    return found;
}

/* With tls-server-name, that is what the URL names, and the server is only where to connect to. */
static void set_url(struct remote *q, const char *host)
{
    const char *server = q->config.server, *authority = server + strlen("https://");
    const char *path = strchrnul(authority, '/'),
               *colon = memrchr(authority, ':', (size_t)(path - authority));
    if (!q->config.tls_server_name) {
        q->url = mem_strdup(server);
        return;
    }
    int port = colon && path[-1] != ']' ? (int)strtol(colon + 1, NULL, 10) : HTTPS_PORT;
    mem_auto char *named = ip_with_port(q->config.tls_server_name, port);
    q->url = mem_printf("https://%s%s", named, path);
    q->address = mem_printf("%s:%d", host, port);
    json_array_append_new(q->config.headers, json_sprintf("Host: %.*s", (int)(path - authority), authority));
}

/* With one session for all its requests, `katena undo` takes a command as one change. */
static void set_session(struct kubeconfig *config)
{
    char session[RAND_UUID_MAX];
    rand_uuid(session);
    config->headers = config->headers ?: json_array();
    json_array_append_new(config->headers, json_sprintf("Kubectl-Session: %s", session));
}

static int open_client(struct remote *q, struct err *err)
{
    const struct kubeconfig *config = &q->config;
    mem_auto char *host = https_url_host(config->server);
    if (!host)
        return err_set(err, ERR_BAD_REQUEST, "the server \"%s\" is not a valid URL", config->server);
    /* As for kubectl, a SOCKS proxy looks the name up. */
    bool socks = config->proxy_url && *config->proxy_url == 's';
    mem_auto char *proxy =
        socks ? mem_printf("socks5h%s", strchr(config->proxy_url, ':')) : mem_strdup(config->proxy_url);
    struct https_options options = {.trust = config->insecure ? HTTPS_TRUST_ANYBODY : HTTPS_TRUST_NAME,
                                    .ca = {config->ca_data, config->ca_file},
                                    .cert = {config->cert_data, config->cert_file},
                                    .key = {config->key_data, config->key_file},
                                    .by_proxy =
                                        !q->direct && (!config->tls_server_name || !bypasses_proxy(host)),
                                    .proxy = proxy};
    set_url(q, host);
    set_session(&q->config);
    return https_open(&q->https, &options, err);
}

/* ---- opening ---- */

int remote_open(struct remote *out, const char *paths, bool one, struct err *err)
{
    *out = (struct remote){.source = mem_strdup(paths)};
    int code = read_kubeconfig(&out->config, paths, one, err) ?: set_token(&out->config, err) ?: open_client(out, err);
    if (code)
        remote_close(out);
    return code;
}

int remote_open_at(struct remote *out, const char *path, const char *server, struct err *err)
{
    *out = (struct remote){.direct = true};
    int code = read_kubeconfig(&out->config, path, true, err);
    if (!code && server) {
        free(out->config.server);
        out->config.server = mem_strdup(server);
    }
    if (!code)
        code = set_token(&out->config, err) ?: open_client(out, err);
    if (code)
        remote_close(out);
    return code;
}

/* For an error with a kubeconfig that may be another cluster's. */
static int offer_data_dir(struct err *err)
{
    mem_auto char *message = mem_strdup(err->message);
    return err_set(err, err->code, "%s\nTo connect to the local node instead, add --data-dir %s.", message,
                   settings_data_dir());
}

int remote_open_options(struct remote *out, const struct remote_options *options, struct err *err)
{
    mem_auto char *paths = options->data_dir ? NULL : remote_kubeconfig(options->kubeconfig);
    if (paths)
        return remote_open(out, paths, options->kubeconfig != NULL, err) ? offer_data_dir(err) : 0;
    const char *data_dir = options->data_dir ? options->data_dir : settings_data_dir();
    mem_auto char *path = mem_printf("%s/kubeconfig", data_dir);
    int code = remote_open(out, path, true, err);
    free(out->source);
    out->source = NULL;
    if (code && access(path, F_OK) != 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND,
                       "no node was found: %s does not exist. Specify the node's data directory with "
                       "--data-dir, or set KUBECONFIG to the kubeconfig of a node",
                       path);
    return code;
}

void remote_close(struct remote *remote)
{
    https_close(remote->https);
    free(remote->url);
    free(remote->address);
    free(remote->source);
    kubeconfig_free(&remote->config);
    *remote = (struct remote){.https = NULL};
}

/* ---- asking ---- */

char *remote_data_dir(const struct remote *remote, const struct remote_options *options)
{
    if (remote->source) {
        mem_auto char *copy = mem_strdup(remote->source);
        const char *dir = dirname(copy);
        mem_auto char *record = mem_printf("%s/node.json", dir);
        if (!access(record, F_OK))
            return mem_strdup(dir);
    }
    return mem_strdup(options->data_dir ?: settings_data_dir());
}

const char *remote_namespace(const struct remote *remote, const char *named)
{
    return named ?: remote->config.namespace ?: "default";
}

char *remote_segment(const char *name)
{
    struct buf out = BUF_INIT;
    for (; *name == '.'; name++) /* or libcurl would take . and .. out of the path */
        buf_puts(&out, "%2E");
    url_put_encoded(&out, name);
    return buf_steal(&out) ?: mem_strdup("");
}

static int transport_error(const struct remote *remote, struct err *err)
{
    const char *server = remote->config.server;
    mem_auto char *detail = mem_strdup(err->message);
    if (err->code == ERR_IO)
        return err_set_errno(err, "cannot write to standard output");
    if (err->code == ERR_CORRUPT)
        return err_set(err, ERR_UNAVAILABLE, "the response from %s is incomplete (%s)", server, detail);
    if (remote->source && !remote->known)
        return err_set(err, ERR_UNAVAILABLE,
                       "cannot connect to %s, the server in %s: %s\n"
                       "Is the node running?",
                       server, remote->source, detail);
    return err_set(err, ERR_UNAVAILABLE,
                   "cannot connect to %s: %s\n"
                   "Is the node running? On the node itself, `katena chain --data-dir DIR` also works while "
                   "it is stopped.",
                   server, detail);
}

static int code_of_status(int status)
{
    static const int codes[] = {ERR_BAD_REQUEST, ERR_UNAUTHORIZED, ERR_FORBIDDEN,
                                ERR_NOT_FOUND,   ERR_CONFLICT,     ERR_INVALID,
                                ERR_TIMEOUT,     ERR_TOO_MANY,     ERR_NOT_ACCEPTABLE};
    for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++)
        if (err_http_status(codes[i]) == status)
            return codes[i];
    return ERR_UNAVAILABLE;
}

static int refusal(const char *server, const struct https_answer *answer, struct err *err)
{
    json_auto_t *status = json_parse(buf_str(&answer->body), answer->body.len, NULL);
    const char *message = json_str_or_empty(status, "message");
    if (*message)
        return err_set(err, code_of_status(answer->status), "%s", message);
    return err_set(err, code_of_status(answer->status), "%s responded with status %d", server,
                   answer->status);
}

static int send_request(struct remote *remote, const json_t *own_headers, struct https_request request,
                        struct https_answer *answer, struct err *err)
{
    mem_auto char *url = mem_printf("%s%s", remote->url, request.url);
    size_t count = json_array_size(own_headers);
    mem_auto const char **headers = mem_calloc(count + 2, sizeof(*headers));
    for (size_t i = 0; i < count; i++)
        headers[i] = json_string_value(json_array_get(own_headers, i));
    if (request.body)
        headers[count] = !strcmp(request.method ?: "", "PATCH") ? "Content-Type: application/merge-patch+json"
                                                                : "Content-Type: application/json";
    request.url = url;
    request.address = remote->address;
    request.headers = headers;
    request.connect_timeout_ms = CONNECT_TIMEOUT_MS;
    request.answer_max = ANSWER_MAX;
    return https_do(remote->https, &request, answer, err) ? transport_error(remote, err) : 0;
}

/* Who comes from another Kubernetes has its ~/.kube/config. Every release of katena shows its CA to anybody.
 */
static int check_katena(struct remote *remote, struct err *err)
{
    https_answer_auto struct https_answer answer = {0};
    const struct https_request request = {.url = JOIN_CA_PATH, .timeout_ms = CHECK_TIMEOUT_MS};
    /* A token that is wrong would be refused even there; but a proxy in front may want it. */
    if (send_request(remote, NULL, request, &answer, err) ||
        (answer.status != 200 && send_request(remote, remote->config.headers, request, &answer, err)))
        return offer_data_dir(err);
    bool busy = answer.status == 429 || answer.status >= 500;
    remote->known = answer.status == 200 && strstr(buf_str(&answer.body), "BEGIN CERTIFICATE");
    if (remote->known || busy)
        return 0;
    err_set(err, ERR_BAD_REQUEST,
            "%s points to %s, which is not a katena cluster (GET %s returned status %d)", remote->source,
            remote->config.server, JOIN_CA_PATH, answer.status);
    return offer_data_dir(err);
}

int remote_do(struct remote *remote, struct https_request request, struct https_answer *answer,
              struct err *err)
{
    bool doubts = remote->source && !remote->any_cluster && !remote->known;
    if ((doubts && check_katena(remote, err)) ||
        send_request(remote, remote->config.headers, request, answer, err))
        return err->code;
    return answer->status < 300 ? 0 : refusal(remote->config.server, answer, err);
}

int remote_ask(struct remote *remote, const char *method, const char *path, const json_t *body,
               long timeout_s, json_t **out, struct err *err)
{
    buf_auto struct buf question = BUF_INIT;
    https_answer_auto struct https_answer answer = {0};
    if (body)
        json_dump_buf(&question, body);
    struct https_request request = {
        .method = method, .url = path, .body = body ? &question : NULL, .timeout_ms = timeout_s * 1000};
    int code = remote_do(remote, request, &answer, err);
    if (code)
        return code;
    json_auto_t *value = json_parse(buf_str(&answer.body), answer.body.len, NULL);
    if (!value)
        return refusal(remote->config.server, &answer, err);
    if (out)
        *out = json_incref(value);
    return 0;
}
