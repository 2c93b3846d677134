/* Frames of the tunnel and beacons of any shape: no crash, and a frame that is taken has no other encoding.
 */
#include "peer/beacon.h"
#include "peer/tunnel_frame.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t chain_id[32];
    buf_auto struct buf again = BUF_INIT;
    struct tunnel_frame frame;
    struct beacon beacon;
    if (beacon_decode(&beacon, data, size) && beacon_verify(&beacon, chain_id))
        abort();
    if (!tunnel_frame_decode(&frame, data, size))
        return 0;
    tunnel_frame_encode(&again, &frame);
    if (again.len != size || memcmp(again.data, data, size) != 0)
        abort();
    return 0;
}
