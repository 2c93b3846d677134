/* katena chain log: the transactions, newest first, as a version-control log reads. */
#include "chain.h"
#include "output.h"

#include "base/timefmt.h"
#include "codec/json.h"

#include <limits.h>
#include <string.h>

struct log_walk {
    const struct chain_arguments *arguments;
    struct history *history;
    struct chain_filter filter;
    bool filtered;
    long left;
    bool printed; /* any transaction */
};

static bool is_meant(const struct log_walk *walk, const struct resource_key *key)
{
    return walk->filtered ? chain_filter_matches(&walk->filter, key)
                          : !strcmp(walk->arguments->namespace, history_namespace_of(key));
}

/* *output: the first one that was asked for. */
static bool is_wanted(struct log_walk *walk, const struct tx *tx, size_t *output)
{
    const struct chain_arguments *a = walk->arguments;
    bool named = false; /* a resource that people do not write */
    *output = 0;
    if (walk->filtered || a->namespace) {
        while (*output < tx->output_count && !is_meant(walk, &tx->outputs[*output].key))
            ++*output;
        if (*output == tx->output_count)
            return false;
        named = walk->filtered && history_is_report(&tx->outputs[*output].key);
        walk->filter.known = true;
    }
    return (!a->user || !strcmp(a->user, tx->user)) &&
           (a->authors != CHAIN_PEOPLE || named || history_actor_of(tx) == HISTORY_PERSON);
}

/* What a transaction did to one object, as a verb. */
static void print_change(struct buf *out, const struct tx *tx, size_t index)
{
    const struct tx_output *output = &tx->outputs[index];
    buf_puts(out, output->op == TX_OUTPUT_DELETE ? "delete" : tx->verb);
    buf_putc(out, ' ');
    chain_print_key(out, &output->key);
    if (*tx->subresource)
        buf_printf(out, " (%s)", tx->subresource);
}

static void summarize(struct buf *out, const struct log_walk *walk, const struct history_entry *entry,
                      size_t output)
{
    if (!walk->arguments->without_content)
        chain_summarize(out, walk->history, entry, output);
}

static void print_node(struct buf *out, struct history *history, const struct tx *tx)
{
    chain_print_name(out, history_node_name(history, tx->node_key) ?: chain_short_id(tx->node_key));
}

static void print_oneline(const struct log_walk *walk, const struct history_entry *entry, size_t output)
{
    const struct tx *tx = entry->tx;
    buf_auto struct buf line = BUF_INIT, summary = BUF_INIT;
    char when[TIMEFMT_MAX];
    timefmt_seconds(when, entry->time_us / 1000000);
    chain_print_name(&line, tx->user);
    buf_putc(&line, ' ');
    if (tx->output_count) {
        print_change(&line, tx, output);
        summarize(&summary, walk, entry, output);
    }
    if (tx->output_count > 1)
        buf_printf(&line, " and %zu more", tx->output_count - 1);
    buf_puts(&line, " on ");
    print_node(&line, walk->history, tx);
    printf("%s %s %s%s%s\n", chain_short_id(tx->id), when, buf_str(&line), summary.len ? ": " : "",
           buf_str(&summary));
}

static void print_whole(const struct log_walk *walk, const struct history_entry *entry)
{
    const struct tx *tx = entry->tx;
    buf_auto struct buf user = BUF_INIT, node = BUF_INIT;
    char when[TIMEFMT_MAX];
    timefmt_micro(when, entry->time_us);
    chain_print_user(&user, tx);
    print_node(&node, walk->history, tx);
    chain_print_hex(stdout, "transaction ", tx->id, TX_ID_SIZE);
    printf("User:   %s\n", buf_str(&user));
    printf("Node:   %s\n", buf_str(&node));
    printf("Date:   %s\n", when);
    printf("Block:  %llu\n\n", (unsigned long long)entry->height);
    for (size_t i = 0; i < tx->output_count; i++) {
        buf_auto struct buf line = BUF_INIT, summary = BUF_INIT;
        print_change(&line, tx, i);
        printf("    %s  resourceVersion %llu\n", buf_str(&line), (unsigned long long)entry->rv + i);
        summarize(&summary, walk, entry, i);
        if (summary.len)
            printf("        %s\n", summary.data);
    }
    putchar('\n');
}

/* The list is streamed, because a history may not fit into memory. */
static void print_json(const struct log_walk *walk, const struct history_entry *entry)
{
    json_auto_t *item = chain_json_tx(walk->history, entry, !walk->arguments->without_content);
    fputs(walk->printed ? ",\n" : "{\n  \"items\": [\n", stdout);
    output_json_item(item, 2);
}

static bool visit(void *arg, const struct history_entry *entry)
{
    struct log_walk *walk = arg;
    size_t output;
    if (!is_wanted(walk, entry->tx, &output))
        return true;
    if (output_is_json())
        print_json(walk, entry);
    else if (walk->arguments->oneline)
        print_oneline(walk, entry, output);
    else
        print_whole(walk, entry);
    walk->printed = true;
    return --walk->left && !ferror(stdout);
}

/* end: why the list stops before the time that was asked for; NULL: it does not. */
static void finish_json(const struct log_walk *walk, const char *end)
{
    struct history_start start = {0};
    struct err err;
    printf("%s],\n", walk->printed ? "\n  " : "{\n  \"items\": [");
    if (end) {
        json_auto_t *message = output_string(end);
        buf_auto struct buf text = BUF_INIT;
        json_dump_buf(&text, message);
        printf("  \"incomplete\": %s,\n", text.data);
        history_start(walk->history, &start, &err);
    }
    printf("  \"prunedHeight\": %llu\n}\n", (unsigned long long)start.height);
}

void chain_log_explain_empty(const struct chain_arguments *a)
{
    fputs(a->authors == CHAIN_PEOPLE
              ? "No changes by people were found. Add --all to see those of controllers.\n"
              : "No changes were found.\n",
          stderr);
}

int chain_log(struct blockstore *store, const struct chain_arguments *a)
{
    history_auto struct history *history = chain_history_open(store, a);
    struct log_walk walk = {.arguments = a,
                            .history = history,
                            .filtered = a->word_count > 0,
                            .left = a->limit > 0 ? a->limit : LONG_MAX};
    struct err err;
    if (walk.filtered && !chain_filter_parse(&walk.filter, history, a, 0, false))
        return 2;
    int rc = history_check_time(a->since_us, &err) ?: history_walk(history, a->since_us, visit, &walk, &err);
    if (rc && !chain_history_ended(history, rc))
        return chain_fail(&err);
    if (walk.filtered && !walk.filter.known) {
        err_set(&err, ERR_BAD_REQUEST, "the server doesn't have a resource type \"%s\"",
                walk.filter.resource);
        return chain_fail(&err);
    }
    if (output_is_json())
        finish_json(&walk, rc ? err.message : NULL);
    else if (rc)
        printf("(%s)\n", err.message);
    if (!walk.printed && !output_is_json())
        chain_log_explain_empty(a);
    return ferror(stdout) ? 1 : 0;
}
