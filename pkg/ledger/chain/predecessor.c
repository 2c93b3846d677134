/* See predecessor.h. */
#include "chain/predecessor.h"

#include <string.h>

const struct resource_key predecessor_keys[PREDECESSOR_KEYS] = {{"", "namespaces", "", "kube-public"},
                                                                {"", "namespaces", "", "kube-system"},
                                                                {"", "namespaces", "", "default"}};

bool predecessor_is_input(const struct tx *tx, const struct tx_input *input)
{
    if (input->kind != TX_INPUT_INDIRECT)
        return false;
    for (size_t i = 0; i < tx->output_count; i++)
        if (!strcmp(tx->outputs[i].key.namespace, input->key.name))
            return false;
    for (size_t i = 0; i < PREDECESSOR_KEYS; i++)
        if (!key_compare(&input->key, &predecessor_keys[i]))
            return true;
    return false;
}
