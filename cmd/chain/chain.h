/* What the subcommands of katena chain share. */
#ifndef KATENA_CMD_CHAIN_H
#define KATENA_CMD_CHAIN_H

#include "base/buf.h"
#include "base/err.h"
#include "blockstore/blockstore.h"
#include "chain/block.h"
#include "history/blocks.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

struct chain_arguments {
    const char *data_dir;   /* NULL: not given */
    const char *kubeconfig; /* as --kubeconfig names it */
    const char *namespace;  /* NULL: not given */
    const char *user;
    const char *output;
    const char *proof;
    const char *head;
    const char *producer;
    const char *anchors_file;
    bool anchors;
    long limit;       /* 0: none */
    int64_t since_us; /* HISTORY_ALL: not given */
    enum { CHAIN_DEFAULT_AUTHORS, CHAIN_PEOPLE, CHAIN_EVERYBODY } authors;
    bool oneline;
    bool without_content;
    bool to_head;
    bool state;   /* verify: only the current one */
    char **words; /* what is left: an id, a resource and a name */
    int word_count;
};

/* Each returns the exit status; an error is told by chain_fail. */
int chain_status(struct blockstore *store, const struct chain_arguments *a);
int chain_log(struct blockstore *store, const struct chain_arguments *a);
int chain_show(struct blockstore *store, const struct chain_arguments *a);
int chain_blame(struct blockstore *store, const struct chain_arguments *a);
int chain_verify_command(struct blockstore *store, const struct chain_arguments *a);
int chain_verify_proof(const struct chain_arguments *a);
int chain_verify_anchors(const char *subcommand, const struct chain_arguments *a);
int chain_prove(struct blockstore *store, const struct chain_arguments *a);
int chain_conflicts(struct blockstore *store, const struct chain_arguments *a);
int chain_merges(struct blockstore *store, const struct chain_arguments *a);

/* Says on standard error that the log has no entries. */
void chain_log_explain_empty(const struct chain_arguments *a);

/* A reader of the store in a->data_dir, and of the older history that the node's peers have. */
struct history *chain_history_open(struct blockstore *store, const struct chain_arguments *a);
/* Whether an error of the reader only means that nothing older can be had. */
bool chain_history_ended(struct history *history, int code);
/* Appends the changed fields; nothing for a creation, a deletion, a Secret, or a version that is gone. */
void chain_summarize(struct buf *out, struct history *history, const struct history_entry *entry,
                     size_t output);
/* When the node accepted a transaction, by the same clock as entry->time_us. */
int64_t chain_accepted_us(const struct history_entry *entry);

/* The objects of a resource of katena.io (namespace NULL: all), newest first by their member time; the
 * caller's. */
json_t *chain_records(struct blockstore *store, const char *resource, const char *namespace,
                      const char *time);
void chain_print_records(const char *list_kind, const json_t *items);

/* chain_json.c: new values for -o json. The details include the content of objects. */
json_t *chain_json_key(const struct resource_key *key);
json_t *chain_json_version(uint64_t resource_version);
json_t *chain_json_tx(struct history *history, const struct history_entry *entry, bool summaries);
json_t *chain_json_tx_details(struct history *history, const struct history_entry *entry);
json_t *chain_json_block(struct history *history, const struct block *block);

/* Lets the node of the kubeconfig run a subcommand. Its output is appended to kept, or printed if that is
 * NULL. */
int chain_remote(const char *subcommand, const struct chain_arguments *a, struct buf *kept);

/* Prints "katena: MESSAGE" and returns 1. */
int chain_fail(const struct err *err);

/* Which objects the words on the command line mean: "deploy/web", "deployments.apps web", "pods". */
struct chain_filter {
    char group[256];
    bool any_group;
    char resource[256];
    char name[256];      /* "": any */
    char namespace[256]; /* "": cluster-scoped, or any where that is not told */
    bool any_namespace;
    bool cluster_scoped;
    bool known; /* else the word is taken as a plural: the chain also has objects that the API does not serve
                 */
};

/* False with a message on standard error when the words are none. need_name: a name has to be there.
 * history, which may be NULL, knows what custom resources are called. */
bool chain_filter_parse(struct chain_filter *out, struct history *history, const struct chain_arguments *a,
                        int first_word, bool need_name);
bool chain_filter_matches(const struct chain_filter *filter, const struct resource_key *key);

/* Names, which others have chosen: one that could pass for more than a name is quoted, as Go's %q does. The
 * user of a transaction is "NAME (GROUP, GROUP)". */
void chain_print_name(struct buf *out, const char *name);
void chain_print_user(struct buf *out, const struct tx *tx);
/* JSON text with all that a terminal would hide or obey escaped. */
void chain_print_json(struct buf *out, const char *text);

/* "deployments.apps default/web" */
void chain_print_key(struct buf *out, const struct resource_key *key);
/* The first digits of an id. */
#define CHAIN_SHORT_ID 12
const char *chain_short_id(const uint8_t *id);
void chain_print_hex(FILE *out, const char *label, const uint8_t *bytes, size_t len);

#endif
