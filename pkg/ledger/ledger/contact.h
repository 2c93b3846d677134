/*
 * Whether this server has a quorum, still seeks one, or is cut off (consensus/contact.h), and which
 * transactions wait for that. LEDGER_EVENT_MEMBERS follows each change.
 *
 * Any thread; nothing here waits for the core or the disk, unless it says so.
 */
#ifndef KATENA_LEDGER_CONTACT_H
#define KATENA_LEDGER_CONTACT_H

#include "consensus/contact.h"
#include "ledger/ledger.h"

enum contact ledger_contact(struct ledger *ledger);

/* Whether it was CONTACT_CUT_OFF at any time from since_us (clock_mono_us) until now. */
bool ledger_was_cut_off(struct ledger *ledger, int64_t since_us);

/* In a cluster of several servers, a submitted transaction that is unstaged gets TX_STAGED_OR_ALONE if fn
 * says so, unless it changes the members. fn runs on the thread that has the core; NULL: none gets it. Waits
 * for the core. */
typedef bool (*ledger_staging_fn)(void *arg, const struct tx *tx);
void ledger_stage_by(struct ledger *ledger, ledger_staging_fn fn, void *arg);

#endif
