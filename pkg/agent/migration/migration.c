/* See migration.h. */
#include "migration/migration.h"

#include "migration/move_internal.h"

const struct migrator *migration_migrator(void)
{
    static const struct migrator migrator = {
        .start = moves_start,
        .stop = moves_free,
        .unwatched = move_unwatched,
        .advance = move_advance,
        .notice = move_notice,
        .release = move_release,
        .address = move_address,
        .notice_sandbox = move_notice_sandbox,
        .volumes_to_follow = move_volumes_to_follow,
        .volumes_expected = move_volumes_expected,
        .start_container = move_start_container,
        .start_owed = move_start_owed,
        .has_moved = move_has_moved,
        .restores = move_restores,
    };
    return &migrator;
}
