/*
 * Records a Warning Event for each finding (findings.h), however its object has come into the cluster.
 *
 * It watches the kinds that the table names, as far as they are served, and looks at a kind some seconds
 * after an object of it may have got a finding: the component that the object needs often arrives with it.
 * Each node does so, and they record the same Events (client/event_once.h). A node records an Event once
 * while it runs, so that an idle cluster writes nothing. It has a thread only while something is due.
 */
#ifndef KATENA_IMPORT_REPORTER_H
#define KATENA_IMPORT_REPORTER_H

#include "client/client.h"

struct findings_reporter;

/* client lists and watches all kinds, creates Events, and outlives the reporter. */
struct findings_reporter *findings_reporter_start(struct client *client);
void findings_reporter_stop(struct findings_reporter *reporter); /* NULL is fine */

#endif
