/* See remote.h. */
#include "remote.h"

#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "settings.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILES_MAX 16
#define ANSWER_MAX (64 << 20)
#define CONNECT_TIMEOUT_MS 10000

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

static int set_token(struct remote *q, const struct kubeconfig *config, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (config->token)
        buf_puts(&text, config->token);
    if (config->token_file && file_read(&text, config->token_file, err))
        return err->code;
    while (text.len && strchr(" \r\n", text.data[text.len - 1]))
        text.data[--text.len] = '\0';
    if (text.len)
        q->authorization = mem_printf("Authorization: Bearer %s", text.data);
    return 0;
}

static int set_identity(struct remote *q, const struct kubeconfig *config, struct err *err)
{
    struct https_options options = {.trust = config->insecure ? HTTPS_TRUST_ANYBODY : HTTPS_TRUST_NAME,
                                    .ca = {config->ca_data, config->ca_file},
                                    .cert = {config->cert_data, config->cert_file},
                                    .key = {config->key_data, config->key_file},
                                    .by_proxy = true};
    int code = https_open(&q->https, &options, err);
    if (!code)
        code = set_token(q, config, err);
    if (!code && config->as)
        q->impersonation = mem_printf("Impersonate-User: %s", config->as);
    return code;
}

/* ---- opening ---- */

int remote_open(struct remote *out, const char *paths, bool one, struct err *err)
{
    *out = (struct remote){.https = NULL};
    int code = read_kubeconfig(&out->config, paths, one, err);
    if (!code)
        code = set_identity(out, &out->config, err);
    if (code)
        remote_close(out);
    return code;
}

int remote_open_options(struct remote *out, const struct remote_options *options, struct err *err)
{
    mem_auto char *paths = options->data_dir ? NULL : remote_kubeconfig(options->kubeconfig);
    if (paths)
        return remote_open(out, paths, options->kubeconfig != NULL, err);
    const char *data_dir = options->data_dir ? options->data_dir : settings_data_dir();
    mem_auto char *path = mem_printf("%s/kubeconfig", data_dir);
    int code = remote_open(out, path, true, err);
    if (code && access(path, F_OK) != 0 && errno == ENOENT)
        return err_set(
            err, ERR_NOT_FOUND,
            "there is no node to ask: %s does not exist. Name the node\'s data with --data-dir, or point "
            "KUBECONFIG at a node",
            path);
    return code;
}

void remote_close(struct remote *remote)
{
    https_close(remote->https);
    free(remote->authorization);
    free(remote->impersonation);
    kubeconfig_free(&remote->config);
    *remote = (struct remote){.https = NULL};
}

/* ---- asking ---- */

static int transport_error(const char *server, struct err *err)
{
    mem_auto char *detail = mem_strdup(err->message);
    if (err->code == ERR_IO)
        return err_set_errno(err, "cannot write");
    if (err->code == ERR_CORRUPT)
        return err_set(err, ERR_UNAVAILABLE, "%s broke its answer off, which is not whole (%s)", server,
                       detail);
    return err_set(
        err, ERR_UNAVAILABLE,
        "cannot ask %s: %s\nIs the node running? On the node itself, --data-dir DIR reads its data "
        "without it.",
        server, detail);
}

static int code_of_status(int status)
{
    static const int codes[] = {ERR_BAD_REQUEST, ERR_UNAUTHORIZED, ERR_FORBIDDEN, ERR_NOT_FOUND,
                                ERR_CONFLICT,    ERR_INVALID,      ERR_TIMEOUT,   ERR_TOO_MANY};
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
    return err_set(err, code_of_status(answer->status), "%s answers with status %d", server, answer->status);
}

int remote_do(struct remote *remote, struct https_request request, struct https_answer *answer,
              struct err *err)
{
    mem_auto char *url = mem_printf("%s%s", remote->config.server, request.url);
    const char *headers[4] = {NULL}, **header = headers;
    if (remote->authorization)
        *header++ = remote->authorization;
    if (remote->impersonation)
        *header++ = remote->impersonation;
    if (request.body)
        *header = "Content-Type: application/json";
    request.url = url;
    request.headers = headers;
    request.connect_timeout_ms = CONNECT_TIMEOUT_MS;
    request.answer_max = ANSWER_MAX;
    if (https_do(remote->https, &request, answer, err))
        return transport_error(remote->config.server, err);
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
