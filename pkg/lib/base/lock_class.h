/*
 * Lets clang check that data is accessed under its lock (-Wthread-safety, in the lint). Other compilers see
 * nothing.
 *
 * clang 14 cannot name a sibling member as the lock in C. So a class stands for all locks of one sort, such
 * as those of all pods. That finds a missing lock, but not the lock of the wrong instance.
 */
#ifndef KATENA_BASE_LOCK_CLASS_H
#define KATENA_BASE_LOCK_CLASS_H

#ifdef __clang__
#define LOCK_ATTRIBUTE(attribute) __attribute__((attribute))
#else
#define LOCK_ATTRIBUTE(attribute)
#endif

struct LOCK_ATTRIBUTE(capability("mutex")) lock_class {
    char unused;
};

/* It needs no definition. */
#define LOCK_CLASS(name) extern struct lock_class name

/* Behind a member. */
#define GUARDED_BY(class) LOCK_ATTRIBUTE(guarded_by(class))

/* Before a function. */
#define REQUIRES(...) LOCK_ATTRIBUTE(requires_capability(__VA_ARGS__))
#define EXCLUDES(...) LOCK_ATTRIBUTE(locks_excluded(__VA_ARGS__))
#define ACQUIRES(class) LOCK_ATTRIBUTE(acquire_capability(class)) UNCHECKED_LOCKS
#define RELEASES(class) LOCK_ATTRIBUTE(release_capability(class)) UNCHECKED_LOCKS
/* For one that runs while no other thread has the data. */
#define UNCHECKED_LOCKS LOCK_ATTRIBUTE(no_thread_safety_analysis)

#endif
