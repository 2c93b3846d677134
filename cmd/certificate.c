/* katena certificate: the cluster's client certificates and its CA. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "rotation.h"
#include "subcommand.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "pki/client_cert.h"

#include <string.h>
#include <unistd.h>

const struct help certificate_help = {
    .name = "certificate",
    .summary = "Revoke client certificates, and rotate the CA",
    .description = "Revoke client certificates, and rotate the CA.",
    .usage = HELP_LIST(
        {"revoke FILE|SERIAL",
         "Permanently revoke a client certificate: that of a kubeconfig's current context, "
         "of a PEM file, or with this serial number. A node replaces its own kubeconfig."},
        {"list-revoked", "List the revoked certificates."},
        {"rotate-ca", "Replace the CA, the service account key and the encryption key on all nodes."}),
    .options = HELP_LIST(
        {"--overlap DURATION",
         "For rotate-ca: how long old certificates and tokens stay valid (default 720h)."},
        {"--compromised",
         "For rotate-ca: the keys have leaked, so refuse all old credentials at once. Run it on a "
         "node. For a stolen member, use `katena node remove --compromised`."},
        {"--timeout DURATION", "For rotate-ca: how long to wait (default 5m)."}, HELP_JSON, HELP_CONNECTION),
};

#define PATH "/katena/v1/revocations"
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define PEM_END "-----END CERTIFICATE-----"
#define TIMEOUT_S 60L
#define LOOK_US 100000

static int ask(struct remote *remote, const char *method, const json_t *body, json_t **out, struct err *err)
{
    int code = remote_ask(remote, method, PATH, body, TIMEOUT_S, out, err);
    return code == ERR_NOT_FOUND ? err_wrap(err, "this node runs a release that cannot revoke certificates")
                                 : code;
}

/* Replaces the text of a kubeconfig by its client certificate, if it has one. */
static int unwrap_kubeconfig(struct buf *text, const char *path, struct err *err)
{
    struct kubeconfig config;
    int code = kubeconfig_read(&config, &(struct kubeconfig_source){path, buf_str(text), text->len}, 1, err);
    buf_clear(text);
    if (code)
        err_wrap(err, "%s is neither a PEM certificate nor a kubeconfig", path);
    else if (config.cert_file)
        code = file_read(text, config.cert_file, err);
    else
        buf_puts(text, config.cert_data ?: "");
    kubeconfig_free(&config);
    return code;
}

/* Only the certificate is sent, since the file may also have the key. */
static int make_request(json_t **out, const char *word, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    char serial[CLIENT_CERT_SERIAL_MAX];
    if (client_cert_parse_serial(serial, word)) {
        *out = json_pack("{ss}", "serial", serial);
        return 0;
    }
    if (file_read(&text, word, err))
        return err_wrap(err, "specify a file, or a serial number of 32 hexadecimal digits");
    if (!strstr(buf_str(&text), PEM_BEGIN) && unwrap_kubeconfig(&text, word, err))
        return err->code;
    const char *begin = strstr(buf_str(&text), PEM_BEGIN), *end = begin ? strstr(begin, PEM_END) : NULL;
    *out = end ? json_pack("{ss%}", "certificate", begin, (size_t)(end - begin) + strlen(PEM_END)) : NULL;
    return *out ? 0 : err_set(err, ERR_INVALID, "%s has no client certificate", word);
}

static bool uses(const struct remote *remote, const char *serial)
{
    struct client_cert own;
    return !client_cert_read(&own, remote->config.cert_data ?: "", NULL, NULL) && !strcmp(own.serial, serial);
}

/* So that the next command of a script works. */
static int wait_for_kubeconfig(const struct remote_options *options, const char *serial, struct err *err)
{
    progress_show("Waiting for the node's new kubeconfig");
    for (int64_t until_us = clock_mono_us() + TIMEOUT_S * 1000000; clock_mono_us() < until_us;
         usleep(LOOK_US)) {
        struct remote next;
        if (remote_open_options(&next, options, err))
            continue;
        bool works = !uses(&next, serial) && !ask(&next, "GET", NULL, NULL, err);
        remote_close(&next);
        if (works)
            return 0;
    }
    return err_set(
        err, ERR_TIMEOUT,
        "the certificate is revoked, but the node has not replaced its kubeconfig yet: see its log");
}

static int revoke_certificate(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct certificate_arguments *a = arguments;
    json_auto_t *request = NULL, *item = NULL;
    const json_t *name;
    size_t i;
    if (!word)
        return err_set(err, ERR_INVALID, "specify a kubeconfig, a certificate file or a serial number");
    int code = make_request(&request, word, err) ?: ask(remote, "POST", request, &item, err);
    if (code)
        return code;
    const char *serial = json_str_or_empty(item, "serial");
    output_result(json_incref(item), "The certificate %s is revoked.", serial);
    fflush(stdout);
    json_array_foreach(json_at(item, "unreachable"), i, name) fprintf(
        stderr, "Warning: %s is unreachable, and accepts it until it reconnects.\n", json_or_empty_(name));
    if (!json_at(item, "user"))
        fputs("Warning: katena cannot check whose serial number this is. To shut out a server or agent, use "
              "`katena node remove NAME --compromised`.\n",
              stderr);
    if (!uses(remote, serial))
        return 0;
    fputs("This command has used that certificate. `katena kubeconfig` on a server prints a valid "
          "kubeconfig.\n",
          stderr);
    code = remote->source ? 0 : wait_for_kubeconfig(&a->remote, serial, err);
    progress_end();
    return code;
}

static int list_revoked(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *list = NULL;
    const json_t *item;
    size_t i;
    (void)arguments;
    int code = word ? err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word)
                    : ask(remote, "GET", NULL, &list, err);
    if (code)
        return code;
    if (output_is_json()) {
        output_json(list);
        return 0;
    }
    output_colored(COLOR_BOLD, "%-32s  %-20s  %-20s  %-20s  %s\n", "SERIAL", "USER", "EXPIRES", "REVOKED",
                   "BY");
    json_array_foreach(json_at(list, "items"), i, item)
        output_line("%-32s  %-20s  %-20s  %-20s  %s", json_str_or_empty(item, "serial"),
                    json_str(item, "user") ?: "-", json_str(item, "expires") ?: "-",
                    json_str_or_empty(item, "revoked"), json_str_or_empty(item, "revokedBy"));
    return 0;
}

int cmd_certificate(int argc, char **argv)
{
    static const struct subcommands all = {
        .options = {&certificate_help, "", rotate_ca_options, rotate_ca_take_option},
        .words_max = 1,
        .list = {{"revoke", revoke_certificate}, {"list-revoked", list_revoked}, {"rotate-ca", rotate_ca}}};
    struct certificate_arguments a = {.overlap_us = -1, .timeout_us = ROTATION_TIMEOUT_US};
    return subcommand_run(&all, &a.remote, &a, argc, argv);
}
