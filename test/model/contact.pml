/*
 * One write of a person at server 0 of three, and a later read at any server, around a partition that may isolate any of
 * them (docs/internals/consensus.md#contact-with-a-quorum), for Spin. The write's staged block is final once a quorum has
 * voted for it; finality.pml covers how.
 *
 * Responses without the warning are linearizable: such an acknowledgement is of a final write, and such a read then sees it.
 * Spin finds a violation with -DEARLY_ACK (the write is acknowledged before a quorum has applied it), -DLOCAL_READ (a server
 * that still seeks its quorum answers from its own state), and -DSHOW_STAGED (a voter applies the block before it is final).
 */
#define SERVERS 3
#define NOBODY SERVERS
#define REACHES(a, b) (a == b || (a != isolated && b != isolated))
#define FINAL (voted[0] + voted[1] + voted[2] >= 2)

byte isolated = NOBODY;
bool is_cut_off; /* the isolated server has found that out */
bool voted[SERVERS], applied[SERVERS], knows_applied[SERVERS]; /* the last one: as server 0 was told */
bool acknowledged, warned; /* the second: server 0 has included it unstaged instead */

inline acknowledge()
{
#ifdef EARLY_ACK
    acknowledged = applied[0]
#else
    acknowledged = applied[0] && (knows_applied[1] || knows_applied[2])
#endif
}

/* The read index: the reader waits until it has what one other server has. */
inline read(reader, other)
{
    if
    :: reader != other && REACHES(reader, other) && (applied[reader] || !applied[other]) ->
        assert(applied[reader] || !acknowledged || warned)
#ifdef LOCAL_READ
    :: reader == isolated && !is_cut_off -> assert(applied[reader] || !acknowledged || warned)
#endif
    :: else
    fi
}

active proctype network()
{
    byte a, b;
    do
    :: atomic {
            select(a : 0 .. SERVERS - 1);
            select(b : 0 .. SERVERS - 1);
            if
            :: REACHES(a, b) && (a == 0 && !warned || voted[a]) -> voted[b] = true
            :: FINAL && REACHES(a, b) && (applied[a] || (a != b && voted[a] && voted[b])) -> applied[b] = true
            :: applied[a] && REACHES(a, 0) -> knows_applied[a] = true
            :: !acknowledged -> acknowledge()
            :: read(a, b)
            :: isolated == NOBODY -> isolated = a
            :: isolated != NOBODY -> is_cut_off = true
            :: isolated == 0 && is_cut_off && !acknowledged ->
                acknowledged = true;
                warned = true
#ifdef SHOW_STAGED
            :: voted[a] -> applied[a] = true
#endif
            fi;
            assert(FINAL || !(applied[0] || applied[1] || applied[2]));
            a = 0;
            b = 0
        }
    od
}
