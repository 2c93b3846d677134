/*
 * Devices of the kernel's device mapper that have one target. katena makes the few ioctls itself, so a host
 * needs no package for them. udev's rules are told to leave the devices alone.
 *
 * Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_DEVICE_MAPPER_H
#define KATENA_VOLUME_DEVICE_MAPPER_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct dm_table {
    uint64_t sectors;
    char target[16], parameters[64];
};

struct dm_device {
    char name[128];
    struct dm_table table; /* the target is "" before the first dm_resume */
};

/* Loads the module if need be. */
bool dm_is_available(void);

/* Returns a descriptor of a new device, or -1. The kernel removes the device when nothing has it open any
 * more, also after a crash of this process. The table takes effect with dm_resume. */
int dm_create(const char *name, const struct dm_table *table, dev_t *out, struct err *err);
int dm_resume(dev_t device, struct err *err);
/* Waits for the I/O in flight, and exchanges the table. The kernel suspends and resumes the device in one
 * call, so a crash of this process cannot leave it suspended. */
int dm_replace(dev_t device, const struct dm_table *table, struct err *err);
/* Returns whether it is gone, which it is not while it is open. */
bool dm_remove(dev_t device);

/* False: it is no such device. The second gives the target's status in place of its parameters. */
bool dm_read_table(dev_t device, struct dm_device *out);
bool dm_read_status(dev_t device, struct dm_device *out);

/* The path of its node; the caller's. */
char *dm_path(dev_t device);

#endif
