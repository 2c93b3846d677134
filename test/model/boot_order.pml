/*
 * Two servers with a witness, which are shut down and started in any order (docs/concepts/partitions.md#the-majority), for
 * Spin. A server that runs alone is the majority, and acknowledges writes. It must have all that were acknowledged before.
 *
 * A server that shuts down while the other runs records that it may miss blocks. The witness counts for it again once it
 * has met the other, and has all blocks of that one. Spin finds a violation with -DNO_RECORD (nothing is recorded), and
 * -DFORGET_AT_CONTACT (a connection is enough).
 */
#define WRITES 3

bool runs[2] = true;
bool may_miss[2]; /* durable */
byte height[2], acknowledged;

inline shut_down(s)
{
#ifndef NO_RECORD
    may_miss[s] = may_miss[s] || runs[1 - s];
#endif
    runs[s] = false
}

inline connected(s)
{
    if
    :: height[s] < height[1 - s] -> height[s]++
#ifndef FORGET_AT_CONTACT
    :: height[s] >= height[1 - s] -> may_miss[s] = false
#else
    :: may_miss[s] = false
#endif
    :: height[s] == height[1 - s] && acknowledged < WRITES ->
        assert(height[s] == acknowledged);
        height[0]++;
        height[1]++;
        acknowledged++
    fi
}

active proctype site()
{
    byte s;
    do
    :: atomic {
            select(s : 0 .. 1);
            if
            :: runs[s] -> shut_down(s)
            :: !runs[s] -> runs[s] = true
            :: runs[s] && runs[1 - s] -> connected(s)
            :: runs[s] && !runs[1 - s] && !may_miss[s] && acknowledged < WRITES ->
                assert(height[s] == acknowledged);
                height[s]++;
                acknowledged++
            fi;
            s = 0
        }
    od
}
