/*
 * katena chain by a kubeconfig: the node itself runs the command (http/paths/http_chain.c), and what it
 * prints is printed here.
 */
#include "chain.h"
#include "output.h"
#include "progress.h"
#include "remote.h"

#include "base/timefmt.h"

#include <stdlib.h>
#include <string.h>

#define LIMIT_MAX 999999999L

/* ---- the question ---- */

/* Only what the subcommand takes: the others' options mean nothing to it here as there. */
static void make_url(struct buf *url, const char *subcommand, const struct chain_arguments *a)
{
    bool log = !strcmp(subcommand, "log"), prove = !strcmp(subcommand, "prove");
    bool records = !strcmp(subcommand, "conflicts") || !strcmp(subcommand, "merges");
    char number[32];
    buf_printf(url, "/katena/v1/chain/%s", subcommand);
    if (a->namespace && (log || records || !strcmp(subcommand, "blame")))
        https_url_add(url, "namespace", a->namespace);
    if (output_is_json() && !prove)
        https_url_add(url, "json", "true");
    if (log && a->limit > 0) {
        snprintf(number, sizeof(number), "%ld", a->limit < LIMIT_MAX ? a->limit : LIMIT_MAX);
        https_url_add(url, "limit", number);
    }
    if (log && a->oneline)
        https_url_add(url, "oneline", "true");
    if (log && a->user)
        https_url_add(url, "user", a->user);
    if (log && a->since_us != HISTORY_ALL) {
        char since[TIMEFMT_MAX];
        timefmt_micro(since, a->since_us);
        https_url_add(url, "since", since);
    }
    if (log && a->authors == CHAIN_PEOPLE)
        https_url_add(url, "people", "true");
    if (a->state && strcmp(subcommand, "verify") == 0)
        https_url_add(url, "state", "true");
    if ((prove || log) && a->without_content)
        https_url_add(url, "without-content", "true");
    if (prove && a->to_head)
        https_url_add(url, "to-head", "true");
    for (int i = 0; i < a->word_count; i++)
        https_url_add(url, "arg", a->words[i]);
}

/* ---- the answer ---- */

static bool print(void *first, const char *bytes, size_t len)
{
    if (len && !*(char *)first)
        *(char *)first = *bytes;
    progress_end();
    return fwrite(bytes, 1, len, stdout) == len;
}

static bool keep(void *text, const char *bytes, size_t len)
{
    buf_append(text, bytes, len);
    return true;
}

static int write_file(const struct buf *text, const char *path, struct err *err)
{
    FILE *file = fopen(path, "wbe");
    bool written = file && fwrite(buf_str(text), 1, text->len, file) == text->len;
    if (file)
        written &= fclose(file) == 0;
    return written ? 0 : err_set_errno(err, "cannot write %s", path);
}

static int ask(struct remote *remote, const char *subcommand, const struct chain_arguments *a,
               struct buf *kept, struct err *err)
{
    buf_auto struct buf url = BUF_INIT, proof = BUF_INIT;
    https_answer_auto struct https_answer answer = {0};
    bool to_file = a->output && !strcmp(subcommand, "prove"); /* which is written when the proof is whole */
    make_url(&url, subcommand, a);
    char first = '\0'; /* of the output */
    struct https_request request = {.url = buf_str(&url), .sink = print, .sink_arg = &first};
    if (to_file || kept) {
        request.sink = keep;
        request.sink_arg = kept ?: &proof;
    }
    progress_show("Waiting for the node to run chain %s", subcommand);
    int code = remote_do(remote, request, &answer, err);
    progress_end();
    if (code == ERR_BAD_REQUEST && strstr(err->message, "unknown option \"json\""))
        return err_set(err, code, "the node runs a release without -o json for chain %s", subcommand);
    if (code == ERR_BAD_REQUEST && strstr(err->message, "unknown option \"since\""))
        return err_set(err, code, "--since needs a node of release 0.7.0 or later");
    if (!code && !strcmp(subcommand, "log") && (!first || first == '(')) /* at most the closing note */
        chain_log_explain_empty(a);
    if (!code && to_file)
        code = write_file(&proof, a->output, err);
    if (fflush(stdout) != 0 && !code)
        code = err_set_errno(err, "cannot write to standard output");
    return code;
}

int chain_remote(const char *subcommand, const struct chain_arguments *a, struct buf *kept)
{
    struct remote remote;
    struct err err;
    struct chain_arguments asked = *a;
    int code = remote_open_options(&remote, &(struct remote_options){.kubeconfig = a->kubeconfig}, &err);
    if (!code && !strcmp(subcommand, "blame"))
        asked.namespace = remote_namespace(&remote, a->namespace);
    if (!code)
        code = ask(&remote, subcommand, &asked, kept, &err);
    if (code == ERR_BAD_REQUEST && !output_is_json() && strstr(err.message, "unknown option \"people\"")) {
        fputs("The node runs a release before 0.7.0, so the changes of controllers are listed too.\n",
              stderr);
        asked.authors = CHAIN_EVERYBODY;
        code = ask(&remote, subcommand, &asked, kept, &err);
    }
    remote_close(&remote);
    return code ? chain_fail(&err) : 0;
}
