/* katena chain verify --anchors: compares the chain with what linked clusters have recorded of it. */
#include "chain.h"
#include "output.h"
#include "progress.h"
#include "remote.h"
#include "settings.h"

#include "base/file.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "history/history.h"
#include "ledger/chain_verify.h"
#include "links/links.h"

/* An anchor covers earlier blocks only if the chain is intact, so that is verified too. */
static int verify_directory(const struct chain_arguments *a, const json_t *holdings, json_t **result,
                            struct err *err)
{
    mem_auto char *dir = mem_printf("%s/chain", a->data_dir ?: settings_data_dir());
    struct chain_verify_report report;
    struct blockstore *store;
    if (blockstore_open(&store, &(struct blockstore_options){.dir = dir, .read_only = true}, err))
        return err->code;
    progress_show("Verifying the chain");
    int rc = chain_verify(store, NULL, NULL, &report, err);
    if (!rc)
        *result = json_pack("{s[o]}", "links", links_compare(store, holdings));
    blockstore_close(store);
    return rc ? err_wrap(err, "the chain cannot be verified") : 0;
}

static int compare_with_file(const struct chain_arguments *a, json_t **result, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, a->anchors_file, err))
        return err->code;
    json_auto_t *holdings = json_parse_without_nul(buf_str(&text), text.len, NULL);
    if (!json_array_size(json_at(holdings, "series")))
        return err_set(err, ERR_INVALID, "%s is not the output of `katena link anchors NAME -o json`",
                       a->anchors_file);
    return verify_directory(a, holdings, result, err);
}

static int compare_with_links(const struct chain_arguments *a, json_t **result, struct err *err)
{
    buf_auto struct buf path = BUF_INIT;
    struct remote remote;
    if (remote_open_options(&remote, &(struct remote_options){a->data_dir, a->kubeconfig}, err))
        return err->code;
    buf_puts(&path, "/katena/v1/links/verify");
    if (a->word_count)
        https_url_add(&path, "link", a->words[0]);
    progress_show("Waiting for the linked clusters");
    int rc = remote_ask(&remote, "GET", path.data, NULL, 0, result, err);
    progress_show("Verifying the chain");
    if (!rc)
        rc = remote_ask(&remote, "GET", "/katena/v1/chain/verify?json=true", NULL, 0, NULL, err);
    remote_close(&remote);
    return rc;
}

static void print_block(const json_t *block)
{
    printf("height %lld of %s", (long long)json_int_or(0, block, "height"), json_str_or_empty(block, "time"));
}

static void print_series(const char *who, const json_t *series)
{
    int total = (int)json_int_or(0, series, "anchors"), unknown = (int)json_int_or(0, series, "unknown"),
        by_receipt = (int)json_int_or(0, series, "byReceipt");
    const json_t *matching = json_at(series, "lastMatching"), *differing = json_at(series, "firstDiffering");
    if (json_bool_at(series, "otherChain")) {
        printf("%s knows another chain: this cluster was restored or reset since", who);
    } else if (differing) {
        print_block(differing);
        printf(" is not as %s saw it (%d of %d anchors differ); the history was rewritten", who,
               (int)json_int_or(0, series, "differing"), total);
        if (matching) {
            fputs(" after ", stdout);
            print_block(matching);
        }
    } else if (matching) {
        print_block(matching);
        printf(" is as %s saw it (%d of %d anchors)", who, total - unknown, total);
    } else {
        printf("%s holds no anchor that can be compared", who);
    }
    if (by_receipt)
        printf("; %d pruned and compared by receipt", by_receipt);
    if (by_receipt && !differing && json_at(series, "provenSince"))
        printf("; headers rule out a rewrite only since %.19sZ", json_str_or_empty(series, "provenSince"));
    else if (by_receipt && !differing)
        fputs("; no header is left to prove it", stdout);
    if (unknown)
        printf("; %d pruned and without a receipt", unknown);
    putchar('\n');
}

static void print_link(const json_t *link)
{
    const json_t *all = json_at(link, "series");
    mem_auto char *who = json_at(link, "link") ? mem_printf("cluster \"%s\"", json_str_or_empty(link, "link"))
                                               : mem_strdup("the other cluster");
    if (json_at(link, "error"))
        printf("%s cannot be asked: %s\n", who, json_str_or_empty(link, "error"));
    else
        print_series(who, json_array_get(all, 0));
    for (size_t i = 1; i < json_array_size(all); i++) {
        fputs("  before it accepted the present history: ", stdout);
        print_series(who, json_array_get(all, i));
    }
}

/* Only an anchor that was recorded by then, and matches a header, rules out a later rewrite. */
static void require_since(json_t *link, int64_t since_us)
{
    int64_t proven_us = kube_time(json_str(json_array_get(json_at(link, "series"), 0), "provenSince"));
    if (!json_bool_at(link, "valid") || (proven_us && proven_us <= since_us))
        return;
    json_object_set_new(link, "valid", json_false());
    if (!output_is_json())
        puts("  not proven: no anchor from before --since matches a header");
}

int chain_verify_anchors(const char *subcommand, const struct chain_arguments *a)
{
    if (strcmp(subcommand, "verify") != 0 || a->proof || a->state || a->word_count > 1 ||
        (a->anchors_file && (a->word_count || a->kubeconfig))) {
        output_error(
            "use either chain verify --anchors [LINK], or chain verify --anchors-file FILE [--data-dir DIR]");
        return 2;
    }
    json_auto_t *result = NULL;
    struct err err;
    if (a->anchors_file ? compare_with_file(a, &result, &err) : compare_with_links(a, &result, &err))
        return chain_fail(&err);
    progress_end();
    const json_t *links = json_at(result, "links");
    bool valid = json_array_size(links);
    for (size_t i = 0; i < json_array_size(links); i++) {
        json_t *link = json_array_get(links, i);
        if (!output_is_json())
            print_link(link);
        if (a->since_us != HISTORY_ALL)
            require_since(link, a->since_us);
        valid &= json_bool_at(link, "valid");
    }
    json_object_set_new(result, "valid", json_boolean(valid));
    if (output_is_json())
        output_json(result);
    return valid ? 0 : 1;
}
