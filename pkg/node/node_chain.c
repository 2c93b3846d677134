/* Opens the chain on this node's disk, rebuilds it, or fetches it from peers. See node_internal.h. */
#include "node/node_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "blockstore/dir.h"
#include "health/survey.h"
#include "ledger/ledger.h"
#include "ledger/shortcut.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define HEALING "healing"    /* where a chain comes to be that replaces a usable one */
#define PATIENCE_US 10000000 /* for others who have it, while this node has one to go on with */
#define METERED_PATIENCE_US 90000000
#define CHECK_WAIT_US 300000 /* at the start, for the state to be checked */

static const struct ledger_sync_range any_snapshot;

static int open_ledger(struct node *node, struct err *err)
{
    struct ledger_options options = {.data_dir = node->data_dir,
                                     .retention_us = (uint64_t)node->options.retention_us,
                                     .byzantine = node->options.byzantine,
                                     .aggregates = node->options.aggregates,
                                     .chain_id = node->record.has_chain ? node->record.chain_id : NULL,
                                     .versions_later = true,
                                     .ahead_us = node->record.ahead_us};
    return ledger_open(&node->ledger, &options, err);
}

/* Of the chains that were only too old the last one is kept, under a name that does not blame the disk. */
static void keep_as_outdated(const struct node *node, char aside[PATH_MAX])
{
    mem_auto char *outdated = mem_printf("%s/chain.outdated", node->data_dir);
    if (!dir_remove(AT_FDCWD, outdated, NULL) && !rename(aside, outdated))
        snprintf(aside, PATH_MAX, "%s", outdated);
}

/* Moves the chain out of the way, all but the node's key. Changes that only this node has are kept with it as
 * orphans, which the chain that comes in its place has, and replays. */
static int set_chain_aside(struct node *node, bool outdated, struct err *err)
{
    char aside[PATH_MAX];
    mem_auto char *dir = mem_printf("%s/chain", node->data_dir);
    int rc = blockstore_set_aside(dir, aside, sizeof(aside), err);
    if (!rc && outdated && !node->record.damaged)
        keep_as_outdated(node, aside);
    if (!rc)
        log_warn("node", "the old chain is kept in %s; remove it when it is not needed any more", aside);
    return rc;
}

/* ---- from the others ---- */

static int fetch_chain(struct node *node, struct err *err)
{
    int rc = node->peers ? 0 : node_start_peers(node, err);
    if (!rc)
        rc = node_peers_fetch(node->peers, node->data_dir, &any_snapshot, 0, err);
    if (rc)
        return rc;
    node->record.damaged = false;
    node->found_chain = false;
    return open_ledger(node, err);
}

static bool has_store(const struct node *node)
{
    mem_auto char *dir = mem_printf("%s/chain", node->data_dir);
    return blockstore_exists(dir);
}

/* A chain that this node cannot go on with makes way for the state that the others have now. */
static int replace_chain(struct node *node, struct err *err)
{
    int rc = set_chain_aside(node, node->record.outdated, err);
    return rc ? rc : fetch_chain(node, err);
}

/* Fetches a chain beside the one that is there, which makes way only then. */
static int fetch_beside(struct node *node, const struct ledger_sync_range *range, int64_t patience_us,
                        struct err *err)
{
    mem_auto char *into = mem_printf("%s/" HEALING, node->data_dir);
    mem_auto char *fetched = mem_printf("%s/chain", into);
    int rc = node->peers ? 0 : node_start_peers(node, err);
    if (!rc && blockstore_exists(fetched)) /* of a start that was broken off; it is old by now */
        rc = dir_remove(AT_FDCWD, into, err);
    return rc ?: node_peers_fetch(node->peers, into, range, patience_us, err);
}

static int adopt_fetched(struct node *node, bool outdated, struct err *err)
{
    mem_auto char *into = mem_printf("%s/" HEALING, node->data_dir);
    mem_auto char *fetched = mem_printf("%s/chain", into);
    mem_auto char *ready = mem_printf("%s/chain/ready", node->data_dir);
    int rc = set_chain_aside(node, outdated, err);
    /* What is in "ready" becomes the store when it is opened. */
    if (!rc && rename(fetched, ready) != 0)
        rc = err_set_errno(err, "cannot move %s to %s", fetched, ready);
    if (!rc)
        rc = dir_sync_parent(ready, err);
    return rc ? rc : dir_remove(AT_FDCWD, into, err);
}

/* If no snapshot arrives, the node goes on with its chain. */
static int take_shortcut(struct node *node, struct err *err)
{
    struct ledger_sync_range range;
    buf_auto struct buf plan = BUF_INIT;
    if (shortcut_take_plan(node->data_dir, &plan, &range, err) ||
        fetch_beside(node, &range, METERED_PATIENCE_US, err) ||
        shortcut_leave_chain(node->data_dir, &plan, err)) {
        log_warn("node", "catching up without a snapshot: %s", err->message);
        return 0;
    }
    node->found_chain = false;
    return adopt_fetched(node, true, err);
}

/* ---- a damaged state ---- */

/* Better a state with some damage than none: where nobody has a whole one, this node goes on with what it
 * has.
 */
static void heal(struct node *node)
{
    struct err err;
    mem_auto char *dir = mem_printf("%s/chain", node->data_dir);
    int rc = blockstore_forget_state(dir, &err);
    if (!rc)
        log_info("node", "rebuilding the state from the block log");
    else if (node->has_others)
        rc = fetch_beside(node, &any_snapshot, PATIENCE_US, &err) ?: adopt_fetched(node, false, &err);
    node->record.damaged = rc != 0;
    if (rc)
        log_error("node", "the damaged state could not be replaced: %s. The next start tries again",
                  err.message);
}

/* On the thread of the check. Returns whether the node has to end. */
static bool on_damaged(void *arg, const char *why)
{
    struct node *node = arg;
    struct blockstore_stats stats;
    struct err err;
    bool has_log = !blockstore_stats(ledger_store(node->ledger), &stats, &err) && !stats.oldest_body;
    survey_note_damage(node->data_dir, why);
    if (!has_log && !node->has_others) {
        log_error("node",
                  "%s. The block log does not go back to the beginning, and there are no other nodes to get "
                  "it from: restore a backup, or rewrite the damaged objects",
                  why);
        return false;
    }
    log_error("node", "%s. The node restarts and replaces it", why);
    node_peers_end_damaged(node->peers);
    return true;
}

void node_check_state(struct node *node)
{
    struct err err;
    if (node->found_chain && !node->record.damaged &&
        state_check_start(&node->check, node->data_dir, on_damaged, node, &err))
        log_warn("node", "the state is not checked: %s", err.message);
}

int node_await_check(struct node *node, struct err *err)
{
    /* Whoever is alone does no harm to others. */
    bool ends = node->check && node->has_others && state_check_wait(node->check, CHECK_WAIT_US);
    return ends && node_await_outcome(node) ? err_set(err, ERR_EXPIRED, "the state is damaged") : 0;
}

/* ---- all of it ---- */

int node_open_chain(struct node *node, struct err *err)
{
    const struct node_record *record = &node->record;
    const bool others = record->peer_count > 0;
    node->has_others = others;
    node->found_chain = has_store(node);
    if (record->has_chain && others && !node->found_chain)
        return fetch_chain(node, err);
    if (record->outdated && others) {
        log_warn("node", "this node was offline for longer than the others retain blocks: fetching a "
                         "snapshot of the state");
        return replace_chain(node, err);
    }
    bool shortcut = others && shortcut_is_planned(node->data_dir);
    if (shortcut && take_shortcut(node, err))
        return err->code;
    if (record->damaged)
        heal(node);
    int rc = open_ledger(node, err);
    if (!rc && shortcut)
        shortcut_pause(node->ledger);
    if (rc != ERR_CORRUPT || !others)
        return rc;
    log_error("node", "the chain of this node is damaged: %s. Fetching it again from the other nodes",
              err->message);
    return replace_chain(node, err);
}
