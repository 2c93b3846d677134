/*
 * The names for binding a claim to another volume, as `katena volume convert --class` and `swap` do
 * (controller/storage/rebind_plan.h).
 */
#ifndef KATENA_OBJECT_STORAGE_REBIND_H
#define KATENA_OBJECT_STORAGE_REBIND_H

/* On both volumes while it is in progress. No further pod gets such a volume, and the binder ignores it. */
#define REBIND_RECORD "katena.io/rebind"
/* On a volume: why its last request has failed. */
#define REBIND_ERROR "katena.io/rebind-error"
/* On the temporary claim and the snapshot of a conversion: the volume that is converted. */
#define REBIND_CONVERTS "katena.io/converts"
/* On a volume: the volumes that had its data before conversions, the latest first, separated by commas. */
#define REBIND_CONVERTED_FROM "katena.io/converted-from"
/* On a claim: the volume that it had before. The update that sets it may change the volume and the class, and
 * is allowed only to that account. */
#define REBIND_FORMER_VOLUME "katena.io/former-volume"
#define REBIND_ACCOUNT "volume-rebinder"

#define REBIND_LEVEL 9

#endif
