/* The rules of kinds that have none of their own: their schema defines everything. */
#include "kind/kind.h"

KIND_RULES(none) = {.name = name_check_dns_subdomain};
