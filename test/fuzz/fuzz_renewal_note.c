/* Any bytes as a note about a renewal: refused, or decoded to what encodes to the same bytes. */
#include "renewal/note.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct renewal_note note;
    uint8_t again[RENEWAL_NOTE_SIZE];
    if (!renewal_note_decode(&note, data, size))
        return 0;
    renewal_note_encode(again, &note);
    assert(size == sizeof(again) && memcmp(again, data, size) == 0);
    return 0;
}
