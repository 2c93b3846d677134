/* Sends an alert when a problem begins, and when it is resolved (docs/operations/monitoring.md). It has
 * threads of its own. */
#ifndef KATENA_ALERT_ALERTS_H
#define KATENA_ALERT_ALERTS_H

#include "base/err.h"

#include <stddef.h>
#include <stdint.h>

#define ALERT_RECEIVERS_MAX 4

struct alert_options {
    const char *receivers[ALERT_RECEIVERS_MAX]; /* URLs and mail addresses */
    size_t receiver_count;
    const char *smtp; /* URL of the mail server; NULL: this host's */
    const char *from; /* the sender of mails; NULL: the login, if that is an address, else the receiver */
    int64_t after_us; /* 0: a minute */
    uint64_t ignored; /* a bit for each enum problem_reason that is not alerted */
};

/* Takes the option "alerts", "alerts-smtp", "alerts-from", "alerts-after" or "alerts-ignore". value is
 * borrowed for as long as options are used, and no error repeats it: it may have a password. */
int alert_options_take(struct alert_options *options, const char *name, const char *value, struct err *err);

struct alerts;
struct api_server;
/* NULL without receivers, which alerts_stop takes. */
struct alerts *alerts_start(struct api_server *server, const struct alert_options *options);
void alerts_stop(struct alerts *alerts);

#endif
