/* The taints of devices, for the scheduler and for evictions. Pure. */
#ifndef KATENA_HELPERS_DEVICE_TAINTS_H
#define KATENA_HELPERS_DEVICE_TAINTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct device_name {
    const char *driver, *pool, *device;
};

/* The device of an allocation's result; borrowed from it. */
struct device_name device_of_result(const json_t *result);

/* Whether a DeviceTaintRule selects a device. */
bool device_rule_selects(const json_t *rule, struct device_name name);

/* Whether a request with these tolerations may be allocated a device with this taint. */
bool device_taint_admits(const json_t *taint, const json_t *tolerations);

/* When the pods that use a device have to leave if the taint's effect is NoExecute; INT64_MAX: never. */
int64_t device_taint_deadline_us(const json_t *taint, const json_t *tolerations);

#endif
