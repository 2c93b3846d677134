/* The sockets of the cluster DNS. Any thread. */
#ifndef KATENA_DNS_DNS_SOCKETS_H
#define KATENA_DNS_DNS_SOCKETS_H

#include "dns/channel.h"
#include "dns/dns.h"

/* Opens both at one port, which it returns; 0 with err. It takes options->datagrams_fd. */
int dns_sockets_open(int out[CHANNEL_SOCKETS], const struct dns_options *options, struct err *err);
/* The same at this port, for the family of the DNS address; 0 with errno. */
int dns_sockets_open_at(int out[CHANNEL_SOCKETS], const char *served, int port);

#endif
