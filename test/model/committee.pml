/*
 * Finality while the committee changes (docs/internals/committee.md), for Spin: every sequence of quorums among five
 * servers in ROUNDS rounds. Two conflicting blocks are never final.
 *
 *   0 -- 1 -- 2 -- 3     1, 2 and 4 each begin the change of a seat. The next block in the row has the certificate,
 *   |    |    \-- 7      so the change is in effect there, and that block exists only once its parent is final.
 *   |    \-- 6           6 and 7 lack the certificate. They are the branches of servers that were partitioned
 *   \-- 4 -- 5           away, and that still count the earlier committee.
 *
 * As in finality.pml, votes outside a quorum are left out. So are rounds without a quorum, which only delay finality,
 * and ballots, which only restrict the changes that begin.
 *
 * -DLIARS=BITS selects the two-thirds quorum and four seats. Those servers vote any number of times and have no lock.
 * Spin finds a violation with two liars, and with each of these:
 *   -DAT_ONCE        a change needs no certificate
 *   -DSWAP           one change both demotes and promotes
 *   -DSTANDBY_VOTES  the votes of all servers count
 *   -DREACH          no bug: claims that 3 is never final, which shows that there are enough rounds for it
 */
#define ROUNDS 6
#define SERVERS 5
#define BLOCKS 8
#define HAS(bits, i) ((bits) >> (i) & 1)
#define COUNT(bits) (HAS(bits, 0) + HAS(bits, 1) + HAS(bits, 2) + HAS(bits, 3) + HAS(bits, 4))

#ifdef LIARS
#define QUORUM(b) (COUNT(voters[b]) * 2 / 3 + 1)
byte voters[BLOCKS] = {15, 15, 31, 30, 15, 31, 15, 31};
#else
#define LIARS 0
#define QUORUM(b) (COUNT(voters[b]) / 2 + 1)
#ifdef SWAP
byte voters[BLOCKS] = {7, 7, 14, 28, 7, 19, 7, 14};
#else
byte voters[BLOCKS] = {7, 7, 6, 14, 7, 23, 7, 6};
#endif
#endif

#ifdef STANDBY_VOTES
#define COUNTED(b) 31
#else
#define COUNTED(b) voters[b]
#endif

#ifdef AT_ONCE
#define EXISTS(b) true
#else
#define EXISTS(b) HAS(final, certified[b])
#endif

short ancestors[BLOCKS] = {1, 3, 7, 15, 17, 49, 67, 135}; /* with the block itself, as bits */
byte certified[BLOCKS] = {0, 0, 1, 2, 0, 4, 0, 1};       /* the newest block that its chain proves final */

short justified[ROUNDS + 1]; /* blocks, as bits */
short final = 1;             /* the same, with all ancestors */
byte lock[SERVERS];          /* the latest source round */
byte voted;                  /* honest servers in this round, as bits */
byte round = 1;

#define FREE(i) ((!HAS(voted, i) && lock[i] <= from) << i)
#define ABLE (FREE(0) | FREE(1) | FREE(2) | FREE(3) | FREE(4))
#define IS_QUORUM(q) (((q) & ~(ABLE & COUNTED(target))) == 0 && COUNT(q) == QUORUM(target))

/* Gives a variable that is 0 any value below the limit that meets the condition, or abandons the attempt. */
#define CHOOSE(x, limit, condition) \
    do :: x < limit && (condition) -> break :: x < limit -> x++ :: else -> goto done od

inline count_votes()
{
    voted = voted | (quorum & ~LIARS);
    for (i : 0 .. SERVERS - 1) {
        lock[i] = (HAS(quorum & ~LIARS, i) -> from : lock[i])
    }
    justified[round] = justified[round] | (1 << target);
    if
    :: from + 1 == round ->
        assert(HAS(final, source) || (final & ~ancestors[source]) == 0);
        final = final | ancestors[source]
    :: else
    fi;
#ifdef REACH
    assert(!HAS(final, 3));
#endif
    i = 0
}

/* Every quorum has two honest servers. A round that fewer may start from need not be remembered. */
inline next_round()
{
    voted = 0;
    do
    :: COUNT(ABLE & ~LIARS) < 2 -> justified[from] = 0; from++
    :: else -> break
    od;
    for (i : 0 .. SERVERS - 1) {
        lock[i] = (lock[i] < from -> 0 : lock[i])
    }
    round++;
    from = 0;
    i = 0
}

active proctype network()
{
    byte from, source, target, quorum, i;
    justified[0] = 1;
    do
    :: atomic {
        CHOOSE(from, round, justified[from] != 0 && COUNT(ABLE) >= 2);
        CHOOSE(source, BLOCKS, HAS(justified[from], source));
        CHOOSE(target, BLOCKS,
               HAS(ancestors[target], source) && EXISTS(target) && COUNT(ABLE & COUNTED(target)) >= QUORUM(target));
        CHOOSE(quorum, 32, IS_QUORUM(quorum));
        count_votes();
done:   from = 0; source = 0; target = 0; quorum = 0
    }
    :: d_step { round < ROUNDS && justified[round] != 0 -> next_round() }
    :: round == ROUNDS -> break
    od
}
