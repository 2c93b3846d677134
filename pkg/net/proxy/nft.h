/* The interface to the kernel's nftables, through libnftables. Of other programs' tables it shows only
 * the chains (nft_foreign.h). */
#ifndef KATENA_PROXY_NFT_H
#define KATENA_PROXY_NFT_H

#include "base/err.h"

#include <jansson.h>
#include <stdint.h>

/* Runs commands as one transaction: all of them take effect, or none. */
int nft_run(const char *commands, struct err *err);

/* A number that changes with each transaction but those of nft_run on this thread; 0: the kernel does not
 * tell. It costs next to nothing, while any listing reads all the sets of a table. */
uint32_t nft_changes_of_others(void);

/* What a `list` command tells, as an array of {KIND: {…}} (libnftables-json(5)); the caller's. */
int nft_list(json_t **out, const char *command, struct err *err);

/* A new object with the handle of each table by "FAMILY NAME". A table that is made again gets another one.
 * NULL: they cannot be listed. */
json_t *nft_table_handles(void);

/* Calls changed on a thread of its own whenever somebody, this process too, has changed any rules; not for
 * what comes into a set, or leaves it. */
struct nft_watch;
int nft_watch_start(struct nft_watch **out, void (*changed)(void *arg), void *arg, struct err *err);
void nft_watch_stop(struct nft_watch *watch); /* NULL is fine */

#endif
