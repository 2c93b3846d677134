/* The options --node-label and --node-taint, which add to the kubelet's flags for the same. */
#include "component_flags.h"

int server_parse_node_labels(const struct option_value *value, struct err *err)
{
    return registration_check_labels(value->text, err) ?: flag_parse_adding(value, err);
}

int server_parse_node_taints(const struct option_value *value, struct err *err)
{
    return registration_check_taints(value->text, err) ?: flag_parse_adding(value, err);
}
