/*
 * `katena server --cluster-reset`: makes a stopped node the only member of its cluster. The chain's part is
 * in ledger/ledger_reset.h. This file orders the steps so that a crash at any point leaves a node that can be
 * started, in the state before the reset or after it.
 */
#ifndef KATENA_NODE_RESET_H
#define KATENA_NODE_RESET_H

#include "base/err.h"
#include "ledger/ledger_reset.h"

struct node_reset_report {
    char name[REGISTRY_NAME_MAX]; /* of the node */
    struct ledger_reset_report chain;
};

/* Errors are for the user: what is wrong, and what to do; nothing was changed then. */
int node_reset(const char *data_dir, struct node_reset_report *report, struct err *err);
void node_reset_report_free(struct node_reset_report *report);

/* Makes a restored node.json that of the only member of a new chain. */
int node_reset_record(const char *data_dir, const uint8_t chain_id[HASH_SIZE], struct err *err);

#endif
