/*
 * An nftables table that is put back when somebody removes it, as a reload of the host's firewall does. It
 * has a thread while it is set. One thread at a time; needs CAP_NET_ADMIN.
 */
#ifndef KATENA_PROXY_NFT_TABLE_H
#define KATENA_PROXY_NFT_TABLE_H

#include "base/err.h"

struct nft_table;

/* name: "FAMILY NAME", borrowed. */
struct nft_table *nft_table_new(const char *name);
void nft_table_free(struct nft_table *table); /* the kernel keeps it */

/* Replaces its contents in one transaction, unless they are the same. "" removes it. */
int nft_table_set(struct nft_table *table, const char *contents, struct err *err);
/* For a table that another process has set. */
void nft_table_remove(const char *name);

#endif
