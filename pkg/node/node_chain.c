/* Opens the chain on this node's disk, rebuilds it, or fetches it from peers. See node_internal.h. */
#include "node/node_internal.h"

#include "base/fatal_signal.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "blockstore/checkpoint.h"
#include "blockstore/dir.h"
#include "health/survey.h"
#include "ledger/ledger.h"
#include "ledger/set_aside.h"
#include "ledger/shortcut.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define HEALING "healing"    /* where a chain comes to be that replaces a usable one */
#define PATIENCE_US 10000000 /* for others who have it, while this node has one to go on with */
#define METERED_PATIENCE_US 90000000
#define CHECK_WAIT_US 10000000 /* at the start, for the only check that finds an outdated page */
/* Says what a read has found damaged. After a crash, which damage may have caused, it is empty. */
#define SUSPECT "chain.suspect"
/* No check finds all damage that crashes a write, but opening the store repeats the last writes. */
#define CRASHED_OPENING "the node has crashed while it opened data.mdb"
/* Of the stores that were set aside, a newer one replaces the last. */
#define DAMAGED_MAX 3
#define DAMAGED_LAST "chain.damaged-3"

/* How the last process has ended. */
enum last_end { LAST_END_OTHER, LAST_END_DAMAGED_READ, LAST_END_CRASH, LAST_END_CRASH_OPENING };

static const struct ledger_sync_range any_snapshot;

static void on_damaged_read(void *arg, const char *what, bool in_state)
{
    struct node *node = arg;
    if (!in_state)
        scrubber_hurry(node->scrubber);
    if (!in_state || node->unrepaired || !node->options.restart)
        return;
    mem_auto char *suspect = mem_printf("%s/" SUSPECT, node->data_dir);
    log_error("node", "%s. The node restarts and repairs it", what);
    file_replace(suspect, what, strlen(what), NULL);
    node->options.restart(node->options.arg);
}

static void on_damaged_opening(void *arg, const char *what)
{
    const struct node *node = arg;
    survey_note_damage(node->data_dir, what);
}

static int open_ledger(struct node *node, struct err *err)
{
    struct ledger_options options = {
        .data_dir = node->data_dir,
        .retention_us = (uint64_t)node->options.retention_us,
        .byzantine = node->options.byzantine,
        .aggregates = node->options.aggregates,
        .chain_id = node->record.has_chain ? node->record.chain_id : NULL,
        .versions_later = true,
        .ahead_us = node->record.ahead_us,
        .damage = {on_damaged_read, node, node->record.damaged, on_damaged_opening}};
    node->unrepaired = node->record.damaged;
    fatal_signal_explain(CRASHED_OPENING);
    int rc = ledger_open(&node->ledger, &options, err);
    fatal_signal_explain(NULL);
    return rc;
}

/* Of the chains that were only too old the last one is kept, under a name that does not blame the disk. */
static void keep_as(const struct node *node, const char *name, char aside[PATH_MAX])
{
    mem_auto char *path = mem_printf("%s/%s", node->data_dir, name);
    if (!dir_remove(AT_FDCWD, path, NULL) && !rename(aside, path))
        snprintf(aside, PATH_MAX, "%s", path);
}

static int set_chain_aside(struct node *node, bool outdated, struct err *err)
{
    char aside[PATH_MAX];
    mem_auto char *dir = mem_printf("%s/chain", node->data_dir);
    mem_auto char *recovering = mem_printf("%s/" BLOCKSTORE_RECOVERING, dir);
    int rc = outdated ? 0 : file_replace_durably(recovering, "", 0, err);
    rc = rc ?: ledger_set_aside(dir, !outdated, aside, sizeof(aside), err);
    if (!rc && outdated && !node->record.damaged)
        keep_as(node, "chain.outdated", aside);
    else if (!rc && strtoul(strrchr(aside, '-') + 1, NULL, 10) > DAMAGED_MAX)
        keep_as(node, DAMAGED_LAST, aside);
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

static void log_lost(const char *what)
{
    log_error(
        "node",
        "%s, and there is no intact copy. Requests that need it fail. To get it back, restore a backup with "
        "`katena restore`",
        what);
}

/* What a reader crashes on must not be read to save its orphans. Without a checkpoint it is not. */
static int fetch_instead(struct node *node, enum last_end last, struct err *err)
{
    mem_auto char *checkpoint = mem_printf("%s/chain/" CHECKPOINT_NAME, node->data_dir);
    struct err why;
    bool crashed = last == LAST_END_CRASH || last == LAST_END_CRASH_OPENING;
    int rc = fetch_beside(node, &any_snapshot, PATIENCE_US, err);
    if (!rc && node->options.restart &&
        (crashed || (state_check_finds_damage(node->data_dir, STATE_CHECK_TABLES, &why) &&
                     strstr(why.message, STATE_CHECK_CRASHES))))
        unlink(checkpoint);
    return rc ?: adopt_fetched(node, false, err);
}

/* Where nobody has a whole state, this node goes on with what is intact. Damage that the last process has
 * read is there even if a check misses it. */
static void heal(struct node *node, enum last_end last)
{
    struct err err, why;
    mem_auto char *dir = mem_printf("%s/chain", node->data_dir);
    fatal_signal_explain(CRASHED_OPENING);
    int rc = blockstore_forget_state(dir, last != LAST_END_CRASH_OPENING, &err);
    fatal_signal_explain(NULL);
    if (!rc)
        log_info("node", "rebuilding the state from the block log");
    else if (node->has_others)
        rc = fetch_instead(node, last, &err);
    node->record.damaged = rc != 0;
    if (!rc)
        return;
    log_error("node", "the damaged state could not be replaced: %s", err.message);
    if (node->options.restart && state_check_finds_damage(node->data_dir, STATE_CHECK_SCRUB, &why))
        log_lost(why.message);
    else if (node->options.restart && last != LAST_END_DAMAGED_READ) /* it was in the page cache only */
        node->record.damaged = false;
}

static enum last_end examine_suspect(struct node *node)
{
    mem_auto char *path = mem_printf("%s/" SUSPECT, node->data_dir);
    buf_auto struct buf what = BUF_INIT;
    struct err why;
    if (!node->options.restart)
        return LAST_END_OTHER;
    fatal_signal_create(path);
    if (file_read(&what, path, NULL))
        return LAST_END_OTHER;
    enum last_end last = !what.len                                  ? LAST_END_CRASH
                         : !strcmp(buf_str(&what), CRASHED_OPENING) ? LAST_END_CRASH_OPENING
                                                                    : LAST_END_DAMAGED_READ;
    if (!what.len && node->found_chain && state_check_finds_damage(node->data_dir, STATE_CHECK_TABLES, &why))
        buf_puts(&what, why.message);
    if (what.len) {
        survey_note_damage(node->data_dir, buf_str(&what));
        node->record.damaged = true;
    }
    unlink(path);
    return last;
}

/* On the thread of a check. Returns whether the node has to end. */
static bool on_damaged(void *arg, const struct err *why)
{
    struct node *node = arg;
    survey_note_damage(node->data_dir, why->message);
    if (why->code == ERR_GONE && !node_peers_have_others(node->peers)) {
        log_error("node", "%s. The objects are intact, but their history is not", why->message);
        return false;
    }
    if (node->unrepaired) {
        log_lost(why->message);
        return false;
    }
    log_error("node", "%s. The node restarts and repairs it", why->message);
    node_peers_end_damaged(node->peers);
    return true;
}

void node_check_state(struct node *node)
{
    struct err err;
    if (node->found_chain && !node->unrepaired &&
        state_check_start(&node->check, node->data_dir, STATE_CHECK_OBJECTS, on_damaged, node, &err))
        log_warn("node", "the state is not checked: %s", err.message);
    if (node->options.restart)
        node->scrubber = scrubber_start(node->data_dir, on_damaged, node);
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
    enum last_end last = examine_suspect(node);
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
        heal(node, last);
    int rc = open_ledger(node, err);
    if (!rc && shortcut)
        shortcut_pause(node->ledger);
    if (rc != ERR_CORRUPT)
        return rc;
    if (!others)
        return strstr(err->message, "backup")
                   ? rc
                   : err_wrap(err, "the chain cannot be repaired, so restore a backup with `katena restore`");
    log_error("node", "the chain of this node is damaged: %s. Fetching it again from the other nodes",
              err->message);
    return replace_chain(node, err);
}
