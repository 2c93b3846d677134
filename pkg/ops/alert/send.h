/* One attempt to deliver alerts (alert_plan.h) to one receiver: by POST to a URL, or by mail. The caller's
 * thread waits, for a mail server up to many minutes. */
#ifndef KATENA_ALERT_SEND_H
#define KATENA_ALERT_SEND_H

#include "alert/alerts.h"
#include "alert/message.h"

#include <stdatomic.h>
#include <stdbool.h>

struct alert_attempt {
    const struct alert_options *options;
    const char *receiver, *node;
    const json_t *alerts;
    enum alert_size size;
    const char *mail_id;        /* the same in each attempt, so that mailboxes can drop duplicates */
    const atomic_bool *give_up; /* ends it within about a second */
    atomic_bool *submitted;     /* is set when a mail has been sent whole, and only the reply is missing */
};

/* ERR_INVALID: the receiver has rejected the message, and would do so again. Other errors may pass. An error
 * names the host, and nothing else of a URL. */
int alert_send(const struct alert_attempt *attempt, struct err *err);

bool alert_is_mail_address(const char *text);

#endif
