/*
 * Other programs' nftables tables. libnftables parses the contents of all tables before any command, and can
 * crash on what a newer version has written. So it gets to see only their chains and empty rules, and the
 * little that katena needs of their rules is read here (docs/internals/decisions.md#dependencies). Any
 * thread.
 */
#ifndef KATENA_PROXY_NFT_FOREIGN_H
#define KATENA_PROXY_NFT_FOREIGN_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* Whether a table is a node's own, of this one or another on the host. */
bool nft_table_is_own(const char *name);

/* Turns, in place, the kernel's messages about the contents of foreign tables into ones without effect. */
void nft_foreign_hide(void *messages, size_t len);

/* The rules of a table of the family "ip", "ip6" or "inet", as firewall_plan takes them; the caller's. A
 * chain without rules is missing. */
int nft_foreign_rules(json_t **out, const char *family, const char *table, struct err *err);

#endif
