/* What the supervisor (dns.c) and the standby (standby.c) share to find and start a DNS server. Any thread.
 */
#ifndef KATENA_DNS_DNS_LAUNCH_H
#define KATENA_DNS_DNS_LAUNCH_H

#include "dns/dns.h"
#include "dns/zone.h"

#include <sys/types.h>

#define DNS_KINDS (ZONE_NODE + 1)
extern const struct client_resource *const dns_launch_resources[DNS_KINDS];

/* The process of the server that runs for a data directory; 0: there is none. */
pid_t dns_launch_find(const char *data_dir);

/* Waits for the right to take the port, and returns it for dns_launch_unlock. */
int dns_launch_lock(const char *data_dir);
void dns_launch_unlock(int lock);

/* Starts the process with its end of the channel, which stays the caller's. */
int dns_launch_process(pid_t *out, int fd, struct err *err);

/* Messages of channel.h, the caller's: the first one without the servers, and that for an object. */
json_t *dns_launch_settings(const struct dns_options *options);
json_t *dns_launch_records(enum zone_kind kind, const json_t *object, bool is_gone);

#endif
