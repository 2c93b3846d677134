/* Checks the quarantined objects against the API when a server starts, and reports them. */
#ifndef KATENA_QUARANTINE_REPORT_H
#define KATENA_QUARANTINE_REPORT_H

#include "client/node_component.h"

extern const struct node_component quarantine_component;

#endif
