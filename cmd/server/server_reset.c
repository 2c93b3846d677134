/* katena server --cluster-reset: makes a stopped node the only member of its cluster, and says what follows.
 */
#include "output.h"
#include "server.h"

#include "base/hex.h"
#include "base/timefmt.h"
#include "node/node_reset.h"

#include <stdio.h>

static void print_chain(const char *what, const uint8_t id[HASH_SIZE], const char *rest)
{
    char digits[2 * HASH_SIZE + 1];
    hex_encode(digits, id, HASH_SIZE);
    printf("%s %s%s\n", what, digits, rest);
}

static void print_dropped(const struct ledger_reset_report *chain)
{
    puts("Removed members:");
    for (size_t i = 0; i < chain->dropped_count; i++) {
        const struct registry_validator *v = &chain->dropped[i];
        printf("  %s", v->name);
        for (size_t k = 0; k < v->address_count; k++)
            printf("%s%s", k ? ", " : " (", v->addresses[k]);
        puts(v->address_count ? ")" : "");
    }
}

static void print_next(const struct ledger_reset_report *chain)
{
    puts("\nNext steps:\n"
         "  1. Start the server without --cluster-reset.\n"
         "  2. On each removed node that still exists: stop katena, move its data directory away, and join\n"
         "     again with a new token (katena token create). A node with its old data is refused.\n"
         "  3. For each node that will not return, run: kubectl delete node NAME");
    printf("  4. When you no longer need the old chain, delete it: %s\n", chain->aside);
}

int server_cluster_reset(const char *data_dir)
{
    struct node_reset_report report;
    struct err err;
    char made[TIMEFMT_MAX];
    if (node_reset(data_dir, &report, &err)) {
        output_error("%s", err.message);
        return 1;
    }
    const struct ledger_reset_report *chain = &report.chain;
    timefmt_micro(made, chain->head.time_us);
    printf("The cluster was reset: %s is its only member, with all %llu objects as they were at block %llu\n"
           "(%s).\n\n",
           *report.name ? report.name : "this node", (unsigned long long)chain->objects,
           (unsigned long long)chain->head.height, made);
    print_dropped(chain);
    if (chain->orphans)
        printf("%llu rolled-back changes had not been replayed yet. They exist only in the old chain.\n",
               (unsigned long long)chain->orphans);
    print_chain("New chain:", chain->new_chain, "");
    print_chain("Old chain:", chain->old_chain, ", kept in");
    printf("           %s\n", chain->aside);
    print_next(chain);
    node_reset_report_free(&report);
    return 0;
}
