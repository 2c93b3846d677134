/*
 * What `katena usage` shows (docs/operations/billing.md). The calls block, so never make them on an HTTP
 * thread. They check the user's permissions. *out is the caller's.
 */
#ifndef KATENA_BILLING_REPORT_H
#define KATENA_BILLING_REPORT_H

#include "billing/settle_plan.h"
#include "context/shared.h"

struct report_query {
    const struct api_user *user;
    struct period period; /* the report says which part of it is known */
    bool by_owner;
    const char *namespace; /* "": all */
    const char *prices;    /* a PriceList to apply instead of the actual prices; "": none */
};
int billing_report(struct api_server *server, const struct report_query *query, json_t **out,
                   struct err *err);

/* Recomputes the Statements and the Accounts: {recomputed, linked, accounts, differences: [TEXT]}. */
int billing_verify(struct api_server *server, const struct api_user *user, json_t **out, struct err *err);

#endif
