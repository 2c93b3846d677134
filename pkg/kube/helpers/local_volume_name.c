/* See local_volume_name.h. */
#include "helpers/local_volume_name.h"

#include "base/mem.h"
#include "client/kube.h"

#include <sodium.h>
#include <string.h>

char *local_volume_name(const json_t *claim, const char *node)
{
    uint8_t digest[crypto_generichash_BYTES_MIN];
    crypto_generichash(digest, sizeof(digest), (const unsigned char *)node, strlen(node), NULL, 0);
    return mem_printf("pvc-%s-%02x%02x%02x%02x", kube_uid(claim), digest[0], digest[1], digest[2], digest[3]);
}
