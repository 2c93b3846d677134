/*
 * The fork choice with a claim of the majority (docs/internals/consensus.md), for Spin. Four validators and two
 * branches: the blocks of A claim the majority, and those of B do not.
 *
 * Validators 0 and 1 are the majority by the witness, and have acknowledged a write on A. After the heal, each
 * validator learns of the other branch, of the claim and of a justified checkpoint at any time. Attesters and
 * lengths may favour either branch at any moment. A validator votes for its head, and three votes in a round
 * justify a branch. B is never justified.
 *
 * -DFALSE_TAINT: only validator 0 is on A, since it has tainted the others. B may then be justified, and no
 * validator that knows this stays on A.
 *
 * Spin finds a violation with -DNO_CLAIM (the fork choice ignores claims), with -DPART_OF_THE_SIDE (the write
 * was acknowledged before validator 1 had it), and with -DFALSE_TAINT -DCLAIM_FIRST (a claim outranks a
 * justified checkpoint).
 */
#define VALIDATORS 4
#define QUORUM 3
#define NONE 0
#define A 1
#define B 2

byte head[VALIDATORS];
bool knows_both[VALIDATORS], knows_claim[VALIDATORS];
byte knows_justified[VALIDATORS];
byte vote[VALIDATORS]; /* in the current round */
byte justified;

#define VOTES(b) ((vote[0] == b) + (vote[1] == b) + (vote[2] == b) + (vote[3] == b))

#ifdef NO_CLAIM
#define CLAIMED false
#else
#define CLAIMED knows_claim[v]
#endif

inline choose()
{
    if
#ifdef CLAIM_FIRST
    :: CLAIMED -> head[v] = A
    :: !CLAIMED && knows_justified[v] != NONE -> head[v] = knows_justified[v]
#else
    :: knows_justified[v] != NONE -> head[v] = knows_justified[v]
    :: knows_justified[v] == NONE && CLAIMED -> head[v] = A
#endif
    :: else ->
        if
        :: knows_both[v] -> head[v] = A
        :: knows_both[v] -> head[v] = B
        :: else
        fi
    fi;
    assert(knows_justified[v] == NONE || head[v] == knows_justified[v])
}

inline count_votes()
{
    if
    :: justified == NONE && VOTES(A) >= QUORUM -> justified = A
    :: justified == NONE && VOTES(B) >= QUORUM -> justified = B
    :: else
    fi;
#ifndef FALSE_TAINT
    assert(justified != B);
#endif
    vote[0] = NONE; vote[1] = NONE; vote[2] = NONE; vote[3] = NONE
}

active proctype network()
{
    byte v;
    head[0] = A; head[1] = A; head[2] = B; head[3] = B;
    knows_claim[0] = true;
#ifdef FALSE_TAINT
    head[1] = B;
#else
#ifndef PART_OF_THE_SIDE
    knows_claim[1] = true;
#endif
#endif
    do
    :: atomic {
            if :: v = 0 :: v = 1 :: v = 2 :: v = 3 fi;
            if
            :: knows_both[v] = true
            :: knows_both[v] -> knows_claim[v] = true
            :: knows_both[v] -> knows_justified[v] = justified
            :: vote[v] == NONE -> vote[v] = head[v]
            fi;
            choose();
            v = 0
        }
    :: atomic { count_votes() }
    od
}
